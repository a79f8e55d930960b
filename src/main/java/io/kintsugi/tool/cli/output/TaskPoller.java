package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.util.Set;

/// Polls a scan or heal and shows a progress bar.
public final class TaskPoller {
  private static final long POLL_MILLIS = 500;
  private static final Set<String> TERMINAL_STATES =
      Set.of("Completed", "Cancelled", "Failed", "Unrecoverable");

  private TaskPoller() {}

  public static void pause() {
    try {
      Thread.sleep(POLL_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException("INTERRUPTED", "interrupted", e);
    }
  }

  /// Returns the task's final status.
  public static JsonNode await(
      AdminApiClient api, PrintStream out, String kind, String id, String label) {
    var bar = new ProgressBar(out, label);
    while (true) {
      var state = api.get("/admin/" + kind + "/" + AdminApiClient.escape(id) + "/status");
      show(bar, state);
      if (TERMINAL_STATES.contains(state.path("status").asText())) {
        bar.end();
        return state;
      }
      pause();
    }
  }

  private static void show(ProgressBar bar, JsonNode state) {
    var status = state.path("status").asText();
    var progress = state.path("progress");
    if (progress.isObject()) {
      bar.show(
          progress.path("completion_percentage").asDouble() / 100,
          "%s, %d objects, %s, %d issues"
              .formatted(
                  status,
                  progress.path("objects_scanned").asLong(),
                  UnitFormat.bytes(progress.path("bytes_scanned").asLong()),
                  progress.path("issues_detected").asLong()));
      return;
    }
    double done =
        switch (status) {
          case "Queued" -> 0;
          case "Running" -> 0.5;
          default -> 1;
        };
    bar.show(done, status);
  }
}
