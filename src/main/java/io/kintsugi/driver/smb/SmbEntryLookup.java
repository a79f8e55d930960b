package io.kintsugi.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.FileAttributes;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.mssmb2.SMB2CreateDisposition;
import com.hierynomus.mssmb2.SMB2CreateOptions;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.support.PathValidator;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/// Enforces case-sensitive names on SMB servers, most of which would open `A` when given `a`.
///
/// In all methods `path` is relative to the share and `name` is relative to the origin root.
final class SmbEntryLookup {
  private SmbEntryLookup() {}

  /// Returns the stored spelling if it differs from `name` in case.
  static Optional<String> listedAs(String name, FileAllInformation told) {
    var path = told.getNameInformation().replace('\\', '/');
    int from = path.length() - name.length();
    boolean alike = from >= 0 && path.regionMatches(true, from, name, 0, name.length());
    return alike && !path.endsWith(name) ? Optional.of(path.substring(from)) : Optional.empty();
  }

  /// Fails with [DriverError.NotFound] unless the stored spelling matches exactly.
  static FileAllInformation requireListed(String name, FileAllInformation told)
      throws DriverException {
    if (listedAs(name, told).isPresent()) {
      throw new DriverException(new DriverError.NotFound(name));
    }
    return told;
  }

  static FileAllInformation look(DiskShare share, String path, String name) throws DriverException {
    return requireListed(name, share.getFileInformation(path));
  }

  /// Fails with [DriverError.CaseConflict] if the name or an ancestor collides with an existing
  /// entry.
  static void requireDistinct(DiskShare share, String path, String name) throws DriverException {
    try {
      var other = listedAs(name, share.getFileInformation(path));
      if (other.isPresent()) {
        throw new DriverException(new DriverError.Alike(name, other.get()));
      }
    } catch (RuntimeException e) {
      if (!(SmbErrorMapper.fault(name, e) instanceof DriverError.NotFound)) {
        throw e;
      }
      var directory = PathValidator.directory(name);
      if (!directory.isEmpty()) {
        requireDistinct(share, path.substring(0, path.lastIndexOf('\\')), directory);
      }
    }
  }

  static void createDirectory(DiskShare share, String path, String name) throws DriverException {
    requireDistinct(share, path, name);
    SmbDirectoryLister.createDirectory(share, path);
  }

  /// Opens a file. With `FILE_OPEN` the stored spelling must match exactly.
  static File open(
      DiskShare share,
      String path,
      String name,
      Set<AccessMask> access,
      SMB2CreateDisposition disposition)
      throws DriverException {
    var asked = EnumSet.of(AccessMask.FILE_READ_ATTRIBUTES);
    asked.addAll(access);
    var file =
        share.openFile(
            path,
            asked,
            EnumSet.of(FileAttributes.FILE_ATTRIBUTE_NORMAL),
            SMB2ShareAccess.ALL,
            disposition,
            EnumSet.of(SMB2CreateOptions.FILE_NON_DIRECTORY_FILE));
    if (disposition == FILE_OPEN) {
      try {
        requireListed(name, file.getFileInformation());
      } catch (DriverException | RuntimeException e) {
        file.closeSilently();
        throw e;
      }
    }
    return file;
  }
}
