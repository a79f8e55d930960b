package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.Subcommand;
import io.kintsugi.cli.output.TextTable;
import io.kintsugi.cli.output.UnitFormat;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi tasks`: lists and controls all unfinished background work in one form.
@Command(
    name = "tasks",
    mixinStandardHelpOptions = true,
    description = "Lists and controls scans, heals, drains, re-encodings and sweeps.")
public final class TasksCommand extends Subcommand implements Callable<Integer> {
  private static final String SWEEP = "/admin/policy/retention/sweep";
  private static final String DRAIN_PREFIX = "drain/";

  @Override
  public Integer call() {
    return list();
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists unfinished tasks (the default).")
  int list() {
    var data = AdminApiClient.object();
    var tasks = data.putArray("tasks");
    addScans(tasks);
    addHealRequests(tasks);
    addHealBacklog(tasks);
    addMoves(tasks);
    addSweep(tasks);
    if (tasks.isEmpty()) {
      return printMessage(data, "No unfinished tasks.");
    }
    var table = new TextTable("ID", "KIND", "STATE", "PROGRESS", "ETA", "WAITING FOR");
    for (var task : tasks) {
      var eta =
          task.hasNonNull("eta_seconds")
              ? UnitFormat.seconds(Duration.ofSeconds(task.path("eta_seconds").asLong()))
              : "-";
      table.row(
          task.path("id").asText(),
          task.path("kind").asText(),
          task.path("state").asText(),
          task.path("progress").asText(),
          eta,
          task.path("waiting_for").asText("-"));
    }
    return printTable(data, table);
  }

  @Command(mixinStandardHelpOptions = true, description = "Pauses a scan or drain.")
  int pause(@Parameters(paramLabel = "ID") String id) {
    return control(id, "pause");
  }

  @Command(mixinStandardHelpOptions = true, description = "Resumes a scan or drain.")
  int resume(@Parameters(paramLabel = "ID") String id) {
    return control(id, "resume");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Cancels a scan, heal request, drain, rebalance or sweep.")
  int cancel(@Parameters(paramLabel = "ID") String id) {
    return control(id, "cancel");
  }

  private int control(String id, String action) {
    var body = AdminApiClient.object().put("action", action);
    boolean cancel = action.equals("cancel");
    JsonNode data;
    if (id.startsWith("scan-") || (cancel && id.startsWith("heal-"))) {
      var kind = id.substring(0, id.indexOf('-'));
      data = api().post("/admin/" + kind + "/" + AdminApiClient.escape(id) + "/" + action, null);
    } else if (id.startsWith(DRAIN_PREFIX)) {
      data = api().post(drainPath(id.substring(DRAIN_PREFIX.length())), body);
    } else if (cancel && id.equals("rebalance")) {
      data = api().post("/api/v1/pool/rebalance", body);
    } else if (cancel && id.equals("sweep")) {
      data = api().delete(SWEEP);
    } else {
      throw new CliException(
          "INVALID_REQUEST",
          "Cannot "
              + action
              + " task "
              + id
              + ". Scans and drains can be paused; heal requests,"
              + " rebalances and sweeps can also be cancelled.");
    }
    return printMessage(
        data, id + " " + data.path(data.has("status") ? "status" : "state").asText());
  }

  private void addScans(ArrayNode tasks) {
    for (var status : List.of("Scanning", "Started", "Paused")) {
      for (var scan : api().get("/admin/scan?limit=1000&status=" + status).path("scans")) {
        var progress = scan.path("progress");
        var state =
            status.equals("Paused")
                ? "paused"
                : scan.hasNonNull("reason") || status.equals("Started") ? "waiting" : "running";
        add(
                tasks,
                scan.path("scan_id").asText(),
                "scan",
                state,
                "%d of %d objects"
                    .formatted(
                        progress.path("objects_scanned").asLong(),
                        progress.path("objects_total").asLong()))
            .put(
                "eta_seconds",
                state.equals("running") && progress.hasNonNull("estimated_remaining_seconds")
                    ? Long.valueOf(progress.path("estimated_remaining_seconds").asLong())
                    : null)
            .put("waiting_for", scan.path("reason").textValue());
      }
    }
  }

  private void addHealRequests(ArrayNode tasks) {
    for (var status : List.of("Running", "Queued")) {
      for (var heal : api().get("/admin/heal?limit=1000&status=" + status).path("heals")) {
        boolean running = status.equals("Running");
        add(
                tasks,
                heal.path("heal_request_id").asText(),
                "heal",
                running ? "running" : "waiting",
                heal.path("bucket").asText() + "/" + heal.path("object").asText())
            .put("waiting_for", running ? null : heal.path("reason").asText("a heal worker"));
      }
    }
  }

  /// Automatic heals can number millions, so each cause is one row.
  private void addHealBacklog(ArrayNode tasks) {
    for (var backlog : api().get("/admin/heal/backlog").path("causes")) {
      var cause = backlog.path("cause").asText();
      if (!List.of("request", "drain", "rebalance").contains(cause)) {
        long open = backlog.path("open").asLong();
        boolean running = backlog.path("running").asLong() > 0;
        add(
                tasks,
                "auto/" + cause,
                cause.equals("restripe") ? "re-encode" : "heal",
                running ? "running" : "waiting",
                open + " segments queued")
            .put(
                "eta_seconds",
                estimateSeconds(backlog.path("completed_last_minute").asLong(), open, 60))
            .put("waiting_for", running ? null : backlog.path("reason").asText(idleReason()));
      }
    }
  }

  private String idleReason() {
    return api().get("/admin/policy/heal").path("auto_heal_enabled").asBoolean()
        ? "a heal worker"
        : "auto_heal_enabled is false";
  }

  private void addMoves(ArrayNode tasks) {
    for (var origin : api().get("/api/v1/origins").path("origins")) {
      if (origin.path("flags").valueStream().anyMatch(flag -> flag.asText().equals("draining"))) {
        addDrain(tasks, origin.path("id").asText());
      }
    }
    var rebalance = api().get("/api/v1/pool").path("rebalance");
    if (List.of("running", "paused").contains(rebalance.path("state").asText())) {
      add(
          tasks,
          "rebalance",
          "rebalance",
          rebalance.path("state").asText(),
          UnitFormat.bytes(rebalance.path("bytes_moved").asLong()) + " moved");
    }
  }

  private void addDrain(ArrayNode tasks, String originId) {
    var drain = api().get(drainPath(originId));
    var state = drain.path("state").asText();
    if (List.of("running", "blocked", "paused").contains(state)) {
      long moved = drain.path("moved").asLong();
      long left = drain.path("segments_left").asLong();
      add(
              tasks,
              DRAIN_PREFIX + originId,
              "drain",
              state.equals("blocked") ? "waiting" : state,
              "%d of %d segments".formatted(moved, moved + left))
          .put(
              "eta_seconds",
              state.equals("running") ? estimateSeconds(moved, left, elapsedSeconds(drain)) : null)
          .put("waiting_for", drain.path("blocked_reason").textValue());
    }
  }

  private void addSweep(ArrayNode tasks) {
    JsonNode sweep;
    try {
      sweep = api().get(SWEEP);
    } catch (CliException e) {
      // The retention service is optional.
      add(tasks, "sweep", "sweep", "unknown", "-").put("waiting_for", e.getMessage());
      return;
    }
    if (sweep.path("state").asText().equals("running")) {
      long done = sweep.path("buckets_done").asLong();
      long total = sweep.path("buckets_total").asLong();
      add(tasks, "sweep", "sweep", "running", "%d of %d buckets".formatted(done, total))
          .put("eta_seconds", estimateSeconds(done, total - done, elapsedSeconds(sweep)));
    }
  }

  private static ObjectNode add(
      ArrayNode tasks, String id, String kind, String state, String progress) {
    return tasks
        .addObject()
        .put("id", id)
        .put("kind", kind)
        .put("state", state)
        .put("progress", progress)
        .putNull("eta_seconds")
        .putNull("waiting_for");
  }

  private static String drainPath(String originId) {
    return "/api/v1/origins/" + AdminApiClient.escape(originId) + "/drain";
  }

  private static long elapsedSeconds(JsonNode task) {
    return task.hasNonNull("started_at")
        ? Duration.between(Instant.parse(task.path("started_at").asText()), Instant.now())
            .toSeconds()
        : 0;
  }

  private static @Nullable Long estimateSeconds(long done, long left, long elapsedSeconds) {
    return done == 0 || elapsedSeconds <= 0 ? null : Long.valueOf(left * elapsedSeconds / done);
  }
}
