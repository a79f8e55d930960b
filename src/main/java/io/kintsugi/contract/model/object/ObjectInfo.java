package io.kintsugi.contract.model.object;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The metadata of an object version.
///
/// @param etag the unquoted hex MD5, or `<md5>-<parts>` for multipart uploads
/// @param headers stored response headers such as `cache-control`, with lower-case names
/// @param metadata user metadata, with lower-case names and no `x-amz-meta-` prefix
/// @param attributes state that is never sent as a header and can change after the write; see
///   [VersionAttributes]
public record ObjectInfo(
    long sizeBytes,
    String etag,
    @Nullable String contentType,
    Map<String, String> headers,
    Map<String, String> metadata,
    Instant created,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) @JsonSetter(nulls = Nulls.AS_EMPTY)
        Map<String, String> attributes) {
  public ObjectInfo {
    headers = Map.copyOf(headers);
    metadata = Map.copyOf(metadata);
    attributes = Map.copyOf(attributes);
  }

  /// Describes a version without attributes.
  public ObjectInfo(
      long sizeBytes,
      String etag,
      @Nullable String contentType,
      Map<String, String> headers,
      Map<String, String> metadata,
      Instant created) {
    this(sizeBytes, etag, contentType, headers, metadata, created, Map.of());
  }

  public ObjectInfo withHeaders(Map<String, String> newHeaders) {
    return new ObjectInfo(sizeBytes, etag, contentType, newHeaders, metadata, created, attributes);
  }

  public ObjectInfo withAttributes(Map<String, String> newAttributes) {
    return new ObjectInfo(sizeBytes, etag, contentType, headers, metadata, created, newAttributes);
  }
}
