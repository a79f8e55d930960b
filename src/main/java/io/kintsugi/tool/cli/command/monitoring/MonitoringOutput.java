package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// Formats the fields that the alert, rule, silence and channel commands share.
final class MonitoringOutput {
  private MonitoringOutput() {}

  /// Formats an object as `name=value` pairs.
  static String labels(JsonNode labels) {
    var pairs = new StringJoiner(",").setEmptyValue("-");
    labels
        .properties()
        .forEach(label -> pairs.add(label.getKey() + "=" + label.getValue().asText()));
    return printable(pairs.toString());
  }

  static String text(JsonNode object, String field) {
    return object.hasNonNull(field) ? printable(object.path(field).asText()) : "-";
  }

  /// Replaces control characters, which another user could have put there to control the terminal.
  private static String printable(String text) {
    return text.replaceAll("\\p{Cc}", " ");
  }

  static void putLabels(ObjectNode body, String field, @Nullable Map<String, String> labels) {
    if (labels != null) {
      var object = body.putObject(field);
      labels.forEach(object::put);
    }
  }

  /// Skips empty entries, so that an empty argument clears the list.
  static void putList(ObjectNode body, String field, @Nullable List<String> values) {
    if (values != null) {
      var array = body.putArray(field);
      values.stream().filter(value -> !value.isEmpty()).forEach(array::add);
    }
  }
}
