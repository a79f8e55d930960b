package io.kintsugi.contract.model.object;

import io.kintsugi.contract.model.checksum.ObjectChecksum;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The names of the attributes of an object version, and their form in a shard footer. The names
/// are stored in the journal and in footers and must never change.
public final class VersionAttributes {
  /// The limit on the UTF-8 size of all names and values of one version.
  public static final int MAX_BYTES = 32 * 1024;

  public static final String OWNER = "owner";
  public static final String ACL = "acl";

  /// Marks a multipart upload that was started over REST, and is therefore aborted when it is idle.
  public static final String REST_UPLOAD = "rest-upload";

  /// Is 1 for a version that a restore has copied, or a delete marker that it has undone. It turns
  /// to 0 when the copy is deleted.
  public static final String COVERED = "covered";

  /// The storage class that the write of a version has assigned to it. It only starts the column
  /// `version.storage_class`, and does not follow later assignments.
  public static final String STORAGE_CLASS = "storage-class";

  /// The value of [#STORAGE_CLASS] for a write that asks for the class of its bucket. Unlike a copy
  /// that asks for none, it does not share data that is in another class.
  public static final String CLASS_OF_BUCKET = "";

  /// Followed by the key of a tag.
  public static final String TAG_PREFIX = "tag:";

  /// Starts the names of all Object Lock attributes.
  public static final String LOCK_PREFIX = "lock:";

  public static final String RETENTION_PREFIX = LOCK_PREFIX + "retention-";
  static final String RETENTION_MODE = RETENTION_PREFIX + "mode";
  public static final String RETAIN_UNTIL = RETENTION_PREFIX + "until";

  /// `ON` or `OFF`.
  public static final String LEGAL_HOLD = LOCK_PREFIX + "legal-hold";

  /// A footer keeps the initial attributes among its headers, so that its format is unchanged. No
  /// HTTP header name contains a colon.
  private static final String FOOTER_PREFIX = ":";

  private VersionAttributes() {}

  /// Returns the tags among the attributes, sorted by key.
  public static SortedMap<String, String> tags(Map<String, String> attributes) {
    var tags = new TreeMap<String, String>();
    attributes.forEach((name, value) -> {
      if (name.startsWith(TAG_PREFIX)) {
        tags.put(name.substring(TAG_PREFIX.length()), value);
      }
    });
    return tags;
  }

  public static Map<String, String> ofTags(Map<String, String> tags) {
    var attributes = new HashMap<String, String>();
    tags.forEach((key, value) -> attributes.put(TAG_PREFIX + key, value));
    return attributes;
  }

  /// Returns the attributes whose name starts with one of the prefixes.
  public static Map<String, String> select(Map<String, String> attributes, List<String> prefixes) {
    var selected = new HashMap<>(attributes);
    selected.keySet().removeIf(name -> prefixes.stream().noneMatch(name::startsWith));
    return selected;
  }

  /// Assigns a storage class to a new version. Null changes nothing.
  public static ObjectInfo withStorageClass(ObjectInfo info, @Nullable String storageClass) {
    if (storageClass == null) {
      return info;
    }
    var attributes = new HashMap<>(info.attributes());
    attributes.put(STORAGE_CLASS, storageClass);
    return info.withAttributes(attributes);
  }

  /// Returns the `headers` field of a footer.
  public static Map<String, String> toFooterHeaders(ObjectInfo info) {
    if (info.attributes().isEmpty()) {
      return info.headers();
    }
    var merged = new HashMap<>(info.headers());
    info.attributes().forEach((name, value) -> merged.put(FOOTER_PREFIX + name, value));
    return merged;
  }

  public static @Nullable String findInFooter(Map<String, String> footerHeaders, String name) {
    return footerHeaders.get(FOOTER_PREFIX + name);
  }

  /// Reverses [#toFooterHeaders] for metadata whose headers were taken from a footer. Only the last
  /// segment has a checksum that came at the end of the body.
  public static ObjectInfo fromFooterHeaders(ObjectInfo info) {
    var headers = new HashMap<String, String>();
    var attributes = new HashMap<String, String>();
    info.headers()
        .forEach((name, value) -> {
          if (name.startsWith(FOOTER_PREFIX)) {
            attributes.put(name.substring(FOOTER_PREFIX.length()), value);
          } else if (!ObjectChecksum.isPending(name, value)) {
            headers.put(name, value);
          }
        });
    return new ObjectInfo(
        info.sizeBytes(),
        info.etag(),
        info.contentType(),
        headers,
        info.metadata(),
        info.created(),
        attributes);
  }
}
