package io.kintsugi.storage.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.FileAttributes;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.msfscc.fileinformation.FileIdBothDirectoryInformation;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.smbj.share.Directory;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ListingPageBuilder;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.StorageDriver.Page;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.driver.support.RemoteValues;
import java.util.EnumSet;
import java.util.Set;

/// SMB directory and metadata operations. Paths are relative to the share.
final class SmbDirectoryLister {
  private static final long DIRECTORY = FileAttributes.FILE_ATTRIBUTE_DIRECTORY.getValue();
  private static final long REPARSE_POINT = FileAttributes.FILE_ATTRIBUTE_REPARSE_POINT.getValue();

  private SmbDirectoryLister() {}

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

  /// @param name the directory's path relative to the origin root
  static void forEachEntry(
      DiskShare share, String path, String name, OperationBudget budget, EntryConsumer consumer)
      throws DriverException {
    var access = EnumSet.of(AccessMask.FILE_LIST_DIRECTORY, AccessMask.FILE_READ_ATTRIBUTES);
    try (var directory = open(share, path, access)) {
      SmbEntryLookup.requireExactCase(name, directory.getFileInformation());
      boolean empty = true;
      for (var entry : directory) {
        empty = false;
        boolean child = !entry.getFileName().equals(".") && !entry.getFileName().equals("..");
        budget.recordResponse(child);
        if (child) {
          consumer.accept(toEntry(entry));
        }
      }
      if (empty) {
        // Samba omits what it cannot examine, even `.`, so a directory that may be read but not
        // searched would look empty. A lookup of any name fails then.
        share.fileExists(path.isEmpty() ? "x" : path + "\\x");
      }
    }
  }

  static Page listPage(DiskShare share, String path, String name, String after, int limit)
      throws DriverException {
    var listing =
        new ListingPageBuilder<Entry>(after, limit, entry -> entry.kind() == Kind.DIRECTORY);
    forEachEntry(
        share, path, name, new OperationBudget(name), entry -> listing.add(entry, entry.name()));
    return listing.build(entry -> entry);
  }

  private static Entry toEntry(FileIdBothDirectoryInformation info) {
    var name = RemoteValues.fileName(info.getFileName());
    boolean validName = name.equals(info.getFileName()) && SmbPaths.isValidSegment(name);
    return RemoteValues.entry(
        name,
        validName ? kind(info.getFileAttributes()) : Kind.UNREADABLE,
        info.getEndOfFile(),
        info.getLastWriteTime().toInstant(),
        tag(info.getFileId(), info.getChangeTime().getWindowsTimeStamp()));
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
