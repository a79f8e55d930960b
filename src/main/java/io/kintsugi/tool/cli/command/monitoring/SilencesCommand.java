package io.kintsugi.tool.cli.command.monitoring;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi silences`: suppresses notifications for a period.
@Command(
    name = "silences",
    mixinStandardHelpOptions = true,
    description = "Manages silences, which suppress notifications.")
public final class SilencesCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/monitoring/silences";

  @Override
  public Integer call() {
    return list();
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists current and future silences (the default).")
  int list() {
    var data = api().get(PATH);
    var table = new TextTable("SILENCE", "MATCHERS", "STARTS", "ENDS", "BY", "COMMENT");
    for (var silence : data.path("silences")) {
      table.row(
          silence.path("id").asText(),
          MonitoringOutput.labels(silence.path("matchers")),
          silence.path("starts_at").asText(),
          silence.path("ends_at").asText(),
          MonitoringOutput.text(silence, "created_by"),
          MonitoringOutput.text(silence, "comment"));
    }
    return printTable(data, table, "No silences.");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Silences the alerts that have all given labels.")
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
    var silence = api().post(PATH, body);
    return printMessage(
        silence,
        "Added silence %s until %s"
            .formatted(silence.path("id").asText(), silence.path("ends_at").asText()));
  }

  @Command(mixinStandardHelpOptions = true, description = "Ends a silence.")
  int remove(@Parameters(paramLabel = "SILENCE") String id) {
    return printMessage(
        api().delete(PATH + "/" + AdminApiClient.escape(id)), "Removed silence " + id);
  }
}
