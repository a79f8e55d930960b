package io.kintsugi.storage.origin.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.function.BooleanSupplier;

/// Preserves a user file in the origin's quarantine directory before it is replaced or removed,
/// because content that appears corrupt or stale may be a legitimate edit.
///
/// A file to be replaced is copied, so its path always exists. A retry after a crash reuses the
/// quarantine name unless that holds different content. Only operators delete quarantined files.
public final class FileQuarantine {
  private static final String DIRECTORY = UserFilePaths.RESERVED_PREFIX + "-quarantine";

  /// Small enough to copy within the operation timeout and large enough for an S3 part.
  private static final long COPY_BYTES = 64L << 20;

  private static final int READ_BYTES = 1 << 20;
  private static final int ID_DIGITS = 16;

  /// Keeps the name, including its id prefix, within every backend's limit.
  private static final int MAX_NAME_BYTES = 200;

  private final FileOrigin origin;
  private final String path;
  private final FileFingerprint fingerprint;
  private final BooleanSupplier cancelled;

  public FileQuarantine(
      FileOrigin origin, String path, FileFingerprint fingerprint, BooleanSupplier cancelled) {
    this.origin = origin;
    this.path = path;
    this.fingerprint = fingerprint;
    this.cancelled = cancelled;
  }

  /// Returns the deterministic quarantine path for this version of the file.
  static String quarantinePath(String path, FileFingerprint fingerprint) {
    return quarantinePath(
        path, Digests.sha256Hex(path + "\0" + fingerprint).substring(0, ID_DIGITS));
  }

  /// Moves a file that is being removed to quarantine, which needs no extra space. Blocks.
  static void move(FileOrigin origin, String path) throws DriverException {
    move(origin, path, path);
  }

  /// Moves a file that was at `path` to quarantine, and returns its place there. Blocks.
  public static String move(FileOrigin origin, String from, String path) throws DriverException {
    createDirectory(origin);
    var name = uniquePath(origin, path);
    origin.driver().move(from, name);
    if (origin.hasDirectories()) {
      origin.directories().syncParents(name);
      origin.driver().flushDirectory(DIRECTORY);
    }
    return name;
  }

  /// The directory is private, because a file may have been protected only by its parents. Blocks.
  private static void createDirectory(FileOrigin origin) throws DriverException {
    if (origin.hasDirectories()) {
      origin.directories().create(DIRECTORY, UserFileAttributes.OWNER_ONLY);
    }
  }

  private static String uniquePath(FileOrigin origin, String path) {
    return quarantinePath(path, HexFormat.of().toHexDigits(origin.env().random().nextLong()));
  }

  private static String quarantinePath(String path, String id) {
    return DIRECTORY + "/" + id + "-" + creatableName(path);
  }

  /// Returns the file's name in a form that every backend can create after a short prefix.
  static String creatableName(String path) {
    // A share can hold names that it does not let a client create.
    var fileName =
        path.substring(path.lastIndexOf('/') + 1)
            .replaceAll("[\\p{Cntrl}\\\\:*?\"<>|]|[. ]\\z", "_");
    while (fileName.getBytes(UTF_8).length > MAX_NAME_BYTES) {
      fileName = fileName.substring(fileName.offsetByCodePoints(0, 1));
    }
    return fileName;
  }

  /// Copies the file and returns its quarantine path.
  public Future<String> save() {
    var name = quarantinePath(path, fingerprint);
    return origin
        .runChecked(() -> {
          createDirectory(origin);
          return name;
        })
        .compose(this::isAbsentOrIdentical)
        .compose(usable -> copyTo(usable ? name : uniquePath(origin, path)));
  }

  /// Fingerprints that consist only of size and time can collide, so the content is compared.
  private Future<Boolean> isAbsentOrIdentical(String name) {
    return origin
        .runChecked(() -> origin.driver().openRead(name), origin::closeAsync)
        .compose(existing -> hasSameContent(existing).onComplete(_ -> origin.closeAsync(existing)))
        .recover(cause ->
            DriverErrorMapper.driverError(cause) instanceof DriverError.NotFound
                ? Future.succeededFuture(true)
                : Future.failedFuture(cause));
  }

