package io.kintsugi.tool.cli.command.pool;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.command.maintenance.PolicyCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.ProgressBar;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi origins`: inspects and manages storage origins.
@Command(
    name = "origins",
    mixinStandardHelpOptions = true,
    description = "Shows and manages storage origins.")
public final class OriginsCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/origins";

  @Override
  public Integer call() {
    return list();
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists origins (the default).")
  int list() {
    var data = api().get("/api/v1/origins");
    var traffic = trafficTable(data.path("origins"));
    if (traffic.isEmpty()) {
      return printTable(data, table(data.path("origins")), "No origins.");
    }
    return root()
        .print(
            data,
            () -> {
              table(data.path("origins")).print(out(), "");
              out().println();
              out().println("Traffic this month; the budgets limit scans and repairs:");
              traffic.print(out(), "");
            });
  }

  private static TextTable trafficTable(Iterable<JsonNode> origins) {
    var table =
        new TextTable(
            "ORIGIN", "REQUESTS", "DOWNLOADED", "UPLOADED", "REQUEST BUDGET", "DOWNLOAD BUDGET");
    for (var origin : origins) {
      if (origin.hasNonNull("traffic")) {
        var traffic = origin.path("traffic");
        long requestBudget = traffic.path("budget_requests").asLong();
        long downloadBudget = traffic.path("budget_download_bytes").asLong();
        table.row(
            origin.path("id").asText(),
            traffic.path("requests").asText(),
            UnitFormat.bytes(traffic.path("downloaded_bytes").asLong()),
            UnitFormat.bytes(traffic.path("uploaded_bytes").asLong()),
            requestBudget == 0
                ? "unlimited"
                : traffic.path("background_requests").asText() + " of " + requestBudget,
            downloadBudget == 0
                ? "unlimited"
                : UnitFormat.bytes(traffic.path("background_downloaded_bytes").asLong())
                    + " of "
                    + UnitFormat.bytes(downloadBudget));
      }
    }
    return table;
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows an origin's settings and state.")
  int show(@Parameters(paramLabel = "ORIGIN") String id) {
    var data = api().get(originPath(id));
    var omitted =
        new ArrayList<>(List.of("origin_type", "healthy", "avg_latency_ms", "settings.path"));
    if (data.path("capacity").asLong() == 0) {
      // Zero means that no limit is configured.
      omitted.add("capacity");
    }
    return printFields(data, omitted.toArray(String[]::new));
  }

  @Command(mixinStandardHelpOptions = true, description = "Probes an origin now.")
  int check(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOrigin(post(id, "check"));
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows an origin's health details.")
  int health(@Parameters(paramLabel = "ORIGIN") String id) {
    return printFields(api().get(originPath(id) + "/health"));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Overrides an origin's measured health: 'force ID unhealthy --for 30m'.")
  int force(
      @Parameters(index = "0", paramLabel = "ORIGIN") String id,
      @Parameters(
              index = "1",
              paramLabel = "STATE",
              description = "healthy, unhealthy, or measured to clear the override")
          String state,
      @Option(names = "--for", description = "Duration, such as 30m.") @Nullable String duration) {
    var body = AdminApiClient.object().put("state", state);
    body.put("for", duration);
    var data = api().post(originPath(id) + "/health", body);
    var measured = data.path("measured").asText();
    return printMessage(
        data,
        data.hasNonNull("forced_until")
            ? "Origin %s counts as %s until %s; its measured health is %s."
                .formatted(id, state, data.path("forced_until").asText(), measured)
            : "Origin %s uses its measured health, which is %s.".formatted(id, measured));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Initializes a blank replacement disk and rebuilds its shards.")
  int replace(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOrigin(post(id, "replace"));
  }

  @Command(
      name = "leave-safe-mode",
      mixinStandardHelpOptions = true,
      description = "Takes an origin out of safe mode.")
  int leaveSafeMode(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOrigin(post(id, "leave-safe-mode"));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists origins that are down and anything blocking their rebuild.")
  int outages() {
    return printOutages(api().get("/api/v1/outages"));
  }

  @Command(
      name = "mark-lost",
      mixinStandardHelpOptions = true,
      description =
          "Marks an unreachable origin as lost and rebuilds its shards elsewhere immediately.")
  int markLost(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOutages(post(id, "mark-lost"));
  }

  @Command(
      name = "unmark-lost",
      mixinStandardHelpOptions = true,
      description = "Reverts 'mark-lost'.")
  int unmarkLost(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOutages(post(id, "unmark-lost"));
  }

  @Command(
      mixinStandardHelpOptions = true,
      modelTransformer = OriginFieldsHelp.class,
      description = "Tests and adds an origin: 'add ID KIND path=/mnt/disk priority=10'.")
  int add(
      @Parameters(index = "0", paramLabel = "ORIGIN") String id,
      @Parameters(index = "1", paramLabel = "KIND", description = "local, nfs, smb, sftp or s3")
          String kind,
      @Parameters(index = "2..*", paramLabel = "FIELD=VALUE") @Nullable Map<String, String> fields,
      @Option(
              names = "--credential-file",
              paramLabel = "NAME=FILE",
              description =
                  "Reads a credential, such as password, from a file. It is stored encrypted.")
          @Nullable Map<String, Path> credentials,
      @Mixin HostKeyTrustOption trust) {
    var body = body(fields, credentials);
    body.put("id", id).put("origin_type", kind);
    var origin = trust.send(body, request -> api().post(PATH, request));
    int exitCode = printOrigin(origin);
    if (origin.hasNonNull("note")) {
      err().println("kintsugi: " + origin.path("note").asText());
    }
    for (var check : origin.path("checks")) {
      err()
          .printf("kintsugi: %s: %s%n", check.path("status").asText(), check.path("text").asText());
    }
    return exitCode;
  }

  @Command(
      mixinStandardHelpOptions = true,
      modelTransformer = OriginFieldsHelp.class,
      description = "Updates an origin: 'set ID priority=10 write_enabled=false capacity=500GB'.")
  int set(
      @Parameters(index = "0", paramLabel = "ORIGIN") String id,
      @Parameters(index = "1..*", paramLabel = "FIELD=VALUE") @Nullable Map<String, String> fields,
      @Option(
              names = "--credential-file",
              paramLabel = "NAME=FILE",
              description = "Reads a credential, such as password, from a file.")
          @Nullable Map<String, Path> credentials,
      @Mixin HostKeyTrustOption trust) {
    return printOrigin(
        trust.send(body(fields, credentials), request -> api().patch(originPath(id), request)));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Stops writes to an origin and moves its data to other origins.")
  int drain(
      @Parameters(paramLabel = "ORIGIN") String id,
      @ArgGroup @Nullable DrainAction action,
      @Option(names = "--watch", description = "Waits until the drain ends.") boolean watch) {
    var path = originPath(id) + "/drain";
    var body = AdminApiClient.object().put("action", action == null ? "start" : action.name());
    var data = action != null && action.status ? api().get(path) : api().post(path, body);
    if (!watch) {
      printFields(data);
      return data.hasNonNull("blocked_reason")
          ? CommandContext.EXIT_FAILED
          : CommandContext.EXIT_OK;
    }
    var end = awaitDrain(path);
    printFields(end);
    return end.path("state").asText().equals("drained")
        ? CommandContext.EXIT_OK
        : CommandContext.EXIT_FAILED;
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Rebalances data across all origins, or for one origin.")
  int rebalance(
      @Parameters(paramLabel = "ORIGIN", arity = "0..1") @Nullable String id,
      @Option(names = "--cancel", description = "Cancels the rebalance.") boolean cancel) {
    var path = id == null ? "/api/v1/pool/rebalance" : originPath(id) + "/rebalance";
    var body = AdminApiClient.object().put("action", cancel ? "cancel" : "start");
    var data = api().post(path, body);
    return printMessage(
        data,
        cancel
            ? "Cancelled the rebalance."
            : "Rebalance "
                + data.path("state").asText()
                + "; 'kintsugi tasks' shows the progress.");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Removes a drained origin. Its id cannot be reused.")
  int remove(
      @Parameters(paramLabel = "ORIGIN") String id,
      @Option(
              names = "--force",
              description = "Removes it even if it stores shards, which are then lost.")
          boolean force) {
    var path = originPath(id) + (force ? "?force=true" : "");
    return printFields(api().delete(path));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Shows statistics for an origin or the whole pool.")
  int stats(@Parameters(paramLabel = "ORIGIN", arity = "0..1") @Nullable String id) {
    return printFields(api().get(id == null ? "/api/v1/pool/stats" : originPath(id) + "/stats"));
  }

  /// The mutually exclusive alternatives to starting a drain.
  static final class DrainAction {
    @Option(names = "--status", description = "Only shows progress.")
    boolean status;

    @Option(names = "--pause", description = "Pauses the drain.")
    boolean pause;

    @Option(names = "--resume", description = "Resumes a paused drain.")
    boolean resume;

    @Option(names = "--cancel", description = "Cancels the drain.")
    boolean cancel;

    String name() {
      return cancel ? "cancel" : pause ? "pause" : resume ? "resume" : "start";
    }
  }

  private static ObjectNode body(
      @Nullable Map<String, String> fields, @Nullable Map<String, Path> credentials) {
    var values = fields == null ? Map.<String, String>of() : fields;
    if (values.keySet().stream().anyMatch(name -> name.startsWith("credentials"))) {
      throw new CliException(
          "USAGE",
          "command-line arguments are visible to other users; pass credentials with"
              + " --credential-file");
    }
    var body = PolicyCommand.parseFields(values);
    if (credentials != null) {
      var secrets = body.putObject("credentials");
      credentials.forEach((name, file) -> secrets.put(name, readSecret(file)));
      var key = credentials.get(OriginKind.PRIVATE_KEY);
      var certificate = Path.of(key + "-cert.pub");
      if (key != null && Files.isRegularFile(certificate)) {
        secrets.put(OriginKind.PRIVATE_KEY, readSecret(key) + "\n" + readSecret(certificate));
      }
    }
    return body;
  }

  private int printOrigin(JsonNode data) {
    return printTable(data, table(List.of(data)));
  }

  /// Returns the drain's state once it is finished, blocked, paused or cancelled.
  private JsonNode awaitDrain(String path) {
    var bar = new ProgressBar(root().json() ? err() : out(), "drain");
    while (true) {
      var state = api().get(path);
      long left = state.path("segments_left").asLong();
      long moved = state.path("moved").asLong();
      var status = state.path("state").asText();
      bar.show(
          left < 0 ? 0 : left + moved == 0 ? 1 : (double) moved / (left + moved),
          left < 0
              ? "%s, %d segments moved, counting the remainder".formatted(status, moved)
              : "%s, %d segments and %s left"
                  .formatted(status, left, UnitFormat.bytes(state.path("bytes_left").asLong())));
      if (!status.equals("running")) {
        bar.end();
        return state;
      }
      TaskPoller.pause();
    }
  }

  private static String readSecret(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", file, e);
    }
  }

  private int printOutages(JsonNode data) {
    return root()
        .print(
            data,
            () -> {
              var table = new TextTable("ORIGIN", "STATE", "SINCE");
              for (var origin : data.path("origins")) {
                table.row(
                    origin.path("id").asText(),
                    origin.path("state").asText(),
                    origin.path("since").asText());
              }
              if (table.isEmpty()) {
                out().println("No outages.");
              } else {
                table.print(out(), "");
              }
              if (data.hasNonNull("message")) {
                out().println(data.path("message").asText());
              }
            });
  }

  private JsonNode post(String id, String action) {
    return api().post(originPath(id) + "/" + action, null);
  }

  private static String originPath(String id) {
    return PATH + "/" + AdminApiClient.escape(id);
  }

  private static TextTable table(Iterable<JsonNode> origins) {
    var nodes = new HashSet<String>();
    origins.forEach(origin -> nodes.add(origin.path("node").asText("-")));
    var table =
        new TextTable(
            nodes.size() > 1 ? "ORIGIN (NODE)" : "ORIGIN",
            "ROLE",
            "KIND",
            "HEALTH",
            "MARKER",
            "WRITABLE",
            "ENCRYPTED",
            "FREE",
            "REASON");
    for (var origin : origins) {
      boolean files = origin.path("role").asText().equals("files");
      table.row(
          origin.path("id").asText()
              + (nodes.size() > 1 ? " (" + origin.path("node").asText("-") + ")" : ""),
          origin.path("role").asText("-"),
          origin.path("kind").asText("-"),
          origin.path("health").asText("-"),
          origin.path("marker").asText("-"),
          // For a file origin, writability is configured per tree.
          files ? "-" : origin.path("writable").asText("-"),
          origin.path("encrypted").asText("-"),
          origin.hasNonNull("free_bytes")
              ? UnitFormat.bytes(origin.path("free_bytes").asLong())
              : "unknown",
          reason(origin));
    }
    return table;
  }

  /// Falls back to the flags, which explain why a healthy origin is not writable.
  private static String reason(JsonNode origin) {
    if (origin.hasNonNull("reason")) {
      return origin.path("reason").asText();
    }
    var flags = new StringJoiner(", ").setEmptyValue("-");
    origin.path("flags").forEach(flag -> flags.add(flag.asText()));
    return flags.toString();
  }
}
