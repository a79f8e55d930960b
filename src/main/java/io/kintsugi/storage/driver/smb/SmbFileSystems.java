package io.kintsugi.storage.driver.smb;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.FileSystemInformationClass;
import com.hierynomus.msfscc.fileinformation.FileInternalInformation;
import com.hierynomus.mssmb2.messages.SMB2QueryInfoRequest.SMB2QueryInfoType;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.storage.driver.StorageDriver.ServerFileSystem;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.EnumSet;

/// Tells the file systems within a share apart.
///
/// Samba reports one volume serial number for the whole share, but the size of the file system that
/// holds the queried directory. Its file ids include the device number, which a reboot can change.
final class SmbFileSystems {
  private SmbFileSystems() {}

  static ServerFileSystem query(DiskShare share, String path) {
    var access = EnumSet.of(AccessMask.FILE_READ_ATTRIBUTES);
    try (var directory = SmbDirectoryLister.open(share, path, access)) {
      var sizes =
          share.queryInfo(
              directory.getFileId(),
              SMB2QueryInfoType.SMB2_0_INFO_FILESYSTEM,
              null,
              null,
              FileSystemInformationClass.FileFsFullSizeInformation);
      // The first field is TotalAllocationUnits.
      long units =
          ByteBuffer.wrap(sizes.getOutputBuffer()).order(ByteOrder.LITTLE_ENDIAN).getLong();
      long fileId = directory.getFileInformation(FileInternalInformation.class).getIndexNumber();
      return new ServerFileSystem(
          "size=" + units, fileId == 0 ? "" : Long.toHexString(fileId), false);
    }
  }
}
