package io.kintsugi.scan.task;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExtentEnd;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyExtent;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.scan.task.DamageClassifier.OriginLook;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.parsetools.RecordParser;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Requests verification of one partition on one origin and collects the streamed findings.
final class PartitionFindingsReader {
  private static final Logger LOG = LoggerFactory.getLogger(PartitionFindingsReader.class);

  /// Only the last line of the stream has this field.
  private static final String END_MARK = "\"end\":true";

  private final RuntimeEnvironment env;
  private final String scanId;
  private final OriginRef origin;
  private final ByteStreamSource source;
  private final Map<String, ShardFinding> findings = new HashMap<>();
  private final Promise<OriginLook> promise = Promise.promise();
  private boolean trusted;
  private long readBytes;

  PartitionFindingsReader(RuntimeEnvironment env, String scanId, OriginRef origin) {
    this.env = env;
    this.scanId = scanId;
    this.origin = origin;
    source = env.streams().await(StreamTransport.SHARD_WINDOW_BYTES);
  }

  /// Never fails; an incomplete stream yields untrusted findings.
  Future<OriginLook> read(String leaf, Depth depth, long bytesPerSecond) {
    // Attach the handlers first, because data may arrive before the response.
    RecordParser.newDelimited("\n", source)
        .exceptionHandler(this::broken)
        .endHandler(_ -> finish())
        .handler(this::take);
    env.bus()
        .request(
            OriginContract.VERIFY_EXTENT.at(origin.originId()),
            new VerifyExtent(leaf, origin.incarnation(), depth, bytesPerSecond, source.ticket()))
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          broken(cause);
        });
    return promise.future();
  }

  long readBytes() {
    return readBytes;
  }

  int names() {
    return findings.size();
  }

  void cancel() {
    source.cancel(KintsugiException.of(FailureCode.CANCELLED, "Scan task was cancelled"));
    finish();
  }

  private void take(Buffer line) {
    var text = line.toString(StandardCharsets.UTF_8);
    if (text.isBlank()) {
      return;
    }
    try {
      if (text.contains(END_MARK)) {
        trusted = JsonCodec.decode(text, ExtentEnd.class).markerVerified();
      } else {
        var finding = JsonCodec.decode(text, ShardFinding.class);
        readBytes += finding.readBytes();
        findings.put(finding.name(), finding);
      }
    } catch (IllegalArgumentException e) {
      source.cancel(KintsugiException.of(FailureCode.INTERNAL_ERROR, "Cannot parse a finding from the origin"));
      broken(e);
    }
  }

  private void broken(Throwable cause) {
    trusted = false;
    LOG.atWarn()
        .addKeyValue("task", scanId)
        .addKeyValue("code", KintsugiException.from(cause).code())
        .log(
            "Partition verification failed origin={} error={}",
            origin.originId(),
            KintsugiException.from(cause).text());
    finish();
  }

  private void finish() {
    promise.tryComplete(new OriginLook(trusted, findings));
  }
}
