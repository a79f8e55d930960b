package io.kintsugi.format;

import io.kintsugi.format.PartialManifest.Attributes;
import io.kintsugi.format.PartialManifest.Segment;
import io.kintsugi.format.PartialManifest.Upload;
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
  public static final int FORMAT = 1;
  public static final int SHA256_CHARS = 64;

  static final int SIZE_DIGITS = 19;
  private static final int ID_CHARS = 36;
  private static final int MD5_CHARS = 32;
  private static final int ETAG_CHARS = MD5_CHARS + "-10000".length();
  private static final int PART_DIGITS = 5;
  private static final int ORDINAL_DIGITS = 10;
  private static final Pattern ETAG = Pattern.compile("[0-9a-f]{32}(-[1-9][0-9]{0,4})?");
  private static final DateTimeFormatter CREATED =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  public SegmentManifest {
    FormatStrings.require(
        draft.segment().last() == (etag != null), "ETag must be set in the last segment only");
    FormatStrings.require(
        etag == null || ETAG.matcher(etag).matches(), "ETag must be an MD5 with an optional part count");
    FormatStrings.require(
        (draft.upload() != null) == (partMd5 != null), "Part MD5 must be set in multipart segments only");
    FormatStrings.require(
        partMd5 == null || FormatStrings.isLowerHex(partMd5, MD5_CHARS), "MD5 must be 32 hexadecimal digits");
    shardSha256 = List.copyOf(shardSha256);
    FormatStrings.require(shardSha256.size() == draft.geometry().n(), "Expected one digest per shard");
    FormatStrings.require(
        shardSha256.stream().allMatch(sum -> FormatStrings.isLowerHex(sum, SHA256_CHARS)),
        "SHA-256 must be 64 hexadecimal digits");
  }

  /// Returns the object size if this is the last segment, otherwise null.
  public @Nullable Long objectSizeBytes() {
    return draft.segment().objectSizeBytes();
  }

  /// Returns whether the header has the same write id, geometry and segment size.
  public boolean describes(ShardHeader header) {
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
        .number("format", FORMAT)
        .text("write_id", draft.writeId().toString())
        .text("bucket", draft.bucket())
        .text("key", draft.key())
        .wideText("version", draft.version(), ID_CHARS)
        .wideText("upload", upload == null ? null : upload.id(), ID_CHARS)
        .wideNumber("part", upload == null ? null : (Long) (long) upload.part(), PART_DIGITS)
        .wideNumber("segment", (long) segment.ordinal(), ORDINAL_DIGITS)
        .wideNumber("offset", segment.offset(), SIZE_DIGITS)
        .wideNumber("segment_size", segment.sizeBytes(), SIZE_DIGITS)
        .wideFlag("last", segment.last())
        .wideNumber("object_size", segment.objectSizeBytes(), SIZE_DIGITS)
        .wideText("etag", etag, ETAG_CHARS)
        .wideText("part_md5", partMd5, MD5_CHARS)
        .text("created", writeInstant(draft.created()))
        .nullableText("content_type", attributes.contentType())
        .map("headers", attributes.headers())
        .map("metadata", attributes.metadata())
        .number("k", draft.geometry().k())
        .number("m", draft.geometry().m())
        .number("matrix", ShardHeader.MATRIX)
        .texts("shards", shardSha256)
        .finish();
  }

  /// Parses padded canonical JSON. Input that does not re-encode to the same bytes is malformed.
  static SegmentManifest read(byte[] source, int offset, int length)
      throws CanonicalJsonReader.Malformed {
    SegmentManifest manifest;
    try {
      manifest = readFields(new CanonicalJsonReader(source, offset, length));
    } catch (IllegalArgumentException | DateTimeException | ArithmeticException e) {
      throw new CanonicalJsonReader.Malformed("invalid manifest field: " + e.getMessage());
    }
    var canonical = manifest.toCanonicalJson();
    if (!Arrays.equals(source, offset, offset + length, canonical, 0, canonical.length)) {
      throw new CanonicalJsonReader.Malformed("non-canonical JSON");
    }
    return manifest;
  }

  private static SegmentManifest readFields(CanonicalJsonReader json)
      throws CanonicalJsonReader.Malformed {
    if (json.number("format") != FORMAT) {
      throw new CanonicalJsonReader.UnknownFormat();
    }
    var writeId = WriteId.parse(json.text("write_id"));
    String bucket = json.text("bucket");
    String key = json.text("key");
    String version = json.nullableText("version");
    var upload = readUpload(json);
    var segment = readSegment(json);
    requireObjectSize(json, segment);
    String etag = json.nullableText("etag");
    String partMd5 = json.nullableText("part_md5");
    var created = readInstant(json.text("created"));
    var attributes =
        new Attributes(
            json.nullableText("content_type"), json.map("headers"), json.map("metadata"));
    var geometry =
        new ErasureGeometry(Math.toIntExact(json.number("k")), Math.toIntExact(json.number("m")));
    if (json.number("matrix") != ShardHeader.MATRIX) {
      throw new CanonicalJsonReader.UnknownFormat();
    }
    var shards = json.texts("shards");
    json.finish();
    return new PartialManifest(
            writeId, bucket, key, version, upload, segment, created, attributes, geometry)
        .seal(etag, partMd5, shards);
  }

  static String writeInstant(Instant instant) {
    return CREATED.format(instant);
  }

  static Instant readInstant(String text) {
    return CREATED.parse(text, Instant::from);
  }

  private static @Nullable Upload readUpload(CanonicalJsonReader json)
      throws CanonicalJsonReader.Malformed {
    String id = json.nullableText("upload");
    Long part = json.nullableNumber("part");
    if (id == null && part == null) {
      return null;
    }
    if (id == null || part == null) {
      throw json.malformed("upload and part must be set together");
    }
    return new Upload(id, Math.toIntExact(part));
  }

  private static Segment readSegment(CanonicalJsonReader json)
      throws CanonicalJsonReader.Malformed {
    return new Segment(
        Math.toIntExact(json.number("segment")),
        json.number("offset"),
        json.number("segment_size"),
        json.flag("last"));
  }

  private static void requireObjectSize(CanonicalJsonReader json, Segment segment)
      throws CanonicalJsonReader.Malformed {
    Long objectSize = json.nullableNumber("object_size");
    if (!Objects.equals(objectSize, segment.objectSizeBytes())) {
      throw json.malformed("object size does not match the segment");
    }
  }
}
