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
  public static final String SMB_DESCRIPTOR = "system.smb_security_descriptor";
  public static final UserFileAttributes OWNER_ONLY = ofMode(0600);

  private static final int SETUID = 04000;
  private static final int SETGID = 02000;
  private static final int OWNER_BITS = 0700;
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

  /// Returns a mode that grants nobody more than these attributes do, on a file that has no ACL and
  /// possibly another owner or group.
  public int safeMode(boolean sameOwner, boolean sameGroup) {
    int safe = extended.containsKey(POSIX_ACL) ? mode & ~SHARED_BITS : mode;
    if (!sameGroup) {
      int everyone = safe & (safe >> 3) & 07;
      safe = (safe & ~(SETGID | SHARED_BITS)) | (everyone << 3) | everyone;
    }
    return sameOwner ? safe : safe & ~SETUID;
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

  /// Returns the attributes of this file after it receives the content of `source`. It keeps its
  /// ownership, and grants others only what both files granted.
  public UserFileAttributes updatedFrom(UserFileAttributes source) {
    boolean sameGroup = Objects.equals(gid, source.gid);
    boolean sameAcl = Objects.equals(extended.get(POSIX_ACL), source.extended.get(POSIX_ACL));
    int allowed = sameGroup && sameAcl ? source.mode : source.safeMode(true, sameGroup);
    if (!sameAcl && extended.containsKey(POSIX_ACL)) {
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
    return new UserFileAttributes(((mode | source.mode) & OWNER_BITS) | shared, uid, gid, merged);
  }

  /// Returns whether the mode lets the group and others enter this directory.
  public boolean isSearchableByAll() {
    return (mode & SHARED_SEARCH_BITS) == SHARED_SEARCH_BITS;
  }

  /// Returns whether users other than the owner may enter this directory but not `other`.
  public boolean grantsMoreSearchAccessThan(UserFileAttributes other) {
    return (mode & ~updatedFrom(other).mode & SHARED_SEARCH_BITS) != 0;
  }

  private UserFileAttributes with(int newMode, Predicate<String> keep) {
    var kept = new HashMap<>(extended);
    kept.keySet().removeIf(keep.negate());
    return new UserFileAttributes(newMode, uid, gid, kept);
  }
}
