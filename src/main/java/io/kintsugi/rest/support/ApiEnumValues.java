package io.kintsugi.rest.support;

import io.kintsugi.contract.model.Priority;
import io.kintsugi.web.JsonFieldReader;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The allowed values of enumerated request fields.
public final class ApiEnumValues {

  static final List<String> PRIORITIES =
      Arrays.stream(Priority.values()).map(Priority::label).toList();
  public static final List<String> BUCKET_CLASSES = List.of("critical", "important", "standard");
  public static final List<String> ON_SHORTAGE = List.of("degrade", "refuse");
  public static final List<String> VERSIONING = List.of("Enabled", "Suspended");
  public static final List<String> LOG_LEVELS =
      List.of("trace", "debug", "info", "warn", "error", "off");

  private ApiEnumValues() {}

  public static @Nullable Priority priority(JsonFieldReader fields, String name) {
    var label = fields.choice(name, PRIORITIES);
    return label == null ? null : Priority.parse(label).orElse(null);
  }
}
