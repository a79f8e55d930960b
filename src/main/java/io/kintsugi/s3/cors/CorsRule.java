package io.kintsugi.s3.cors;

import io.kintsugi.core.Pure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One CORS rule. An origin or allowed header may contain one `*`, which matches any text.
@Pure
public record CorsRule(
    @Nullable String id,
    List<String> origins,
    List<String> methods,
    List<String> allowedHeaders,
    List<String> exposedHeaders,
    @Nullable Integer maxAgeSeconds) {
  public CorsRule {
    origins = List.copyOf(origins);
    methods = List.copyOf(methods);
    allowedHeaders = List.copyOf(allowedHeaders);
    exposedHeaders = List.copyOf(exposedHeaders);
  }

  /// @param headers the lower-case names that a preflight request lists
  boolean matches(String origin, String method, List<String> headers) {
    return methods.contains(method)
        && origins.stream().anyMatch(pattern -> matchesPattern(pattern, origin))
        && headers.stream().allMatch(this::allowsHeader);
  }

  private boolean allowsHeader(String name) {
    return allowedHeaders.stream()
        .anyMatch(pattern -> matchesPattern(pattern.toLowerCase(Locale.ROOT), name));
  }

  private static boolean matchesPattern(String pattern, String text) {
    int wildcard = pattern.indexOf('*');
    if (wildcard < 0) {
      return pattern.equals(text);
    }
    return text.length() >= pattern.length() - 1
        && text.startsWith(pattern.substring(0, wildcard))
        && text.endsWith(pattern.substring(wildcard + 1));
  }

  /// Returns the response headers for a request that matches. Like S3, a rule for all origins does
  /// not allow credentials.
  Map<String, String> responseHeaders(String origin, List<String> requestedHeaders) {
    var headers = new LinkedHashMap<String, String>();
    if (origins.contains("*")) {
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
