package io.kintsugi.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.FileAttributes;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.msfscc.fileinformation.FileIdBothDirectoryInformation;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.smbj.share.Directory;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver.Entry;
import io.kintsugi.driver.StorageDriver.Kind;
import io.kintsugi.driver.StorageDriver.Page;
import io.kintsugi.driver.support.ListingPageBuilder;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Consumer;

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

  /// @param name the directory's path relative to the origin root
  static void forEachEntry(
      DiskShare share, String path, String name, Consumer<FileIdBothDirectoryInformation> consumer)
      throws DriverException {
    var access = EnumSet.of(AccessMask.FILE_LIST_DIRECTORY, AccessMask.FILE_READ_ATTRIBUTES);
    try (var directory = open(share, path, access)) {
      SmbEntryLookup.requireExactCase(name, directory.getFileInformation());
      for (var entry : directory) {
        if (!entry.getFileName().equals(".") && !entry.getFileName().equals("..")) {
          consumer.accept(entry);
        }
      }
    }
  }

  static Page listPage(DiskShare share, String path, String name, String after, int limit)
      throws DriverException {
    var listing =
        new ListingPageBuilder<FileIdBothDirectoryInformation>(
            after, limit, entry -> kind(entry.getFileAttributes()) == Kind.DIRECTORY);
    forEachEntry(share, path, name, entry -> listing.add(entry, entry.getFileName()));
    return listing.build(SmbDirectoryLister::toEntry);
  }

  private static Entry toEntry(FileIdBothDirectoryInformation info) {
    boolean validName = SmbPaths.isValidSegment(info.getFileName());
    var kind = validName ? kind(info.getFileAttributes()) : Kind.UNREADABLE;
    return new Entry(
        info.getFileName(),
        kind,
        kind == Kind.FILE ? info.getEndOfFile() : 0,
        info.getLastWriteTime().toInstant(),
        kind == Kind.FILE
            ? tag(info.getFileId(), info.getChangeTime().getWindowsTimeStamp())
            : null);
  }

  static Entry toEntry(String name, FileAllInformation info) {
    var times = info.getBasicInformation();
    var kind = kind(times.getFileAttributes());
    return new Entry(
        name,
        kind,
        kind == Kind.FILE ? info.getStandardInformation().getEndOfFile() : 0,
        times.getLastWriteTime().toInstant(),
        kind == Kind.FILE
            ? tag(
                info.getInternalInformation().getIndexNumber(),
                times.getChangeTime().getWindowsTimeStamp())
            : null);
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
