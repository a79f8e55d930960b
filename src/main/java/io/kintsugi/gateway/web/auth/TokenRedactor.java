package io.kintsugi.gateway.web.auth;

import io.kintsugi.contract.access.AccessContract;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Hides generated tokens in text that comes from a caller, who may have passed a token in place of
/// its id.
public final class TokenRedactor {
  private static final Pattern TOKEN =
      Pattern.compile(AccessContract.TOKEN_PREFIX + "[A-Za-z0-9]{20,}");

  private TokenRedactor() {}

  public static String redact(@Nullable String text) {
    if (text == null) {
      return "";
    }
    return text.contains(AccessContract.TOKEN_PREFIX)
        ? TOKEN.matcher(text).replaceAll("***")
        : text;
  }
}
