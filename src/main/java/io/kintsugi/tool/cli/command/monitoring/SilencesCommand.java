package io.kintsugi.tool.cli.command.monitoring;

import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi alerts silences`: suppresses notifications for a period.
@Command(name = "silences", description = "Manages silences, which suppress notifications.")
public final class SilencesCommand extends CollectionCommand {
  public SilencesCommand() {
    super("/api/v1/monitoring/silences");
  }

  @Override
  @Command(description = "Lists current and future silences (the default).")
  protected int list() {
    var data = api().get(path());
    var table =
        TextTable.of(data.path("silences"))
            .column("SILENCE", "id")
            .column("MATCHERS", silence -> MonitoringOutput.labels(silence.path("matchers")))
            .column("STARTS", "starts_at")
            .column("ENDS", "ends_at")
            .column("BY", "created_by")
            .column("COMMENT", "comment");
    return printTable(data, table, "No silences.");
  }

  @Command(description = "Silences the alerts that have all given labels.")
  int add(
      @Parameters(
              paramLabel = "LABEL=VALUE",
              arity = "1..*",
              description = "For example alertname=OriginDown or origin=disk-3.")
          Map<String, String> matchers,
      @Option(
              names = "--duration",
              paramLabel = "DURATION",
              defaultValue = "2h",
              description = "How long the silence lasts (default: 2h).")
          String duration,
      @Option(
              names = "--starts-at",
              paramLabel = "TIME",
              description = "A time such as 2030-01-31T22:00:00Z (default: now).")
          @Nullable String startsAt,
      @Option(names = "--comment", paramLabel = "TEXT", description = "The reason.")
          @Nullable String comment) {
    var body =
        AdminApiClient.object()
            .put("duration", duration)
            .put("starts_at", startsAt)
            .put("comment", comment);
    MonitoringOutput.putLabels(body, "matchers", matchers);
    var silence = api().post(path(), body);
    return printMessage(
        silence,
        "Added silence %s until %s"
            .formatted(silence.path("id").asText(), silence.path("ends_at").asText()));
  }

  @Command(description = "Ends a silence.")
  int remove(@Parameters(paramLabel = "SILENCE") String id) {
    return printMessage(api().delete(path(id)), "Removed silence " + id);
  }
}
