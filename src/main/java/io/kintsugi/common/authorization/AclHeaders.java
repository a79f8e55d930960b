package io.kintsugi.common.authorization;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessControlList.AclPermission;
import io.kintsugi.common.authorization.AccessControlList.Entry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The S3 headers that express an ACL, by which policies restrict it however it is set.
public final class AclHeaders {
  public static final String CANNED_HEADER = "x-amz-acl";
  public static final String BUCKET_OWNER_FULL_CONTROL = "bucket-owner-full-control";
  public static final String GRANT_HEADER_PREFIX = "x-amz-grant-";
  public static final Map<String, String> GROUP_URIS =
      Map.of(
          AccessControlList.ALL_USERS, "http://acs.amazonaws.com/groups/global/AllUsers",
          AccessControlList.AUTHENTICATED_USERS,
              "http://acs.amazonaws.com/groups/global/AuthenticatedUsers",
          AccessControlList.LOG_DELIVERY, "http://acs.amazonaws.com/groups/s3/LogDelivery");

  private AclHeaders() {}

  /// Returns the entries of a canned ACL, without that of the owner, or null for an unknown name.
  public static @Nullable List<Entry> cannedEntries(String name, String bucketOwner) {
    var publicRead = new Entry(AccessControlList.ALL_USERS, AclPermission.READ);
    return switch (name) {
      case "private" -> List.of();
      case "public-read" -> List.of(publicRead);
      case "public-read-write" ->
          List.of(publicRead, new Entry(AccessControlList.ALL_USERS, AclPermission.WRITE));
      case "authenticated-read" ->
          List.of(new Entry(AccessControlList.AUTHENTICATED_USERS, AclPermission.READ));
      case "bucket-owner-read" -> List.of(new Entry(bucketOwner, AclPermission.READ));
      case BUCKET_OWNER_FULL_CONTROL -> List.of(new Entry(bucketOwner, AclPermission.FULL_CONTROL));
      case "log-delivery-write" ->
          List.of(
              new Entry(AccessControlList.LOG_DELIVERY, AclPermission.WRITE),
              new Entry(AccessControlList.LOG_DELIVERY, AclPermission.READ_ACP));
      default -> null;
    };
  }

  /// Adds to an action that it sets this ACL.
  ///
  /// @param owner the owner of the bucket or object that the ACL is for
  public static RequestedAction withAcl(
      RequestedAction action, AccessControlList acl, String owner, String bucketOwner) {
    equivalentHeaders(acl, owner, bucketOwner)
        .forEach((header, values) -> action.withEquivalents("s3:" + header, values));
    return action.withSharing();
  }

  /// Returns, by header name, the values that grant what the ACL shares with others, or a part of
  /// it.
  private static Map<String, List<String>> equivalentHeaders(
      AccessControlList acl, String owner, String bucketOwner) {
    var granted = new LinkedHashSet<Entry>();
    for (var entry : acl.entries()) {
      for (var permission : AclPermission.values()) {
        if (entry.includes(permission)
            && !entry.grantee().equals(owner)
            && !entry.grantee().equals(bucketOwner)) {
          granted.add(new Entry(entry.grantee(), permission));
        }
      }
    }
    var headers = new HashMap<String, List<String>>();
    for (var entry : granted) {
      var name = entry.permission().name().toLowerCase(Locale.ROOT).replace('_', '-');
      var type = GROUP_URIS.containsKey(entry.grantee()) ? "uri=" : "id=";
      var grantee = GROUP_URIS.getOrDefault(entry.grantee(), entry.grantee());
      headers
          .computeIfAbsent(GRANT_HEADER_PREFIX + name, _ -> new ArrayList<>())
          .addAll(List.of(type + grantee, type + '"' + grantee + '"'));
    }
    // The last entry of a canned ACL is the one that sets it apart.
    headers.put(
        CANNED_HEADER,
        Stream.of("public-read", "public-read-write", "authenticated-read", "log-delivery-write")
            .filter(name ->
                granted.contains(requireNonNull(cannedEntries(name, bucketOwner)).getLast()))
            .toList());
    return headers;
  }
}