  private Future<Boolean> hasSameContent(StorageDriver.ReadHandle existing) {
    return origin
        .runChecked(() -> FileStat.openRead(origin, path), origin::closeAsync)
        .compose(source -> {
          var existingBytes = ByteBuffer.allocate(READ_BYTES);
          var sourceBytes = ByteBuffer.allocate(READ_BYTES);
          return forEachRange(
                  range -> {
                    existing.read(
                        existingBytes.clear().limit((int) range.length()), range.offset());
                    source.read(sourceBytes.clear().limit((int) range.length()), range.offset());
                    return existingBytes.flip().equals(sourceBytes.flip());
                  },
                  READ_BYTES)
              .map(true)
              .otherwise(false)
              .onComplete(_ -> origin.closeAsync(source));
        });
  }

  private Future<String> copyTo(String name) {
    return origin
        .run(() ->
            origin.driver().rangeCopySupport() instanceof StorageDriver.RangeCopySupport.ServerSide)
        .compose(serverSide -> serverSide ? copyServerSide(name) : copyThroughNode(name))
        .map(name);
  }

  private Future<Void> copyServerSide(String name) {
    return origin
        .runChecked(
            () ->
                origin
                    .driver()
                    .createAssembling(
                        name, FileStat.contentPath(origin, path, ""), fingerprint.sizeBytes()),
            origin::closeAsync)
        .compose(file ->
            forEachRange(
                    range -> {
                      file.copy(range.offset(), range.length());
                      return true;
                    },
                    COPY_BYTES)
                .compose(_ -> publish(name, file))
                .onComplete(_ -> origin.closeAsync(file)));
  }

  private Future<Void> copyThroughNode(String name) {
    return origin
        .runChecked(() -> FileStat.openRead(origin, path), origin::closeAsync)
        .compose(source ->
            origin
                .runChecked(
                    () -> origin.driver().createPrivateReplacing(name, fingerprint.sizeBytes()),
                    origin::closeAsync)
                .compose(file -> {
                  var buffer = ByteBuffer.allocate(READ_BYTES);
                  return forEachRange(
                          range -> {
                            buffer.clear().limit((int) range.length());
                            boolean complete =
                                source.read(buffer, range.offset()) == range.length();
                            file.write(buffer.flip());
                            return complete;
                          },
                          READ_BYTES)
                      .compose(_ -> publish(name, file))
                      .onComplete(_ -> origin.closeAsync(file));
                })
                .onComplete(_ -> origin.closeAsync(source)));
  }

  private record CopyRange(long offset, long length) {}

  private interface RangeAction {
    /// Returns false if the range is incomplete or differs.
    boolean apply(CopyRange range) throws DriverException;
  }

  private Future<Void> forEachRange(RangeAction action, long stepBytes) {
    Promise<Void> done = Promise.promise();
    processFrom(action, stepBytes, 0, done);
    return done.future();
  }

  private void processFrom(RangeAction action, long stepBytes, long offset, Promise<Void> done) {
    if (offset == fingerprint.sizeBytes()) {
      done.complete();
      return;
    }
    if (cancelled.getAsBoolean()) {
      done.fail(KintsugiException.cancelled("Quarantine of " + path + " was cancelled"));
      return;
    }
    var range = new CopyRange(offset, Math.min(stepBytes, fingerprint.sizeBytes() - offset));
    origin
        .run(() -> action.apply(range))
        .onSuccess(complete -> {
          if (complete) {
            processFrom(action, stepBytes, offset + range.length(), done);
          } else {
            done.fail(FileStat.fileChanged(origin, path));
          }
        })
        .onFailure(done::fail);
  }

  /// Publishes the copy only if the source still has the expected fingerprint.
  private Future<Void> publish(String name, StorageDriver.ReplaceHandle file) {
    return origin
        .runChecked(() -> {
          file.flush();
          if (!FileStat.indexFingerprint(origin, path).equals(fingerprint)) {
            throw FileStat.fileChanged(origin, path);
          }
          if (origin.hasDirectories()) {
            origin.directories().syncParents(name);
          }
          new AttributeInheritance(path, PathAttributes.NONE, AttributeInheritance.Purpose.COPY)
              .apply(origin, file);
          file.publish();
          origin.driver().flushDirectory(DIRECTORY);
          return true;
        })
        .mapEmpty();
  }
}
