package io.kintsugi.core.format;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.PartialManifest.Segment;
import io.kintsugi.core.format.PartialManifest.Upload;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests that the footer of an encrypted object shows no digest of its plaintext.
class EncryptedManifestTest {
  private static final ClusterKey KEY = ClusterKey.parse("01".repeat(32));
  private static final String MD5 = "7a3f5c9e1b2d4f6a8c0e1d3b5a7f9c2e";
  private static final String CRC = "Qx7+9w==";
  private static final List<String> SHARDS = List.of("a".repeat(64));
  private static final Map<String, String> HEADERS =
      Map.of("x-kintsugi-data-key", "c1.AAAA", "x-amz-checksum-crc32", CRC, ":import:etag", MD5);

  private static PartialManifest draft(
      @Nullable Upload upload, Segment segment, Map<String, String> headers) {
    return new PartialManifest(
        new WriteId(1, 2),
        "bucket",
        "key",
        upload == null ? "version" : null,
        upload,
        segment,
        Instant.EPOCH,
        Attributes.of("text/plain", headers, Map.of("s3cmd-attrs", "größe/md5:" + MD5)),
        new ErasureGeometry(1, 0));
  }

  @Test
  void onlyTheKeyShowsTheDigests() {
    var first = new Segment(0, 0, 6, false);
    for (var manifest :
        List.of(
            draft(null, Segment.single(6), HEADERS).seal(MD5, null, SHARDS),
            draft(null, Segment.single(6), HEADERS).seal(MD5 + "-10000", null, SHARDS),
            draft(null, first, HEADERS).seal(null, null, SHARDS),
            draft(new Upload("upload", 1), first, HEADERS).seal(null, MD5, SHARDS))) {
      var footer = ShardFooter.encode(manifest, KEY);
      assertThat(new String(footer, ISO_8859_1)).doesNotContain(MD5, CRC);
      assertThat(footer).hasSize(manifest.draft().footerBytes());
      assertThat(ShardFooter.decode(footer, KeyRing.of(KEY)))
          .isEqualTo(new ShardFooter.Decoded.Ok(manifest));
      var keyless = ((ShardFooter.Decoded.Ok) ShardFooter.decodeUnauthenticated(footer)).manifest();
      assertThat(keyless.draft().attributes().headers())
          .isEqualTo(Map.of("x-kintsugi-data-key", "c1.AAAA"));
      assertThat(keyless.shardSha256()).isEqualTo(SHARDS);
    }
  }

  @Test
  void footerOfAPlainObjectIsNotEncrypted() {
    var manifest = draft(null, Segment.single(6), Map.of()).seal(MD5, null, SHARDS);
    assertThat(ShardFooter.encode(manifest, KEY)).startsWith(manifest.toCanonicalJson());
  }
}
