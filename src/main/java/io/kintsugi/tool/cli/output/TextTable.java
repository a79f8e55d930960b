package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.Stream;

/// Prints a table with aligned columns. Control characters are replaced, because cells may contain
/// untrusted names.
public final class TextTable {
  /// A longer cell overflows without widening its column.
  private static final int MAX_COLUMN_WIDTH = 80;

  private final List<List<String>> rows = new ArrayList<>();
  private final List<JsonNode> objects = new ArrayList<>();

  public TextTable(String... headings) {
    row(headings);
  }

  /// Starts a table with a row for each JSON object. [#column] adds their cells.
  public static TextTable of(Iterable<JsonNode> objects) {
    var table = new TextTable();
    for (var object : objects) {
      table.objects.add(object);
      table.rows.add(new ArrayList<>());
    }
    return table;
  }

  /// Returns a table with a row for each JSON object and a column for each of their fields.
  public static TextTable ofObjects(JsonNode objects) {
    var fields = new LinkedHashSet<String>();
    objects.forEach(object -> object.fieldNames().forEachRemaining(fields::add));
    var table = of(objects);
    for (var field : fields) {
      var heading = field.replace('_', ' ').toUpperCase(Locale.ROOT);
      table.column(heading, object -> ValueFormat.format(field, object.path(field)));
    }
    return table;
  }

  /// Adds a column with a field, such as `name` or `usage/bytes`, or with `-` where it is absent.
  public TextTable column(String heading, String field) {
    return column(heading, object -> object.at("/" + field).asText("-"));
  }

  public TextTable column(String heading, Function<JsonNode, String> cell) {
    rows.getFirst().add(printable(heading));
    for (int i = 0; i < objects.size(); i++) {
      rows.get(i + 1).add(printable(cell.apply(objects.get(i))));
    }
    return this;
  }

  public TextTable row(String... cells) {
    rows.add(new ArrayList<>(Stream.of(cells).map(TextTable::printable).toList()));
    return this;
  }

  private static String printable(String cell) {
    return cell.replaceAll("\\p{Cc}", "\uFFFD");
  }

  public boolean isEmpty() {
    return rows.size() == 1;
  }

  public void print(PrintStream out, String indent) {
    for (var row : rows) {
      var line = new StringBuilder(indent);
      for (int i = 0; i < row.size(); i++) {
        var cell = row.get(i);
        line.append(cell);
        if (i < row.size() - 1) {
          line.repeat(' ', Math.max(0, width(i) - cell.length()) + 2);
        }
      }
      out.println(line.toString().stripTrailing());
    }
  }

  /// Prints `emptyMessage` instead of headings without rows.
  public void print(PrintStream out, String indent, String emptyMessage) {
    if (isEmpty()) {
      out.println(indent + emptyMessage);
    } else {
      print(out, indent);
    }
  }

  private int width(int column) {
    int width = 0;
    for (var row : rows) {
      if (column < row.size() && row.get(column).length() <= MAX_COLUMN_WIDTH) {
        width = Math.max(width, row.get(column).length());
      }
    }
    return width;
  }
}
