package io.kintsugi.tool.cli.command.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.command.bucket.ImportCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.EstimateFormat;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.time.Duration;
import java.time.Instant;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi tasks`: lists and controls the background work of the cluster.
@Command(name = "tasks", description = "Lists and controls scans, heals, drains and periodic jobs.")
public final class TasksCommand extends Subcommand implements Callable<Integer> {
  private static final String SWEEP = "/admin/policy/retention/sweep";
  private static final String RESTRIPE = "auto/restripe";
  private static final String VERIFICATION_PREFIX = "tree-verification/";
  private static final String DRAIN_PREFIX = "drain/";

  private static final String ALL_DESCRIPTION = "Also lists the periodic jobs that are idle.";

  @Option(names = "--all", description = ALL_DESCRIPTION)
  private boolean all;

  @Override
  public Integer call() {
    return list(all);
  }

  @Command(description = "Lists unfinished tasks and busy or failing jobs (the default).")
  int list(@Option(names = "--all", description = ALL_DESCRIPTION) boolean includeIdle) {
    var data = api().get("/api/v1/tasks");

    var listed =
        data.path("tasks")
            .valueStream()
            .filter(task -> includeIdle || !task.path("state").asText().equals("idle"))
            .toList();
    var table =
        TextTable.of(listed)
            .column("ID", "id")
            .column("KIND", "kind")
            .column("STATE", "state")
            .column("PROGRESS", task -> formatProgress(task.path("progress")))
            .column("ETA", task -> EstimateFormat.duration(task.at("/progress/eta_seconds")))
            .column("LAST SUCCESS", task -> formatAge(task.at("/runs/last_success")))
            .column("NODE", "node")
            .column("DETAIL", TasksCommand::formatDetail);
    return printTable(data, table, "No unfinished tasks. --all lists the idle periodic jobs.");
  }

  private static String formatProgress(JsonNode progress) {
    if (!progress.isObject()) {
      return "-";
    }
    var unit = progress.path("unit").asText();
    long done = progress.path("done").asLong();
    long remaining = progress.path("remaining").asLong();
    if (!progress.hasNonNull("done")) {
      return formatAmount(remaining, unit) + " left";
    }
    return progress.hasNonNull("remaining")
        ? done + " of " + formatAmount(done + remaining, unit)
        : formatAmount(done, unit);
  }

  private static String formatAmount(long amount, String unit) {
    return unit.equals("bytes")
        ? UnitFormat.bytes(amount)
        : UnitFormat.count(amount, unit.substring(0, unit.length() - 1));
  }

  static String formatAge(JsonNode time) {
    if (!time.isTextual()) {
      return "-";
    }
    long seconds = Duration.between(Instant.parse(time.asText()), Instant.now()).toSeconds();
    return seconds < 1 ? "just now" : formatSeconds(seconds) + " ago";
  }

  private static String formatSeconds(long seconds) {
    return DurationFormat.format(seconds * 1_000);
  }

  /// Names the subject unless the id does.
  private static String formatDetail(JsonNode task) {
    var details = new StringJoiner(": ").setEmptyValue("-");
    if (task.hasNonNull("subject")
        && !task.path("id").asText().endsWith("/" + task.path("subject").asText())) {
      details.add(task.path("subject").asText());
    }
    if (task.hasNonNull("reason")) {
      details.add(task.path("reason").asText());
    }
    return details.toString();
  }

  @Command(description = "Pauses a scan, drain, rebalance, import or restripe.")
  int pause(@Parameters(paramLabel = "ID") String id) {
    return control(id, "pause");
  }

  @Command(description = "Resumes a scan, drain, rebalance, import or restripe.")
  int resume(@Parameters(paramLabel = "ID") String id) {
    return control(id, "resume");
  }

  @Command(
      description =
          "Cancels a scan, heal request, drain, import, restore, move, rebalance, tree verification or expiry sweep.")
  int cancel(@Parameters(paramLabel = "ID") String id) {
    return control(id, "cancel");
  }

  private int control(String id, String action) {
    var body = AdminApiClient.object().put("action", action);
    boolean cancel = action.equals("cancel");
    if (!cancel && id.equals(RESTRIPE)) {
      boolean pause = action.equals("pause");
      var change = AdminApiClient.object().put("restripe_paused", pause);
      return printMessage(
          api().put("/admin/policy/heal", change, null), id + (pause ? " paused" : " resumed"));
    }
    JsonNode data;
    if (id.startsWith("scan-") || (cancel && id.startsWith("heal-"))) {
      var kind = id.substring(0, id.indexOf('-'));
      data = api().post("/admin/" + kind + "/" + AdminApiClient.escape(id) + "/" + action, null);
    } else if (id.startsWith("import-")) {
      data = api().post(ImportCommand.IMPORTS + "/" + AdminApiClient.escape(id) + "/actions", body);
    } else if (id.startsWith(DRAIN_PREFIX)) {
      data = api().post(drainPath(id.substring(DRAIN_PREFIX.length())), body);
    } else if (id.equals("rebalance")) {
      data = api().post("/api/v1/pool/rebalance", body);
    } else if (cancel && id.startsWith(VERIFICATION_PREFIX)) {
      var tree = AdminApiClient.escape(id.substring(VERIFICATION_PREFIX.length()));
      data = api().delete("/api/v1/trees/" + tree + "/verify").path("verification");
    } else if (cancel && id.equals("expiry")) {
      data = api().delete(SWEEP);
    } else if (cancel && id.startsWith("restore/") && find(id) instanceof ObjectNode task) {
      var bucket = task.path("subject").asText();
      data = api().delete("/api/v1/buckets/" + bucket + id.replace("restore/", "/restores/"));
    } else if (cancel && id.startsWith("object-move/") && find(id) instanceof ObjectNode task) {
      var bucket = task.path("subject").asText();
      data = api().delete("/api/v1/buckets/" + bucket + id.replace("object-move/", "/moves/"));
    } else if (find(id) == null) {
      throw new CliException(
          "NOT_FOUND", "Task " + id + " does not exist. 'kintsugi tasks --all' lists the tasks.");
    } else {
      throw new CliException(
          "INVALID_REQUEST",
          "Cannot "
              + action
              + " task "
              + id
              + ". Scans, drains, rebalances, imports and restripes can be paused. Scans, drains,"
              + " rebalances, imports, restores, moves, heal requests, tree verifications and expiry sweeps can"
              + " be cancelled.");
    }
    return printMessage(
        data, id + " " + data.path(data.has("status") ? "status" : "state").asText());
  }

  private @Nullable JsonNode find(String id) {
    var tasks = api().get("/api/v1/tasks").path("tasks").valueStream();
    return tasks.filter(task -> task.path("id").asText().equals(id)).findAny().orElse(null);
  }

  private static String drainPath(String originId) {
    return "/api/v1/origins/" + AdminApiClient.escape(originId) + "/drain";
  }
}
