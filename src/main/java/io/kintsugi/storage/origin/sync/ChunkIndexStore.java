package io.kintsugi.storage.origin.sync;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.ChunkIndexRecord.Decoded;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Caches chunk indexes on the origin of their files, named by the SHA-256 of the path. An entry is
/// valid only while its fingerprint matches the file, and is safe to lose. All I/O blocks.
final class ChunkIndexStore {
  static final String DIRECTORY = UserFilePaths.RESERVED_PREFIX + "-recipes";
  private static final Logger LOG = LoggerFactory.getLogger(ChunkIndexStore.class);

  /// The result of a cache lookup.
  ///
  /// @param record null if there is no valid entry
  record Lookup(@Nullable ChunkIndexRecord record, long readBytes) {
    static final Lookup MISS = new Lookup(null, 0);
  }

  private ChunkIndexStore() {}

  static String cachePath(String path) {
    return DIRECTORY + "/" + Digests.sha256Hex(path);
  }

  static Lookup find(StorageDriver driver, String path, FileFingerprint fingerprint)
      throws DriverException {
    byte[] bytes;
    try {
      long size = driver.sizeOf(cachePath(path));
      // The origin chooses both sizes.
      long maxBytes =
          Math.min(
              ChunkIndexFetcher.MAX_BYTES,
              ChunkIndexRecord.maxEncodedBytes(fingerprint.sizeBytes()));
      if (size <= 0 || size > maxBytes) {
        return Lookup.MISS;
      }
      bytes = driver.readSmall(cachePath(path), Math.toIntExact(size));
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return Lookup.MISS;
      }
      throw e;
    }
    return switch (ChunkIndexRecord.decode(bytes)) {
      case Decoded.Ok(var cached) ->
          new Lookup(
              cached.path().equals(path) && cached.fingerprint().equals(fingerprint)
                  ? cached
                  : null,
              bytes.length);
      case Decoded.Unreadable(var reason) -> {
        LOG.warn("Ignoring unreadable chunk index path={} error={}", path, reason);
        yield new Lookup(null, bytes.length);
      }
    };
  }

  /// Stores an index and returns the bytes written. A failure is only logged, since the index can
  /// be rebuilt.
  static long save(StorageDriver driver, ChunkIndexRecord record) {
    var bytes = record.encode();
    try (var file = driver.createPrivateReplacing(cachePath(record.path()), bytes.length)) {
      // The index reveals the name of the file and hashes of its content.
      file.setAttributes(UserFileAttributes.OWNER_ONLY);
      file.write(ByteBuffer.wrap(bytes));
      file.publish();
      return bytes.length;
    } catch (DriverException e) {
      LOG.info("Failed to cache chunk index path={} error={}", record.path(), e.error().describe());
      return 0;
    }
  }

  /// Leaves the origin without a cache if a link or file has taken the name of the directory.
  static void createDirectory(StorageDriver driver) throws DriverException {
    try {
      driver.createDirectory(DIRECTORY);
    } catch (DriverException e) {
      if (!(e.error() instanceof DriverError.AlreadyExists)) {
        throw e;
      }
    }
  }

  static void delete(StorageDriver driver, String path) throws DriverException {
    try {
      driver.remove(cachePath(path));
    } catch (DriverException e) {
      if (!e.isNotFound()) {
        throw e;
      }
    }
  }
}
