package io.kintsugi.tool.cli.command.pool;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.command.maintenance.PolicyCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.EstimateFormat;
import io.kintsugi.tool.cli.output.FieldPrinter;
import io.kintsugi.tool.cli.output.ProgressBar;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi origins`: inspects and manages storage origins.
@Command(name = "origins", description = "Shows and manages storage origins.")
public final class OriginsCommand extends CollectionCommand {
  /// Fifteen seconds, which exceeds the interval in which a drain queues its moves.
  private static final int MAX_IDLE_POLLS = 30;

  public OriginsCommand() {
    super("/api/v1/origins");
  }

  @Override
  @Command(description = "Lists origins (the default).")
  protected int list() {
    var data = api().get(path());
    var traffic = trafficTable(data.path("origins"));
    if (traffic.isEmpty()) {
      return printTable(data, table(data.path("origins")), "No origins.");
    }
    return printResult(
        data,
        () -> {
          table(data.path("origins")).print(out(), "");
          out().println();
          println("Traffic this month; the budgets limit scans and repairs:");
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

  @Command(description = "Shows an origin's settings and state.")
  int show(@Parameters(paramLabel = "ORIGIN") String id) {
    var data = api().get(path(id));
    var omitted =
        new ArrayList<>(List.of("origin_type", "healthy", "avg_latency_ms", "settings.path"));
    if (data.path("capacity").asLong() == 0) {
      // Zero means that no limit is configured.
      omitted.add("capacity");
    }
    if (holdsFiles(data)) {
      omitted.add("estimates");
    }
    JsonNode shown = data.deepCopy();
    if (shown.path("estimates") instanceof ObjectNode estimates) {
      for (var name : List.of("verification", "rebuild")) {
        estimates.put(name, EstimateFormat.describe(estimates.path(name)));
      }
    }
    return printResult(data, () -> FieldPrinter.print(out(), shown, Set.copyOf(omitted)));
  }

  @Command(description = "Probes an origin now.")
  int check(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOrigin(post(id, "check"));
  }

  @Command(description = "Shows an origin's health details.")
  int health(@Parameters(paramLabel = "ORIGIN") String id) {
    return printFields(api().get(path(id) + "/health"));
  }

  @Command(description = "Overrides an origin's measured health: 'force ID unhealthy --for 30m'.")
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
    var data = api().post(path(id) + "/health", body);
    var measured = data.path("measured").asText();
    return printMessage(
        data,
        data.hasNonNull("forced_until")
            ? "Origin %s counts as %s until %s; its measured health is %s."
                .formatted(id, state, data.path("forced_until").asText(), measured)
            : "Origin %s uses its measured health, which is %s.".formatted(id, measured));
  }

  @Command(description = "Initializes a blank replacement disk and rebuilds its shards.")
  int replace(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOrigin(post(id, "replace"));
  }

  @Command(name = "leave-safe-mode", description = "Takes an origin out of safe mode.")
  int leaveSafeMode(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOrigin(post(id, "leave-safe-mode"));
  }

  @Command(description = "Lists origins that are down and anything blocking their rebuild.")
  int outages() {
    return printOutages(api().get("/api/v1/outages"));
  }

  @Command(
      name = "mark-lost",
      description =
          "Marks an unreachable origin as lost and rebuilds its shards elsewhere immediately.")
  int markLost(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOutages(post(id, "mark-lost"));
  }

  @Command(name = "unmark-lost", description = "Reverts 'mark-lost'.")
  int unmarkLost(@Parameters(paramLabel = "ORIGIN") String id) {
    return printOutages(post(id, "unmark-lost"));
  }

  @Command(
      modelTransformer = OriginFieldsHelp.class,
      description = "Tests and adds an origin: 'add ID KIND path=/mnt/disk priority=10'.")
  int add(
      @Parameters(index = "0", paramLabel = "ORIGIN") String id,
      @Parameters(index = "1", paramLabel = "KIND", description = "local, nfs, smb, sftp or s3")
          String kind,
      @Parameters(index = "2..*", paramLabel = "FIELD=VALUE") @Nullable Map<String, String> fields,
      @Mixin CredentialFiles credentials,
      @Mixin HostKeyTrustOption trust,
      @Option(
              names = "--storage-class",
              paramLabel = "CLASS",
              description = "The storage class that it joins, so that it takes no other data.")
          @Nullable String storageClass) {
    var body = body(fields, credentials);
    if (storageClass != null) {
      body.put("storage_class", storageClass);
    }
    body.put("id", id).put("origin_type", kind);
    var origin = trust.send(body, request -> api().post(path(), request));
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
      modelTransformer = OriginFieldsHelp.class,
      description = "Updates an origin: 'set ID priority=10 write_enabled=false capacity=500GB'.")
  int set(
      @Parameters(index = "0", paramLabel = "ORIGIN") String id,
      @Parameters(index = "1..*", paramLabel = "FIELD=VALUE") @Nullable Map<String, String> fields,
      @Mixin CredentialFiles credentials,
      @Mixin HostKeyTrustOption trust) {
    return printOrigin(
        trust.send(body(fields, credentials), request -> api().patch(path(id), request)));
  }

  @Command(
      description = {
        "Stops writes to an origin and moves its data to other origins.",
        "'kintsugi tasks' pauses and cancels the drain."
      })
  int drain(
      @Parameters(paramLabel = "ORIGIN") String id,
      @Option(names = "--status", description = "Only shows progress.") boolean status,
      @Option(names = "--watch", description = "Waits until the drain ends.") boolean watch) {
    var path = path(id) + "/drain";
    var data = status ? api().get(path) : api().post(path, startAction());
    if (!watch) {
      printFields(data);
      return exitCodeFor(!data.hasNonNull("blocked_reason"));
    }
    var end = awaitDrain(path);
    printFields(end);
    return exitCodeFor(end.path("state").asText().equals("drained"));
  }

  @Command(description = "Rebalances data across all origins, or for one origin.")
  int rebalance(@Parameters(paramLabel = "ORIGIN", arity = "0..1") @Nullable String id) {
    var path = id == null ? "/api/v1/pool/rebalance" : path(id) + "/rebalance";
    var data = api().post(path, startAction());
    return printMessage(
        data,
        "Rebalance " + data.path("state").asText() + "; 'kintsugi tasks' shows the progress.");
  }

  @Command(description = "Removes a drained origin. Its id cannot be reused.")
  int remove(
      @Parameters(paramLabel = "ORIGIN") String id,
      @Option(
              names = "--force",
              description = "Removes it even if it stores shards, which are then lost.")
          boolean force) {
    var path = path(id) + (force ? "?force=true" : "");
    return printFields(api().delete(path));
  }

  @Command(description = "Shows statistics for an origin or the whole pool.")
  int stats(@Parameters(paramLabel = "ORIGIN", arity = "0..1") @Nullable String id) {
    return printFields(api().get(id == null ? "/api/v1/pool/stats" : path(id) + "/stats"));
  }

  static final class CredentialFiles {
    @Option(
        names = "--credential-file",
        paramLabel = "NAME=FILE",
        description = "Reads a credential, such as password, from a file. It is stored encrypted.")
    @Nullable Map<String, Path> byName;
  }

  private static ObjectNode startAction() {
    return AdminApiClient.object().put("action", "start");
  }

  private static ObjectNode body(@Nullable Map<String, String> fields, CredentialFiles files) {
    var credentials = files.byName;
    var values = fields == null ? Map.<String, String>of() : fields;
    if (values.keySet().stream().anyMatch(name -> name.startsWith("credentials"))) {
      throw new CliException(
          "USAGE",
          "command-line arguments are visible to other users; pass credentials with"
              + " --credential-file");
    }
    var body = PolicyCommand.parseChanges(values);
    if (credentials != null) {
      var secrets = body.putObject("credentials");
      credentials.forEach((name, file) -> secrets.put(name, InputFiles.readSecret(file)));
      var key = credentials.get(OriginKind.PRIVATE_KEY);
      var certificate = Path.of(key + "-cert.pub");
      if (key != null && Files.isRegularFile(certificate)) {
        secrets.put(
            OriginKind.PRIVATE_KEY,
            InputFiles.readSecret(key) + "\n" + InputFiles.readSecret(certificate));
      }
    }
    return body;
  }

  private int printOrigin(JsonNode data) {
    return printTable(data, table(List.of(data)));
  }

  /// Returns the drain's state once it is finished, paused or cancelled, or blocked and no longer
  /// moving. A drain is blocked as soon as one segment cannot leave, but still moves the others.
  private JsonNode awaitDrain(String path) {
    var bar = new ProgressBar(progressOut(), "drain");
    long lastLeft = Long.MAX_VALUE;
    int idlePolls = 0;
    while (true) {
      var state = api().get(path);
      long left = state.path("segments_left").asLong();
      long moved = state.path("moved").asLong();
      var status = state.path("state").asText();
      bar.show(
          left < 0 ? 0 : left + moved == 0 ? 1 : (double) moved / (left + moved),
          left < 0
              ? "%s, %d segments moved, counting the remainder".formatted(status, moved)
              : status + ", " + EstimateFormat.describeRemainder(state));
      boolean blocked = status.equals("blocked");
      idlePolls = blocked && left >= lastLeft ? idlePolls + 1 : 0;
      lastLeft = left;
      if (blocked ? idlePolls >= MAX_IDLE_POLLS : !status.equals("running")) {
        bar.end();
        return state;
      }
      TaskPoller.pause();
    }
  }

  private int printOutages(JsonNode data) {
    return printResult(
        data,
        () -> {
          var table =
              TextTable.of(data.path("origins"))
                  .column("ORIGIN", "id")
                  .column("STATE", "state")
                  .column("SINCE", "since");
          table.print(out(), "", "No outages.");
          if (data.hasNonNull("message")) {
            println(data.path("message").asText());
          }
        });
  }

  private JsonNode post(String id, String action) {
    return api().post(path(id) + "/" + action, null);
  }

  private static TextTable table(Iterable<JsonNode> origins) {
    var nodes = new HashSet<String>();
    origins.forEach(origin -> nodes.add(origin.path("node").asText("-")));
    boolean showsNode = nodes.size() > 1;
    var table =
        TextTable.of(origins)
            .column(
                showsNode ? "ORIGIN (NODE)" : "ORIGIN",
                origin ->
                    origin.path("id").asText()
                        + (showsNode ? " (" + origin.path("node").asText("-") + ")" : ""))
            .column("ROLE", "role")
            .column("KIND", "kind");
    if (StreamSupport.stream(origins.spliterator(), false).anyMatch(ValueFormat::hasStorageClass)) {
      table.column(
          "STORAGE CLASS", row -> holdsFiles(row) ? "-" : row.path("storage_class").asText());
    }
    return table
        .column("HEALTH", "health")
        .column("MARKER", "marker")
        // For a file origin, writability is configured per tree.
        .column("WRITABLE", row -> holdsFiles(row) ? "-" : row.path("writable").asText("-"))
        .column("ENCRYPTED", "encrypted")
        .column("FREE", row -> ValueFormat.bytes(row.path("free_bytes"), "unknown"))
        .column("REASON", OriginsCommand::reason);
  }

  private static boolean holdsFiles(JsonNode origin) {
    return origin.path("role").asText().equals("files");
  }

  /// Falls back to the flags, which explain why a healthy origin is not writable.
  private static String reason(JsonNode origin) {
    var flags = new StringJoiner(", ").setEmptyValue("-");
    for (var flag : origin.path("flags")) {
      var name = flag.asText();
      flags.add(name.equals("draining") ? origin.at("/drain/summary").asText(name) : name);
    }
    return origin.path("reason").asText(flags.toString());
  }
}
