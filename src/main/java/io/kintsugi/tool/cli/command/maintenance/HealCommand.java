package io.kintsugi.tool.cli.command.maintenance;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.command.ObjectArgument;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.io.PrintStream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi heal`: submits and inspects heal requests.
@Command(
    name = "heal",
    description = "Submits and shows heal requests. 'kintsugi tasks' cancels them.")
public final class HealCommand extends Subcommand {

  private TaskCommandSupport tasks() {
    return new TaskCommandSupport(root(), "heal", HealCommand::print, HealCommand::exitCode);
  }

  private static int exitCode(JsonNode heal) {
    return switch (heal.path("status").asText()) {
      case "Completed" -> CommandContext.EXIT_OK;
      case "Unrecoverable" -> CommandContext.EXIT_DATA_LOSS;
      default -> CommandContext.EXIT_FAILED;
    };
  }

  @Command(description = "Verifies and heals one object.")
  int request(
      @Mixin ObjectArgument argument,
      @Option(names = "--version-id", description = "Default: the current version.")
          @Nullable String version,
      @Option(names = "--priority", description = "Low, Normal, High, Critical or Emergency.")
          @Nullable String priority,
      @Option(names = "--mode", description = "OnDemand (default), Background or Emergency.")
          @Nullable String mode,
      @Option(names = "--max-retries", description = "0 to 100.") @Nullable Integer retries,
      @Option(names = "--watch", description = "Waits until the heal ends.") boolean watch) {
    var object = argument.name();
    var body = AdminApiClient.object().put("bucket", object.bucket()).put("object", object.key());
    body.put("version_id", version);
    body.put("priority", priority);
    body.put("mode", mode);
    body.put("max_retries", retries);
    var data = api().post("/admin/heal/request", body);
    var id = data.path("heal_request_id").asText();
    var status = data.path("status").asText();
    var position = data.path("queue_position").asText("-");
    var summary =
        "%s %s, priority %s, position %s"
            .formatted(id, status, data.path("priority").asText(), position);
    return tasks().onStarted(id, data, watch, summary);
  }

  @Command(description = "Shows a request and its result.")
  int status(
      @Parameters(paramLabel = "HEAL") String id,
      @Option(names = "--watch", description = "Waits until the heal ends.") boolean watch) {
    return tasks().status(id, watch);
  }

  @Command(description = "Lists requested and automatic heals.")
  int list(
      @Option(names = "--status", description = "Filters by status.") @Nullable String status) {
    var data = api().get("/admin/heal" + new QueryString().add("status", status));
    var heals = new LinkedHashMap<String, JsonNode>();
    data.path("heals").forEach(heal -> heals.put(heal.path("heal_request_id").asText(), heal));
    // With a long queue, the running tasks are not among the newest.
    for (var list : List.of("active", "automatic")) {
      for (var task : data.path(list)) {
        if (!task.path("cause").asText().equals("request")) {
          heals.put("task-" + task.path("task_id").asText(), task);
        }
      }
    }
    var table = new TextTable("HEAL", "STATUS", "PRIORITY", "CAUSE", "OBJECT");
    heals.forEach((id, heal) ->
        namesOf(heal)
            .forEach(name ->
                table.row(
                    id,
                    heal.path("status").asText(),
                    heal.path("priority").asText("-"),
                    heal.path("cause").asText("request"),
                    name)));
    // A request keeps its result after the object has been restored, but a task does not.
    var tasks = Stream.of("active", "automatic").flatMap(list -> data.path(list).valueStream());
    boolean lost = tasks.anyMatch(task -> exitCode(task) == CommandContext.EXIT_DATA_LOSS);
    return exitCodeFor(printTable(data, table, "No heals."), lost);
  }

  private static Stream<String> namesOf(JsonNode heal) {
    int unlisted = heal.path("unlisted_versions").asInt();
    var names =
        Stream.concat(Stream.of(heal.path("object")), heal.path("other_objects").valueStream())
            .map(key -> heal.path("bucket").asText() + "/" + key.asText());
    return unlisted == 0
        ? names
        : Stream.concat(names, Stream.of("(and " + unlisted + " more with the same data)"));
  }

  @Command(description = "Counts the heal tasks by state.")
  int queue() {
    var data = api().get("/admin/heal/queue");
    return exitCodeFor(printFields(data), data.path("unrecoverable").asLong() > 0);
  }

  private static void print(PrintStream out, JsonNode heal) {
    out.printf("%s %s%n", heal.path("heal_request_id").asText(), heal.path("status").asText());
    if (heal.hasNonNull("reason")) {
      out.println("  " + oneLine(heal.path("reason").asText()));
    }
    var result = heal.path("result");
    if (!result.isObject()) {
      return;
    }
    out.printf(
        "  %d of %d shards repaired (%s) in %s%n",
        result.path("shards_repaired").asInt(),
        result.path("total_shards").asInt(),
        result.path("strategy_used").asText("no damage found"),
        result.path("duration").asText("-"));
    for (var check : result.path("validation_results")) {
      out.printf(
          "  %s %s: %s%n",
          check.path("passed").asBoolean() ? "passed" : "FAILED",
          check.path("validation_type").asText(),
          check.path("details").asText());
    }
  }
}
