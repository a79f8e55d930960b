package io.kintsugi.metadata.backup;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The statements of some access or bucket policies, for deciding whether others allow more.
///
/// The comparison is textual and errs on one side: it may take a harmless change for a wider one,
/// but never the reverse.
record PolicyStatements(List<JsonObject> allows, List<JsonObject> denies) {
  private static final String VERSION = "Version";

  static PolicyStatements of(@Nullable String document) {
    return ofAll(document == null ? List.of() : List.of(document));
  }

  static PolicyStatements ofAll(Collection<String> documents) {
    var allows = new ArrayList<JsonObject>();
    var denies = new ArrayList<JsonObject>();
    for (var document : documents) {
      var root = new JsonObject(document);
      for (var each : toList(root.getValue("Statement"))) {
        var statement = ((JsonObject) each).copy();
        statement.remove("Sid");
        // The version decides only whether variables are replaced.
        statement.put(VERSION, statement.encode().contains("${") ? root.getValue(VERSION) : null);
        ("Allow".equals(statement.getValue("Effect")) ? allows : denies).add(statement);
      }
    }
    return new PolicyStatements(allows, denies);
  }

  /// Returns whether putting these statements in the place of `current` may give somebody a right.
  boolean widens(PolicyStatements current) {
    return allowsMoreThan(current) || !coversAll(denies, current.denies);
  }

  boolean allowsMoreThan(PolicyStatements current) {
    return !coversAll(current.allows, allows);
  }

  /// Names the statements that only one side has.
  String describeChangeFrom(PolicyStatements current) {
    var text =
        Stream.of(
                describe("only in the backup: ", all(), current.all()),
                describe("only here: ", current.all(), all()))
            .flatMap(part -> part)
            .collect(Collectors.joining("; "));
    return text.isEmpty() ? "the same statements, written differently" : text;
  }

  private List<JsonObject> all() {
    return Stream.concat(denies.stream(), allows.stream()).toList();
  }

  private static Stream<String> describe(
      String side, List<JsonObject> own, List<JsonObject> other) {
    var text =
        own.stream()
            .filter(statement -> !other.contains(statement))
            .map(PolicyStatements::describe)
            .collect(Collectors.joining(", "));
    return text.isEmpty() ? Stream.empty() : Stream.of(side + DifferenceText.abbreviate(text));
  }

  private static String describe(JsonObject statement) {
    return statement.getValue("Effect")
        + describe(statement, "Action", " ")
        + describe(statement, "Resource", " on ").replace("arn:aws:s3:::", "")
        + describe(statement, "Principal", " for ")
        + (statement.containsKey("Condition") ? " with a condition" : "");
  }

  private static String describe(JsonObject statement, String element, String prefix) {
    boolean negated = statement.containsKey("Not" + element);
    var value = statement.getValue(negated ? "Not" + element : element);
    var items = toList(value instanceof JsonObject named ? named.getValue("AWS", value) : value);
    return items.isEmpty()
        ? ""
        : items.stream()
            .map(String::valueOf)
            .collect(Collectors.joining(" ", prefix + (negated ? "all but " : ""), ""));
  }

  private static boolean coversAll(List<JsonObject> wide, List<JsonObject> narrow) {
    return narrow.stream().allMatch(inner -> wide.stream().anyMatch(outer -> covers(outer, inner)));
  }

  /// Returns whether `outer` matches every request that `inner` matches.
  private static boolean covers(JsonObject outer, JsonObject inner) {
    return Stream.of(VERSION, "Principal", "NotPrincipal", "NotAction", "NotResource")
            .allMatch(element -> Objects.equals(outer.getValue(element), inner.getValue(element)))
        && (!outer.containsKey("Condition")
            || outer.getValue("Condition").equals(inner.getValue("Condition")))
        && coversPatterns(actions(outer), actions(inner))
        && coversPatterns(patterns(outer, "Resource"), patterns(inner, "Resource"));
  }

  private static List<String> actions(JsonObject statement) {
    return patterns(statement, "Action").stream()
        .map(action -> action.toLowerCase(Locale.ROOT))
        .toList();
  }

  private static List<String> patterns(JsonObject statement, String element) {
    var patterns = toList(statement.getValue(element)).stream().map(String::valueOf).toList();
    return patterns.isEmpty() ? List.of("*") : patterns;
  }

  private static boolean coversPatterns(List<String> wide, List<String> narrow) {
    return narrow.stream()
        .allMatch(inner -> wide.stream().anyMatch(outer -> coversPattern(outer, inner)));
  }

  private static boolean coversPattern(String outer, String inner) {
    return outer.equals(inner)
        || (outer.endsWith("*") && inner.startsWith(outer.substring(0, outer.length() - 1)));
  }

  private static List<Object> toList(@Nullable Object value) {
    return switch (value) {
      case null -> List.of();
      case JsonArray array -> array.stream().toList();
      default -> List.of(value);
    };
  }
}
