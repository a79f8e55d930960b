package io.kintsugi.tool.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.FieldPrinter;
import io.kintsugi.tool.cli.output.TextTable;
import java.io.PrintStream;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/// Base class that gives a subcommand access to the global options and output streams.
public abstract class Subcommand {
  @Spec private @Nullable CommandSpec spec;

  protected final CommandContext root() {
    return (CommandContext) Objects.requireNonNull(spec).root().userObject();
  }

  protected final CommandLine rootParser() {
    return Objects.requireNonNull(spec).root().commandLine();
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

  protected final void println(String line) {
    out().println(line);
  }

  /// Returns the stream for progress, which must not mix with a JSON result.
  protected final PrintStream progressOut() {
    return root().json() ? err() : out();
  }

  protected static int exitCodeFor(boolean success) {
    return success ? CommandContext.EXIT_OK : CommandContext.EXIT_FAILED;
  }

  /// Data loss takes precedence over the command's other outcomes.
  protected static int exitCodeFor(int outcome, boolean dataLost) {
    return dataLost ? CommandContext.EXIT_DATA_LOSS : outcome;
  }

  /// Runs `textPrinter`, or prints `data` if `--json` is set.
  protected final int printResult(JsonNode data, Runnable textPrinter) {
    return root().print(data, textPrinter);
  }

  /// Prints the fields of a response, or the response itself if `--json` is set.
  ///
  /// @param omitted the fields to leave out of the text, such as duplicates
  protected final int printFields(JsonNode data, String... omitted) {
    return root().print(data, () -> FieldPrinter.print(out(), data, Set.of(omitted)));
  }

  /// Prints a line of text, or `data` if `--json` is set.
  protected final int printMessage(JsonNode data, String message) {
    return root().print(data, () -> out().println(message));
  }

  /// Prints `table`, or `data` if `--json` is set.
  protected final int printTable(JsonNode data, TextTable table) {
    return root().print(data, () -> table.print(out(), ""));
  }

  /// Like [#printTable(JsonNode, TextTable)], but prints `emptyMessage` if the table has no rows.
  protected final int printTable(JsonNode data, TextTable table, String emptyMessage) {
    return printResult(data, () -> table.print(out(), "", emptyMessage));
  }
}
