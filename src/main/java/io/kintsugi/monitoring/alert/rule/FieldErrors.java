package io.kintsugi.monitoring.alert.rule;

import io.kintsugi.core.Pure;
import io.kintsugi.core.ValidationErrors;
import java.util.Collection;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Adds the checks of names, texts and labels in alerting requests to [ValidationErrors].
@Pure
public final class FieldErrors {
  private static final Pattern NAME = Pattern.compile("[A-Za-z][A-Za-z0-9_-]{0,63}");
  private static final Pattern LABEL_NAME = Pattern.compile("[A-Za-z_][A-Za-z0-9_]{0,63}");
  private static final int MAX_LABELS = 16;
  private static final int MAX_LABEL_LENGTH = 256;

  private final ValidationErrors errors = new ValidationErrors();

  public void check(boolean valid, String field, String problem) {
    errors.check(valid, field, problem);
  }

  public static boolean isName(String name) {
    return NAME.matcher(name).matches();
  }

  public void checkName(String name) {
    check(
        isName(name),
        "name",
        "must be a letter followed by at most 63 letters, digits, '_' or '-'");
  }

  /// Rejects NUL characters, which PostgreSQL cannot store.
  public void checkText(String field, @Nullable String text, int maxLength) {
    if (text != null) {
      check(
          text.length() <= maxLength,
          field,
          "must not be longer than " + maxLength + " characters");
      check(text.indexOf('\0') < 0, field, "must not contain NUL characters");
    }
  }

  public void checkLabelNames(String field, Collection<String> names) {
    check(names.size() <= MAX_LABELS, field, "must not have more than " + MAX_LABELS + " entries");
    check(
        names.stream().allMatch(LABEL_NAME.asMatchPredicate()),
        field,
        "must use label names of letters, digits and '_' that do not start with a digit");
  }

  public void checkLabels(String field, Map<String, String> labels) {
    checkLabelNames(field, labels.keySet());
    labels.values().forEach(value -> checkText(field, value, MAX_LABEL_LENGTH));
  }

  /// Throws INVALID_REQUEST for one invalid field and VALIDATION_ERROR for several.
  public void throwIfAny() {
    errors.throwIfAny();
  }
}
