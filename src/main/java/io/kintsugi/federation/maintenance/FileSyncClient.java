package io.kintsugi.federation.maintenance;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshLine;
import io.kintsugi.contract.origin.OriginFileSyncContract.Replaced;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.parsetools.RecordParser;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Requests that an origin synchronize a file from another replica, one file at a time per target
/// origin.
public final class FileSyncClient {
  /// Describes one file transfer.
  ///
  /// @param path the path on the target origin
  /// @param replaced the replica to overwrite, or null if the path must not exist
  /// @param keepBackup whether to preserve the overwritten content
  /// @param donor the replica to copy, which must still have this fingerprint
  record Order(
      Source source,
      String path,
      @Nullable FileReplica over,
      boolean keep,
      FileReplica from,
      Trust trust) {
    Order trusting(Trust other) {
      return new Order(source, path, over, keep, from, other);
    }
  }

  private final RuntimeEnvironment env;
  private final PerOriginTaskQueue lanes = new PerOriginTaskQueue();

  public FileSyncClient(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<FileRefreshed> run(Order order, long bytesPerSecond) {
    return lanes.run(order.source().originId(), () -> begin(order, bytesPerSecond));
  }

  private Future<FileRefreshed> begin(Order order, long bytesPerSecond) {
    var lines = env.streams().await(StreamTransport.SHARD_WINDOW_BYTES);
    Promise<FileRefreshed> done = Promise.promise();
    RecordParser.newDelimited("\n", lines)
        .exceptionHandler(done::tryFail)
        .endHandler(_ ->
            done.tryFail(KintsugiException.of(FailureCode.UNAVAILABLE, "File synchronization ended without a result")))
        .handler(line -> take(line.toString(UTF_8), done));
    var over = order.over();
    env.bus()
        .request(
            OriginFileSyncContract.REFRESH_FILE.at(order.source().originId()),
            new RefreshFile(
                order.path(),
                order.from().source().originId(),
                order.from().path(),
                order.from().stamp(),
                order.trust(),
                new Replaced(
                    over == null ? null : over.stamp(), order.source().path(), order.keep()),
                bytesPerSecond,
                modified(order),
                lines.ticket()))
        .onFailure(cause -> refused(lines, done, KintsugiException.from(cause)));
    return done.future();
  }

  static @Nullable Instant modified(Order order) {
    var over = order.over();
    return over == null ? order.from().stamp().modified() : over.timeBy(order.from());
  }

  private static void refused(
      ByteStreamSource lines, Promise<FileRefreshed> done, KintsugiException failure) {
    lines.cancel(failure);
    done.tryFail(failure);
  }

  private static void take(String text, Promise<FileRefreshed> done) {
    var result = JsonCodec.decode(text, RefreshLine.class).result();
    if (result != null) {
      done.tryComplete(result);
    }
  }
}
