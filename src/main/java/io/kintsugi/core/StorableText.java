package io.kintsugi.core;

import com.fasterxml.jackson.databind.JsonNode;

/// Decides whether text survives being stored. PostgreSQL refuses NUL, and an unpaired surrogate
/// either fails or silently becomes `?`.
@Pure
public final class StorableText {
  public static final String RULE = "must not contain NUL characters or unpaired surrogates";

  private StorableText() {}

  public static boolean isValid(String text) {
    for (int i = 0; i < text.length(); ) {
      int c = text.codePointAt(i);
      if (c == 0 || (c >= Character.MIN_SURROGATE && c <= Character.MAX_SURROGATE)) {
        return false;
      }
      i += Character.charCount(c);
    }
    return true;
  }

  /// Checks every name and string of a document.
  public static boolean isValid(JsonNode json) {
    for (var child : json) {
      if (!isValid(child)) {
        return false;
      }
    }
    return json.isTextual()
        ? isValid(json.textValue())
        : json.propertyStream().allMatch(member -> isValid(member.getKey()));
  }
}
