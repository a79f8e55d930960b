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

/// What a path of an origin for plain files names. A link is nothing, wherever on the way it
/// stands: it may lead out of the root. Nor is what the store itself keeps there. All of it blocks.
public final class FileStat {
  private static final Logger LOG = LoggerFactory.getLogger(FileStat.class);

  private FileStat() {}

  static FileStamp of(StorageDriver.Entry entry) {
    return new FileStamp(entry.sizeBytes(), entry.modified(), entry.tag());
  }

  /// Fails with [DriverError.NotFound] if it is no file, or lies beyond a link.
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

  /// Fails with [DriverError.NotFound] if a folder is none, or lies beyond a link.
  static void requireDirectory(FileOrigin place, String directory) throws DriverException {
    if (place.hasDirectories() && !directory.isEmpty()) {
      requireDirectories(place.driver(), directory + "/");
    }
  }

  /// Fails with UNAVAILABLE unless a folder is there that things are looked for in. What lay in one
  /// that is gone may lie on a disk that is not mounted.
  public static void requireStanding(FileOrigin place, String directory) throws DriverException {
    try {
      requireDirectory(place, directory);
    } catch (DriverException e) {
      if (!(e.fault() instanceof DriverError.NotFound)) {
        throw e;
      }
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE,
          "origin " + place.id() + " has no folder " + directory + "; is its disk mounted?",
          "what",
          OriginFileReadContract.NO_DIRECTORY);
    }
  }

  /// Makes the folders that a file is to lie in, below one that is there; they are to be settled
  /// before it is published. Fails with [DriverError.Exists] where something else bears a name,
  /// such as a link.
  ///
  /// @param within `""` is the root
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

  /// Has a file that is about to be published bear a time. One that cannot bears that of its
  /// writing, which is no reason not to have it.
  public static void date(
      FileOrigin place, String path, StorageDriver.Publishing file, Instant modified) {
    try {
      file.date(modified);
    } catch (DriverException e) {
      LOG.info("origin={} path={} bears no other time: {}", place.id(), path, e.fault().text());
    }
  }

  /// What somebody goes on writing to a file after another took its place is lost to him.
  public static void requireIdle(FileOrigin place, String path) throws DriverException {
    if (place.driver().isOpenForWriting(path)) {
      throw place.unavailable("has a file that somebody has open for writing: " + path);
    }
  }

  public static KintsugiException changed(FileOrigin place, String path) {
    return KintsugiException.of(
        FailureCode.CONFLICT,
        "origin " + place.id() + ": " + path + " was changed meanwhile",
        "what",
        "file-changed");
  }
}
