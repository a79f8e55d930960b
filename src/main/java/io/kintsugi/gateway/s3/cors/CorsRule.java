package io.kintsugi.gateway.s3.cors;

import io.kintsugi.core.Pure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One CORS rule.
@Pure
record CorsRule(
    @Nullable String id,
    List<CorsPattern> origins,
    List<String> methods,
    List<CorsPattern> allowedHeaders,
    List<String> exposedHeaders,
    @Nullable Integer maxAgeSeconds) {
  CorsRule {
    origins = List.copyOf(origins);
    methods = List.copyOf(methods);
    allowedHeaders = List.copyOf(allowedHeaders);
    exposedHeaders = List.copyOf(exposedHeaders);
  }

  /// @param headers the lower-case names that a preflight request lists
  boolean matches(String origin, String method, List<String> headers) {
    return methods.contains(method)
        && matchesAny(origins, origin)
        && headers.stream().allMatch(name -> matchesAny(allowedHeaders, name));
  }

  private static boolean matchesAny(List<CorsPattern> patterns, String value) {
    for (var pattern : patterns) {
      if (pattern.matches(value)) {
        return true;
      }
    }
    return false;
  }

  /// Returns whether the rule has exactly this text as an allowed origin.
  boolean namesOrigin(String text) {
    return origins.stream().anyMatch(pattern -> pattern.text().equals(text));
  }

  /// Returns the response headers for a request that matches. Like S3, a rule for all origins does
  /// not allow credentials.
  Map<String, String> responseHeaders(String origin, List<String> requestedHeaders) {
    var headers = new LinkedHashMap<String, String>();
    if (namesOrigin("*")) {
      headers.put("Access-Control-Allow-Origin", "*");
    } else {
      headers.put("Access-Control-Allow-Origin", origin);
      headers.put("Access-Control-Allow-Credentials", "true");
    }
    headers.put("Access-Control-Allow-Methods", String.join(", ", methods));
    if (!requestedHeaders.isEmpty()) {
      headers.put("Access-Control-Allow-Headers", String.join(", ", requestedHeaders));
    }
    if (!exposedHeaders.isEmpty()) {
      headers.put("Access-Control-Expose-Headers", String.join(", ", exposedHeaders));
    }
    if (maxAgeSeconds != null) {
      headers.put("Access-Control-Max-Age", maxAgeSeconds.toString());
    }
    return headers;
  }
}
