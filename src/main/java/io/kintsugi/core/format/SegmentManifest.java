package io.kintsugi.core.format;

import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.PartialManifest.Segment;
import io.kintsugi.core.format.PartialManifest.Upload;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The description of a segment stored in the footer of each of its shards: the object, the
/// segment's position in it and the SHA-256 of every shard.
///
/// `etag` is set only in an object's last segment, and `partMd5` only in a multipart part.
public record SegmentManifest(
    PartialManifest draft,
    @Nullable String etag,
    @Nullable String partMd5,
    List<String> shardSha256) {
  public static final int SHA256_CHARS = 64;

  static final int SIZE_DIGITS = 19;
  private static final int ID_CHARS = 36;
  static final int MD5_CHARS = 32;
  static final int ETAG_CHARS = MD5_CHARS + "-10000".length();
  private static final int PART_DIGITS = 5;
  private static final int ORDINAL_DIGITS = 10;
  private static final Pattern ETAG = Pattern.compile("[0-9a-f]{32}(-[1-9][0-9]{0,4})?");
  private static final DateTimeFormatter TIMESTAMP_FORMAT =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  public SegmentManifest {
    FormatStrings.require(
        draft.segment().last() == (etag != null), "ETag must be set in the last segment only");
    FormatStrings.require(
        etag == null || ETAG.matcher(etag).matches(),
        "ETag must be an MD5 with an optional part count");
    FormatStrings.require(
        (draft.upload() != null) == (partMd5 != null),
        "Part MD5 must be set in multipart segments only");
    FormatStrings.require(
        partMd5 == null || FormatStrings.isLowerHex(partMd5, MD5_CHARS),
        "MD5 must be 32 hexadecimal digits");
    shardSha256 = List.copyOf(shardSha256);
    FormatStrings.require(
        shardSha256.size() == draft.geometry().n(), "Expected one digest per shard");
    FormatStrings.require(
        shardSha256.stream().allMatch(digest -> FormatStrings.isLowerHex(digest, SHA256_CHARS)),
        "SHA-256 must be 64 hexadecimal digits");
  }

  /// Returns whether the header has the same write id, geometry and segment size.
  public boolean matches(ShardHeader header) {
    return draft.writeId().equals(header.writeId())
        && draft.geometry().equals(header.geometry())
        && draft.segment().sizeBytes() == header.segmentBytes();
  }

  /// Returns the canonical JSON, padded to the length determined by the draft.
  public byte[] toCanonicalJson() {
    return write(draft, etag, partMd5, shardSha256);
  }

  static byte[] write(
      PartialManifest draft,
      @Nullable String etag,
      @Nullable String partMd5,
      List<String> shardSha256) {
    var upload = draft.upload();
    var segment = draft.segment();
    var attributes = draft.attributes();
    return new CanonicalJsonWriter()
        .putLong("format", ShardHeader.FORMAT)
        .putString("write_id", draft.writeId().toString())
        .putString("bucket", draft.bucket())
        .putString("key", draft.key())
        .putPaddedString("version", draft.version(), ID_CHARS)
        .putPaddedString("upload", upload == null ? null : upload.id(), ID_CHARS)
        .putPaddedLong("part", upload == null ? null : (Long) (long) upload.part(), PART_DIGITS)
        .putPaddedLong("segment", (long) segment.ordinal(), ORDINAL_DIGITS)
        .putPaddedLong("offset", segment.offset(), SIZE_DIGITS)
        .putPaddedLong("segment_size", segment.sizeBytes(), SIZE_DIGITS)
        .putPaddedBoolean("last", segment.last())
        .putPaddedLong("object_size", segment.objectSizeBytes(), SIZE_DIGITS)
        .putPaddedString("etag", etag, ETAG_CHARS)
        .putPaddedString("part_md5", partMd5, MD5_CHARS)
        .putString("created", formatInstant(draft.created()))
        .putNullableString("content_type", attributes.contentType())
        .putMap("headers", attributes.headers())
        .putMap("metadata", attributes.metadata())
        .putLong("k", draft.geometry().k())
        .putLong("m", draft.geometry().m())
        .putLong("matrix", ShardHeader.MATRIX)
        .putStrings("shards", shardSha256)
        .finish();
  }

  /// Parses padded canonical JSON. Input that does not re-encode to the same bytes is malformed.
  static SegmentManifest read(byte[] source, int offset, int length)
      throws CanonicalJsonReader.MalformedJsonException {
    SegmentManifest manifest;
    try {
      manifest = readFields(new CanonicalJsonReader(source, offset, length));
    } catch (IllegalArgumentException | DateTimeException | ArithmeticException e) {
      throw new CanonicalJsonReader.MalformedJsonException(
          "invalid manifest field: " + e.getMessage());
    }
    var canonical = manifest.toCanonicalJson();
    if (!Arrays.equals(source, offset, offset + length, canonical, 0, canonical.length)) {
      throw new CanonicalJsonReader.MalformedJsonException("non-canonical JSON");
    }
    return manifest;
  }

  private static SegmentManifest readFields(CanonicalJsonReader json)
      throws CanonicalJsonReader.MalformedJsonException {
    if (json.readLong("format") != ShardHeader.FORMAT) {
      throw new CanonicalJsonReader.UnknownFormatException();
    }
    var writeId = WriteId.parse(json.readString("write_id"));
    String bucket = json.readString("bucket");
    String key = json.readString("key");
    String version = json.readNullableString("version");
    var upload = readUpload(json);
    var segment = readSegment(json);
    requireObjectSize(json, segment);
    String etag = json.readNullableString("etag");
    String partMd5 = json.readNullableString("part_md5");
    var created = parseInstant(json.readString("created"));
    var attributes =
        new Attributes(
            json.readNullableString("content_type"),
            json.readMap("headers"),
            json.readMap("metadata"));
    var geometry =
        new ErasureGeometry(
            Math.toIntExact(json.readLong("k")), Math.toIntExact(json.readLong("m")));
    if (json.readLong("matrix") != ShardHeader.MATRIX) {
      throw new CanonicalJsonReader.UnknownFormatException();
    }
    var shards = json.readStrings("shards");
    json.finish();
    return new PartialManifest(
            writeId, bucket, key, version, upload, segment, created, attributes, geometry)
        .seal(etag, partMd5, shards);
  }

  static String formatInstant(Instant instant) {
    return TIMESTAMP_FORMAT.format(instant);
  }

  static Instant parseInstant(String text) {
    return TIMESTAMP_FORMAT.parse(text, Instant::from);
  }

  private static @Nullable Upload readUpload(CanonicalJsonReader json)
      throws CanonicalJsonReader.MalformedJsonException {
    String id = json.readNullableString("upload");
    Long part = json.readNullableLong("part");
    if (id == null && part == null) {
      return null;
    }
    if (id == null || part == null) {
      throw json.malformed("upload and part must be set together");
    }
    return new Upload(id, Math.toIntExact(part));
  }

  private static Segment readSegment(CanonicalJsonReader json)
      throws CanonicalJsonReader.MalformedJsonException {
    return new Segment(
        Math.toIntExact(json.readLong("segment")),
        json.readLong("offset"),
        json.readLong("segment_size"),
        json.readBoolean("last"));
  }

  private static void requireObjectSize(CanonicalJsonReader json, Segment segment)
      throws CanonicalJsonReader.MalformedJsonException {
    Long objectSize = json.readNullableLong("object_size");
    if (!Objects.equals(objectSize, segment.objectSizeBytes())) {
      throw json.malformed("object size does not match the segment");
    }
  }
}
