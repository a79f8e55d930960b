package io.kintsugi.contract.origin;

import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The ownership, permissions and extended attributes of a user's file or directory.
///
/// @param mode the POSIX mode without the file type; with an ACL, the group bits are its mask
/// @param uid null if unknown
/// @param gid null if unknown
/// @param extended Base64 values by Linux attribute name, including ACLs; on S3, HTTP headers
@Pure
public record UserFileAttributes(
    int mode, @Nullable Integer uid, @Nullable Integer gid, Map<String, String> extended) {
  public static final int MODE_BITS = 07777;
  public static final String POSIX_ACL = "system.posix_acl_access";
  public static final String NFS4_ACL = "system.nfs4_acl";

  /// Stands for an ACL that may exist, but that the backend cannot show.
  public static final String UNKNOWN_ACL = "system.unknown_acl";

  public static final String SMB_DESCRIPTOR = "system.smb_security_descriptor";
  public static final UserFileAttributes OWNER_ONLY = ofMode(0600);

  /// A directory that may keep anyone out, and may let anyone in.
  public static final UserFileAttributes UNKNOWN_DIRECTORY = ofMode(0777).withUnknownAcl();

  private static final int ROOT_UID = 0;
  private static final int OTHERS_READ = 04;
  private static final int SETUID = 04000;
  private static final int SETGID = 02000;
  private static final int OWNER_BITS = 0700;
  private static final int GROUP_BITS = 0070;
  private static final int OTHER_BITS = 0007;
  private static final int SHARED_BITS = 0077;
  private static final int SHARED_SEARCH_BITS = 0011;

  public UserFileAttributes {
    extended = Map.copyOf(extended);
  }

  public static UserFileAttributes ofMode(int mode) {
    return new UserFileAttributes(mode, null, null, Map.of());
  }

  public static boolean isAcl(String name) {
    return name.startsWith("system.");
  }

  /// Returns these attributes for a backend that may have hidden an ACL.
  public UserFileAttributes withUnknownAcl() {
    var all = new HashMap<>(extended);
    all.put(UNKNOWN_ACL, "");
    return new UserFileAttributes(mode, uid, gid, all);
  }

  /// Like [#withUnknownAcl], unless the mask would be empty, which leaves an ACL without effect.
  public UserFileAttributes withPossibleAcl() {
    return (mode & GROUP_BITS) == 0 ? this : withUnknownAcl();
  }

  /// Limits the group bits to those of others, because they would be the mask of an inherited ACL.
  public static int limitMask(int mode) {
    return mode & (~GROUP_BITS | ((mode & OTHER_BITS) << 3));
  }

  /// Returns the ACL that decides in place of the mode's group and other bits, or null.
  private @Nullable String accessAcl() {
    var nfs4 = extended.get(NFS4_ACL);
    return nfs4 == null || Nfs4Acl.isDescribedBy(nfs4, mode)
        ? extended.getOrDefault(POSIX_ACL, extended.get(UNKNOWN_ACL))
        : nfs4;
  }

  /// Returns a mode that grants nobody more than these attributes do, on a file that has no ACL and
  /// possibly another owner or group.
  public int safeMode(boolean sameOwner, boolean sameGroup) {
    int safe = accessAcl() == null ? mode : mode & ~SHARED_BITS;
    if (!sameGroup) {
      int everyone = safe & (safe >> 3) & 07;
      safe = (safe & ~(SETGID | SHARED_BITS)) | (everyone << 3) | everyone;
    }
    if (!sameOwner) {
      // The former owner is now one of the group or of the others.
      int owner = (safe & OWNER_BITS) >> 6;
      safe &= ~(SETUID | SHARED_BITS) | (owner << 3) | owner;
    }
    return safe;
  }

  /// Returns whether every user may read the file, once they have reached it.
  public boolean isReadableByAll() {
    return (safeMode(true, false) & OTHERS_READ) != 0;
  }

  /// Removes all access but the owner's.
  public UserFileAttributes forOwnerOnly() {
    return with(mode & ~SHARED_BITS, name -> !isAcl(name));
  }

  /// Removes what would let new content run with privileges, as the kernel does on a write.
  public UserFileAttributes withoutPrivileges() {
    return with(mode & ~(SETUID | SETGID), name -> !name.equals("security.capability"));
  }

  /// Removes the extended attributes that are meaningful or trustworthy only on their own host.
  public UserFileAttributes portable() {
    return with(
        mode, name -> name.startsWith("user.") || (isAcl(name) && !name.equals(SMB_DESCRIPTOR)));
  }

  /// Gives the owner full access, without which a new directory could not be filled.
  public UserFileAttributes forDirectory() {
    return with(mode | OWNER_BITS, _ -> true);
  }

  /// Returns the attributes of this file after it receives the content of `source`. It grants only
  /// what both files granted, so it keeps its owner only if that user could read the source.
  public UserFileAttributes updatedFrom(UserFileAttributes source) {
    boolean sameGroup = Objects.equals(gid, source.gid);
    boolean sameAcl =
        !extended.containsKey(UNKNOWN_ACL) && Objects.equals(accessAcl(), source.accessAcl());
    int allowed = sameGroup && sameAcl ? source.mode : source.safeMode(true, sameGroup);
    if (!sameAcl && accessAcl() != null) {
      // The users that only this ACL names count as others on the source.
      allowed = source.safeMode(true, false);
    }
    var merged = new HashMap<>(extended);
    merged.putAll(source.with(0, name -> name.startsWith("user.")).extended);
    int shared = mode & SHARED_BITS;
    if ((shared & ~allowed) != 0) {
      shared &= safeMode(true, true) & allowed;
      merged.keySet().removeIf(UserFileAttributes::isAcl);
    }
    if (!source.isReadableByAll()) {
      // The mode does not show the accounts that a descriptor names.
      merged.remove(SMB_DESCRIPTOR);
    }
    return new UserFileAttributes(
        ((mode | source.mode) & OWNER_BITS) | shared,
        source.isReadableByAll() ? uid : source.uid,
        gid,
        merged);
  }

  /// Returns whether every user may enter this directory.
  public boolean isSearchableByAll() {
    return (safeMode(true, true) & SHARED_SEARCH_BITS) == SHARED_SEARCH_BITS;
  }

  /// Returns whether this directory is known to keep out every user that `other` keeps out.
  public boolean protectsAsWellAs(UserFileAttributes other) {
    return uid != null
        && (uid == ROOT_UID || uid.equals(other.uid))
        && (mode & ~updatedFrom(other).mode & SHARED_SEARCH_BITS) == 0;
  }

  private UserFileAttributes with(int newMode, Predicate<String> keep) {
    var kept = new HashMap<>(extended);
    kept.keySet().removeIf(keep.negate());
    return new UserFileAttributes(newMode, uid, gid, kept);
  }
}
