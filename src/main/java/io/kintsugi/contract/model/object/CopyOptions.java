package io.kintsugi.contract.model.object;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The settings of a copy that apply whether it keeps or replaces the metadata of its source.
///
/// @param headers the storage class and website redirect, which are never taken from the source
/// @param checksumAlgorithm null for the algorithm of the source
public record CopyOptions(
    Map<String, String> headers, @Nullable ChecksumAlgorithm checksumAlgorithm) {
  public static final CopyOptions NONE = new CopyOptions(Map.of(), null);

  public CopyOptions {
    headers = Map.copyOf(headers);
  }

  public boolean changesChecksum(ObjectInfo source) {
    var old = ObjectChecksum.fromHeaders(source.headers());
    return checksumAlgorithm != null && (old == null || checksumAlgorithm != old.algorithm());
  }

  /// Returns the algorithm of the checksum to compute while copying, or null if the source has no
  /// checksum or one that stays valid. A composite one does not, because a copy has no parts.
  public @Nullable ChecksumAlgorithm algorithmToCompute(ObjectInfo source) {
    var existing = ObjectChecksum.fromHeaders(source.headers());
    if (existing == null || changesChecksum(source)) {
      return checksumAlgorithm;
    }
    return existing.type() == ChecksumType.COMPOSITE ? existing.algorithm() : null;
  }

  /// Returns the headers of the copy, including the checksum of the source if it stays valid.
  ///
  /// @param replacement the metadata from the request, or null to keep that of the source
  public Map<String, String> targetHeaders(ObjectInfo source, @Nullable ObjectInfo replacement) {
    var kept =
        algorithmToCompute(source) == null ? ObjectChecksum.fromHeaders(source.headers()) : null;
    var result =
        StoredHeaders.withChecksum((replacement == null ? source : replacement).headers(), kept);
    result.remove(StoredHeaders.STORAGE_CLASS);
    result.remove(StoredHeaders.WEBSITE_REDIRECT);
    result.putAll(headers);
    return result;
  }
}
