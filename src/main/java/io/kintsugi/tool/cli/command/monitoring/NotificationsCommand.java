package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets notifications`: manages the targets and rules of bucket notifications.
@Command(name = "notifications", description = "Sends bucket events to webhooks.")
public final class NotificationsCommand extends CollectionCommand {
  static final class TargetOptions extends EndpointOptions {
    @Parameters(paramLabel = "TARGET")
    private String name = "";

    @Option(
        names = "--auth-token-file",
        paramLabel = "FILE",
        description = "Reads the token for the Authorization header; an empty file removes it.")
    private @Nullable Path tokenFile;

    @Option(
        names = "--max-backlog",
        paramLabel = "EVENTS",
        description = "Undelivered events to keep for each tenant. Default: 100000.")
    private @Nullable Integer maxBacklog;

    @Option(
        names = "--enabled",
        arity = "1",
        paramLabel = "true|false",
        description = "The events of a disabled target wait in its backlog.")
    private @Nullable Boolean enabled;

    @Option(
        names = "--users",
        split = ",",
        paramLabel = "USER",
        description =
            "Who may use it besides administrators; * for all. Deletes the rules of others.")
    private @Nullable List<String> users;

    ObjectNode toJson() {
      var body = AdminApiClient.object();
      MonitoringOutput.putList(body, "users", users);
      return body.put("name", name)
          .put("url", url())
          .put("auth_token", tokenFile == null ? null : InputFiles.readSecret(tokenFile))
          .put("max_backlog", maxBacklog)
          .put("enabled", enabled);
    }
  }

  public NotificationsCommand() {
    super("/api/v1/notifications/targets");
  }

  @Override
  @Command(description = "Lists targets and the state of their deliveries (the default).")
  protected int list() {
    var data = api().get(path());
    var table =
        TextTable.of(data.path("targets"))
            .column("TARGET", "name")
            .column("SERVER", "endpoint")
            .column("ENABLED", target -> target.path("enabled").asBoolean() ? "yes" : "no")
            .column("BUCKETS", "buckets")
            .column("PENDING", "pending")
            .column("DELIVERED", "delivered")
            .column("DROPPED", "dropped")
            .column("LAST ERROR", "last_error");
    return printTable(data, table, "No targets. Add one with 'buckets notifications add'.");
  }

  @Command(description = "Shows a target.")
  int show(@Parameters(paramLabel = "TARGET") String name) {
    return printFields(api().get(path(name)));
  }

  @Command(description = "Creates a target. Requires an endpoint.")
  int add(@Mixin TargetOptions options) {
    var target = api().post(path(), options.toJson());
    return printMessage(target, "Added target " + target.path("arn").asText());
  }

  @Command(description = "Changes the given settings of a target.")
  int set(@Mixin TargetOptions options) {
    return printMessage(
        api().patch(path(options.name), options.toJson()), "Changed target " + options.name);
  }

  @Command(description = "Sends a test event.")
  int test(@Parameters(paramLabel = "TARGET") String name) {
    var result = api().post(path(name) + "/test", null);
    if (!result.path("delivered").asBoolean()) {
      throw new CliException(
          "NOT_DELIVERED",
          "the test event was not delivered: " + MonitoringOutput.text(result, "error"));
    }
    return printMessage(result, "Delivered a test event to " + name);
  }

  @Command(description = "Deletes a target and its undelivered events.")
  int remove(
      @Parameters(paramLabel = "TARGET") String name,
      @Option(names = "--force", description = "Also deletes the rules that name it.")
          boolean force) {
    return printMessage(
        api().delete(path(name) + (force ? "?force=true" : "")), "Removed target " + name);
  }

  @Command(description = "Lists the rules of a bucket.")
  int rules(@Parameters(paramLabel = "BUCKET") String bucket) {
    var data = api().get(rulesPath(bucket));
    var table =
        TextTable.of(data.path("rules"))
            .column("TARGET", "target")
            .column("EVENTS", rule -> ValueFormat.join(rule.path("events")))
            .column("PREFIX", "prefix")
            .column("SUFFIX", "suffix");
    return printTable(data, table, "Bucket " + bucket + " has no notification rules.");
  }

  @Command(description = "Adds a rule that sends a bucket's events to a target.")
  int subscribe(
      @Parameters(index = "0", paramLabel = "BUCKET") String bucket,
      @Parameters(index = "1", paramLabel = "TARGET") String target,
      @Option(
              names = "--event",
              split = ",",
              paramLabel = "NAME",
              defaultValue = "s3:ObjectCreated:*,s3:ObjectRemoved:*",
              description = "Default: ${DEFAULT-VALUE}.")
          List<String> events,
      @Option(
              names = "--prefix",
              paramLabel = "TEXT",
              defaultValue = "",
              description = "Only keys that start with this.")
          String prefix,
      @Option(
              names = "--suffix",
              paramLabel = "TEXT",
              defaultValue = "",
              description = "Only keys that end with this.")
          String suffix) {
    var body = AdminApiClient.object();
    var rules = body.putArray("rules");
    api().get(rulesPath(bucket)).path("rules").forEach(rules::add);
    var rule = rules.addObject().put("target", target).put("prefix", prefix).put("suffix", suffix);
    MonitoringOutput.putList(rule, "events", events);
    return printMessage(
        api().put(rulesPath(bucket), body, null), "Events of " + bucket + " go to " + target);
  }

  @Command(description = "Removes a bucket's rules that name a target.")
  int unsubscribe(
      @Parameters(index = "0", paramLabel = "BUCKET") String bucket,
      @Parameters(index = "1", paramLabel = "TARGET") String target) {
    var body = AdminApiClient.object();
    var kept = body.putArray("rules");
    var rules = api().get(rulesPath(bucket)).path("rules");
    for (var rule : rules) {
      if (!rule.path("target").asText().equals(target)) {
        kept.add(rule);
      }
    }
    if (kept.size() == rules.size()) {
      throw new CliException("NOT_FOUND", "no rule of " + bucket + " names the target " + target);
    }
    return printMessage(
        api().put(rulesPath(bucket), body, null),
        "Events of " + bucket + " no longer go to " + target);
  }

  private static String rulesPath(String bucket) {
    return "/api/v1/notifications/buckets/" + AdminApiClient.escape(bucket);
  }
}
