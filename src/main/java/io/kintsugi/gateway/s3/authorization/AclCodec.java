package io.kintsugi.gateway.s3.authorization;

import static io.kintsugi.common.authorization.AclHeaders.CANNED_HEADER;
import static io.kintsugi.common.authorization.AclHeaders.GRANT_HEADER_PREFIX;
import static io.kintsugi.common.authorization.AclHeaders.GROUP_URIS;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessControlList.AclPermission;
import io.kintsugi.common.authorization.AccessControlList.Entry;
import io.kintsugi.common.authorization.AclHeaders;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlElement;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Converts ACLs from request headers and XML, and to XML. The canonical id of a user is the user's
/// name, and an email address refers to the user of that name.
@Pure
public final class AclCodec {
  private static final String ROOT = "AccessControlPolicy";
  private static final int MAX_ENTRIES = 100;
  private static final Pattern HEADER_GRANTEE =
      Pattern.compile("(id|uri|emailAddress) ?= ?\"?([^\"]+)\"?", Pattern.CASE_INSENSITIVE);
  private static final Pattern USER_NAME =
      Pattern.compile(Principal.USER_NAME_SYNTAX + "|" + Principal.EXTERNAL_NAME_SYNTAX);

  private AclCodec() {}

  /// Returns the ACL in `x-amz-acl` or `x-amz-grant-*`, or null if the request has neither.
  ///
  /// @param owner the owner of the bucket or object that the ACL is for
  public static @Nullable AccessControlList fromHeaders(
      S3RequestHead head, String owner, String bucketOwner) {
    var entries = new ArrayList<Entry>();
    head.headers().keySet().stream()
        .filter(name -> name.startsWith(GRANT_HEADER_PREFIX))
        .sorted()
        .forEach(
            name -> entries.addAll(parseGrantHeader(name, head.headers().getOrDefault(name, ""))));
    var canned = head.header(CANNED_HEADER);
    if (canned == null || canned.isEmpty()) {
      return entries.isEmpty() ? null : toAcl(entries);
    }
    if (!entries.isEmpty()) {
      throw S3GatewayException.invalidRequest(
          "Specifying both Canned ACLs and Header Grants is not allowed.");
    }
    var cannedEntries = AclHeaders.cannedEntries(canned, bucketOwner);
    if (cannedEntries == null) {
      throw invalidHeader(CANNED_HEADER);
    }
    entries.addAll(cannedEntries);
    entries.removeIf(entry -> entry.grantee().equals(owner));
    entries.add(new Entry(owner, AclPermission.FULL_CONTROL));
    return toAcl(entries);
  }

  private static List<Entry> parseGrantHeader(String name, String value) {
    var permission =
        parsePermission(
            name.substring(GRANT_HEADER_PREFIX.length())
                .toUpperCase(Locale.ROOT)
                .replace('-', '_'));
    var entries = new ArrayList<Entry>();
    for (var part : value.split(",", -1)) {
      var matcher = HEADER_GRANTEE.matcher(part.strip());
      if (permission == null || !matcher.matches()) {
        throw invalidHeader(name);
      }
      var grantee =
          matcher.group(1).equalsIgnoreCase("uri")
              ? parseGroup(matcher.group(2))
              : parseUser(matcher.group(2), !matcher.group(1).equalsIgnoreCase("id"));
      entries.add(new Entry(grantee, permission));
    }
    return entries;
  }

  /// Parses the body of PutBucketAcl or PutObjectAcl, which cannot change the owner.
  public static AccessControlList fromXml(byte[] document, String owner) {
    try {
      var root = XmlElement.parse(document, ROOT).allowOnly("Owner", "AccessControlList");
      var ownerElement = root.child("Owner");
      var ownerId = ownerElement == null ? null : ownerElement.childText("ID");
      if (ownerId != null && !ownerId.isBlank() && !ownerId.strip().equals(owner)) {
        throw S3GatewayException.accessDenied("The owner cannot be changed by an ACL.");
      }
      var list = root.child("AccessControlList");
      return toAcl(
          list == null
              ? List.of()
              : list.allowOnly("Grant").children().stream().map(AclCodec::parseGrant).toList());
    } catch (S3GatewayException e) {
      throw e.code() == S3ErrorCode.MALFORMED_XML
          ? S3GatewayException.of(S3ErrorCode.MALFORMED_ACL, e.text())
          : e;
    }
  }

  private static Entry parseGrant(XmlElement grant) {
    var element = grant.allowOnly("Grantee", "Permission").requiredChild("Grantee");
    var grantee =
        switch (element.attribute("type")) {
          case "CanonicalUser" -> parseUser(element.requiredText("ID").strip(), false);
          case "AmazonCustomerByEmail" ->
              parseUser(element.requiredText("EmailAddress").strip(), true);
          case "Group" -> parseGroup(element.requiredText("URI").strip());
          case null, default -> throw XmlElement.malformed("The type of a Grantee is not valid.");
        };
    var permission = parsePermission(grant.requiredText("Permission").strip());
    if (permission == null) {
      throw XmlElement.malformed("A Permission is not valid.");
    }
    return new Entry(grantee, permission);
  }

  private static @Nullable AclPermission parsePermission(String name) {
    for (var permission : AclPermission.values()) {
      if (permission.name().equals(name)) {
        return permission;
      }
    }
    return null;
  }

  /// Checks only the syntax of the name; see [AclValidator].
  private static String parseUser(String name, boolean isEmail) {
    if (isEmail && !name.contains("@")) {
      throw S3GatewayException.of(S3ErrorCode.UNRESOLVABLE_GRANT_BY_EMAIL);
    }
    if (!USER_NAME.matcher(name).matches()) {
      throw unknownUser(name);
    }
    return name;
  }

  private static String parseGroup(String uri) {
    for (var group : GROUP_URIS.entrySet()) {
      if (group.getValue().equals(uri)) {
        return group.getKey();
      }
    }
    throw S3GatewayException.invalidArgument("Invalid group uri.");
  }

  static boolean isGroup(String grantee) {
    return GROUP_URIS.containsKey(grantee);
  }

  static S3GatewayException unknownUser(String name) {
    return name.contains("@")
        ? S3GatewayException.of(S3ErrorCode.UNRESOLVABLE_GRANT_BY_EMAIL)
        : S3GatewayException.of(
            S3ErrorCode.INVALID_ARGUMENT,
            "Invalid id. The id of a grantee is the name of a user.",
            "ArgumentValue",
            name);
  }

  private static AccessControlList toAcl(List<Entry> entries) {
    if (entries.size() > MAX_ENTRIES) {
      throw S3GatewayException.of(
          S3ErrorCode.MALFORMED_ACL, "An ACL can have at most " + MAX_ENTRIES + " grants.");
    }
    return new AccessControlList(entries);
  }

  private static S3GatewayException invalidHeader(String name) {
    return S3GatewayException.invalidArgument("The value of " + name + " is not valid.", name);
  }

  public static XmlWriter toXml(String owner, AccessControlList acl) {
    var xml = XmlWriter.document(ROOT);
    ListResponseWriter.writeOwner(xml, "Owner", owner);
    xml.open("AccessControlList");
    for (var entry : acl.entries()) {
      var uri = GROUP_URIS.get(entry.grantee());
      xml.open("Grant");
      if (uri == null) {
        xml.openTyped("Grantee", "CanonicalUser")
            .put("ID", entry.grantee())
            .put("DisplayName", entry.grantee());
      } else {
        xml.openTyped("Grantee", "Group").put("URI", uri);
      }
      xml.close().put("Permission", entry.permission()).close();
    }
    return xml;
  }
}
