package io.kintsugi.common.authorization;

import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The ACL of a bucket or an object version. It is stored as text, for example
/// `AllUsers=READ,ann=FULL_CONTROL`.
@Pure
public record AccessControlList(List<Entry> entries) {
  /// The names of groups have upper-case letters, which user names cannot have.
  public static final String ALL_USERS = "AllUsers";

  public static final String AUTHENTICATED_USERS = "AuthenticatedUsers";

  /// Accepted for compatibility. The group has no members.
  public static final String LOG_DELIVERY = "LogDelivery";

  private static final String NO_ENTRIES = "none";

  public enum AclPermission {
    READ,
    WRITE,
    READ_ACP,
    WRITE_ACP,
    FULL_CONTROL
  }

  /// A permission for a user or group.
  public record Entry(String grantee, AclPermission permission) {
    public boolean includes(AclPermission required) {
      return permission == required || permission == AclPermission.FULL_CONTROL;
    }

    /// Also recognizes an entry with the stamp of an [AclGeneration].
    boolean isPublic() {
      return grantee.startsWith(ALL_USERS) || grantee.startsWith(AUTHENTICATED_USERS);
    }
  }

  public AccessControlList {
    entries = List.copyOf(entries);
  }

  /// Returns the default ACL, `private`.
  public static AccessControlList ownerOnly(String owner) {
    return new AccessControlList(List.of(new Entry(owner, AclPermission.FULL_CONTROL)));
  }

  public static AccessControlList decode(String text) {
    return new AccessControlList(
        text.equals(NO_ENTRIES)
            ? List.of()
            : Stream.of(text.split(",", -1))
                .map(entry -> entry.split("=", 2))
                .map(parts -> new Entry(parts[0], AclPermission.valueOf(parts[1])))
                .toList());
  }

  public String encode() {
    return entries.isEmpty()
        ? NO_ENTRIES
        : entries.stream()
            .map(entry -> entry.grantee() + "=" + entry.permission())
            .collect(Collectors.joining(","));
  }

  /// Returns the fields of an audit entry.
  public String describe(String owner, String bucketOwner) {
    var access = sharesBeyond(owner, bucketOwner) ? "shared" : "private";
    return "access=" + (isPublic() ? "public" : access) + " acl=" + encode().replace('=', ':');
  }

  public boolean isPublic() {
    return entries.stream().anyMatch(Entry::isPublic);
  }

  public AccessControlList withoutPublicEntries() {
    return isPublic()
        ? new AccessControlList(entries.stream().filter(entry -> !entry.isPublic()).toList())
        : this;
  }

  /// Leaves out the entries of these users. That of the owner stays, since it allows nothing.
  public AccessControlList without(Collection<String> users, @Nullable String owner) {
    return new AccessControlList(
        entries.stream()
            .filter(entry -> entry.grantee().equals(owner) || !users.contains(entry.grantee()))
            .toList());
  }

  /// Returns the entries of either ACL that both allow. The owner's entries in this one remain.
  AccessControlList narrowedTo(AccessControlList other, String owner) {
    var common =
        Stream.concat(entries.stream(), other.entries.stream())
            .filter(entry ->
                entry.grantee().equals(owner)
                    ? entries.contains(entry)
                    : covers(entry) && other.covers(entry));
    return new AccessControlList(common.distinct().toList());
  }

  private boolean covers(Entry wanted) {
    return entries.stream()
        .filter(entry -> entry.includes(wanted.permission()))
        .map(Entry::grantee)
        .anyMatch(grantee ->
            grantee.equals(wanted.grantee())
                || grantee.equals(ALL_USERS)
                || (grantee.equals(AUTHENTICATED_USERS) && !wanted.grantee().equals(ALL_USERS)));
  }

  /// Returns whether there is an entry for anyone but these two users, who may be the same.
  public boolean sharesBeyond(String owner, String bucketOwner) {
    return entries.stream()
        .map(Entry::grantee)
        .anyMatch(grantee -> !grantee.equals(owner) && !grantee.equals(bucketOwner));
  }
}
