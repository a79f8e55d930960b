package io.kintsugi.tool.cli.command.maintenance;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TaskPoller;
import java.io.PrintStream;
import java.util.function.BiConsumer;
import java.util.function.ToIntFunction;

/// The status and watch logic shared by the `scan` and `heal` commands.
///
/// @param kind the path segment after `/admin/`
/// @param exitCode maps a task to the exit code. Unless it is watched, only data loss counts
record TaskCommandSupport(
    CommandContext root,
    String kind,
    BiConsumer<PrintStream, JsonNode> printer,
    ToIntFunction<JsonNode> exitCode) {
  int onStarted(String id, JsonNode response, boolean watch, String summary) {
    return watch ? follow(id) : root.print(response, () -> root.out().println(summary));
  }

  int status(String id, boolean watch) {
    if (watch) {
      return follow(id);
    }
    var data = root.api().get("/admin/" + kind + "/" + AdminApiClient.escape(id) + "/status");
    root.print(data, () -> printer.accept(root.out(), data));
    int code = exitCode.applyAsInt(data);
    return code == CommandContext.EXIT_DATA_LOSS ? code : CommandContext.EXIT_OK;
  }

  private int follow(String id) {
    var progressTo = root.json() ? root.err() : root.out();
    var data = TaskPoller.await(root.api(), progressTo, kind, id, id);
    root.print(data, () -> printer.accept(root.out(), data));
    return exitCode.applyAsInt(data);
  }
}
