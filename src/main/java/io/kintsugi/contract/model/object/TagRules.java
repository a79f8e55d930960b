package io.kintsugi.contract.model.object;

import io.kintsugi.core.Pure;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/// The limits of S3 on the tags of objects and buckets.
@Pure
public final class TagRules {
  public static final int MAX_OBJECT_TAGS = 10;

  private static final int MAX_KEY_CHARS = 128;
  private static final int MAX_VALUE_CHARS = 256;
  private static final Pattern ALLOWED = Pattern.compile("[\\p{L}\\p{M}\\p{Z}\\p{N}_.:/=+@-]*");

  private TagRules() {}

  /// Returns the first rule that the tags violate, as a sentence.
  public static Optional<String> findViolation(Map<String, String> tags, int maxTags) {
    if (tags.size() > maxTags) {
      return Optional.of("At most " + maxTags + " tags are allowed.");
    }
    return tags.entrySet().stream()
        .flatMap(tag -> findViolation(tag.getKey(), tag.getValue()).stream())
        .findFirst();
  }

  private static Optional<String> findViolation(String key, String value) {
    if (key.isEmpty() || key.length() > MAX_KEY_CHARS || value.length() > MAX_VALUE_CHARS) {
      return Optional.of("A tag key has 1 to 128 characters, and a value at most 256.");
    }
    if (!ALLOWED.matcher(key).matches() || !ALLOWED.matcher(value).matches()) {
      return Optional.of("A tag may contain only letters, digits, spaces and + - = . _ : / @.");
    }
    return key.startsWith("aws:")
        ? Optional.of("The tag key prefix aws: is reserved.")
        : Optional.empty();
  }
}
