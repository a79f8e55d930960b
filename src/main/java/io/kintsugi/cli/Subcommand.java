package io.kintsugi.cli;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.output.TextTable;
import java.io.PrintStream;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/// Base class that gives a subcommand access to the global options and output streams.
public abstract class Subcommand {
  @Spec private @Nullable CommandSpec spec;

  protected final KintsugiCli root() {
    return (KintsugiCli) Objects.requireNonNull(spec).root().userObject();
  }

  protected final AdminApiClient api() {
    return root().api();
  }

  protected final PrintStream out() {
    return root().out();
  }

  protected final PrintStream err() {
    return root().err();
  }

  /// Prints the fields of a response as a two-column table.
  protected final int printFields(JsonNode data) {
    var table = new TextTable("FIELD", "VALUE");
    for (var field : data.properties()) {
      var value = field.getValue();
      table.row(field.getKey(), value.isValueNode() ? value.asText() : value.toString());
    }
    return printTable(data, table);
  }

  /// Prints a line of text, or `data` if `--json` is set.
  protected final int printMessage(JsonNode data, String message) {
    return root().print(data, () -> out().println(message));
  }

  /// Prints `table`, or `data` if `--json` is set.
  protected final int printTable(JsonNode data, TextTable table) {
    return root().print(data, () -> table.print(out(), ""));
  }
}
