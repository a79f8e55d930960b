package io.kintsugi.storage.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.mserref.NtStatus;
import com.hierynomus.msfscc.FileAttributes;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.mssmb2.SMB2CreateDisposition;
import com.hierynomus.mssmb2.SMB2CreateOptions;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.mssmb2.SMBApiException;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.smb.SmbDirectoryLister.EntryConsumer;
import io.kintsugi.storage.driver.support.NameCollector;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.driver.support.PathValidator;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Makes a file accessible only under the name that a listing reports. Most SMB servers would also
/// open it under another case or normalization, and under its 8.3 alias.
///
/// In all methods `name` is relative to the origin root.
final class SmbEntryLookup {
  private final SmbDirectoryLister lister = new SmbDirectoryLister();
  private final String root;

  SmbEntryLookup(String root) {
    this.root = root.replace('/', '\\');
  }

  /// Returns the path within the share, with an alias for each segment that SMB forbids.
  String path(DiskShare share, String name) throws DriverException {
    PathValidator.validate(name);
    var path = root;
    for (var segment : name.isEmpty() ? new String[0] : name.split("/", -1)) {
      boolean valid = SmbPaths.isValidSegment(segment);
      path = SmbPaths.join(path, valid ? segment : lister.findAlias(share, path, name, segment));
    }
    return path;
  }

  void forEachEntry(DiskShare share, String name, OperationBudget budget, EntryConsumer consumer)
      throws DriverException {
    if (!name.isEmpty()) {
      stat(share, name);
    }
    lister.forEachEntry(share, path(share, name), "*", budget, consumer);
  }

  /// Returns the stored spelling of the opened entry if it differs from `name`, otherwise null.
  private @Nullable String findConflict(DiskShare share, String name, FileAllInformation info)
      throws DriverException {
    var stored = "/" + info.getNameInformation().replace('\\', '/');
    var requested = name.replace('\\', '/');
    int from = stored.length() - requested.length();
    if (stored.regionMatches(true, from, requested, 0, requested.length())
        && !stored.endsWith(requested)) {
      return stored.substring(from);
    }
    var segment = PathValidator.fileName(name);
    if (name.isEmpty() || stored.endsWith("/" + segment.replace('\\', '/'))) {
      return null;
    }
    // Windows reports no name, and Samba may report the target of a link.
    var matches = new HashSet<String>();
    if (SmbPaths.isValidSegment(segment)) {
      var directory = path(share, PathValidator.parent(name));
      var budget = new OperationBudget(name);
      var collector = new NameCollector(budget, _ -> true);
      lister.forEachEntry(share, directory, segment, budget, entry -> collector.add(entry.name()));
      matches.addAll(collector.names());
    }
    return matches.contains(segment)
        ? null
        : matches.stream().findFirst().orElse(PathValidator.fileName(stored));
  }

  /// Fails with [DriverError.NotFound] unless the stored spelling matches exactly.
  private FileAllInformation requireExactName(DiskShare share, String name, FileAllInformation info)
      throws DriverException {
    if (findConflict(share, name, info) != null) {
      throw new DriverException(new DriverError.NotFound(name));
    }
    return info;
  }

  FileAllInformation stat(DiskShare share, String name) throws DriverException {
    var path = path(share, name);
    try {
      return requireExactName(share, name, share.getFileInformation(path));
    } catch (SMBApiException e) {
      if (e.getStatus() != NtStatus.STATUS_ACCESS_DENIED) {
        throw e;
      }
      // The first request also needs read access, which makes other clients flush their writes.
      var access = EnumSet.of(AccessMask.FILE_READ_ATTRIBUTES);
      try (var entry = share.open(path, access, null, SMB2ShareAccess.ALL, FILE_OPEN, null)) {
        return requireExactName(share, name, entry.getFileInformation());
      }
    }
  }

  /// Fails with [DriverError.CaseConflict] if the name or an ancestor collides with an existing
  /// entry, and with [DriverError.InvalidName] if it is missing and cannot be created.
  void requireNoConflict(DiskShare share, String name) throws DriverException {
    try {
      var conflict = findConflict(share, name, share.getFileInformation(path(share, name)));
      if (conflict != null) {
        throw new DriverException(new DriverError.CaseConflict(name, conflict));
      }
    } catch (RuntimeException e) {
      if (!(SmbErrorMapper.classify(name, e) instanceof DriverError.NotFound)) {
        throw e;
      }
      SmbPaths.requireCreatable(name);
      var directory = PathValidator.parent(name);
      if (!directory.isEmpty()) {
        requireNoConflict(share, directory);
      }
    }
  }

  void createDirectory(DiskShare share, String name) throws DriverException {
    requireNoConflict(share, name);
    SmbDirectoryLister.createDirectory(share, path(share, name));
  }

  /// Opens a file. With `FILE_OPEN` the stored spelling must match exactly.
  File open(DiskShare share, String name, Set<AccessMask> access, SMB2CreateDisposition disposition)
      throws DriverException {
    var requestedAccess = EnumSet.of(AccessMask.FILE_READ_ATTRIBUTES);
    requestedAccess.addAll(access);
    var file =
        share.openFile(
            path(share, name),
            requestedAccess,
            EnumSet.of(FileAttributes.FILE_ATTRIBUTE_NORMAL),
            SMB2ShareAccess.ALL,
            disposition,
            EnumSet.of(SMB2CreateOptions.FILE_NON_DIRECTORY_FILE));
    if (disposition == FILE_OPEN) {
      try {
        requireExactName(share, name, file.getFileInformation());
      } catch (DriverException | RuntimeException e) {
        file.closeSilently();
        throw e;
      }
    }
    return file;
  }
}
