package io.kintsugi.contract.notification;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.kintsugi.contract.model.bucket.BucketEventType;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A committed change to an object or a bucket.
///
/// @param seq the sequence number in the change log, which orders the events of a key
/// @param key empty for an event of the bucket itself
/// @param versionId null for a version that was written while versioning was off
/// @param content null if something was removed

@JsonInclude(JsonInclude.Include.NON_NULL)
public record BucketEvent(
    long seq,
    BucketEventType type,
    Instant time,
    String bucket,
    String key,
    @Nullable String versionId,
    @Nullable Content content) {
  /// What an event tells about an object.
  ///
  /// @param headers those of HTTP that are stored with it, such as `cache-control`
  /// @param metadata user metadata, without the prefix `x-amz-meta-`
  public record Content(
      long sizeBytes,
      String etag,
      @Nullable String contentType,
      Map<String, String> headers,
      Map<String, String> metadata) {
    public Content {
      headers = Map.copyOf(headers);
      metadata = Map.copyOf(metadata);
    }
  }
}
