package io.kintsugi.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.ChunkIndexRecord.Decoded;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.file.UserFilePaths;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Caches chunk indexes on the origin of their files, named by the SHA-256 of the path. An entry is
/// valid only while its fingerprint matches the file, and is safe to lose. All I/O blocks.
public final class ChunkIndexStore {
  static final String DIRECTORY = UserFilePaths.OWN + "-recipes";
  private static final Logger LOG = LoggerFactory.getLogger(ChunkIndexStore.class);

  /// The result of a cache lookup.
  ///
  /// @param record null if there is no valid entry
  record Found(@Nullable ChunkIndexRecord recipe, long readBytes) {
    static final Found NOTHING = new Found(null, 0);
  }

  private ChunkIndexStore() {}

  static String name(String path) {
    return DIRECTORY + "/" + digest(path);
  }

  public static String digest(String text) {
    try {
      var digest = MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8));
      return HexFormat.of().formatHex(digest);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available", e);
    }
  }

  static Found find(StorageDriver driver, String path, FileFingerprint stamp)
      throws DriverException {
    byte[] bytes;
    try {
      long size = driver.sizeOf(name(path));
      if (size <= 0 || size > ChunkIndexRecord.bytesMax(stamp.sizeBytes())) {
        return Found.NOTHING;
      }
      bytes = driver.readSmall(name(path), Math.toIntExact(size));
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return Found.NOTHING;
      }
      throw e;
    }
    return switch (ChunkIndexRecord.decode(bytes)) {
      case Decoded.Sound(var kept) ->
          new Found(
              kept.path().equals(path) && kept.stamp().equals(stamp) ? kept : null, bytes.length);
      case Decoded.Unreadable(var why) -> {
        LOG.warn("Ignoring unreadable chunk index path={} error={}", path, why);
        yield new Found(null, bytes.length);
      }
    };
  }

  /// Stores an index and returns the bytes written. A failure is only logged, since the index can
  /// be rebuilt.
  static long keep(StorageDriver driver, ChunkIndexRecord recipe) {
    var bytes = recipe.encode();
    try (var file = driver.createReplacing(name(recipe.path()), bytes.length)) {
      file.write(ByteBuffer.wrap(bytes));
      file.publish();
      return bytes.length;
    } catch (DriverException e) {
      LOG.info("Failed to cache chunk index path={} error={}", recipe.path(), e.fault().text());
      return 0;
    }
  }

  static void forget(StorageDriver driver, String path) throws DriverException {
    driver.remove(name(path));
  }
}
