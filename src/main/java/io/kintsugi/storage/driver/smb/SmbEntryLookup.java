package io.kintsugi.storage.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.FileAttributes;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.mssmb2.SMB2CreateDisposition;
import com.hierynomus.mssmb2.SMB2CreateOptions;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.PathValidator;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/// Enforces case-sensitive names on SMB servers, most of which would open `A` when given `a`.
///
/// In all methods `path` is relative to the share and `name` is relative to the origin root.
final class SmbEntryLookup {
  private SmbEntryLookup() {}

  /// Returns the stored spelling if it differs from `name` in case.
  static Optional<String> findConflict(String name, FileAllInformation info) {
    var path = info.getNameInformation().replace('\\', '/');
    int from = path.length() - name.length();
    boolean matchesIgnoringCase =
        from >= 0 && path.regionMatches(true, from, name, 0, name.length());
    return matchesIgnoringCase && !path.endsWith(name)
        ? Optional.of(path.substring(from))
        : Optional.empty();
  }

  /// Fails with [DriverError.NotFound] unless the stored spelling matches exactly.
  static FileAllInformation requireExactCase(String name, FileAllInformation info)
      throws DriverException {
    if (findConflict(name, info).isPresent()) {
      throw new DriverException(new DriverError.NotFound(name));
    }
    return info;
  }

  static FileAllInformation stat(DiskShare share, String path, String name) throws DriverException {
    return requireExactCase(name, share.getFileInformation(path));
  }

  /// Fails with [DriverError.CaseConflict] if the name or an ancestor collides with an existing
  /// entry.
  static void requireNoConflict(DiskShare share, String path, String name) throws DriverException {
    try {
      var conflict = findConflict(name, share.getFileInformation(path));
      if (conflict.isPresent()) {
        throw new DriverException(new DriverError.CaseConflict(name, conflict.get()));
      }
    } catch (RuntimeException e) {
      if (!(SmbErrorMapper.classify(name, e) instanceof DriverError.NotFound)) {
        throw e;
      }
      var directory = PathValidator.parent(name);
      if (!directory.isEmpty()) {
        requireNoConflict(share, path.substring(0, path.lastIndexOf('\\')), directory);
      }
    }
  }

  static void createDirectory(DiskShare share, String path, String name) throws DriverException {
    requireNoConflict(share, path, name);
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
    var requestedAccess = EnumSet.of(AccessMask.FILE_READ_ATTRIBUTES);
    requestedAccess.addAll(access);
    var file =
        share.openFile(
            path,
            requestedAccess,
            EnumSet.of(FileAttributes.FILE_ATTRIBUTE_NORMAL),
            SMB2ShareAccess.ALL,
            disposition,
            EnumSet.of(SMB2CreateOptions.FILE_NON_DIRECTORY_FILE));
    if (disposition == FILE_OPEN) {
      try {
        requireExactCase(name, file.getFileInformation());
      } catch (DriverException | RuntimeException e) {
        file.closeSilently();
        throw e;
      }
    }
    return file;
  }
}
