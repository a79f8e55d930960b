package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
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
  static final int MAX_PARTS = 10_000;
  private static final long MIN_PART_BYTES = 5L << 20;
  private static final int MD5_CHARS = 32;

  private MultipartPartValidator() {}

  /// A row of `part`. `dataId` is null unless it refers to a version's data at `dataOffset`.
  record StoredPart(
      int number,
      UUID partId,
      long sizeBytes,
      String etag,
      int segments,
      @Nullable BodyChecksum checksum,
      @Nullable UUID dataId,
      long dataOffset) {}

  /// Returns the reason the part list is invalid, or null if it is valid.
  ///
  /// @param sizeBytes the expected total size, or null to skip that check
  static @Nullable KintsugiException validate(
      List<PartRef> requested, Map<Integer, StoredPart> stored, @Nullable Long sizeBytes) {
    if (requested.isEmpty() || requested.size() > MAX_PARTS) {
      return failure(
          FailureReason.INVALID_PART, "The request must list 1 to " + MAX_PARTS + " parts");
    }
    long totalBytes = 0;
    for (int i = 0; i < requested.size(); i++) {
      var ref = requested.get(i);
      if (i > 0 && ref.number() <= requested.get(i - 1).number()) {
        return failure(FailureReason.INVALID_PART_ORDER, "Part numbers must be in ascending order");
      }
      var part = stored.get(ref.number());
      if (part == null || !part.etag().equals(normalizeEtag(ref.etag()))) {
        return failure(
            FailureReason.INVALID_PART,
            "Part " + ref.number() + " does not exist or has a different ETag");
      }
      totalBytes += part.sizeBytes();
    }
    if (sizeBytes != null && sizeBytes != totalBytes) {
      return failure(
          FailureReason.SIZE, "The parts total " + totalBytes + " bytes, expected " + sizeBytes);
    }
    return checkPartSizes(requested, stored);
  }

  private static @Nullable KintsugiException checkPartSizes(
      List<PartRef> requested, Map<Integer, StoredPart> stored) {
    for (var ref : requested.subList(0, requested.size() - 1)) {
      var part = stored.get(ref.number());
      if (part != null && part.sizeBytes() < MIN_PART_BYTES) {
        return KintsugiException.invalid(
            "Part " + ref.number() + " is smaller than 5 MiB and is not the last part",
            FailureReason.ENTITY_TOO_SMALL);
      }
    }
    return null;
  }

  /// Returns a canonical form of the part list, which is stored to recognize retries.
  public static String formatPartList(List<PartRef> parts) {
    var text = new StringBuilder();
    parts.forEach(ref ->
        text.append(ref.number()).append(' ').append(normalizeEtag(ref.etag())).append('\n'));
    return text.toString();
  }

  /// Returns the ETag at a 0-based position of a result of [#formatPartList].
  static String etagAt(String partList, int index) {
    var line = partList.lines().skip(index).findFirst().orElseThrow();
    return line.substring(line.indexOf(' ') + 1);
  }

  /// Returns the MD5 of the parts' MD5s, followed by the part count.
  static String multipartEtag(List<PartRef> parts) {
    var md5 = Digests.newDigest("MD5");
    parts.forEach(ref -> md5.update(HexFormat.of().parseHex(normalizeEtag(ref.etag()))));
    return HexFormat.of().formatHex(md5.digest()) + "-" + parts.size();
  }

  static boolean isMd5(String etag) {
    return etag.length() == MD5_CHARS
        && etag.chars().allMatch(c -> (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'));
  }

  private static String normalizeEtag(String etag) {
    return etag.toLowerCase(Locale.ROOT);
  }

  private static KintsugiException failure(FailureReason reason, String message) {
    return KintsugiException.invalid(message, reason);
  }
}
