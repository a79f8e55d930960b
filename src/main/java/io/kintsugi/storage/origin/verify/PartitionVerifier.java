package io.kintsugi.storage.origin.verify;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.OriginContract.PartitionSummary;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyPartition;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.ListingCache;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.LongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Verifies every shard file in one partition and streams the findings as JSON lines. Ignores files
/// that are not named like shards.
public final class PartitionVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(PartitionVerifier.class);

  private static final int STAT_BATCH_SIZE = 128;

  /// Findings of a QUICK verification are buffered up to this size.
  private static final int FLUSH_BYTES = 16 * 1024;

  /// An idle stream receives a space, which JSON parsers ignore.
  private static final Duration KEEPALIVE_INTERVAL = Duration.ofSeconds(5);

  private final ShardOrigin origin;
  private final VerifyPartition request;
  private final ByteStreamSink sink;
  private final LongFunction<Future<Void>> readPermits;
  private Buffer lines = Buffer.buffer();
  private RuntimeEnvironment.Timer keepaliveTimer = () -> false;
  private boolean idle;
  private boolean cancelled;
  private long readBytes;

  public PartitionVerifier(ShardOrigin origin, VerifyPartition request, ByteStreamSink sink) {
    this.origin = origin;
    this.request = request;
    this.sink = sink;
    readPermits = origin.throttle().readPermits(request.scanTaskId(), true);
  }

  /// Starts the verification. Results and errors are reported on the stream. The returned future
  /// also fails if the receiver has cancelled it.
  public Future<PartitionSummary> start() {
    sink.done()
        .onComplete(_ -> {
          cancelled = true;
          keepaliveTimer.cancel();
        });
    keepaliveTimer = origin.env().every(KEEPALIVE_INTERVAL, this::sendKeepalive);
    return verify()
        .onFailure(cause -> sink.abort(origin.recordFailure(IoOperationType.LIST, cause)))
        .compose(summary -> {
          boolean complete = !cancelled;
          appendLine(JsonCodec.encodeToString(summary));
          flush();
          sink.end();
          return complete
              ? Future.succeededFuture(summary)
              : Future.failedFuture(KintsugiException.cancelled("The verification was cancelled"));
        });
  }

  private Future<PartitionSummary> verify() {
    var listings = origin.listings();
    // Without a budget, a deeper check has nothing to gain from a listing of its own.
    if (listings != null
        && (request.depth() == VerifyDepth.QUICK || origin.traffic().isExhausted())) {
      return verifyListed(listings);
    }
    return listShards()
        .compose(names ->
            (request.depth() == VerifyDepth.QUICK ? verifySizes(names) : verifyContents(names))
                .map(_ -> names.size()))
        .compose(count ->
            origin.verifyOwnership().map(markerVerified -> summarize(count, markerVerified)));
  }

  private Future<PartitionSummary> verifyListed(ListingCache listings) {
    return listings
        .lookUp(StoragePaths.partitionPath(request.partition()) + "/", request.incarnation())
        .compose(listed ->
            sequentially(
                    listed.files().size(),
                    index -> {
                      var file = listed.files().get(index);
                      return (request.depth() == VerifyDepth.QUICK
                              ? ListedShardVerifier.verify(origin, listings, file, readPermits)
                              : verifyContent(ShardVerifier.parseName(file.name())))
                          .compose(this::emit);
                    })
                .map(_ -> summarize(listed.files().size(), listed.markerVerified())));
  }

  private PartitionSummary summarize(long names, boolean markerVerified) {
    return new PartitionSummary(true, markerVerified, names, readBytes);
  }

  private Future<List<ShardName>> listShards() {
    return origin.runChecked(() -> {
      var found = listFileNames();
      var names =
          found.stream()
              .map(StoragePaths::parseFileName)
              .flatMap(Optional::stream)
              .filter(name -> name.partition().equals(request.partition()))
              .sorted(Comparator.comparing(ShardName::fileName))
              .toList();
      if (names.size() < found.size()) {
        LOG.debug(
            "Ignoring unrecognized files origin={} partition={} count={}",
            origin.id(),
            request.partition(),
            found.size() - names.size());
      }
      return names;
    });
  }

  private List<String> listFileNames() throws DriverException {
    return IoTask.unlessMissing(
        () -> origin.driver().list(StoragePaths.partitionPath(request.partition())), List.of());
  }

  private Future<Void> verifyContents(List<ShardName> names) {
    return sequentially(names.size(), index -> verifyContent(names.get(index)).compose(this::emit));
  }

  private Future<ShardFinding> verifyContent(ShardName name) {
    try {
      origin.requireScannable(request.scanTaskId(), request.depth());
    } catch (KintsugiException e) {
      return Future.succeededFuture(ShardFindingMapper.unreachable(name.path(), e.text()));
    }
    return ShardVerifier.verify(origin, name, request.depth(), readPermits);
  }

  private Future<Void> verifySizes(List<ShardName> names) {
    int batches = Math.ceilDiv(names.size(), STAT_BATCH_SIZE);
    return sequentially(
        batches,
        batch -> {
          int from = batch * STAT_BATCH_SIZE;
          int to = Math.min(names.size(), from + STAT_BATCH_SIZE);
          return origin
              .runChecked(() -> checkSizes(names.subList(from, to)))
              .compose(found -> sequentially(found.size(), index -> emit(found.get(index))));
        });
  }

  private List<ShardFinding> checkSizes(List<ShardName> names) {
    var found = new ArrayList<ShardFinding>(names.size());
    for (var name : names) {
      try {
        found.add(ShardFindingMapper.fromSize(name.path(), origin.driver().sizeOf(name.path())));
      } catch (DriverException e) {
        // A file that disappeared after the listing is inconclusive until the next scan.
        found.add(ShardFindingMapper.unreachable(name.path(), e.error()));
      }
    }
    return found;
  }

  private Future<Void> emit(ShardFinding finding) {
    readBytes += finding.readBytes();
    appendLine(JsonCodec.encodeToString(finding));
    if (request.depth() != VerifyDepth.QUICK || lines.length() >= FLUSH_BYTES) {
      flush();
    }
    if (cancelled || !sink.writeQueueFull()) {
      return Future.succeededFuture();
    }
    Promise<Void> drained = Promise.promise();
    sink.drainHandler(_ -> drained.tryComplete());
    sink.done().onComplete(_ -> drained.tryComplete());
    return drained.future();
  }

  private void appendLine(String json) {
    lines.appendBytes(json.getBytes(UTF_8)).appendByte((byte) '\n');
  }

  private void flush() {
    if (lines.length() > 0 && !cancelled) {
      idle = false;
      var ready = lines;
      lines = Buffer.buffer();
      sink.write(ready).onFailure(_ -> cancelled = true);
    }
  }

  private void sendKeepalive() {
    if (idle && !cancelled && !sink.writeQueueFull()) {
      sink.write(Buffer.buffer(" ")).onFailure(_ -> cancelled = true);
    }
    idle = true;
  }

  /// Runs tasks in order, skipping them once the stream is cancelled.
  private Future<Void> sequentially(int count, IntFunction<Future<Void>> task) {
    return VerifyLoop.run(count, index -> cancelled ? Future.succeededFuture() : task.apply(index));
  }
}
