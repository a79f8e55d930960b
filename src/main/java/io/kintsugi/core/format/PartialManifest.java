package io.kintsugi.core.format;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The manifest fields that are known before any data is written, which is everything except the
/// digests. They determine the footer length, so shard headers can be written first.
public record PartialManifest(
    WriteId writeId,
    String bucket,
    String key,
    @Nullable String version,
    @Nullable Upload upload,
    Segment segment,
    Instant created,
    Attributes attributes,
    ErasureGeometry geometry) {
  public static final int MAX_BUCKET_BYTES = 255;
  public static final int MAX_KEY_BYTES = 1024;

  /// Maximum number of headers, and separately of user metadata entries.
  public static final int MAX_ENTRIES = 1024;

  private static final Instant YEAR_ZERO = Instant.parse("0000-01-01T00:00:00Z");
  private static final Instant YEAR_10000 = Instant.parse("+10000-01-01T00:00:00Z");

  /// The multipart upload a part belongs to. The journaled completion binds it to a version.
  public record Upload(String id, int part) {
    public static final int MAX_PART = 10_000;

    public Upload {
      FormatStrings.require(
          FormatStrings.isId(id), "Upload id must be 1 to 36 characters of 0-9 A-Z a-z _ -");
      FormatStrings.require(part >= 1 && part <= MAX_PART, "Part number must be 1 to 10000");
    }
  }

  /// The position of a segment within its object or part.
  public record Segment(int ordinal, long offset, long sizeBytes, boolean last) {
    public Segment {
      FormatStrings.require(
          ordinal >= 0 && offset >= 0, "Segment ordinal and offset must not be negative");
      FormatStrings.require(
          ordinal == 0 ? offset == 0 : offset > 0,
          "Offset must be 0 for the first segment and positive otherwise");
      FormatStrings.require(
          StripeLayout.isValid(sizeBytes), "Segment size must be 0 to 2^40 bytes");
      FormatStrings.require(offset <= Long.MAX_VALUE - sizeBytes, "Object size exceeds 63 bits");
    }

    /// Returns the segment of a single-segment object.
    public static Segment single(long sizeBytes) {
      return new Segment(0, 0, sizeBytes, true);
    }

    /// Returns the object size if this is the last segment, otherwise null.
    public @Nullable Long objectSizeBytes() {
      return last ? (Long) (offset + sizeBytes) : null;
    }
  }

  /// Client-supplied content type, response headers and user metadata.
  public record Attributes(
      @Nullable String contentType,
      SortedMap<String, String> headers,
      SortedMap<String, String> metadata) {
    public static final Attributes NONE = of(null, Map.of(), Map.of());

    public Attributes {
      requireUnicode(contentType);
      headers = sorted(headers);
      metadata = sorted(metadata);
    }

    public static Attributes of(
        @Nullable String contentType, Map<String, String> headers, Map<String, String> metadata) {
      return new Attributes(contentType, sorted(headers), sorted(metadata));
    }

    private static SortedMap<String, String> sorted(Map<String, String> entries) {
      FormatStrings.require(entries.size() <= MAX_ENTRIES, "Too many headers or metadata entries");
      var copy = new TreeMap<String, String>(FormatStrings.BYTE_ORDER);
      entries.forEach((name, value) -> {
        requireUnicode(name);
        requireUnicode(value);
        copy.put(name, value);
      });
      return Collections.unmodifiableSortedMap(copy);
    }
  }

  public PartialManifest {
    requireUnicode(bucket);
    requireUnicode(key);
    FormatStrings.require(
        hasValidLength(bucket, MAX_BUCKET_BYTES), "Bucket name must be 1 to 255 bytes");
    FormatStrings.require(hasValidLength(key, MAX_KEY_BYTES), "Key must be 1 to 1024 bytes");
    FormatStrings.require(
        version == null || FormatStrings.isId(version),
        "Version id must be 1 to 36 characters of 0-9 A-Z a-z _ -");
    FormatStrings.require(
        (version == null) == (upload != null), "Exactly one of version and upload must be set");
    FormatStrings.require(
        upload == null || !segment.last(), "A multipart segment cannot be marked as last");
    created = created.truncatedTo(ChronoUnit.MILLIS);
    FormatStrings.require(
        !created.isBefore(YEAR_ZERO) && created.isBefore(YEAR_10000),
        "Creation year must have four digits");
  }

  public PartialManifest withGeometry(ErasureGeometry newGeometry) {
    return new PartialManifest(
        writeId, bucket, key, version, upload, segment, created, attributes, newGeometry);
  }

  public PartialManifest withAttributes(Attributes newAttributes) {
    return new PartialManifest(
        writeId, bucket, key, version, upload, segment, created, newAttributes, geometry);
  }

  public StripeLayout layout() {
    return new StripeLayout(geometry, segment.sizeBytes());
  }

  /// Returns the length of a new footer, which does not depend on the digest values.
  public int footerBytes() {
    int bytes =
        SegmentManifest.write(ManifestCipher.placeholder(this), null, null, placeholderDigests())
                .length
            + ShardFooter.TRAILER_BYTES;
    FormatStrings.require(
        bytes <= ShardFooter.MAX_BYTES, "Key and metadata do not fit in a shard footer");
    return bytes;
  }

  /// Builds the header of one shard. [ShardHeader#withIndex] derives the others more cheaply.
  public ShardHeader header(int index) {
    return ShardHeader.of(writeId, index, layout(), footerBytes());
  }

  /// Completes the manifest. `shardSha256` is ordered by shard index.
  public SegmentManifest seal(
      @Nullable String etag, @Nullable String partMd5, List<String> shardSha256) {
    return new SegmentManifest(this, etag, partMd5, shardSha256);
  }

  private List<String> placeholderDigests() {
    return Collections.nCopies(geometry.n(), "0".repeat(SegmentManifest.SHA256_CHARS));
  }

  private static boolean hasValidLength(String text, int maxBytes) {
    return !text.isEmpty() && FormatStrings.utf8Bytes(text) <= maxBytes;
  }

  private static void requireUnicode(@Nullable String text) {
    FormatStrings.require(
        text == null || FormatStrings.isUnicode(text), "Text contains an unpaired surrogate");
  }
}
