package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/// Prints a table with aligned columns. Control characters are replaced, because cells may contain
/// untrusted names.
public final class TextTable {
  /// A longer cell overflows without widening its column.
  private static final int MAX_COLUMN_WIDTH = 80;

  private final List<List<String>> rows = new ArrayList<>();

  public TextTable(String... headings) {
    rows.add(List.of(headings));
  }

  /// Returns a table with a row for each JSON object and a column for each of their fields.
  public static TextTable ofObjects(JsonNode objects) {
    var fields = new LinkedHashSet<String>();
    objects.forEach(object -> object.fieldNames().forEachRemaining(fields::add));
    var table =
        new TextTable(
            fields.stream()
                .map(field -> field.replace('_', ' ').toUpperCase(Locale.ROOT))
                .toArray(String[]::new));
    for (var object : objects) {
      table.row(
          fields.stream()
              .map(field -> ValueFormat.format(field, object.path(field)))
              .toArray(String[]::new));
    }
    return table;
  }

  public TextTable row(String... cells) {
    rows.add(Stream.of(cells).map(cell -> cell.replaceAll("\\p{Cc}", "\uFFFD")).toList());
    return this;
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
