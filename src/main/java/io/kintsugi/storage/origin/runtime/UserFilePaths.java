package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileNames;

/// Validates paths on file origins and separates user files from Kintsugi's reserved names.
@Pure
public final class UserFilePaths {
  /// Root entries with this prefix hold internal data and are hidden from clients.
  public static final String RESERVED_PREFIX = ".kintsugi";

  private UserFilePaths() {}

  public static boolean isReserved(String path) {
    // Some backends are case-insensitive.
    return path.regionMatches(true, 0, RESERVED_PREFIX, 0, RESERVED_PREFIX.length());
  }

  /// Returns whether the path is reserved or names a temporary file.
  public static boolean isHidden(String path) {
    return isReserved(path) || TempFileNames.isTemporary(path.substring(path.lastIndexOf('/') + 1));
  }

  /// Returns a listing cursor that skips the reserved root entry and all its contents.
  public static String cursorAfter(String reservedPath) {
    int slash = reservedPath.indexOf('/');
    return slash < 0 ? reservedPath : reservedPath.substring(0, slash) + (char) ('/' + 1);
  }

  /// Fails with INVALID_REQUEST if the path is malformed or reserved.
  public static String requireValid(String path) {
    for (var segment : path.split("/", -1)) {
      if (segment.isEmpty()
          || segment.equals(".")
          || segment.equals("..")
          || segment.indexOf('\0') >= 0
          || TempFileNames.isTemporary(segment)) {
        throw KintsugiException.invalid("Invalid file path: " + path);
      }
    }
    if (isReserved(path)) {
      throw KintsugiException.invalid("Path is reserved for internal use: " + path);
    }
    return path;
  }

  public static void requireRate(long bytesPerSecond) {
    if (bytesPerSecond < 0) {
      throw KintsugiException.invalid("Rate limit must not be negative: " + bytesPerSecond);
    }
  }

  public static FileFingerprint toFileFingerprint(StorageDriver.Entry source) {
    return new FileFingerprint(source.sizeBytes(), source.modified(), source.tag());
  }

  public static Fingerprint toContract(FileFingerprint fingerprint) {
    return new Fingerprint(fingerprint.sizeBytes(), fingerprint.modified(), fingerprint.tag());
  }

  public static FileFingerprint toFileFingerprint(Fingerprint source) {
    return new FileFingerprint(source.sizeBytes(), source.modified(), source.tag());
  }
}
