package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.PrintStream;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/// Prints a JSON object as a two-column table, followed by a table for each list of objects.
///
/// Fields keep their API names, and nested ones are joined with a dot, because that is how commands
/// such as `policy heal --set` expect them.
public final class FieldPrinter {
  private static final String SECONDS = "_seconds";

  private final TextTable fields = new TextTable("FIELD", "VALUE");
  private final Map<String, JsonNode> lists = new LinkedHashMap<>();
  private final Set<String> omitted;

  private FieldPrinter(Set<String> omitted) {
    this.omitted = omitted;
  }

  public static void print(PrintStream out, JsonNode object, Set<String> omitted) {
    var printer = new FieldPrinter(omitted);
    printer.add("", object);
    printer.fields.print(out, "");
    printer.lists.forEach((name, list) -> {
      out.printf("%n%s:%n", name);
      TextTable.ofObjects(list).print(out, "  ");
    });
  }

  private void add(String prefix, JsonNode object) {
    for (var field : object.properties()) {
      var name = prefix + field.getKey();
      var value = field.getValue();
      if (omitted.contains(name) || repeatsDuration(object, field.getKey())) {
        continue;
      }
      if (value.isObject() && !value.isEmpty() && !ValueFormat.isLayout(value)) {
        add(name + ".", value);
      } else if (value.path(0).isObject()) {
        lists.put(name, value);
      } else {
        fields.row(name, ValueFormat.format(field.getKey(), value));
      }
    }
  }

  /// The API gives durations both as text and as a number of seconds.
  private static boolean repeatsDuration(JsonNode object, String name) {
    return name.endsWith(SECONDS)
        && object.has(name.substring(0, name.length() - SECONDS.length()));
  }
}
