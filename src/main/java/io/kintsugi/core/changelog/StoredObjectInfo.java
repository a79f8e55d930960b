package io.kintsugi.core.changelog;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The metadata of an object version, upload or tree file.
///
/// @param headers response headers, and the parameters of encryption and checksums
/// @param metadata user metadata
/// @param attributes owner, ACL, tags and lock

public record StoredObjectInfo(
    long sizeBytes,
    String etag,
    @Nullable String contentType,
    Map<String, String> headers,
    Map<String, String> metadata,
    Instant created,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) @JsonSetter(nulls = Nulls.AS_EMPTY)
        Map<String, String> attributes) {}
