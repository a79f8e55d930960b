package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.PartialManifest.Segment;
import io.kintsugi.core.format.PartialManifest.Upload;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class SegmentManifestTest {
  private static final ErasureGeometry COPY = new ErasureGeometry(1, 1);
  private static final String SHA256 = "ab".repeat(32);
  private static final String MD5 = "cd".repeat(16);
  private static final String VERSION = "v-1";

  private static PartialManifest draft(String key, Attributes attributes) {
    return new PartialManifest(
        ShardSamples.WRITE,
        "photos",
        key,
        VERSION,
        null,
        Segment.single(1000),
        ShardSamples.CREATED,
        attributes,
        COPY);
  }

  private static SegmentManifest sealed(PartialManifest draft) {
    return draft.seal(MD5, null, Collections.nCopies(draft.geometry().n(), SHA256));
  }

  private static String json(SegmentManifest manifest) {
    return new String(manifest.toCanonicalJson(), StandardCharsets.UTF_8);
  }

  private static SegmentManifest read(String json)
      throws CanonicalJsonReader.MalformedJsonException {
    var bytes = json.getBytes(StandardCharsets.UTF_8);
    return SegmentManifest.read(bytes, 0, bytes.length);
  }

  @Test
  void encodesCanonicalJson() {
    var attributes =
        Attributes.of("text/plain", Map.of("expires", "0"), Map.of("b", "2", "a", "1", "B", "3"));
    assertThat(json(sealed(draft("a/b", attributes))).stripTrailing())
        .isEqualTo(
            "{\"format\":2,\"write_id\":\"0123456789abcdeffedcba9876543210\","
                + "\"bucket\":\"photos\",\"key\":\"a/b\",\"version\":\"v-1\",\"upload\":null,"
                + "\"part\":null,\"segment\":0,\"offset\":0,\"segment_size\":1000,\"last\":true,"
                + "\"object_size\":1000,\"etag\":\""
                + MD5
                + "\",\"part_md5\":null,\"created\":\"2026-03-01T12:34:56.789Z\","
                + "\"content_type\":\"text/plain\",\"headers\":{\"expires\":\"0\"},"
                + "\"metadata\":{\"B\":\"3\",\"a\":\"1\",\"b\":\"2\"},\"k\":1,\"m\":1,\"matrix\":1,"
                + "\"shards\":[\""
                + SHA256
                + "\",\""
                + SHA256
                + "\"]}");
  }

  /// Digests and per-segment values must not affect the length.
  @Test
  void footerLengthIsKnownBeforeData() throws CanonicalJsonReader.MalformedJsonException {
    var upload = new Upload("u".repeat(36), 10_000);
    int footer = 0;
    for (var segment :
        List.of(
            Segment.single(0),
            Segment.single(1L << 40),
            new Segment(0, 0, 5, false),
            new Segment(Integer.MAX_VALUE, Long.MAX_VALUE - 7, 7, true))) {
      for (var part : segment.last() ? List.of("") : List.of("", "part")) {
        var draft =
            new PartialManifest(
                ShardSamples.WRITE,
                "photos",
                "k",
                part.isEmpty() ? VERSION : null,
                part.isEmpty() ? null : upload,
                segment,
                ShardSamples.CREATED,
                Attributes.NONE,
                COPY);
        String etag = segment.last() ? MD5 + (segment.offset() > 0 ? "-10000" : "") : null;
        var manifest = draft.seal(etag, part.isEmpty() ? null : MD5, List.of(SHA256, SHA256));
        assertThat(ShardFooter.encode(manifest, ShardSamples.KEY)).hasSize(draft.footerBytes());
        assertThat(footer == 0 || footer == draft.footerBytes()).isTrue();
        footer = draft.footerBytes();
        assertThat(read(json(manifest))).isEqualTo(manifest);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"a", "ü", "漢", "😀", "\u0000", "\u001f", "\"", "\\", "\u007f", "\u2028", "\t"})
  void supportsAnyKeyUpTo1024Bytes(String unit) throws CanonicalJsonReader.MalformedJsonException {
    int times = 1024 / unit.getBytes(StandardCharsets.UTF_8).length;
    var draft = draft(unit.repeat(times), Attributes.of(unit, Map.of(unit, unit), Map.of()));
    var manifest = sealed(draft);
    assertThat(read(json(manifest))).isEqualTo(manifest);
    assertThat(
            ShardFooter.decode(ShardFooter.encode(manifest, ShardSamples.KEY), ShardSamples.KEYS))
        .isEqualTo(new ShardFooter.Decoded.Ok(manifest));
    assertThatThrownBy(() -> draft(unit.repeat(1025), Attributes.NONE))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void usesMinimalEscapes() {
    var manifest = sealed(draft("\b\t\n\f\r\"\\/\u0001\u001f\u007fé", Attributes.NONE));
    assertThat(json(manifest))
        .contains("\"key\":\"\\b\\t\\n\\f\\r\\\"\\\\/\\u0001\\u001f\u007fé\"");
  }

  /// U+FF5E sorts before U+1F600 in UTF-8, but after it in UTF-16.
  @Test
  void sortsMetadataByUtf8Bytes() {
    var manifest = sealed(draft("k", Attributes.of(null, Map.of(), Map.of("😀", "2", "～", "1"))));
    assertThat(json(manifest)).contains("\"metadata\":{\"～\":\"1\",\"😀\":\"2\"}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '\0',
      value = {
        "\"format\":2|\"format\": 2",
        "\"part\":null,|",
        "\"k\":1|\"k\":01",
        "\"k\":1|\"k\":+1",
        "\"k\":1|\"k\":1.0",
        "\"k\":1|\"k\":2",
        "\"segment\":0|\"segment\":-0",
        "\"offset\":0|\"offset\":99999999999999999999",
        "\"offset\":0|\"offset\":9999999999999999999",
        "\"object_size\":1000|\"object_size\":1001",
        "\"object_size\":1000|\"object_size\":null",
        "\"last\":true|\"last\":false",
        "\"last\":true|\"last\":True",
        "\"part\":null|\"part\":7",
        "\"version\":\"v-1\"|\"version\":null",
        "\"key\":\"a/b\"|\"key\":\"a\\/b\"",
        "\"key\":\"a/b\"|\"key\":\"\\u0061/b\"",
        "\"key\":\"a/b\"|\"key\":\"a/b",
        "\"key\":\"a/b\"|\"key\":\"\\u00zz\"",
        "\"key\":\"a/b\"|\"key\":\"\"",
        "\"headers\":{}|\"headers\":{\"b\":\"\",\"a\":\"\"}",
        "\"headers\":{}|\"headers\":{\"a\":\"\",\"a\":\"\"}",
        "\"headers\":{}|\"headers\":{\"a\":\"\",}",
        "\"headers\":{}|\"headers\":{},\"more\":1",
        "cdcd\",|cdcD\",",
        "\"2026-03-01T|\"2026-02-30T",
        "abab\"]}|abab\"],\"x\":0}",
        "abab\"]}|abab\"]}x",
        "abab\"]}|abab\"] }",
        "abab\"]}|abab\"]"
      })
  void rejectsNonCanonicalJson(String part, String other) {
    String intact = json(sealed(draft("a/b", Attributes.NONE)));
    String changed = intact.replace(part, other == null ? "" : other);
    assertThat(changed).isNotEqualTo(intact);
    assertThatThrownBy(() -> read(changed))
        .isInstanceOf(CanonicalJsonReader.MalformedJsonException.class);
    // Repeat with the padding adjusted to preserve the original length.
    String stripped = changed.stripTrailing();
    String padded = stripped + " ".repeat(Math.max(0, intact.length() - stripped.length()));
    assertThatThrownBy(() -> read(padded))
        .isInstanceOf(CanonicalJsonReader.MalformedJsonException.class);
  }

  @Test
  void rejectsInvalidUtf8() {
    var bytes = sealed(draft("a/b", Attributes.NONE)).toCanonicalJson();
    bytes[80] = (byte) 0xff;
    assertThatThrownBy(() -> SegmentManifest.read(bytes, 0, bytes.length))
        .isInstanceOf(CanonicalJsonReader.MalformedJsonException.class);
    assertThatThrownBy(() -> SegmentManifest.read(bytes, 0, 0))
        .isInstanceOf(CanonicalJsonReader.MalformedJsonException.class);
  }

  @Test
  void reportsOtherFormatsAsUnknown() {
    var json = json(sealed(draft("a/b", Attributes.NONE)));
    for (int format : new int[] {1, 3}) {
      assertThatThrownBy(() -> read(json.replace("{\"format\":2", "{\"format\":" + format)))
          .isInstanceOf(CanonicalJsonReader.UnknownFormatException.class);
    }
  }

  @Test
  void rejectsInconsistentFields() {
    var complete = draft("k", Attributes.NONE);
    var digests = List.of(SHA256, SHA256);
    assertRejected(() -> complete.seal(null, null, digests));
    assertRejected(() -> complete.seal(MD5 + "-0", null, digests));
    assertRejected(() -> complete.seal(MD5, MD5, digests));
    assertRejected(() -> complete.seal(MD5, null, List.of(SHA256)));
    assertRejected(() -> complete.seal(MD5, null, List.of(SHA256, SHA256.substring(1))));
    assertRejected(() -> draft("\ud83d", Attributes.NONE));
    assertRejected(() -> draft("", Attributes.NONE));
    assertRejected(() -> Attributes.of("\udc00", Map.of(), Map.of()));
    assertRejected(() -> new Segment(1, 0, 1, true));
    assertRejected(() -> new Segment(0, 1, 1, true));
    assertRejected(() -> new Upload("u", 10_001));
    assertRejected(() -> new Upload("ü", 1));
    assertRejected(
        () -> draft("k", Attributes.of("x".repeat(262_144), Map.of(), Map.of())).footerBytes());
  }

  @Test
  void roundTripsMaximumEntryCount() throws CanonicalJsonReader.MalformedJsonException {
    var entries = new HashMap<String, String>();
    for (int i = 0; i < PartialManifest.MAX_ENTRIES; i++) {
      entries.put("name-" + i, "value");
    }
    var manifest = sealed(draft("k", Attributes.of(null, entries, entries)));
    assertThat(read(json(manifest))).isEqualTo(manifest);
    entries.put("one more", "value");
    assertRejected(() -> Attributes.of(null, Map.of(), entries));
  }

  @Test
  void truncatesCreationTimeToMillis() {
    var draft =
        new PartialManifest(
            ShardSamples.WRITE,
            "photos",
            "k",
            VERSION,
            null,
            Segment.single(1),
            ShardSamples.CREATED.plusNanos(999_999),
            Attributes.NONE,
            COPY);
    assertThat(draft.created()).isEqualTo(ShardSamples.CREATED);
    assertThat(SegmentManifest.formatInstant(Instant.EPOCH)).isEqualTo("1970-01-01T00:00:00.000Z");
  }

  private static void assertRejected(ThrowingCallable attempt) {
    assertThatThrownBy(attempt).isInstanceOf(IllegalArgumentException.class);
  }
}
