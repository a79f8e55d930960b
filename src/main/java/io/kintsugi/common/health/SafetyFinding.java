package io.kintsugi.common.health;

import io.kintsugi.contract.model.LabeledEnum;
import java.text.MessageFormat;
import java.util.List;
import java.util.Locale;
import java.util.ResourceBundle;
import java.util.stream.Collectors;

/// One reason why the data is not entirely safe.
///
/// @param subjects the first of the buckets, origins or other things that it is about
public record SafetyFinding(
    SafetyCode code, Level severity, String message, String remedy, List<String> subjects) {
  private static final int MAX_SUBJECTS = 100;
  private static final int MAX_NAMED = 4;

  /// From best to worst. The ordinal is the value of the metric `safety_level`.
  public enum Level implements LabeledEnum {
    SAFE,
    INFO,
    WARNING,
    UNKNOWN,
    CRITICAL,
    LOST
  }

  static SafetyFinding of(SafetyCode code, List<String> subjects, Object value) {
    var parts =
        ResourceBundle.getBundle("safety-findings").getString(code.label()).split(" \\| ", -1);
    var names = subjects.stream().limit(MAX_NAMED).collect(Collectors.joining(", "));
    int more = subjects.size() - MAX_NAMED;
    Object[] values = {
      more > 0 ? names + " and " + more + " more" : names,
      subjects.size(),
      value,
      subjects.isEmpty() ? "" : subjects.getFirst()
    };
    return new SafetyFinding(
        code,
        LabeledEnum.parse(Level.class, parts[0]),
        new MessageFormat(parts[1], Locale.US).format(values),
        new MessageFormat(parts[2], Locale.US).format(values),
        subjects.stream().limit(MAX_SUBJECTS).toList());
  }
}
