package io.kintsugi.gateway.web.auth;

import io.kintsugi.contract.access.AccessContract;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Hides generated tokens in text that comes from a caller, who may have passed a token in place of
/// its id.
public final class TokenRedactor {
  private static final Pattern TOKEN =
      Pattern.compile(AccessContract.TOKEN_PREFIX + "[A-Za-z0-9]{20,}");

  /// A query whose `?` was escaped, or what may be an S3 secret in place of its access key.
  private static final Pattern IN_PATH =
      Pattern.compile(
          "((?i:(?:signature|security-token|link)(?:=|%(?:25){0,3}3D))"
              + "|/v1/(?:session/)?keys/(?![A-Z0-9]{20}(?:/[a-z-]+)?$))\\S+");

  private TokenRedactor() {}

  /// Also hides the other secrets that end up in a request's path by mistake.
  public static String redactPath(@Nullable String text) {
    var path = redact(text);
    boolean mayMatch = path.contains("=") || path.contains("%") || path.contains("/keys/");
    return mayMatch ? IN_PATH.matcher(path).replaceAll("$1***") : path;
  }

  public static String redact(@Nullable String text) {
    if (text == null) {
      return "";
    }
    return text.contains(AccessContract.TOKEN_PREFIX)
        ? TOKEN.matcher(text).replaceAll("***")
        : text;
  }
}
