package io.kintsugi.tool.cli.command.bucket;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi replication`: sets up a second site, shows its lag and switches between the sites.
@Command(
    name = "replication",
    subcommands = {KeptVersionsCommand.class, ReplicaRestoreCommand.class},
    description = "Keeps a second site seconds behind, and switches between the two.")
public final class ReplicationCommand extends Subcommand {
  static final String PATH = "/api/v1/replication";

  private static final String ENDPOINT_HELP =
      "This site's S3 port as the other site reaches it, such as https://a:9001.";
  static final String CA_FILE_HELP =
      "The certificates to trust for it (default: a single node's own, if self-signed).";
  private static final String IDENTITIES_HELP =
      "Also replicates users, groups, keys and policies. Both sites must choose it.";

  @Command(description = "Makes this site a primary, and prints the secret for its replica.")
  int invite(
      @Option(
              names = "--endpoint",
              required = true,
              paramLabel = "URL",
              description = ENDPOINT_HELP)
          String endpoint,
      @Option(names = "--endpoint-ca-file", paramLabel = "FILE", description = CA_FILE_HELP)
          @Nullable Path caFile,
      @Option(names = "--bucket", paramLabel = "NAME", description = "Only this one; repeatable.")
          @Nullable List<String> buckets,
      @Option(names = "--identities", description = IDENTITIES_HELP) boolean identities) {
    var body = toAddress(endpoint, caFile).put("identities", identities);
    if (buckets != null) {
      buckets.forEach(body.putArray("buckets")::add);
    }
    var data = api().post(PATH + "/invite", body);
    if (!data.path("excluded_buckets").isEmpty()) {
      err()
          .printf(
              "This site's own buckets stay out: %s. To include them, run `kintsugi replication stop` and invite again.%n",
              ValueFormat.join(data.path("excluded_buckets")));
    }
    err().println("Keep the invitation secret. Pass it to `kintsugi replication join`.");
    return printMessage(data, data.path("invitation").asText());
  }

  static ObjectNode toAddress(@Nullable String endpoint, @Nullable Path caFile) {
    return AdminApiClient.object()
        .put("endpoint", endpoint)
        .put("ca_certificates", caFile == null ? null : InputFiles.readText(caFile));
  }

  @Command(description = "Makes this site the replica of the site that issued an invitation.")
  int join(
      @Parameters(
              paramLabel = "FILE",
              defaultValue = "-",
              description = "Holds the invitation (default: stdin).")
          String file,
      @Option(
              names = "--soft-delete",
              paramLabel = "DURATION",
              description = "Retains what the primary deletes for this long, or off (7d at first).")
          @Nullable String softDelete,
      @Option(names = "--limit", paramLabel = "SIZE", description = "Limits downloads, per second.")
          @Nullable String limit,
      @Option(names = "--identities", description = IDENTITIES_HELP) boolean identities,
      @Option(
              names = "--rejoin",
              description = "Turns existing buckets into replicas, keeping what the primary lacks.")
          boolean rejoin) {
    var body =
        AdminApiClient.object().put("invitation", InputFiles.readTextOrInput("invitation", file));
    body.put("soft_delete", softDelete).put("bytes_per_second", limit);
    return change("join", body.put("identities", identities).put("rejoin", rejoin));
  }

  @Command(description = "Shows up to which time the replica is complete, and what it lacks.")
  int status(
      @Option(names = "--wait", description = "Waits until the replica has all earlier writes.")
          boolean wait,
      @Option(
              names = "--timeout",
              paramLabel = "DURATION",
              description = "Waits, but at most this long.")
          @Nullable String timeout) {
    long timeoutMillis =
        timeout == null
            ? Long.MAX_VALUE
            : CliException.parseOption("--timeout", timeout, DurationFormat::parseMillis);
    var site = api().get(PATH);
    var start = readTime(site, "now");
    long startNanos = System.nanoTime();
    var shownProblem = "";
    while ((wait || timeout != null) && readTime(site, "complete_up_to").isBefore(start)) {
      if (site.path("role").asText().equals("none")
          || (System.nanoTime() - startNanos) / 1_000_000 >= timeoutMillis) {
        print(site);
        err().println("No replica is complete up to " + start + ".");
        return exitCodeFor(false);
      }
      var problem = site.at("/problem/message").asText(shownProblem);
      if (!problem.equals(shownProblem)) {
        err().println("Waiting: " + oneLine(problem));
        shownProblem = problem;
      }
      TaskPoller.pause();
      // After a step back of the site's clock, the time is unknown until the clock has passed it.
      // It may then be later than the call, although it is from before.
      boolean unknown = !site.hasNonNull("complete_up_to");
      site = api().get(PATH);
      start = unknown ? readTime(site, "now") : start;
    }
    int exitCode = print(site);
    if (!root().json() && api().get(PATH + "/kept?limit=1").path("total").asLong() > 0) {
      println("Some writes exist only on this site. `kintsugi replication kept` lists them.");
    }
    return exitCode;
  }

  private static Instant readTime(JsonNode site, String field) {
    return site.hasNonNull(field) ? Instant.parse(site.path(field).asText()) : Instant.EPOCH;
  }

  @Command(description = "Stops writes on the primary, as the first step of a planned switch.")
  int demote() {
    return change("demote", null);
  }

  @Command(description = "Makes the replica the primary, or undoes a demotion.")
  int promote(
      @Option(names = "--endpoint", paramLabel = "URL", description = ENDPOINT_HELP)
          @Nullable String endpoint,
      @Option(names = "--endpoint-ca-file", paramLabel = "FILE", description = CA_FILE_HELP)
          @Nullable Path caFile,
      @Option(names = "--force", description = "Does without the primary and its latest writes.")
          boolean force) {
    var site = api().post(PATH + "/promote", toAddress(endpoint, caFile).put("force", force));
    if (!force && !root().acceptedRisks().contains(Risk.INCOMPLETE_COPY)) {
      return print(site);
    }
    boolean incomplete = site.at("/problem/code").asText().equals("incomplete");
    var lacking = incomplete ? site.at("/problem/message").asText() : "";
    var extent =
        site.hasNonNull("complete_up_to")
            ? "It is complete up to " + site.path("complete_up_to").asText() + "."
            : ("It is not known to be complete up to any time. " + lacking).strip();
    return printMessage(
        site,
        """
        This site accepts writes now. %s
        Keep clients away from the former primary. When it is back, run `kintsugi replication
        invite` here and `kintsugi replication join --rejoin` there.\
        """
            .formatted(extent));
  }

  @Command(description = "Pauses the replica.")
  int pause(
      @Option(names = "--bucket", paramLabel = "NAME", description = "Only this bucket.")
          @Nullable String bucket) {
    return change("pause", AdminApiClient.object().put("bucket", bucket));
  }

  @Command(description = "Resumes the replica, or decides on held deletions.")
  int resume(
      @Option(names = "--bucket", paramLabel = "NAME", description = "Only this bucket.")
          @Nullable String bucket,
      @Mixin ImportCommand.HoldOptions hold) {
    return change("resume", hold.toBody().put("bucket", bucket));
  }

  @Command(name = "cancel-restore", description = "Cancels the restore from the replica.")
  int cancelRestore() {
    var data = api().post(PATH + "/restore/cancel", null);
    return printMessage(data, ReplicaRestoreCommand.describe(data.path("restore")));
  }

  @Command(description = "Ends replication and revokes the invitation. Deletes nothing.")
  int stop() {
    return change("stop", null);
  }

  private int change(String action, @Nullable ObjectNode body) {
    return print(api().post(PATH + "/" + action, body));
  }

  private int print(JsonNode site) {
    return printResult(site, () -> printText(site));
  }

  private void printText(JsonNode site) {
    var role = site.path("role").asText();
    if (role.equals("none")) {
      println("This site does not replicate. To start, run `kintsugi replication invite`.");
      return;
    }
    printLine("Role", role);
    printLine("Primary", site.path("peer_endpoint").asText(""));
    var buckets = site.path("buckets");
    printLine("Buckets", buckets.isEmpty() ? "all" : ValueFormat.join(buckets));
    printLine("Except", ValueFormat.join(site.path("excluded_buckets")));
    printLine("Identities", site.path("identities").asBoolean() ? "included" : "not included");
    printLine("Never copied", "administrators, passwords and tokens; trees");
    printLine("Soft delete", role.equals("replica") ? site.path("soft_delete").asText() : "");
    var lag = DurationFormat.format(1_000 * site.path("lag_seconds").asLong());
    var completeUpTo = readTime(site, "complete_up_to").truncatedTo(ChronoUnit.SECONDS);
    printLine(
        "Complete up to",
        site.hasNonNull("complete_up_to") ? completeUpTo + " (" + lag + " ago)" : "not known yet");
    var backlog =
        site.hasNonNull("backlog")
            ? UnitFormat.count(site.path("backlog").asLong(), "change")
            : "unknown";
    printLine("Backlog", backlog + (site.path("comparing").asBoolean() ? ", still comparing" : ""));
    printLine("Paused buckets", ValueFormat.join(site.path("paused_buckets")));
    printLine("Problem", site.at("/problem/message").asText(""));
    site.path("held_buckets")
        .forEachEntry((bucket, versions) -> printLine("Held deletions", bucket + ":" + versions));
    ImportCommand.printIssues(out(), site.path("issues"));
    if (role.equals("demoted")) {
      println("Writes are stopped. Run `kintsugi replication promote` on one of the sites.");
    }
  }

  private void printLine(String label, String value) {
    if (!value.isEmpty()) {
      out().printf("%-16s%s%n", label + ":", value);
    }
  }
}
