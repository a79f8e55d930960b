package io.kintsugi.contract.model.object;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The checksum that a multipart upload was created with. The upload stores it among its headers.
public record ChecksumScheme(ChecksumAlgorithm algorithm, ChecksumType type) {
  public Map<String, String> toHeaders() {
    return Map.of(
        StoredHeaders.CHECKSUM_ALGORITHM,
        algorithm.name(),
        StoredHeaders.CHECKSUM_TYPE,
        type.name());
  }

  /// Returns the scheme among the stored headers of an upload, or null if it has none.
  public static @Nullable ChecksumScheme fromHeaders(Map<String, String> headers) {
    var algorithm = headers.get(StoredHeaders.CHECKSUM_ALGORITHM);
    var type = headers.get(StoredHeaders.CHECKSUM_TYPE);
    return algorithm == null || type == null
        ? null
        : new ChecksumScheme(ChecksumAlgorithm.valueOf(algorithm), ChecksumType.valueOf(type));
  }
}
