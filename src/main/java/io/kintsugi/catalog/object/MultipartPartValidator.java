package io.kintsugi.catalog.object;

import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Validates the part list of a completion request against the stored parts, and computes the
/// multipart ETag.
@Pure
public final class MultipartPartValidator {
  static final int PARTS_MAX = 10_000;
  private static final long PART_BYTES_MIN = 5L << 20;
  private static final int MD5_CHARS = 32;

  private MultipartPartValidator() {}

  record Kept(int number, UUID partId, long sizeBytes, String etag, int segments) {}

  /// Returns the reason the part list is invalid, or null if it is valid.
  ///
  /// @param sizeBytes the expected total size, or null to skip that check
  static @Nullable KintsugiException refusal(
      List<PartRef> named, Map<Integer, Kept> kept, @Nullable Long sizeBytes) {
    if (named.isEmpty() || named.size() > PARTS_MAX) {
      return failure("invalid-part", "The request must list 1 to " + PARTS_MAX + " parts");
    }
    long foundBytes = 0;
    for (int i = 0; i < named.size(); i++) {
      var ref = named.get(i);
      if (i > 0 && ref.number() <= named.get(i - 1).number()) {
        return failure("invalid-part-order", "Part numbers must be in ascending order");
      }
      var part = kept.get(ref.number());
      if (part == null || !part.etag().equals(normal(ref.etag()))) {
        return failure("invalid-part", "Part " + ref.number() + " does not exist or has a different ETag");
      }
      foundBytes += part.sizeBytes();
    }
    if (sizeBytes != null && sizeBytes != foundBytes) {
      return failure("size", "The parts total " + foundBytes + " bytes, expected " + sizeBytes);
    }
    return tooSmall(named, kept);
  }

  private static @Nullable KintsugiException tooSmall(
      List<PartRef> named, Map<Integer, Kept> kept) {
    for (var ref : named.subList(0, named.size() - 1)) {
      var part = kept.get(ref.number());
      if (part != null && part.sizeBytes() < PART_BYTES_MIN) {
        return KintsugiException.of(
            FailureCode.INVALID_REQUEST,
            "Part " + ref.number() + " is smaller than 5 MiB and is not the last part",
            "what",
            "entity-too-small");
      }
    }
    return null;
  }

  /// Returns a canonical form of the part list, which is stored to recognize retries.
  public static String named(List<PartRef> parts) {
    var text = new StringBuilder();
    parts.forEach(
        ref -> text.append(ref.number()).append(' ').append(normal(ref.etag())).append('\n'));
    return text.toString();
  }

  /// Returns the MD5 of the parts' MD5s, followed by the part count.
  static String etag(List<PartRef> parts) {
    try {
      var md5 = MessageDigest.getInstance("MD5");
      parts.forEach(ref -> md5.update(HexFormat.of().parseHex(normal(ref.etag()))));
      return HexFormat.of().formatHex(md5.digest()) + "-" + parts.size();
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  static boolean isMd5(String etag) {
    return etag.length() == MD5_CHARS
        && etag.chars().allMatch(c -> (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'));
  }

  private static String normal(String etag) {
    return etag.toLowerCase(Locale.ROOT);
  }

  private static KintsugiException failure(String what, String message) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, message, "what", what);
  }
}
