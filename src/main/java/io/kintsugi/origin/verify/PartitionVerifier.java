package io.kintsugi.origin.verify;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExtentEnd;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyExtent;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ByteRateLimiter;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Verifies every shard file in one partition and streams the findings as JSON lines. Ignores files
/// that are not named like shards.
public final class PartitionVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(PartitionVerifier.class);

  private static final int SIZES_AT_ONCE = 128;

  /// Findings of a QUICK verification are buffered up to this size.
  private static final int FLUSH_BYTES = 16 * 1024;

  /// An idle stream receives a space, which JSON parsers ignore.
  private static final Duration SIGN_OF_LIFE = Duration.ofSeconds(5);

  private final ShardOrigin origin;
  private final VerifyExtent request;
  private final ByteStreamSink sink;
  private final ByteRateLimiter pace;
  private Buffer lines = Buffer.buffer();
  private RuntimeEnvironment.Timer life = () -> false;
  private boolean silent;
  private boolean gone;
  private long readBytes;

  public PartitionVerifier(ShardOrigin origin, VerifyExtent request, ByteStreamSink sink) {
    this.origin = origin;
    this.request = request;
    this.sink = sink;
    pace = new ByteRateLimiter(request.bytesPerSecond(), origin.env().nanos());
  }

  /// Starts the verification. Results and errors are reported on the stream.
  public void start() {
    sink.done()
        .onComplete(_ -> {
          gone = true;
          life.cancel();
        });
    life = origin.env().every(SIGN_OF_LIFE, this::sign);
    names()
        .compose(names ->
            (request.depth() == Depth.QUICK ? sizes(names) : shards(names)).map(_ -> names.size()))
        .compose(count -> origin.isStillOurs().map(ours -> end(count, ours)))
        .onSuccess(last -> {
          line(JsonCodec.text(last));
          send();
          sink.end();
        })
        .onFailure(cause -> sink.abort(origin.fail(IoOperationType.LIST, cause)));
  }

  private ExtentEnd end(long names, boolean ours) {
    return new ExtentEnd(true, ours, names, readBytes);
  }

  private Future<List<ShardName>> names() {
    return origin.open(
        () -> {
          var found = list();
          var names =
              found.stream()
                  .map(StoragePaths::parseFileName)
                  .flatMap(Optional::stream)
                  .filter(name -> name.leaf().equals(request.leaf()))
                  .sorted(Comparator.comparing(ShardName::fileName))
                  .toList();
          if (names.size() < found.size()) {
            LOG.debug(
                "Ignoring unrecognized files origin={} partition={} count={}",
                origin.id(),
                request.leaf(),
                found.size() - names.size());
          }
          return names;
        },
        _ -> {});
  }

  private List<String> list() throws DriverException {
    try {
      return origin.driver().list(StoragePaths.leafPath(request.leaf()));
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return List.of();
      }
      throw e;
    }
  }

  private Future<Void> shards(List<ShardName> names) {
    return inTurn(
        names.size(),
        at -> ShardVerifier.at(origin, names.get(at), request.depth(), pace).compose(this::tell));
  }

  private Future<Void> sizes(List<ShardName> names) {
    int chunks = Math.ceilDiv(names.size(), SIZES_AT_ONCE);
    return inTurn(
        chunks,
        chunk -> {
          int from = chunk * SIZES_AT_ONCE;
          int to = Math.min(names.size(), from + SIZES_AT_ONCE);
          return origin
              .open(() -> sizesOf(names.subList(from, to)), _ -> {})
              .compose(found -> inTurn(found.size(), at -> tell(found.get(at))));
        });
  }

  /// Runs tasks in order until the stream is cancelled.
  private Future<Void> inTurn(int count, IntFunction<Future<Void>> work) {
    Promise<Void> done = Promise.promise();
    proceed(0, count, work, done);
    return done.future();
  }

  /// Loops over tasks that complete immediately, to keep the stack shallow.
  private void proceed(int first, int count, IntFunction<Future<Void>> work, Promise<Void> done) {
    for (int at = first; at < count && !gone; at++) {
      var step = work.apply(at);
      if (!step.isComplete()) {
        int next = at + 1;
        step.onSuccess(_ -> proceed(next, count, work, done)).onFailure(done::fail);
        return;
      }
      if (step.failed()) {
        done.fail(step.cause());
        return;
      }
    }
    done.complete();
  }

  private List<ShardFinding> sizesOf(List<ShardName> names) {
    var found = new ArrayList<ShardFinding>(names.size());
    for (var name : names) {
      try {
        found.add(ShardFindingMapper.ofSize(name.path(), origin.driver().sizeOf(name.path())));
      } catch (DriverException e) {
        // A file that disappeared after the listing is inconclusive until the next scan.
        found.add(ShardFindingMapper.unreachable(name.path(), e.fault()));
      }
    }
    return found;
  }

  private Future<Void> tell(ShardFinding finding) {
    readBytes += finding.readBytes();
    line(JsonCodec.text(finding));
    if (request.depth() != Depth.QUICK || lines.length() >= FLUSH_BYTES) {
      send();
    }
    if (gone || !sink.writeQueueFull()) {
      return Future.succeededFuture();
    }
    Promise<Void> drained = Promise.promise();
    sink.drainHandler(_ -> drained.tryComplete());
    sink.done().onComplete(_ -> drained.tryComplete());
    return drained.future();
  }

  private void line(String json) {
    lines.appendBytes(json.getBytes(UTF_8)).appendByte((byte) '\n');
  }

  private void send() {
    if (lines.length() > 0 && !gone) {
      silent = false;
      var ready = lines;
      lines = Buffer.buffer();
      sink.write(ready).onFailure(_ -> gone = true);
    }
  }

  private void sign() {
    if (silent && !gone && !sink.writeQueueFull()) {
      sink.write(Buffer.buffer(" ")).onFailure(_ -> gone = true);
    }
    silent = true;
  }
}
