package io.kintsugi.tool.cli.command.maintenance;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.ClassMovePrinter;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi expiry`: manages expiry policies and sweeps.
@Command(
    name = "expiry",
    mixinStandardHelpOptions = true,
    synopsisSubcommandLabel = "COMMAND",
    description = "Expires objects, versions, uploads and history.")
public final class ExpiryCommand extends Subcommand {
  private static final String GLOBAL = "/admin/policy/retention";
  private static final String SWEEP = GLOBAL + "/sweep";
  private static final String CLOCK = GLOBAL + "/clock";

  /// Selects the policy that a command works on.
  static final class Scope {
    @Option(
        names = "--bucket",
        paramLabel = "NAME",
        description = "Selects a bucket's policy instead of the global one.")
    @Nullable String bucket;

    String path() {
      return bucket == null ? GLOBAL : GLOBAL + "/buckets/" + AdminApiClient.escape(bucket);
    }
  }

  /// The options of the commands that change a policy.
  static final class DryRunOption {
    @Option(
        names = "--dry-run",
        description = "Shows what would be deleted or moved, and changes nothing.")
    boolean enabled;
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows a policy.")
  int show(@Mixin Scope scope) {
    return printPolicy(api().get(scope.path()));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description =
          "Adds a rule, or replaces the one with that id and keeps its filter and transitions.")
  int add(
      @Mixin Scope scope,
      @Mixin DryRunOption dryRun,
      @Parameters(paramLabel = "ID", description = "The id of the rule.") String id,
      @Option(
              names = "--prefix",
              required = true,
              paramLabel = "PREFIX",
              description = "The key prefix; '' selects every key.")
          String prefix,
      @Option(
              names = "--set",
              paramLabel = "FIELD=VALUE",
              description =
                  "Sets expire_after (such as 30d), expire_at, noncurrent_after, keep_noncurrent,"
                      + " remove_delete_markers, abort_uploads_after, enabled, filter.tags,"
                      + " filter.larger_than or filter.smaller_than. null clears a filter,"
                      + " and transitions=[] the transitions.")
          @Nullable Map<String, String> fields,
      @Mixin TransitionOptions transitions) {
    if (fields == null && transitions.isEmpty()) {
      throw new CliException(
          "USAGE", "a rule needs --set, --transition or --noncurrent-transition");
    }
    var policy = api().get(scope.path());
    var replaced =
        policy
            .path("rules")
            .valueStream()
            .filter(stored -> stored.path("id").asText().equals(id))
            .map(ObjectNode.class::cast)
            .findFirst()
            .orElseGet(AdminApiClient::object);
    var rule = fields == null ? replaced.deepCopy() : PolicyCommand.parseFields(fields);
    rule.put("id", id).put("prefix", prefix);
    // Without its filter, the rule would expire every object below the prefix.
    if (fields != null && !fields.containsKey("filter")) {
      for (var field : replaced.path("filter").properties()) {
        rule.withObjectProperty("filter").putIfAbsent(field.getKey(), field.getValue());
      }
    }
    if (!transitions.isEmpty()) {
      var kept = (rule.has("transitions") ? rule : replaced).path("transitions");
      rule.set("transitions", transitions.applyTo(kept));
    }
    var change = withoutRule(policy, id);
    change.withArrayProperty("rules").add(rule);
    return apply(scope, dryRun, change);
  }

  @Command(mixinStandardHelpOptions = true, description = "Removes a rule.")
  int remove(
      @Mixin Scope scope,
      @Mixin DryRunOption dryRun,
      @Parameters(paramLabel = "ID", description = "The id of the rule.") String id) {
    var policy = api().get(scope.path());
    var change = withoutRule(policy, id);
    if (change.path("rules").size() == policy.path("rules").size()) {
      throw new CliException(
          "NOT_FOUND", "The policy has no rule " + id + ". See `kintsugi expiry show`.");
    }
    return apply(scope, dryRun, change);
  }

  @Command(mixinStandardHelpOptions = true, description = "Sets how long history is kept.")
  int set(
      @Mixin DryRunOption dryRun,
      @Parameters(
              arity = "1..*",
              paramLabel = "FIELD=VALUE",
              description = "Sets finished_tasks, alerts, audit or metrics, such as alerts=30d.")
          Map<String, String> fields) {
    return apply(new Scope(), dryRun, PolicyCommand.parseChanges(fields));
  }

  @Command(mixinStandardHelpOptions = true, description = "Starts a sweep now.")
  int run() {
    return printSweep(api().post(SWEEP, null));
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows the running or latest sweep.")
  int status() {
    return printSweep(api().get(SWEEP));
  }

  @Command(mixinStandardHelpOptions = true, description = "Cancels the running sweep.")
  int cancel() {
    return printSweep(api().delete(SWEEP));
  }

  @Command(
      name = "abort-uploads",
      mixinStandardHelpOptions = true,
      description = "Starts a sweep that aborts the uploads without a new part for a week.")
  int abortUploads(@Mixin DryRunOption dryRun) {
    var path = GLOBAL + "/abandoned-uploads";
    return dryRun.enabled
        ? printDryRun(api().get(path))
        : printMessage(api().delete(path), "Sweep started. See 'kintsugi expiry status'.");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Shows the time by which data expires and locks end.")
  int clock() {
    return printClock(api().get(CLOCK));
  }

  @Command(
      name = "confirm-date",
      mixinStandardHelpOptions = true,
      description = "Trusts the date after a long downtime or a jump of the clock.")
  int confirmDate() {
    return printClock(api().post(CLOCK + "/confirm", null));
  }

  private int printClock(JsonNode clock) {
    long lagSeconds = clock.path("unconfirmed_seconds").asLong();
    var date = clock.path("date").asText();
    return printMessage(
        clock,
        lagSeconds == 0
            ? "The date is %s, and is trusted.".formatted(date)
            : "The date is %s, but expiry and locks go by %s, which is %s earlier. If the date is right, run 'kintsugi expiry confirm-date'."
                .formatted(
                    date,
                    clock.path("trusted_time").asText(),
                    DurationFormat.format(lagSeconds * 1_000)));
  }

  /// The change carries the version that was read, so that it cannot undo a concurrent one.
  private static ObjectNode withoutRule(JsonNode policy, String id) {
    var change = AdminApiClient.object().put("version", policy.path("version").asLong());
    var rules = change.putArray("rules");
    for (var rule : policy.path("rules")) {
      if (!rule.path("id").asText().equals(id)) {
        rules.add(rule);
      }
    }
    return change;
  }

  private int apply(Scope scope, DryRunOption dryRun, JsonNode change) {
    return dryRun.enabled
        ? printDryRun(api().post(scope.path() + "/dry-run", change))
        : printPolicy(api().put(scope.path(), change, null));
  }

  private int printDryRun(JsonNode sweep) {
    err().println("Dry run: nothing was changed or deleted.");
    return printSweep(sweep, /* dryRun= */ true);
  }

  private int printPolicy(JsonNode policy) {
    printWarnings(policy);
    return printResult(policy, () -> describePolicy(out(), policy));
  }

  private static void describePolicy(PrintStream out, JsonNode policy) {
    if (policy.has("audit")) {
      out.printf(
          "Finished tasks are kept for %s, alerts for %s, audit entries for %s"
              + " and metrics for %s.%n",
          policy.path("finished_tasks").asText(),
          policy.path("alerts").asText(),
          policy.path("audit").asText(),
          policy.path("metrics").asText());
    }
    var empty = policy.has("audit") ? "No global rules." : "No rules; the global rules apply.";
    JsonNode rules = policy.path("rules").deepCopy();
    for (var rule : rules) {
      if (rule instanceof ObjectNode object && rule.has("transitions")) {
        var texts = rule.path("transitions").valueStream().map(TransitionOptions::describe);
        object.put("transitions", texts.collect(Collectors.joining("; ")));
      }
    }
    TextTable.ofObjects(rules).print(out, "", empty);
  }

  private void printWarnings(JsonNode response) {
    response.path("warnings").forEach(text -> err().println("Warning: " + oneLine(text.asText())));
  }

  private int printSweep(JsonNode sweep) {
    return printSweep(sweep, /* dryRun= */ false);
  }

  private int printSweep(JsonNode sweep, boolean dryRun) {
    printWarnings(sweep);
    if (sweep.path("state").asText().equals("idle") && !sweep.hasNonNull("error")) {
      return printMessage(sweep, "No sweep has run since the node started.");
    }
    return root()
        .print(
            sweep,
            () -> {
              out()
                  .printf(
                      "%s: %d of %d buckets, %d entries examined%n",
                      sweep.path("state").asText(),
                      sweep.path("buckets_done").asInt(),
                      sweep.path("buckets_total").asInt(),
                      sweep.path("examined").asLong());
              if (sweep.hasNonNull("error")) {
                out().println("Error: " + oneLine(sweep.path("error").asText()));
              }
              var totals = new TextTable("EXPIRED", "COUNT", "SIZE");
              for (var total : sweep.path("expired").properties()) {
                totals.row(
                    total.getKey(),
                    total.getValue().path("count").asText(),
                    UnitFormat.bytes(total.getValue().path("bytes").asLong()));
              }
              if (!totals.isEmpty()) {
                totals.print(out(), "");
              }
              ClassMovePrinter.print(out(), sweep.path("moves"), dryRun);
              if (!sweep.path("examples").isEmpty()) {
                out().println();
                TextTable.ofObjects(sweep.path("examples")).print(out(), "");
              }
            });
  }
}
