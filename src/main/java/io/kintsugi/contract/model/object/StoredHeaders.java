package io.kintsugi.contract.model.object;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The entries of [ObjectInfo#headers] that are interpreted instead of only being returned.
public final class StoredHeaders {
  public static final String CHECKSUM_PREFIX = "x-amz-checksum-";
  public static final String CHECKSUM_ALGORITHM = CHECKSUM_PREFIX + "algorithm";
  public static final String CHECKSUM_TYPE = CHECKSUM_PREFIX + "type";

  /// Absent for the default class.
  public static final String STORAGE_CLASS = "x-amz-storage-class";

  public static final String WEBSITE_REDIRECT = "x-amz-website-redirect-location";

  private StoredHeaders() {}

  /// Returns a mutable copy in which `checksum` replaces any checksum or [ChecksumScheme].
  public static Map<String, String> withChecksum(
      Map<String, String> headers, @Nullable ObjectChecksum checksum) {
    var result = new HashMap<>(headers);
    result.keySet().removeIf(name -> name.startsWith(CHECKSUM_PREFIX));
    if (checksum != null) {
      result.putAll(checksum.toHeaders());
    }
    return result;
  }

  /// Reserves room in the shard footers for a checksum that is computed while the body is written.
  public static Map<String, String> withPendingChecksum(
      Map<String, String> headers, @Nullable ChecksumAlgorithm algorithm) {
    return algorithm == null ? headers : withChecksum(headers, ObjectChecksum.pending(algorithm));
  }
}
