package io.kintsugi.storage.driver.smb;

import static com.hierynomus.msdtyp.SecurityInformation.DACL_SECURITY_INFORMATION;
import static com.hierynomus.msdtyp.SecurityInformation.GROUP_SECURITY_INFORMATION;
import static com.hierynomus.msdtyp.SecurityInformation.OWNER_SECURITY_INFORMATION;

import com.hierynomus.msdtyp.ACL;
import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msdtyp.SID;
import com.hierynomus.msdtyp.SecurityDescriptor;
import com.hierynomus.msdtyp.SecurityDescriptor.Control;
import com.hierynomus.msdtyp.SecurityInformation;
import com.hierynomus.msdtyp.ace.ACE;
import com.hierynomus.msdtyp.ace.AceFlags;
import com.hierynomus.msdtyp.ace.AceType;
import com.hierynomus.msdtyp.ace.AceTypes;
import com.hierynomus.mssmb2.SMB2CreateDisposition;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.mssmb2.SMBApiException;
import com.hierynomus.protocol.commons.buffer.Buffer.BufferException;
import com.hierynomus.smb.SMBBuffer;
import com.hierynomus.smbj.common.SMBRuntimeException;
import com.hierynomus.smbj.share.DiskEntry;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverError;
import java.util.ArrayList;
import java.util.Base64;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maps file attributes to SMB security descriptors.
///
/// A replacement on the same share gets the descriptor itself. Accounts cannot be mapped between
/// origins, so a copy is only either readable by everyone or private.
final class SmbFileAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(SmbFileAttributes.class);
  private static final Set<SecurityInformation> ALL_PARTS =
      EnumSet.of(OWNER_SECURITY_INFORMATION, GROUP_SECURITY_INFORMATION, DACL_SECURITY_INFORMATION);
  private static final int OTHERS_READ = 04;
  private static final int OTHERS_WRITE = 02;
  private static final int OTHERS_EXECUTE = 01;

  private SmbFileAttributes() {}

  static Optional<UserFileAttributes> read(DiskShare share, String path) {
    return findDescriptor(share, path)
        .map(descriptor -> {
          int mode =
              (isPublic(descriptor) ? 0755 : 0700) & (isDirectory(share, path) ? 0777 : 0666);
          return new UserFileAttributes(
              mode, null, null, Map.of(UserFileAttributes.SMB_DESCRIPTOR, encode(descriptor)));
        });
  }

  /// Returns false if the server leaves the file open to users that the attributes keep out. A copy
  /// of a public file may keep the share's defaults.
  static boolean write(DiskShare share, String path, UserFileAttributes attributes) {
    var current = findDescriptor(share, path).orElse(null);
    var encoded = attributes.extended().get(UserFileAttributes.SMB_DESCRIPTOR);
    int mode = attributes.safeMode(false, false);
    boolean mayKeepDefaults = encoded == null && (mode & OTHERS_READ) != 0;
    if (current == null) {
      return mayKeepDefaults;
    }
    var daclOnly = EnumSet.of(DACL_SECURITY_INFORMATION);
    if (encoded != null) {
      var wanted = decode(encoded);
      if (encode(current).equals(encoded)
          || trySet(share, path, wanted, ALL_PARTS)
          || trySet(share, path, wanted, daclOnly)
          || encode(describe(wanted.getDacl())).equals(encode(describe(current.getDacl())))) {
        return true;
      }
    }
    var owner = current.getOwnerSid();
    // Only the descriptor tells who else a replaced file was open to.
    int othersBits = encoded == null ? mode : 0;
    return (owner != null
            && trySet(
                share,
                path,
                describe(toAcl(owner, othersBits, isDirectory(share, path))),
                daclOnly))
        || mayKeepDefaults;
  }

  private static ACL toAcl(SID owner, int mode, boolean directory) {
    var entries = new ArrayList<ACE>();
    var access =
        directory
            ? EnumSet.of(AccessMask.GENERIC_ALL)
            : EnumSet.of(AccessMask.GENERIC_READ, AccessMask.GENERIC_WRITE, AccessMask.DELETE);
    entries.add(AceTypes.accessAllowedAce(Set.of(), access, owner));
    if ((mode & OTHERS_READ) != 0) {
      var shared = EnumSet.of(AccessMask.GENERIC_READ);
      if ((mode & OTHERS_WRITE) != 0) {
        shared.add(AccessMask.GENERIC_WRITE);
      }
      if ((mode & OTHERS_EXECUTE) != 0) {
        shared.add(AccessMask.GENERIC_EXECUTE);
      }
      entries.add(AceTypes.accessAllowedAce(Set.of(), shared, SID.EVERYONE));
    }
    return new ACL(ACL.ACL_REVISION, entries);
  }

  private static SecurityDescriptor describe(@Nullable ACL acl) {
    // The DACL is present, protected from inheritance, and stored in the descriptor.
    return new SecurityDescriptor(
        EnumSet.of(Control.DP, Control.PD, Control.SR), null, null, null, acl);
  }

  private static boolean isDirectory(DiskShare share, String path) {
    return share.getFileInformation(path).getStandardInformation().isDirectory();
  }

  /// Samba shows a user that a POSIX ACL excludes as an entry that allows nothing.
  private static boolean isPublic(SecurityDescriptor descriptor) {
    var acl = descriptor.getDacl();
    if (acl == null) {
      return true;
    }
    var effective =
        acl.getAces().stream()
            .filter(ace -> !ace.getAceHeader().getAceFlags().contains(AceFlags.INHERIT_ONLY_ACE))
            .toList();
    return effective.stream().anyMatch(ace -> ace.getSid().equals(SID.EVERYONE))
        && effective.stream()
            .allMatch(ace ->
                ace.getAceHeader().getAceType() == AceType.ACCESS_ALLOWED_ACE_TYPE
                    && (ace.getAccessMask() & AccessMask.FILE_READ_DATA.getValue()) != 0);
  }

  private static Optional<SecurityDescriptor> findDescriptor(DiskShare share, String path) {
    try (var entry = open(share, path, EnumSet.of(AccessMask.READ_CONTROL))) {
      return Optional.of(entry.getSecurityInformation(ALL_PARTS));
    } catch (SMBApiException e) {
      requireRefusal(path, e);
      return Optional.empty();
    }
  }

  private static boolean trySet(
      DiskShare share, String path, SecurityDescriptor descriptor, Set<SecurityInformation> parts) {
    var access = EnumSet.of(AccessMask.READ_CONTROL, AccessMask.WRITE_DAC);
    if (parts.contains(OWNER_SECURITY_INFORMATION)) {
      access.add(AccessMask.WRITE_OWNER);
    }
    try (var entry = open(share, path, access)) {
      entry.setSecurityInformation(descriptor, parts);
      return true;
    } catch (SMBApiException e) {
      requireRefusal(path, e);
      return false;
    }
  }

  private static DiskEntry open(DiskShare share, String path, Set<AccessMask> access) {
    return share.open(
        path, access, null, SMB2ShareAccess.ALL, SMB2CreateDisposition.FILE_OPEN, null);
  }

  /// Rethrows the failure unless the server denies or does not support the request.
  private static void requireRefusal(String path, SMBApiException failure) {
    var error = SmbErrorMapper.classify(path, failure);
    if (!(error instanceof DriverError.AccessDenied || error instanceof DriverError.Io)) {
      throw failure;
    }
    LOG.debug("Security descriptor request refused error={}", error.describe());
  }

  private static String encode(SecurityDescriptor descriptor) {
    var buffer = new SMBBuffer();
    descriptor.write(buffer);
    return Base64.getEncoder().encodeToString(buffer.getCompactData());
  }

  private static SecurityDescriptor decode(String encoded) {
    try {
      return SecurityDescriptor.read(new SMBBuffer(Base64.getDecoder().decode(encoded)));
    } catch (BufferException e) {
      throw new SMBRuntimeException(e);
    }
  }
}
