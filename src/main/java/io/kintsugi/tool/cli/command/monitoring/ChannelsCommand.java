package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi channels`: manages and tests notification channels.
@Command(
    name = "channels",
    mixinStandardHelpOptions = true,
    description = "Manages notification channels.")
public final class ChannelsCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/monitoring/channels";

  static final class ChannelOptions {
    @Parameters(paramLabel = "CHANNEL")
    private String name = "";

    @Option(names = "--type", description = "webhook, email or alertmanager.")
    private @Nullable String type;

    @Option(
        names = "--endpoint",
        paramLabel = "URL",
        description = "The webhook's URL or Alertmanager's base URL.")
    private @Nullable String endpoint;

    @Option(
        names = "--endpoint-file",
        paramLabel = "FILE",
        description = "Reads the URL from a file; use it if the URL contains a token.")
    private @Nullable Path endpointFile;

    @Option(
        names = "--secret-file",
        paramLabel = "FILE",
        description = "Reads the webhook's signing key, or the password, from a file.")
    private @Nullable Path secretFile;

    @Option(names = "--username", description = "The user name for SMTP or Alertmanager.")
    private @Nullable String username;

    @Option(names = "--smtp-host", paramLabel = "HOST", description = "The mail server.")
    private @Nullable String smtpHost;

    @Option(
        names = "--smtp-port",
        paramLabel = "PORT",
        description = "Default: 587 for starttls, 465 for tls, 25 for none.")
    private @Nullable Integer smtpPort;

    @Option(
        names = "--smtp-security",
        paramLabel = "MODE",
        description = "starttls (the default), tls or none.")
    private @Nullable String smtpSecurity;

    @Option(names = "--from", paramLabel = "ADDRESS", description = "The sender.")
    private @Nullable String from;

    @Option(names = "--to", split = ",", paramLabel = "ADDRESS", description = "The recipients.")
    private @Nullable List<String> to;

    @Option(
        names = "--min-severity",
        paramLabel = "SEVERITY",
        description = "info (the default), warning or critical.")
    private @Nullable String minSeverity;

    @Option(
        names = "--match",
        paramLabel = "LABEL=VALUE",
        description = "Sends only alerts with this label; repeatable.")
    private @Nullable Map<String, String> matchers;

    @Option(
        names = "--enabled",
        arity = "1",
        paramLabel = "true|false",
        description = "A disabled channel receives nothing.")
    private @Nullable Boolean enabled;

    ObjectNode toJson() {
      if (endpoint != null && endpointFile != null) {
        throw new CliException("USAGE", "--endpoint and --endpoint-file exclude each other");
      }
      var body =
          AdminApiClient.object()
              .put("name", name)
              .put("type", type)
              .put("url", endpointFile == null ? endpoint : read(endpointFile))
              .put("secret", secretFile == null ? null : read(secretFile))
              .put("username", username)
              .put("smtp_host", smtpHost)
              .put("smtp_port", smtpPort)
              .put("smtp_security", smtpSecurity)
              .put("from", from)
              .put("min_severity", minSeverity)
              .put("enabled", enabled);
      MonitoringOutput.putList(body, "to", to);
      MonitoringOutput.putLabels(body, "matchers", matchers);
      return body;
    }

    static String read(Path file) {
      try {
        return Files.readString(file).strip();
      } catch (IOException e) {
        throw CliException.fileError("USAGE", "read", file, e);
      }
    }
  }

  @Override
  public Integer call() {
    return list();
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists channels and the state of their deliveries (the default).")
  int list() {
    var data = api().get(PATH);
    var table =
        new TextTable("CHANNEL", "TYPE", "SERVER", "ENABLED", "PENDING", "FAILED", "LAST ERROR");
    for (var channel : data.path("channels")) {
      table.row(
          channel.path("name").asText(),
          channel.path("type").asText(),
          MonitoringOutput.text(channel, channel.has("endpoint") ? "endpoint" : "smtp_host"),
          channel.path("enabled").asBoolean() ? "yes" : "no",
          channel.path("pending").asText(),
          channel.path("failed").asText(),
          MonitoringOutput.text(channel, "last_error"));
    }
    return printTable(
        data, table, "No channels, so alerts notify no one. Add one with 'channels add'.");
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows a channel.")
  int show(@Parameters(paramLabel = "CHANNEL") String name) {
    return printFields(api().get(channelPath(name)));
  }

  @Command(mixinStandardHelpOptions = true, description = "Creates a channel. Requires --type.")
  int add(@Mixin ChannelOptions options) {
    return printMessage(api().post(PATH, options.toJson()), "Added channel " + options.name);
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Changes the given settings of a channel.")
  int set(@Mixin ChannelOptions options) {
    return printMessage(
        api().patch(channelPath(options.name), options.toJson()),
        "Changed channel " + options.name);
  }

  @Command(mixinStandardHelpOptions = true, description = "Sends a test notification.")
  int test(@Parameters(paramLabel = "CHANNEL") String name) {
    var result = api().post(channelPath(name) + "/test", null);
    if (!result.path("delivered").asBoolean()) {
      throw new CliException(
          "NOT_DELIVERED",
          "the test notification was not delivered: " + MonitoringOutput.text(result, "error"));
    }
    return printMessage(result, "Delivered a test notification to " + name);
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Deletes a channel and its undelivered notifications.")
  int remove(@Parameters(paramLabel = "CHANNEL") String name) {
    return printMessage(api().delete(channelPath(name)), "Removed channel " + name);
  }

  private static String channelPath(String name) {
    return PATH + "/" + AdminApiClient.escape(name);
  }
}
