package io.kintsugi.tool.cli.command.maintenance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;
import picocli.CommandLine.Option;

/// The options of `kintsugi expiry add` that move data to other storage classes.
final class TransitionOptions {
  private static final Pattern DATE = Pattern.compile("\\d{4}-\\d\\d-\\d\\d.*");
  private static final Pattern KEEP = Pattern.compile("(.*),keep=(\\d{1,9})");

  @Option(
      names = "--transition",
      paramLabel = "CLASS=WHEN",
      description =
          "Moves objects to a storage class at an age or from a date, such as archive=30d.")
  Map<String, String> current = new LinkedHashMap<>();

  @Option(
      names = "--noncurrent-transition",
      paramLabel = "CLASS=AGE",
      description =
          "Moves versions that were replaced that long ago. archive=7d,keep=3 spares the newest three.")
  Map<String, String> noncurrent = new LinkedHashMap<>();

  boolean isEmpty() {
    return current.isEmpty() && noncurrent.isEmpty();
  }

  /// Returns the transitions of a rule. Each option replaces only the stored ones of its kind.
  ArrayNode applyTo(JsonNode stored) {
    var transitions = AdminApiClient.object().arrayNode();
    for (var transition : stored) {
      if ((transition.path("noncurrent").asBoolean() ? noncurrent : current).isEmpty()) {
        transitions.add(transition);
      }
    }
    current.forEach((name, when) -> transitions.add(parse(name, when)));
    noncurrent.forEach((name, when) -> transitions.add(parse(name, when).put("noncurrent", true)));
    return transitions;
  }

  private static ObjectNode parse(String storageClass, String text) {
    var transition = AdminApiClient.object().put("storage_class", storageClass);
    var keep = KEEP.matcher(text);
    var when = text;
    if (keep.matches()) {
      when = keep.group(1);
      transition.put("keep_noncurrent", Integer.parseInt(keep.group(2)));
    }
    return transition.put(DATE.matcher(when).matches() ? "at" : "after", when);
  }

  /// Describes one transition, as in `noncurrent to archive after 7d except the newest 3`.
  static String describe(JsonNode transition) {
    int keep = transition.path("keep_noncurrent").asInt();
    return (transition.path("noncurrent").asBoolean() ? "noncurrent to " : "to ")
        + transition.path("storage_class").asText()
        + (transition.has("at")
            ? " from " + transition.path("at").asText()
            : " after " + transition.path("after").asText())
        + (keep > 0 ? " except the newest " + keep : "");
  }
}
