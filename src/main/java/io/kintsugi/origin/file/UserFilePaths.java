package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileNames;

/// Files that lie on an origin as people put them there, beside what the store keeps.
@Pure
public final class UserFilePaths {
  /// What the store itself keeps lies in the root under such names, and is shown to nobody.
  public static final String OWN = ".kintsugi";

  private UserFilePaths() {}

  /// Whether a path leads to what the store itself keeps.
  public static boolean isOwn(String path) {
    // Some places do not tell small letters from large ones.
    return path.regionMatches(true, 0, OWN, 0, OWN.length());
  }

  /// Whether no file of people's can lie there.
  static boolean isHidden(String path) {
    return isOwn(path) || TempFileNames.is(path.substring(path.lastIndexOf('/') + 1));
  }

  /// Behind which path a walk goes on that met something of the store's own, so that it does not go
  /// through all of that.
  static String behind(String own) {
    int slash = own.indexOf('/');
    return slash < 0 ? own : own.substring(0, slash) + (char) ('/' + 1);
  }

  /// Refuses a path that is none, or leads to what is the store's own.
  public static String require(String path) {
    for (var segment : path.split("/", -1)) {
      if (segment.isEmpty()
          || segment.equals(".")
          || segment.equals("..")
          || segment.indexOf('\0') >= 0
          || TempFileNames.is(segment)) {
        throw KintsugiException.of(FailureCode.INVALID_REQUEST, "not the path of a file: " + path);
      }
    }
    if (isOwn(path)) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "no plain file: " + path);
    }
    return path;
  }

  public static void requireRate(long bytesPerSecond) {
    if (bytesPerSecond < 0) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "not a rate: " + bytesPerSecond);
    }
  }

  public static String directory(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  public static FileFingerprint stamp(StorageDriver.Entry told) {
    return new FileFingerprint(told.sizeBytes(), told.modified(), told.tag());
  }

  public static FileStamp told(FileFingerprint stamp) {
    return new FileStamp(stamp.sizeBytes(), stamp.modified(), stamp.tag());
  }

  public static FileFingerprint stamp(FileStamp told) {
    return new FileFingerprint(told.sizeBytes(), told.modified(), told.tag());
  }
}
