package io.kintsugi.core.format;

import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.PartialManifest.Segment;
import java.io.ByteArrayOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/// Builds complete shard files with a simple reference implementation.
final class ShardSamples {
  static final ClusterKey KEY =
      ClusterKey.parse("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  static final ClusterKey OTHER_KEY = ClusterKey.parse("f".repeat(64));
  static final KeyRing KEYS = KeyRing.of(KEY);
  static final WriteId WRITE = WriteId.parse("0123456789abcdeffedcba9876543210");
  static final WriteId OTHER_WRITE = WriteId.parse("0123456789abcdeffedcba9876543211");
  static final Instant CREATED = Instant.parse("2026-03-01T12:34:56.789Z");

  private ShardSamples() {}

  /// Returns deterministic pseudo-random bytes that do not repeat across cells or stripes.
  static byte[] data(int length) {
    var bytes = new byte[length];
    long state = 0x9E3779B97F4A7C15L;
    for (int i = 0; i < length; i++) {
      state = state * 6364136223846793005L + 1442695040888963407L;
      bytes[i] = (byte) (state >>> 56);
    }
    return bytes;
  }

  static PartialManifest draft(WriteId writeId, ErasureGeometry geometry, long size) {
    return new PartialManifest(
        writeId,
        "photos",
        "2026/Ausflug/Bär \"1\".jpg",
        "00000000000000000000000000000001",
        null,
        Segment.single(size),
        CREATED,
        Attributes.of(
            "image/jpeg",
            Map.of("cache-control", "no-cache"),
            Map.of("owner", "Zoë", "album", "a\tb")),
        geometry);
  }

  /// Returns all shard files of a single-segment object.
  static List<byte[]> shardFiles(WriteId writeId, ErasureGeometry geometry, byte[] data) {
    return shardFiles(draft(writeId, geometry, data.length), data, KEY);
  }

  static List<byte[]> shardFiles(PartialManifest draft, byte[] data, ClusterKey key) {
    var bodies = new ArrayList<byte[]>();
    var digests = new ArrayList<String>();
    for (int index = 0; index < draft.geometry().n(); index++) {
      var body = blocks(draft, index, data, key);
      var digest = new ShardDigest(draft.header(index));
      digest.update(body, 0, body.length);
      bodies.add(body);
      digests.add(digest.finish());
    }
    var footer = ShardFooter.encode(draft.seal(md5(data), null, digests), key);
    var files = new ArrayList<byte[]>();
    for (int index = 0; index < draft.geometry().n(); index++) {
      files.add(concat(draft.header(index).encodePadded(), bodies.get(index), footer));
    }
    return files;
  }

  private static byte[] blocks(PartialManifest draft, int index, byte[] data, ClusterKey key) {
    var layout = draft.layout();
    var geometry = layout.geometry();
    int k = geometry.k();
    var parityRow = new int[index < k ? 0 : k];
    Arrays.setAll(parityRow, j -> k == 1 ? 1 : coefficient(k, index - k, j));
    var out = new ByteArrayOutputStream();
    for (int s = 0; s < layout.stripes(); s++) {
      int cell = layout.cellBytes(s);
      var block = new byte[StripeLayout.BLOCK_HEADER_BYTES + cell];
      for (int i = 0; i < cell; i++) {
        block[StripeLayout.BLOCK_HEADER_BYTES + i] = symbol(layout, parityRow, index, s, i, data);
      }
      ShardBlock.encodeHeader(block, 0, draft.header(index), s, key);
      out.writeBytes(block);
    }
    return out.toByteArray();
  }

  private static byte symbol(
      StripeLayout layout, int[] parityRow, int index, int stripe, int pos, byte[] data) {
    int k = layout.geometry().k();
    if (index < k) {
      return pos < layout.dataBytes(stripe, index)
          ? data[(int) layout.stripeOffset(stripe) + index * layout.cellBytes(stripe) + pos]
          : 0;
    }
    int parity = 0;
    for (int j = 0; j < k; j++) {
      parity ^= multiply(parityRow[j], symbol(layout, parityRow, j, stripe, pos, data) & 0xff);
    }
    return (byte) parity;
  }

  /// Row i, column j of the parity matrix, from its definition.
  static int coefficient(int k, int i, int j) {
    int product = multiply(cauchy(k, i, j), cauchy(k, 0, 0));
    return multiply(product, inverse(multiply(cauchy(k, 0, j), cauchy(k, i, 0))));
  }

  private static int cauchy(int k, int i, int j) {
    return inverse((k + i) ^ j);
  }

  private static int inverse(int a) {
    for (int b = 1; b < 256; b++) {
      if (multiply(a, b) == 1) {
        return b;
      }
    }
    throw new ArithmeticException("no inverse");
  }

  private static int multiply(int a, int b) {
    int product = 0;
    int shifted = a;
    for (int bit = 0; bit < 8; bit++) {
      if ((b >> bit & 1) != 0) {
        product ^= shifted;
      }
      shifted = (shifted << 1) ^ (shifted >= 128 ? 0x11d : 0);
    }
    return product;
  }

  static String md5(byte[] data) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("MD5").digest(data));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  static byte[] concat(byte[]... pieces) {
    var out = new ByteArrayOutputStream();
    for (var piece : pieces) {
      out.writeBytes(piece);
    }
    return out.toByteArray();
  }
}
