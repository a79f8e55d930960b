package io.kintsugi.contract.origin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.Pure;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.Set;

/// Reads an ACL of NFS version 4 (RFC 7530, section 6). Every file on such a mount has one, even if
/// it only repeats the mode.
@Pure
final class Nfs4Acl {
  private static final int ALLOW = 0;
  private static final int DENY = 1;
  private static final int INHERIT_ONLY = 0x08;
  private static final int READ_DATA = 0x01;
  private static final int WRITE_DATA = 0x02;
  private static final int EXECUTE = 0x20;
  private static final String OWNER = "OWNER@";
  private static final Set<String> SHARED = Set.of("GROUP@", "EVERYONE@");

  private Nfs4Acl() {}

  /// Returns whether the ACL names no user or group, and the mode's group bits are more than a
  /// mask.
  ///
  /// @param encoded the Base64 of its XDR form
  static boolean isDescribedBy(String encoded, int mode) {
    int allowed = 0;
    int denied = 0;
    try {
      var acl = ByteBuffer.wrap(Base64.getDecoder().decode(encoded));
      for (int count = acl.getInt(); count > 0; count--) {
        int type = acl.getInt();
        int flags = acl.getInt();
        int mask = acl.getInt();
        var who = readString(acl);
        if (type > DENY || (flags & INHERIT_ONLY) != 0 || who.equals(OWNER)) {
          continue;
        }
        if (!SHARED.contains(who)) {
          return false;
        }
        // The first entry that mentions a right decides.
        if (type == ALLOW) {
          allowed |= mask & ~denied;
        } else {
          denied |= mask;
        }
      }
    } catch (BufferUnderflowException | IllegalArgumentException | IndexOutOfBoundsException _) {
      return false;
    }
    int groupBits =
        ((allowed & READ_DATA) == 0 ? 0 : 040)
            | ((allowed & WRITE_DATA) == 0 ? 0 : 020)
            | ((allowed & EXECUTE) == 0 ? 0 : 010);
    return (mode & 070 & ~groupBits) == 0;
  }

  private static String readString(ByteBuffer xdr) {
    int length = xdr.getInt();
    var text = UTF_8.decode(xdr.slice(xdr.position(), length)).toString();
    xdr.position(xdr.position() + Math.ceilDiv(length, Integer.BYTES) * Integer.BYTES);
    return text;
  }
}
