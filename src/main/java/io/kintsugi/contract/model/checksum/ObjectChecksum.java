package io.kintsugi.contract.model.checksum;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The checksum of an object or part. An object stores it among its headers.
///
/// @param value Base64, followed by `-<parts>` if it is composite
public record ObjectChecksum(ChecksumAlgorithm algorithm, String value) {
  /// Returns a placeholder of the same length as a checksum that is known only at the end of the
  /// body. The length of a shard footer is fixed before the first byte is written.
  public static ObjectChecksum pending(ChecksumAlgorithm algorithm) {
    return new ObjectChecksum(algorithm, "?".repeat(Math.ceilDiv(algorithm.widthBytes(), 3) * 4));
  }

  /// Returns whether a header is that of a [#pending] checksum.
  public static boolean isPending(String header, String value) {
    return value.startsWith("?") && ChecksumAlgorithm.fromHeader(header) != null;
  }

  public ChecksumType type() {
    return value.contains("-") ? ChecksumType.COMPOSITE : ChecksumType.FULL_OBJECT;
  }

  /// Returns whether a client's value denotes this checksum. Clients may omit the part count.
  public boolean matches(ObjectChecksum claimed) {
    return algorithm == claimed.algorithm
        && (value.equals(claimed.value) || value.startsWith(claimed.value + "-"));
  }

  public Map<String, String> toHeaders() {
    return Map.of(algorithm.header(), value);
  }

  /// Returns the checksum among the stored headers of an object, or null if it has none.
  public static @Nullable ObjectChecksum fromHeaders(Map<String, String> headers) {
    for (var algorithm : ChecksumAlgorithm.values()) {
      var value = headers.get(algorithm.header());
      if (value != null) {
        return new ObjectChecksum(algorithm, value);
      }
    }
    return null;
  }
}
