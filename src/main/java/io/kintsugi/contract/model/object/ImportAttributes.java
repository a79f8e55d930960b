package io.kintsugi.contract.model.object;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Pattern;

/// The attributes by which a version remembers that it was imported from another server. No gateway
/// lets a client set them. Their names are stored and must never change.
public final class ImportAttributes {
  private static final String PREFIX = "import:";

  /// The version id at the source, which may be `null`. Clients see it instead of the internal one.
  public static final String ID = PREFIX + "id";

  /// Identifies the source. A catch-up pass deletes only the versions of its own source. A suffix
  /// marks a version that an operator has kept after the source lost it.
  public static final String SOURCE = PREFIX + "source";

  /// The suffix of the [#SOURCE] of a version that a move may have deleted there. No import takes
  /// its absence at the source for a deletion.
  public static final String MOVED_SUFFIX = ":moved";

  /// Marks a version that a move has found to be no longer current at its source.
  public static final String SUPERSEDED = PREFIX + "superseded";

  /// Marks a version that a move has copied, but has not begun to delete at its source.
  public static final String AHEAD = PREFIX + "ahead";

  /// The [#SOURCE] of what site replication writes. That of an import never starts with it.
  public static final String SITE_SOURCE = "site";

  /// The [#stateOf] the version as it was last imported. It shows whether a client has changed it.
  public static final String STATE = PREFIX + "state";

  /// The ETag at the source, if that is not known to be a digest of the content.
  public static final String ETAG = PREFIX + "etag";

  /// Exempts a deleted version from purges, because the other site may never have had it.
  public static final String KEPT = PREFIX + "kept";

  /// Marks a version whose ACL the other site has replaced.
  public static final String PEER_ACL = PREFIX + "peer-acl";

  /// The [FormerAccess] of a version whose tags or ACL a rejoin has overwritten.
  public static final String FORMER = PREFIX + "former";

  /// The storage class that the primary site has assigned to the original. It places nothing on a
  /// replica, which only keeps it for a restore.
  public static final String PRIMARY_CLASS = PREFIX + "primary-class";

  /// For the commit only: the modification time.
  public static final String MODIFIED = PREFIX + "modified";

  /// For the commit only: the ETag that the received content must have.
  public static final String EXPECTED_ETAG = PREFIX + "expected-etag";

  /// For the commit only: the internal id of the key's current version. Absent if it has none.
  public static final String PREDECESSOR = PREFIX + "predecessor";

  /// The name prefixes of the attributes that can change at the source.
  public static final List<String> MUTABLE =
      List.of(VersionAttributes.TAG_PREFIX, VersionAttributes.LOCK_PREFIX);

  /// Covers our own ids, MinIO's UUIDs and the opaque ids of AWS, Ceph and others.
  private static final Pattern VERSION_ID = Pattern.compile("[\\w.+/=-]{16,255}");

  private ImportAttributes() {}

  public static boolean isImported(Map<String, String> attributes) {
    return attributes.containsKey(ID);
  }

  public static boolean hasAclOfPeer(Map<String, String> attributes) {
    return attributes.containsKey(PEER_ACL) || SITE_SOURCE.equals(attributes.get(SOURCE));
  }

  /// Returns whether a version other than the null version can have this id.
  public static boolean isVersionId(String text) {
    return VERSION_ID.matcher(text).matches();
  }

  /// Returns a digest of the tags and the lock, which is empty if there are none.
  public static String stateOf(Map<String, String> attributes) {
    return digestOf(attributes, MUTABLE);
  }

  public static String digestOf(Map<String, String> attributes, List<String> prefixes) {
    var mutable = new TreeMap<>(VersionAttributes.select(attributes, prefixes));
    if (mutable.isEmpty()) {
      return "";
    }
    var text = new StringBuilder();
    mutable.forEach((name, value) -> text.append(name).append('\0').append(value).append('\0'));
    return UUID.nameUUIDFromBytes(text.toString().getBytes(UTF_8)).toString();
  }
}
