package io.kintsugi.contract.model;

import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The metadata of an object version.
///
/// @param etag the unquoted hex MD5, or `<md5>-<parts>` for multipart uploads
/// @param headers stored response headers such as `cache-control`, with lower-case names
/// @param metadata user metadata, with lower-case names and no `x-amz-meta-` prefix
public record ObjectInfo(
    long sizeBytes,
    String etag,
    @Nullable String contentType,
    Map<String, String> headers,
    Map<String, String> metadata,
    Instant created) {
  public ObjectInfo {
    headers = Map.copyOf(headers);
    metadata = Map.copyOf(metadata);
  }
}
