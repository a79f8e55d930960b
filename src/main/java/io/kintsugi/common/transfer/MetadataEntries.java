package io.kintsugi.common.transfer;

import static io.kintsugi.common.encryption.EncryptionMetadata.KEY_HEADER;
import static io.kintsugi.contract.model.bucket.BucketQuota.METADATA_BYTES_PER_ENTRY;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.Pure;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Computes the extra entries that the key and metadata of a version or upload count as in a quota.
///
/// A commit computes them in Java, and a deletion or recount in SQL, so both must agree exactly.
/// Maps are measured as PostgreSQL prints them. The data key is left out, because a key rotation
/// replaces it.
@Pure
public final class MetadataEntries {
  /// Where a map with encrypted members records its plain size, which is the one that counts.
  public static final String PLAIN_BYTES_MEMBER = "bytes";

  private static final String SQL =
      "greatest(0, (octet_length(@.key) + coalesce(octet_length(@.content_type), 0) + "
          + mapBytesSql("@.headers", "(@.headers - '%s')")
          + " + "
          + mapBytesSql("@.metadata")
          + " + greatest("
          + mapBytesSql("@.attributes")
          + ", %s)) / %s - 1)::bigint";

  /// The braces of an empty map, and the quotes and separators that each member needs.
  private static final int EMPTY_MAP_BYTES = 2;

  private static final int MEMBER_BYTES = 8;

  private MetadataEntries() {}

  /// Returns the expression for a row of `version`. Removing the attributes that it was written
  /// with frees nothing, because its shards keep them.
  public static String ofVersionRow(String alias) {
    return SQL.formatted(KEY_HEADER, "@.initial_attribute_bytes", METADATA_BYTES_PER_ENTRY)
        .replace("@", alias);
  }

  /// Returns the expression for a row of `upload`, which also applies to each of its parts.
  public static String ofUploadRow(String alias) {
    return SQL.formatted(KEY_HEADER, 0, METADATA_BYTES_PER_ENTRY).replace("@", alias);
  }

  /// Returns the expression for the size of a map.
  public static String mapBytesSql(String column) {
    return mapBytesSql(column, column);
  }

  private static String mapBytesSql(String column, String counted) {
    return "coalesce((%s #>> '{%s,%s}')::int, octet_length(%s::text))"
        .formatted(column, EncryptionMetadata.DIGESTS_MEMBER, PLAIN_BYTES_MEMBER, counted);
  }

  public static long of(String key, ObjectInfo info) {
    var contentType = info.contentType();
    long bytes =
        textBytes(key, false)
            + (contentType == null ? 0 : textBytes(contentType, false))
            + mapBytes(info.headers(), KEY_HEADER)
            + mapBytes(info.metadata(), null)
            + mapBytes(info.attributes(), null);
    return Math.max(0, bytes / METADATA_BYTES_PER_ENTRY - 1);
  }

  public static long mapBytes(Map<String, String> map, @Nullable String omittedKey) {
    long bytes = 0;
    for (var member : map.entrySet()) {
      if (!member.getKey().equals(omittedKey)) {
        bytes +=
            textBytes(member.getKey(), true) + textBytes(member.getValue(), true) + MEMBER_BYTES;
      }
    }
    return Math.max(EMPTY_MAP_BYTES, bytes);
  }

  /// Returns the length in UTF-8, optionally with the escapes of JSON.
  private static long textBytes(String text, boolean escaped) {
    long bytes = 0;
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c >= 0x80) {
        bytes += c < 0x800 || Character.isSurrogate(c) ? 2 : 3;
      } else if (escaped && (c < ' ' || c == '"' || c == '\\')) {
        bytes += "\"\\\b\f\n\r\t".indexOf(c) >= 0 ? 2 : 6;
      } else {
        bytes++;
      }
    }
    return bytes;
  }
}
