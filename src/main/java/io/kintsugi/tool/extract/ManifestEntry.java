package io.kintsugi.tool.extract;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.core.JsonCodec;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// An object version, as listed and as written to the manifest.
///
/// @param version the S3 version id, which is `null` as text for an unversioned object
/// @param path relative to the target directory; null in a listing and for a delete marker
/// @param deleted null unless soft delete retains the version
/// @param storageClass the class that holds the data; null for a delete marker or an uncertain
///   version
/// @param uncertain the version is known only from shard footers
public record ManifestEntry(
    String bucket,
    String key,
    String version,
    boolean current,
    @JsonProperty("delete_marker") boolean deleteMarker,
    @Nullable String path,
    long size,
    String etag,
    Instant modified,
    @Nullable Instant deleted,
    @JsonProperty("content_type") @Nullable String contentType,
    Map<String, String> headers,
    Map<String, String> metadata,
    @Nullable EncryptionMode encryption,
    @JsonProperty("storage_class") @Nullable String storageClass,
    boolean uncertain) {

  public String toJson() {
    return JsonCodec.encodeToString(this);
  }
}
