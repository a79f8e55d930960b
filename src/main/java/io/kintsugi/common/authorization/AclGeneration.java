package io.kintsugi.common.authorization;

import io.kintsugi.common.authorization.AccessControlList.Entry;
import io.kintsugi.core.Pure;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A period in which a bucket has honored public ACLs without a break.
///
/// A public entry is stored with the generation in which it was set, as in `AllUsers@5f3a=READ`,
/// and applies only in that one. Whatever ends the ignoring of public ACLs starts a new generation.
/// It thus publishes nothing, and need not rewrite any object.
///
/// @param id hexadecimal and random, so that two sites do not arrive at the same one
@Pure
public record AclGeneration(String id) {
  /// That of the entries without a stamp.
  static final AclGeneration FIRST = new AclGeneration("0");

  private static final Pattern ID = Pattern.compile("[0-9a-f]{1,16}");

  /// Returns the generation of a bucket.
  ///
  /// Since format 5, every change of a block stores one. An older block that turns something on may
  /// have replaced the initial one by accident, so the entries of that time do not apply.
  public static AclGeneration of(@Nullable String stored, @Nullable String block) {
    if (stored != null) {
      return new AclGeneration(stored);
    }
    boolean restricts = block != null && !PublicAccessBlock.decode(block).flags().isEmpty();
    return restricts ? new AclGeneration("1") : FIRST;
  }

  public static boolean isId(String text) {
    return ID.matcher(text).matches();
  }

  /// Returns what follows the group in a stored entry.
  public String stamp() {
    return equals(FIRST) ? "" : "@" + id;
  }

  AccessControlList toStored(AccessControlList acl) {
    return new AccessControlList(
        acl.entries().stream()
            .map(e -> e.isPublic() ? new Entry(e.grantee() + stamp(), e.permission()) : e)
            .toList());
  }

  /// Reverses [#toStored], and leaves out the entries of other generations.
  AccessControlList fromStored(AccessControlList stored) {
    if (!stored.isPublic()) {
      return stored;
    }
    return new AccessControlList(
        stored.entries().stream()
            .filter(e -> !e.isPublic() || e.grantee().equals(groupOf(e) + stamp()))
            .map(e -> e.isPublic() ? new Entry(groupOf(e), e.permission()) : e)
            .toList());
  }

  private static String groupOf(Entry entry) {
    return entry.grantee().split("@", 2)[0];
  }
}
