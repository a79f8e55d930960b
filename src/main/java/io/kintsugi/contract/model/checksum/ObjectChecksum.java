package io.kintsugi.contract.model.checksum;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The checksum of an object or part. An object stores it among its headers.
///
/// @param value Base64, followed by `-<parts>` if it is composite
public record ObjectChecksum(ChecksumAlgorithm algorithm, String value) {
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
