package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyPartition;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.parsetools.RecordParser;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Lists the shard files in one partition of an origin without reading their contents.
final class ShardNameLister {
  private static final String END_MARK = "\"end\":true";

  /// A shard found on an origin.
  ///
  /// @param sizeBytes its size as a standalone file, even if it is packed
  /// @param packed its position in a pack, or null for a standalone file
  record StoredShard(
      String originId,
      String incarnation,
      ShardName name,
      long sizeBytes,
      @Nullable PackLocation packed) {}

  private final String originId;
  private final String incarnation;
  private final ByteStreamSource source;
  private final List<StoredShard> shards = new ArrayList<>();
  private final Promise<List<StoredShard>> promise = Promise.promise();

  private ShardNameLister(RuntimeEnvironment env, String originId, String incarnation) {
    this.originId = originId;
    this.incarnation = incarnation;
    source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
  }

  static Future<List<StoredShard>> list(
      RuntimeEnvironment env, String originId, String incarnation, String partition) {
    return new ShardNameLister(env, originId, incarnation).run(env, partition);
  }

  private Future<List<StoredShard>> run(RuntimeEnvironment env, String partition) {
    RecordParser.newDelimited("\n", source)
        .exceptionHandler(promise::tryFail)
        .endHandler(_ -> promise.tryComplete(shards))
        .handler(this::onLine);
    env.bus()
        .request(
            OriginContract.VERIFY_PARTITION.at(originId),
            new VerifyPartition(partition, incarnation, VerifyDepth.QUICK, null, source.ticket()))
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          promise.tryFail(cause);
        });
    return promise.future();
  }

  private void onLine(Buffer line) {
    var text = line.toString(StandardCharsets.UTF_8);
    if (text.isBlank() || text.contains(END_MARK)) {
      return;
    }
    var finding = JsonCodec.decode(text, ShardFinding.class);
    parseName(finding.name())
        .ifPresent(name ->
            shards.add(new StoredShard(originId, incarnation, name, finding.sizeBytes(), null)));
  }

  private static Optional<ShardName> parseName(String text) {
    return text.indexOf('/') < 0 ? StoragePaths.parseFileName(text) : StoragePaths.parse(text);
  }
}
