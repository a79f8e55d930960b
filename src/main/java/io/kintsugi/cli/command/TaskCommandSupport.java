package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.output.TaskPoller;
import java.io.PrintStream;
import java.util.function.BiConsumer;
import java.util.function.ToIntFunction;

/// The status, watch and control logic shared by the `scan` and `heal` commands.
///
/// @param kind the path segment after `/admin/`
/// @param exitCode maps a finished task to the process exit code
record TaskCommandSupport(
    KintsugiCli root,
    String kind,
    BiConsumer<PrintStream, JsonNode> people,
    ToIntFunction<JsonNode> verdict) {
  int begun(String id, JsonNode response, boolean watch, Runnable said) {
    return watch ? follow(id) : root.answer(response, said);
  }

  int status(String id, boolean watch) {
    if (watch) {
      return follow(id);
    }
    var data = root.api().get("/admin/" + kind + "/" + AdminApiClient.escape(id) + "/status");
    return root.answer(data, () -> people.accept(root.out(), data));
  }

  int steer(String id, String verb) {
    var data =
        root.api().post("/admin/" + kind + "/" + AdminApiClient.escape(id) + "/" + verb, null);
    return root.answer(data, () -> root.out().printf("%s %s%n", id, data.path("status").asText()));
  }

  private int follow(String id) {
    var progressTo = root.json() ? root.err() : root.out();
    var data = TaskPoller.task(root.api(), progressTo, kind, id, id);
    root.answer(data, () -> people.accept(root.out(), data));
    return verdict.applyAsInt(data);
  }
}
