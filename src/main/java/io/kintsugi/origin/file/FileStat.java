package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.runtime.FileOrigin;
import java.time.Instant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Blocking metadata operations on user files. Reserved names count as missing, as do paths through
/// symbolic links, which could escape the root.
public final class FileStat {
  private static final Logger LOG = LoggerFactory.getLogger(FileStat.class);

  private FileStat() {}

  static FileStamp of(StorageDriver.Entry entry) {
    return new FileStamp(entry.sizeBytes(), entry.modified(), entry.tag());
  }

  /// Fails with [DriverError.NotFound] unless the path is a regular file reached without links.
  public static FileStamp of(FileOrigin place, String path) throws DriverException {
    if (UserFilePaths.isHidden(path)) {
      throw new DriverException(new DriverError.NotFound(path));
    }
    if (place.hasDirectories()) {
      requireDirectories(place.driver(), path);
    }
    var entry = place.driver().stat(path);
    if (entry.kind() != StorageDriver.Kind.FILE) {
      throw new DriverException(new DriverError.NotFound(path));
    }
    return of(entry);
  }

  private static void requireDirectories(StorageDriver driver, String path) throws DriverException {
    for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
      if (driver.stat(path.substring(0, slash)).kind() != StorageDriver.Kind.FOLDER) {
        throw new DriverException(new DriverError.NotFound(path));
      }
    }
  }

  /// Fails with [DriverError.NotFound] unless the path is a directory reached without links.
  static void requireDirectory(FileOrigin place, String directory) throws DriverException {
    if (place.hasDirectories() && !directory.isEmpty()) {
      requireDirectories(place.driver(), directory + "/");
    }
  }

  /// Fails with UNAVAILABLE if the directory is missing, since its files may be on an unmounted
  /// disk.
  public static void requireStanding(FileOrigin place, String directory) throws DriverException {
    try {
      requireDirectory(place, directory);
    } catch (DriverException e) {
      if (!(e.fault() instanceof DriverError.NotFound)) {
        throw e;
      }
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE,
          "Origin " + place.id() + " has no directory " + directory + ". Check that its disk is mounted.",
          "what",
          OriginFileReadContract.NO_DIRECTORY);
    }
  }

  /// Creates the parents of `path` below `requiredDirectory`. The caller must sync them before
  /// publishing. Fails with [DriverError.Exists] if a parent is a file or link.
  public static void makeDirectories(FileOrigin place, String within, String path)
      throws DriverException {
    requireDirectory(place, within);
    int from = within.isEmpty() ? 0 : within.length() + 1;
    for (int slash = path.indexOf('/', from); slash >= 0; slash = path.indexOf('/', slash + 1)) {
      if (!place.hasDirectories()) {
        return;
      }
      makeDirectory(place, path.substring(0, slash));
    }
  }

  private static void makeDirectory(FileOrigin place, String directory) throws DriverException {
    try {
      if (place.driver().stat(directory).kind() != StorageDriver.Kind.FOLDER) {
        throw new DriverException(new DriverError.Exists(directory));
      }
    } catch (DriverException e) {
      if (!(e.fault() instanceof DriverError.NotFound)) {
        throw e;
      }
      place.directories().make(directory);
    }
  }

  /// Sets the modification time before publishing. A failure is only logged.
  public static void date(
      FileOrigin place, String path, StorageDriver.Publishing file, Instant modified) {
    try {
      file.date(modified);
    } catch (DriverException e) {
      LOG.info("Failed to set modification time origin={} path={} error={}", place.id(), path, e.fault().text());
    }
  }

  /// Replacing a file that another process has open would lose its later writes.
  public static void requireIdle(FileOrigin place, String path) throws DriverException {
    if (place.driver().isOpenForWriting(path)) {
      throw place.unavailable("cannot replace " + path + ": another process has it open for writing");
    }
  }

  public static KintsugiException changed(FileOrigin place, String path) {
    return KintsugiException.of(
        FailureCode.CONFLICT,
        "File " + path + " on origin " + place.id() + " was changed concurrently",
        "what",
        "file-changed");
  }
}
