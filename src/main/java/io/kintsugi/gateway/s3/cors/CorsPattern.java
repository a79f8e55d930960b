package io.kintsugi.gateway.s3.cors;

import io.kintsugi.core.Pure;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// An allowed origin or header. It may contain one `*`, which matches any text.
///
/// @param text as it was configured
/// @param suffix what follows the wildcard, or null if there is none
@Pure
record CorsPattern(String text, String prefix, @Nullable String suffix) {
  static CorsPattern ofOrigin(String text) {
    return of(text, text);
  }

  /// The pattern matches lower-case names.
  static CorsPattern ofHeader(String text) {
    return of(text, text.toLowerCase(Locale.ROOT));
  }

  private static CorsPattern of(String text, String compared) {
    int wildcard = compared.indexOf('*');
    return wildcard < 0
        ? new CorsPattern(text, compared, null)
        : new CorsPattern(text, compared.substring(0, wildcard), compared.substring(wildcard + 1));
  }

  boolean matches(String value) {
    return suffix == null
        ? value.equals(prefix)
        : value.length() >= prefix.length() + suffix.length()
            && value.startsWith(prefix)
            && value.endsWith(suffix);
  }
}
