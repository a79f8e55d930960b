package io.kintsugi.storage.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.FileAttributes;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.msfscc.fileinformation.FileIdBothDirectoryInformation;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.mssmb2.SMBApiException;
import com.hierynomus.smbj.share.Directory;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.driver.support.RemoteValues;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// SMB directory and metadata operations. Paths are relative to the share. Thread-safe.
///
/// Samba lists a name that Windows forbids, such as `what?.txt` or `CON`, under an invented alias
/// such as `WINC9O~A.TXT`, and reveals the stored name only once the alias is opened. This class
/// reports the stored name and remembers the alias, through which alone the file can be reached.
final class SmbDirectoryLister {
  private static final Pattern SHORT_NAME = Pattern.compile("[^.]{1,6}~[^.]{1,2}(\\.[^.]{1,3})?");
  private static final int MAX_ALIASES = 20_000;
  private static final long DIRECTORY = FileAttributes.FILE_ATTRIBUTE_DIRECTORY.getValue();
  private static final long REPARSE_POINT = FileAttributes.FILE_ATTRIBUTE_REPARSE_POINT.getValue();

  /// By listed name and tag. Saves opening every alias for every listing.
  private final Cache<String, String> storedNames = newCache();

  /// By stored name. An alias depends only on the name, not on the directory.
  private final Cache<String, String> aliases = newCache();

  private static Cache<String, String> newCache() {
    return Caffeine.newBuilder().maximumSize(MAX_ALIASES).executor(Runnable::run).build();
  }

  static void createDirectory(DiskShare share, String path) {
    if (!share.folderExists(path)) {
      try {
        share.mkdir(path);
      } catch (RuntimeException e) {
        if (!share.folderExists(path)) {
          throw e;
        }
      }
    }
  }

  static Directory open(DiskShare share, String path, Set<AccessMask> access) {
    return share.openDirectory(path, access, null, SMB2ShareAccess.ALL, FILE_OPEN, null);
  }

  interface EntryConsumer {
    void accept(Entry entry) throws DriverException;
  }

  /// Reports the entries whose listed name matches the pattern, under their stored names.
  void forEachEntry(
      DiskShare share, String path, String pattern, OperationBudget budget, EntryConsumer consumer)
      throws DriverException {
    var access = EnumSet.of(AccessMask.FILE_LIST_DIRECTORY, AccessMask.FILE_READ_ATTRIBUTES);
    try (var directory = open(share, path, access)) {
      var entries = directory.iterator(FileIdBothDirectoryInformation.class, pattern);
      boolean empty = !entries.hasNext();
      while (entries.hasNext()) {
        var entry = entries.next();
        boolean child = !entry.getFileName().equals(".") && !entry.getFileName().equals("..");
        budget.recordResponse(child);
        if (child) {
          consumer.accept(toEntry(directory, path, entry));
        }
      }
      if (empty && pattern.equals("*")) {
        // Samba omits what it cannot examine, even `.`, so a directory that may be read but not
        // searched would look empty. A lookup of any name fails then.
        share.fileExists(SmbPaths.join(path, "x"));
      }
    }
  }

  private Entry toEntry(Directory directory, String path, FileIdBothDirectoryInformation info) {
    var listed = RemoteValues.fileName(info.getFileName());
    if (SmbPaths.hasSubstitute(listed)) {
      return RemoteValues.unusableName(listed);
    }
    var tag = tag(info.getFileId(), info.getChangeTime().getWindowsTimeStamp());
    var name = listed.equals(info.getFileName()) && SmbPaths.isValidSegment(listed) ? listed : null;
    if (name != null && SHORT_NAME.matcher(name).matches()) {
      name = storedNames.getIfPresent(listed + tag);
      name = name != null ? name : queryStoredName(directory, path, info);
      if (name != null) {
        storedNames.put(listed + tag, name);
        aliases.put(name, listed);
      }
    }
    return RemoteValues.entry(
        name != null ? name : listed,
        name != null ? kind(info.getFileAttributes()) : Kind.UNREADABLE,
        info.getEndOfFile(),
        info.getLastWriteTime().toInstant(),
        tag);
  }

  /// Returns null if the entry cannot be opened, or if its alias leads to another file.
  private static @Nullable String queryStoredName(
      Directory directory, String path, FileIdBothDirectoryInformation listed) {
    var alias = SmbPaths.join(path, listed.getFileName());
    var access = EnumSet.of(AccessMask.FILE_READ_ATTRIBUTES);
    try (var entry =
        directory.getDiskShare().open(alias, access, null, SMB2ShareAccess.ALL, FILE_OPEN, null)) {
      var info = entry.getFileInformation();
      var stored = info.getNameInformation();
      // Windows reports no name, and lists no aliases.
      if (stored.isEmpty() || stored.endsWith("\\" + listed.getFileName())) {
        return listed.getFileName();
      }
      // The stored name may itself contain a backslash.
      var parent = path.isEmpty() ? "" : directory.getFileInformation().getNameInformation();
      var name = stored.substring(Math.min(stored.length(), parent.length() + 1));
      return stored.startsWith(parent + "\\")
              && name.equals(RemoteValues.fileName(name))
              && info.getInternalInformation().getIndexNumber() == listed.getFileId()
          ? name
          : null;
    } catch (SMBApiException _) {
      return null;
    }
  }

  /// Returns the alias for a segment of `name` that SMB forbids. Fails with
  /// [DriverError.CaseConflict] if the directory has such an entry but offers no way to reach it,
  /// and with [DriverError.InvalidName] if it has none.
  String findAlias(DiskShare share, String path, String name, String segment)
      throws DriverException {
    var budget = new OperationBudget(name);
    var alias = new AtomicReference<>(aliases.getIfPresent(segment));
    if (alias.get() == null) {
      forEachEntry(
          share,
          path,
          "*~*",
          budget,
          _ -> alias.compareAndSet(null, aliases.getIfPresent(segment)));
    }
    var found = alias.get();
    if (found != null) {
      return found;
    }
    forEachEntry(
        share,
        path,
        SmbPaths.toSearchPattern(segment),
        budget,
        entry -> {
          if (entry.name().equals(segment) || SmbPaths.hasSubstitute(entry.name())) {
            throw new DriverException(new DriverError.CaseConflict(name, entry.name()));
          }
        });
    throw SmbPaths.invalidName(name);
  }

  static Entry toEntry(String name, FileAllInformation info) throws DriverException {
    var times = info.getBasicInformation();
    return RemoteValues.entry(
        name,
        kind(times.getFileAttributes()),
        RemoteValues.requireSize(name, info.getStandardInformation().getEndOfFile()),
        times.getLastWriteTime().toInstant(),
        tag(
            info.getInternalInformation().getIndexNumber(),
            times.getChangeTime().getWindowsTimeStamp()));
  }

  private static Kind kind(long attributes) {
    if ((attributes & REPARSE_POINT) != 0) {
      return Kind.OTHER;
    }
    return (attributes & DIRECTORY) != 0 ? Kind.DIRECTORY : Kind.FILE;
  }

  private static String tag(long fileId, long changed) {
    return Long.toHexString(fileId) + "-" + Long.toHexString(changed);
  }
}
