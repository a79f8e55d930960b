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
import java.util.Base64;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maps file attributes to SMB security descriptors.
///
/// A replacement on the same share gets the descriptor itself. Accounts cannot be mapped between
/// origins, so a copy only preserves whether everyone may read it, and is otherwise private.
final class SmbFileAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(SmbFileAttributes.class);
  private static final Set<SecurityInformation> ALL_PARTS =
      EnumSet.of(OWNER_SECURITY_INFORMATION, GROUP_SECURITY_INFORMATION, DACL_SECURITY_INFORMATION);
  private static final int OTHERS_READ = 04;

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

  static void write(DiskShare share, String path, UserFileAttributes attributes) {
    var current = findDescriptor(share, path).orElse(null);
    var encoded = attributes.extended().get(UserFileAttributes.SMB_DESCRIPTOR);
    if (current == null || encode(current).equals(encoded)) {
      return;
    }
    if (encoded != null
        && (trySet(share, path, decode(encoded), ALL_PARTS)
            || trySet(share, path, decode(encoded), EnumSet.of(DACL_SECURITY_INFORMATION)))) {
      return;
    }
    if ((attributes.safeMode(false, false) & OTHERS_READ) == 0 && current.getOwnerSid() != null) {
      var access =
          isDirectory(share, path)
              ? EnumSet.of(AccessMask.GENERIC_ALL)
              : EnumSet.of(AccessMask.GENERIC_READ, AccessMask.GENERIC_WRITE, AccessMask.DELETE);
      var acl =
          new ACL(
              ACL.ACL_REVISION,
              List.of(AceTypes.accessAllowedAce(Set.of(), access, current.getOwnerSid())));
      // The DACL is present, protected from inheritance, and stored in the descriptor.
      var control = EnumSet.of(Control.DP, Control.PD, Control.SR);
      trySet(
          share,
          path,
          new SecurityDescriptor(control, null, null, null, acl),
          EnumSet.of(DACL_SECURITY_INFORMATION));
    }
  }

  private static boolean isDirectory(DiskShare share, String path) {
    return share.getFileInformation(path).getStandardInformation().isDirectory();
  }

  private static boolean isPublic(SecurityDescriptor descriptor) {
    var acl = descriptor.getDacl();
    return acl == null
        || (acl.getAces().stream()
                .allMatch(ace -> ace.getAceHeader().getAceType() == AceType.ACCESS_ALLOWED_ACE_TYPE)
            && acl.getAces().stream()
                .anyMatch(ace ->
                    ace.getSid().equals(SID.EVERYONE)
                        && !ace.getAceHeader().getAceFlags().contains(AceFlags.INHERIT_ONLY_ACE)
                        && (ace.getAccessMask() & AccessMask.FILE_READ_DATA.getValue()) != 0));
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
