package io.kintsugi.core.format;

import static io.kintsugi.core.format.FormatStrings.require;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;

/// An IPFS content identifier for a block: CID version 1, codec `raw`, multihash SHA-256.
///
/// CIDs are formatted in base32 (`bafkrei...`) and parsed from base32, base16 or base58btc.
///
/// @param sha256 the block's digest as 64 lower-case hexadecimal digits
public record Cid(String sha256) {
  /// Four one-byte varints: version 1, codec raw, hash sha2-256, digest length 32.
  private static final byte[] PREFIX = {0x01, 0x55, 0x12, 0x20};

  private static final int HASH_BYTES = 32;
  private static final int CODEC_OFFSET = 1;
  private static final int HASH_OFFSET = 2;
  private static final String BASE32 = "abcdefghijklmnopqrstuvwxyz234567";
  private static final String BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
  private static final int BITS_PER_BASE32 = 5;
  private static final int MAX_TEXT_CHARS = 128;

  public Cid {
    require(
        FormatStrings.isLowerHex(sha256, 2 * HASH_BYTES),
        "SHA-256 digest must be 64 lower-case hexadecimal digits");
  }

  /// Computes the CID of the buffer's remaining bytes without changing its position.
  public static Cid of(ByteBuffer block) {
    var digest = ShardDigest.newSha256();
    digest.update(block.duplicate());
    return new Cid(HexFormat.of().formatHex(digest.digest()));
  }

  /// Parses a CID in any supported base.
  ///
  /// @throws IllegalArgumentException if it is invalid or unsupported; the message is phrased to
  ///   follow the name of the offending field
  public static Cid parse(String text) {
    var bytes = decode(text);
    require(bytes.length >= HASH_OFFSET + 2 && bytes[0] == PREFIX[0], "is not a version 1 CID");
    require(bytes[CODEC_OFFSET] == PREFIX[CODEC_OFFSET], "is not a CID of raw bytes (codec 0x55)");
    boolean supported = Arrays.equals(bytes, 0, PREFIX.length, PREFIX, 0, PREFIX.length);
    require(
        supported && bytes.length == PREFIX.length + HASH_BYTES,
        "is not a SHA-256 CID (multihash 0x12, 32 bytes)");
    return new Cid(HexFormat.of().formatHex(bytes, PREFIX.length, bytes.length));
  }

  private static byte[] decode(String text) {
    require(
        text.length() >= 2 && text.length() <= MAX_TEXT_CHARS,
        "is not a CID: a CID looks like bafkrei... and has 59 characters");
    var digits = text.substring(1);
    return switch (text.charAt(0)) {
      case 'b' -> decodeBase32(digits);
      case 'B' -> decodeBase32(requireSingleCase(digits, digits.toUpperCase(Locale.ROOT)));
      case 'f' ->
          HexFormat.of().parseHex(requireSingleCase(digits, digits.toLowerCase(Locale.ROOT)));
      case 'F' ->
          HexFormat.of().parseHex(requireSingleCase(digits, digits.toUpperCase(Locale.ROOT)));
      case 'z' -> decodeBase58(digits);
      case 'Q' ->
          throw new IllegalArgumentException(
              "is a version 0 CID, which identifies a DAG node rather than raw bytes");
      default ->
          throw new IllegalArgumentException(
              "is not a CID in base32 (b...), base16 (f...) or base58btc (z...)");
    };
  }

  /// Rejects mixed case, which would give one CID many spellings, and returns lower case.
  private static String requireSingleCase(String digits, String expected) {
    require(digits.equals(expected), "mixes upper and lower case");
    return digits.toLowerCase(Locale.ROOT);
  }

  private static byte[] decodeBase32(String digits) {
    var bytes = new byte[digits.length() * BITS_PER_BASE32 / Byte.SIZE];
    int accumulator = 0;
    int bits = 0;
    int pos = 0;
    for (int i = 0; i < digits.length(); i++) {
      accumulator = accumulator << BITS_PER_BASE32 | digitValue(BASE32, digits.charAt(i));
      bits += BITS_PER_BASE32;
      if (bits >= Byte.SIZE) {
        bits -= Byte.SIZE;
        bytes[pos++] = (byte) (accumulator >> bits);
        accumulator &= (1 << bits) - 1;
      }
    }
    require(accumulator == 0 && bits < BITS_PER_BASE32, "is truncated or too long");
    return bytes;
  }

  private static byte[] decodeBase58(String digits) {
    var number = BigInteger.ZERO;
    var base = BigInteger.valueOf(BASE58.length());
    for (int i = 0; i < digits.length(); i++) {
      number = number.multiply(base).add(BigInteger.valueOf(digitValue(BASE58, digits.charAt(i))));
    }
    // The version byte is non-zero, so a leading zero can only be BigInteger's sign byte.
    var bytes = number.toByteArray();
    return bytes[0] == 0 ? Arrays.copyOfRange(bytes, 1, bytes.length) : bytes;
  }

  private static int digitValue(String alphabet, char character) {
    int digit = alphabet.indexOf(character);
    if (digit < 0) {
      throw new IllegalArgumentException("contains an invalid character: " + character);
    }
    return digit;
  }

  /// Returns the canonical 59-character form.
  public String toBase32() {
    var bytes = Arrays.copyOf(PREFIX, PREFIX.length + HASH_BYTES);
    System.arraycopy(HexFormat.of().parseHex(sha256), 0, bytes, PREFIX.length, HASH_BYTES);
    var text = new StringBuilder("b");
    int accumulator = 0;
    int bits = 0;
    for (byte value : bytes) {
      accumulator = accumulator << Byte.SIZE | (value & 0xff);
      bits += Byte.SIZE;
      while (bits >= BITS_PER_BASE32) {
        bits -= BITS_PER_BASE32;
        text.append(BASE32.charAt(accumulator >> bits & (BASE32.length() - 1)));
      }
      accumulator &= (1 << bits) - 1;
    }
    if (bits > 0) {
      text.append(BASE32.charAt(accumulator << (BITS_PER_BASE32 - bits) & (BASE32.length() - 1)));
    }
    return text.toString();
  }

  @Override
  public String toString() {
    return toBase32();
  }
}
