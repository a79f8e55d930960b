package io.kintsugi.origin.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.FileOrigin;
import io.kintsugi.origin.sync.ChunkIndexLoader;
import io.kintsugi.origin.sync.ChunkIndexStore;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// Preserves a user file in the origin's quarantine directory before it is replaced or removed,
/// because content that appears corrupt or stale may be a legitimate edit.
///
/// A file to be replaced is copied, so its path always exists. A retry after a crash reuses the
/// quarantine name unless that holds different content. Only operators delete quarantined files.
public final class FileQuarantine {
  private static final String DIRECTORY = UserFilePaths.OWN + "-quarantine";

  /// Small enough to copy within the operation timeout and large enough for an S3 part.
  private static final long COPY_BYTES = 64L << 20;

  private static final int READ_BYTES = 1 << 20;
  private static final int ID_DIGITS = 16;

  /// Keeps the name, including its id prefix, within every backend's limit.
  private static final int NAME_BYTES_MAX = 200;

  private final FileOrigin place;
  private final String path;
  private final FileFingerprint stamp;
  private final BooleanSupplier gone;

  public FileQuarantine(
      FileOrigin place, String path, FileFingerprint stamp, BooleanSupplier gone) {
    this.place = place;
    this.path = path;
    this.stamp = stamp;
    this.gone = gone;
  }

  /// Returns the deterministic quarantine path for this version of the file.
  static String name(String path, FileFingerprint stamp) {
    return name(path, ChunkIndexStore.digest(path + "\0" + stamp).substring(0, ID_DIGITS));
  }

  /// Moves a file that is being removed to quarantine, which needs no extra space. Blocks.
  static void move(FileOrigin place, String path) throws DriverException {
    var name = freshName(place, path);
    place.driver().move(path, name);
    if (place.hasDirectories()) {
      place.directories().settle(name);
      place.driver().flushDirectory(DIRECTORY);
    }
  }

  private static String freshName(FileOrigin place, String path) {
    return name(path, HexFormat.of().toHexDigits(place.env().random().nextLong()));
  }

  private static String name(String path, String id) {
    var last = path.substring(path.lastIndexOf('/') + 1);
    while (last.getBytes(UTF_8).length > NAME_BYTES_MAX) {
      last = last.substring(last.offsetByCodePoints(0, 1));
    }
    return DIRECTORY + "/" + id + "-" + last;
  }

  /// Copies the file and returns its quarantine path.
  public Future<String> keep() {
    var name = name(path, stamp);
    return isFree(name).compose(free -> keep(free ? name : freshName(place, path)));
  }

  /// Fingerprints that consist only of size and time can collide, so the content is compared.
  private Future<Boolean> isFree(String name) {
    return place
        .open(() -> place.driver().openRead(name), place::release)
        .compose(kept -> isWhat(kept).onComplete(_ -> place.release(kept)))
        .recover(cause ->
            DriverErrorMapper.fault(cause) instanceof DriverError.NotFound
                ? Future.succeededFuture(true)
                : Future.failedFuture(cause));
  }

  private Future<Boolean> isWhat(StorageDriver.Reading kept) {
    return place
        .open(() -> place.driver().openRead(path), place::release)
        .compose(from -> {
          var one = ByteBuffer.allocate(READ_BYTES);
          var other = ByteBuffer.allocate(READ_BYTES);
          return copy(
                  length -> {
                    kept.read(one.clear().limit((int) length.bytes()), length.from());
                    from.read(other.clear().limit((int) length.bytes()), length.from());
                    return one.flip().equals(other.flip());
                  },
                  READ_BYTES)
              .map(true)
              .otherwise(false)
              .onComplete(_ -> place.release(from));
        });
  }

  private Future<String> keep(String name) {
    return place
        .run(() -> place.driver().copying() instanceof StorageDriver.Copying.Within)
        .compose(copies -> copies ? byThePlace(name) : byHand(name))
        .map(name);
  }

  private Future<Void> byThePlace(String name) {
    return place
        .open(() -> place.driver().createAssembling(name, path, stamp.sizeBytes()), place::release)
        .compose(file ->
            copy(
                    length -> {
                      file.copy(length.from(), length.bytes());
                      return true;
                    },
                    COPY_BYTES)
                .compose(_ -> publish(name, file))
                .onComplete(_ -> place.release(file)));
  }

  private Future<Void> byHand(String name) {
    return place
        .open(() -> place.driver().openRead(path), place::release)
        .compose(from ->
            place
                .open(() -> place.driver().createReplacing(name, stamp.sizeBytes()), place::release)
                .compose(file -> {
                  var buffer = ByteBuffer.allocate(READ_BYTES);
                  return copy(
                          length -> {
                            buffer.clear().limit((int) length.bytes());
                            boolean whole = from.read(buffer, length.from()) == length.bytes();
                            file.write(buffer.flip());
                            return whole;
                          },
                          READ_BYTES)
                      .compose(_ -> publish(name, file))
                      .onComplete(_ -> place.release(file));
                })
                .onComplete(_ -> place.release(from)));
  }

  private record Length(long from, long bytes) {}

  private interface Step {
    /// Returns false if the range is incomplete or differs.
    boolean take(Length length) throws DriverException;
  }

  private Future<Void> copy(Step step, long stepBytes) {
    Promise<Void> written = Promise.promise();
    copyOn(step, stepBytes, 0, written);
    return written.future();
  }

  private void copyOn(Step step, long stepBytes, long at, Promise<Void> written) {
    if (at == stamp.sizeBytes()) {
      written.complete();
      return;
    }
    if (gone.getAsBoolean()) {
      written.fail(KintsugiException.of(FailureCode.CANCELLED, "Quarantine of " + path + " was cancelled"));
      return;
    }
    var length = new Length(at, Math.min(stepBytes, stamp.sizeBytes() - at));
    place
        .run(() -> step.take(length))
        .onSuccess(whole -> {
          if (whole) {
            copyOn(step, stepBytes, at + length.bytes(), written);
          } else {
            written.fail(FileStat.changed(place, path));
          }
        })
        .onFailure(written::fail);
  }

  /// Publishes the copy only if the source still has the expected fingerprint.
  private Future<Void> publish(String name, StorageDriver.Publishing file) {
    return place
        .open(
            () -> {
              file.flush();
              if (!ChunkIndexLoader.stampOf(place, path).equals(stamp)) {
                throw FileStat.changed(place, path);
              }
              if (place.hasDirectories()) {
                place.directories().settle(name);
              }
              file.publish();
              place.driver().flushDirectory(DIRECTORY);
              return true;
            },
            (@Nullable Boolean _) -> {})
        .mapEmpty();
  }
}
