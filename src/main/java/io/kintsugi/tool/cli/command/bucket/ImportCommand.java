package io.kintsugi.tool.cli.command.bucket;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.ProgressBar;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi import`: imports buckets from another S3 server.
@Command(
    name = "import",
    subcommands = {ImportIamCommand.class, ImportHiddenCommand.class},
    description = "Imports buckets from another S3 server, and the users of MinIO.")
public final class ImportCommand extends Subcommand {
  public static final String IMPORTS = "/api/v1/imports";

  /// The command stops waiting after this many interruptions in a row. The node keeps trying.
  private static final int MAX_FAILED_ATTEMPTS = 3;

  private static final String FOLLOW_INTERVAL = "5s";

  /// The secret key is never an argument, because other users can read those.
  static final class SourceKeys {
    @Option(
        names = "--access-key",
        paramLabel = "KEY",
        description = "The source's access key (default: $KINTSUGI_SOURCE_ACCESS_KEY).")
    @Nullable String accessKey;

    @Option(
        names = "--secret-key-file",
        paramLabel = "FILE",
        description = "Holds its secret key; - for stdin (default: $KINTSUGI_SOURCE_SECRET_KEY).")
    @Nullable String secretKeyFile;

    void addTo(ObjectNode body, Map<String, String> environment) {
      var access = accessKey == null ? environment.get("KINTSUGI_SOURCE_ACCESS_KEY") : accessKey;
      var secret =
          secretKeyFile == null
              ? environment.get("KINTSUGI_SOURCE_SECRET_KEY")
              : InputFiles.readTextOrInput("--secret-key-file", secretKeyFile).strip();
      if (access == null || secret == null) {
        throw new CliException(
            "USAGE",
            "give the source's keys with --access-key and --secret-key-file, or in"
                + " KINTSUGI_SOURCE_ACCESS_KEY and KINTSUGI_SOURCE_SECRET_KEY");
      }
      body.put("access_key", access).put("secret_key", secret);
      putIfPresent(body, "session_token", environment.get("KINTSUGI_SOURCE_SESSION_TOKEN"));
    }
  }

  static final class PaceOptions {
    @Option(
        names = "--limit",
        paramLabel = "SIZE",
        description = "Downloads at most this much per second, such as 50MB; 0 for no limit.")
    @Nullable String limit;

    @Option(
        names = "--every",
        paramLabel = "DURATION",
        description = "Starts a catch-up pass this long after each pass, such as 10m; or off.")
    @Nullable String interval;

    ObjectNode toBody() {
      var body = AdminApiClient.object();
      putIfPresent(body, "bytes_per_second", limit);
      putIfPresent(body, "interval", interval);
      return body;
    }
  }

  static final class HoldOptions {
    @Option(
        names = "--confirm-deletions",
        paramLabel = "BUCKET:VERSIONS",
        description = "Carries out the held deletions, if they are still about this many.")
    @Nullable String confirmed;

    @Option(
        names = "--keep-copies",
        paramLabel = "BUCKET",
        description = "Keeps the versions whose deletion is held in this bucket.")
    @Nullable String kept;

    ObjectNode toBody() {
      var body = AdminApiClient.object();
      putIfPresent(body, "confirm_deletions", confirmed);
      putIfPresent(body, "keep_copies", kept);
      return body;
    }
  }

  static final class FollowOption {
    @Option(
        names = "--follow",
        description = "Keeps catching up until the import is finished, and shows the lag.")
    boolean enabled;
  }

  static final class DetachOption {
    @Option(names = "--detach", description = "Returns at once instead of showing the progress.")
    boolean enabled;
  }

  @Command(description = "Starts an import with its first pass.")
  int start(
      @Parameters(paramLabel = "ENDPOINT", description = "The source, such as http://minio:9000.")
          String endpoint,
      @Option(
              names = "--bucket",
              paramLabel = "NAME",
              description = "Imports only this bucket. Can be repeated.")
          @Nullable List<String> buckets,
      @Option(
              names = "--prefix",
              paramLabel = "PREFIX",
              description = "Imports only the keys that start with this.")
          @Nullable String prefix,
      @Option(
              names = "--move",
              description =
                  "Deletes at the source what is safe here: old versions at once, current ones at the finish.")
          boolean move,
      @Option(names = "--dry-run", description = "Only counts, and lists what would be left out.")
          boolean dryRun,
      @Option(names = "--merge", description = "Also imports into buckets that exist here.")
          boolean merge,
      @Option(
              names = "--users",
              description = "Also imports MinIO's users, groups, keys and policies.")
          boolean users,
      @Option(names = "--region", paramLabel = "REGION", description = "The signing region.")
          @Nullable String region,
      @Option(names = "--virtual-hosts", description = "Puts the bucket in the source's host name.")
          boolean virtualHosts,
      @Option(
              names = "--source-ca-file",
              paramLabel = "FILE",
              description = "The certificates to trust for the source.")
          @Nullable String caFile,
      @Mixin SourceKeys keys,
      @Mixin PaceOptions pace,
      @Mixin FollowOption follow,
      @Mixin DetachOption detach) {
    var body = pace.toBody().put("endpoint", endpoint).put("dry_run", dryRun).put("merge", merge);
    body.put("path_style", !virtualHosts).put("users", users).put("move", move);
    if (prefix != null && prefix.isEmpty()) {
      // An unset variable of a script must not select everything.
      throw new CliException("USAGE", "--prefix is empty; leave it out to import all keys");
    }
    putIfPresent(body, "prefix", prefix);
    if (follow.enabled && pace.interval == null) {
      body.put("interval", FOLLOW_INTERVAL);
    }
    putIfPresent(body, "region", region);
    putIfPresent(
        body,
        "ca_certificates",
        caFile == null ? null : InputFiles.readTextOrInput("--source-ca-file", caFile));
    if (buckets != null) {
      buckets.forEach(body.putArray("buckets")::add);
    }
    keys.addTo(body, root().environment());
    return await(api().post(IMPORTS, body), follow.enabled, detach.enabled);
  }

  @Command(description = "Lists the imports.")
  int list() {
    var data = api().get(IMPORTS);
    var table =
        TextTable.of(data.path("imports"))
            .column("ID", "id")
            .column("SOURCE", "endpoint")
            .column("STATE", "state")
            .column("PASS", "pass/kind")
            .column("VERSIONS", "pass/versions")
            .column("SIZE", task -> UnitFormat.bytes(task.at("/pass/bytes").asLong()))
            .column("ERRORS", "pass/errors");
    return printTable(data, table, "No imports.");
  }

  @Command(description = "Shows an import's progress and what it could not take over.")
  int status(
      @Parameters(paramLabel = "ID") String id,
      @Option(names = "--wait", description = "Shows the progress until the import stops running.")
          boolean wait) {
    var task = api().get(path(id));
    return await(task, false, !wait);
  }

  @Command(description = "Catches up with the changes and deletions at the source.")
  int sync(
      @Parameters(paramLabel = "ID") String id,
      @Mixin HoldOptions hold,
      @Mixin FollowOption follow,
      @Mixin DetachOption detach) {
    var task = api().post(path(id) + "/actions", hold.toBody().put("action", "sync"));
    if (follow.enabled && task.path("interval").asText().equals("off")) {
      task = api().patch(path(id), AdminApiClient.object().put("interval", FOLLOW_INTERVAL));
    }
    return await(task, follow.enabled, detach.enabled);
  }

  @Command(
      description =
          "Follows changed tags and locks, reads all copies back and lists each difference.")
  int verify(@Parameters(paramLabel = "ID") String id, @Mixin DetachOption detach) {
    return await(control(id, "verify"), false, detach.enabled);
  }

  @Command(
      description = "Catches up, verifies and ends an import. Lifecycle rules apply from then on.")
  int finish(
      @Parameters(paramLabel = "ID") String id,
      @Option(
              names = "--force",
              description = "Catches up if the source is reachable, and accepts all differences.")
          boolean force,
      @Option(
              names = "--quick",
              description = "Compares everything, but does not read the copies back.")
          boolean quick,
      @Mixin DetachOption detach) {
    if (!force) {
      repeatHiddenSearch(id);
    }
    var task = control(id, force ? "force-finish" : quick ? "quick-finish" : "finish");
    int code = await(task, false, detach.enabled);
    return detach.enabled
        ? code
        : exitCodeFor(api().get(path(id)).path("state").asText().equals("finished"));
  }

  /// No pass notices a new hidden object, so the drives of the last search are searched again if
  /// this machine has them. The finish copies the last batch.
  private void repeatHiddenSearch(String id) {
    var task = api().get(path(id));
    var drives =
        HiddenObjectSearch.texts(task.path("searched_drives")).stream().map(Path::of).toList();
    if (drives.isEmpty()
        || HiddenObjectSearch.texts(task.path("steps")).contains("finish")
        || !drives.stream().allMatch(HiddenObjectSearch::isDrive)) {
      return;
    }

    var search = new HiddenObjectSearch(task);
    drives.forEach(search::searchDrive);
    api().patch(path(id), search.takeBatch());
    while (search.remaining() > 0 && endedWithoutErrors(poll(control(id, "sync"), false))) {
      api().patch(path(id), search.takeBatch());
    }
  }

  @Command(
      description = "Changes the limit, the interval or, with --access-key, the source's keys.")
  int set(
      @Parameters(paramLabel = "ID") String id, @Mixin SourceKeys keys, @Mixin PaceOptions pace) {
    var body = pace.toBody();
    if (keys.accessKey != null || keys.secretKeyFile != null) {
      keys.addTo(body, root().environment());
    }
    return print(api().patch(path(id), body));
  }

  @Command(description = "Forgets an import that has ended. Its buckets remain.")
  int remove(@Parameters(paramLabel = "ID") String id) {
    return printMessage(api().delete(path(id)), id + " removed");
  }

  static String path(String id) {
    return IMPORTS + "/" + AdminApiClient.escape(id);
  }

  JsonNode control(String id, String action) {
    // The passes find these risks only after the request has returned.
    var accepted =
        Stream.of(Risk.WIDER_ACCESS, Risk.WRITES_STOP)
            .filter(root().acceptedRisks()::contains)
            .map(Risk::label)
            .collect(Collectors.joining(","));
    var query = accepted.isEmpty() ? "" : "?accept_risk=" + accepted;
    return api().post(path(id) + "/actions" + query, AdminApiClient.object().put("action", action));
  }

  /// Returns 1 unless the passes have ended without an error.
  ///
  /// @param follow whether to wait through the automatic passes too
  int await(JsonNode started, boolean follow, boolean detach) {
    if (detach) {
      return print(started);
    }
    var task = poll(started, follow);
    print(task);
    return exitCodeFor(endedWithoutErrors(task));
  }

  /// Shows the progress, and returns the import once it has stopped running.
  private JsonNode poll(JsonNode started, boolean follow) {
    var id = started.path("id").asText();
    var bar = new ProgressBar(err(), id);
    var task = started;
    while (follow
        ? isFollowing(task)
        : task.path("state").asText().equals("running")
            && task.path("failed_attempts").asInt() < MAX_FAILED_ATTEMPTS) {
      var progress = task.path("progress");
      boolean idle = task.path("state").asText().equals("idle");
      double fraction = idle ? 1 : progress.path("fraction").asDouble();
      if (task.hasNonNull("reason")) {
        bar.showWait(fraction, task.path("reason").asText());
      } else {
        bar.show(fraction, describeProgress(task));
      }
      TaskPoller.pause();
      task = api().get(path(id));
    }
    bar.end();
    return task;
  }

  private static boolean endedWithoutErrors(JsonNode task) {
    boolean ended = Set.of("idle", "finished").contains(task.path("state").asText());
    return ended && task.path("pass").path("errors").asLong() == 0;
  }

  private static boolean isFollowing(JsonNode task) {
    var state = task.path("state").asText();
    return state.equals("running")
        || (state.equals("idle") && !task.path("interval").asText().equals("off"));
  }

  private static String describeProgress(JsonNode task) {
    var pass = task.path("pass");
    var progress = task.path("progress");
    var parts = new ArrayList<String>();
    if (progress.isObject()) {
      parts.add(
          "%s, %d of %d versions of %s, %s/s"
              .formatted(
                  pass.path("kind").asText(),
                  pass.path("versions").asLong(),
                  pass.path("total_versions").asLong(),
                  UnitFormat.bytes(pass.path("total_bytes").asLong()),
                  UnitFormat.bytes(progress.path("bytes_per_second").asLong())));
    } else {
      parts.add(describe(task));
    }
    if (progress.hasNonNull("eta_seconds")) {
      parts.add(formatSeconds(progress.path("eta_seconds")) + " left");
    }
    if (pass.path("errors").asLong() > 0) {
      parts.add(UnitFormat.count(pass.path("errors").asLong(), "error"));
    }
    if (task.hasNonNull("lag_seconds")) {
      parts.add("lag " + formatSeconds(task.path("lag_seconds")));
    }
    return String.join("; ", parts);
  }

  private static String formatSeconds(JsonNode value) {
    long seconds = value.asLong();
    return seconds < 120
        ? seconds + " s"
        : seconds < 7_200 ? seconds / 60 + " min" : seconds / 3_600 + " h";
  }

  private static String describe(JsonNode task) {
    var pass = task.path("pass");
    var examined =
        "%s (%s)"
            .formatted(
                UnitFormat.count(pass.path("versions").asLong(), "version"),
                UnitFormat.bytes(pass.path("bytes").asLong()));
    var kind = pass.path("kind").asText();
    if (kind.equals("verify") || kind.equals("compare")) {
      return "compared %s; updated the tags or locks of %d"
          .formatted(examined, pass.path("updated").asLong());
    }
    if (task.path("move").asBoolean()) {
      return "examined %s; %s %d (%s)"
          .formatted(
              examined,
              kind.equals("dry-run") ? "would copy" : "copied",
              pass.path("copied").asLong(),
              UnitFormat.bytes(pass.path("copied_bytes").asLong()));
    }
    return (kind.equals("dry-run")
            ? "examined %s; would copy %d (%s) and delete %d"
            : "examined %s; copied %d (%s), deleted %d")
        .formatted(
            examined,
            pass.path("copied").asLong(),
            UnitFormat.bytes(pass.path("copied_bytes").asLong()),
            pass.path("deleted").asLong());
  }

  private int print(JsonNode task) {
    return printResult(
        task,
        () -> {
          var id = task.path("id").asText();
          var state = task.path("state").asText();
          out().printf("%s from %s: %s%n", id, task.path("endpoint").asText(), state);
          if (task.hasNonNull("reason")) {
            println(oneLine(task.path("reason").asText()));
          }
          if (task.hasNonNull("pass")) {
            printPass(task);
            printLeftOutUsers(task);
            task.at("/pass/deletions").forEach(this::printDeletions);
            printSpace(task.at("/pass/space"));
            printMove(task);
          }
          if (task.hasNonNull("progress")) {
            out()
                .printf(
                    "%d %% done: %s%n",
                    (int) (100 * task.at("/progress/fraction").asDouble()), describeProgress(task));
          } else if (task.hasNonNull("lag_seconds")) {
            println("Lag: " + formatSeconds(task.path("lag_seconds")));
          }
          var advice =
              switch (state) {
                case "running" -> "It continues on the server. See `kintsugi import status %s`.";
                case "idle" ->
                    task.path("move").asBoolean()
                        ? "To move the current versions, stop the applications and run `kintsugi import finish %s`."
                        : "Lifecycle rules wait for `kintsugi import finish %s`.";
                case "failed" -> "Remove the cause, then run `kintsugi tasks resume %s`.";
                case "cancelled" -> "Lifecycle rules wait for `kintsugi import remove %s`.";
                default -> null;
              };
          if (advice != null) {
            println(advice.replace("%s", id));
          }
        });
  }

  private void printPass(JsonNode task) {
    var pass = task.path("pass");
    long errors = pass.path("errors").asLong();
    long notes = pass.path("notes").asLong();
    out()
        .printf(
            "Pass %d (%s), %d of %d buckets: %s; %s, %s%n",
            pass.path("number").asInt(),
            pass.path("kind").asText(),
            pass.path("buckets_done").asInt(),
            pass.path("buckets_total").asInt(),
            describe(task),
            UnitFormat.count(errors, "error"),
            UnitFormat.count(notes, "note"));
    printIssues(out(), pass.path("issues"));
    if (errors + notes > pass.path("issues").size()) {
      println("The node's log lists the others as \"Import issue\".");
    }
  }

  private void printLeftOutUsers(JsonNode task) {
    var leftOut = task.at("/pass/left_out_users");
    if (leftOut.path("count").asLong() > 0) {
      var names = oneLine(ValueFormat.join(leftOut.path("names")));
      println("Users and keys left out (%s): %s".formatted(leftOut.path("count"), names));
    } else if (task.path("users").asBoolean()
        && !leftOut.isObject()
        && task.path("pass").hasNonNull("ended_at")) {
      println("No users or keys were imported.");
    }
  }

  private void printDeletions(JsonNode deletions) {
    out()
        .printf(
            "Deleted %1$s in %2$s that the source no longer has. Each is retained for at least seven days.%n"
                + "  To list them: kintsugi buckets retained %2$s%n"
                + "  To go back, once the import has ended: kintsugi buckets restore %2$s --to %3$s%n",
            UnitFormat.count(deletions.path("versions").asLong(), "version"),
            deletions.path("bucket").asText(),
            deletions.path("since").asText());
  }

  static void printIssues(PrintStream out, JsonNode issues) {
    var table = new TextTable("", "CODE", "WHERE", "MESSAGE");
    for (var issue : issues) {
      var version = issue.path("version_id").asText("null");
      table.row(
          issue.path("error").asBoolean() ? "error" : "note",
          issue.path("code").asText(),
          issue.path("bucket").asText()
              + (issue.hasNonNull("key") ? "/" + issue.path("key").asText() : "")
              + (version.equals("null") ? "" : " " + version),
          issue.path("message").asText());
    }
    if (!table.isEmpty()) {
      table.print(out, "");
    }
  }

  private void printMove(JsonNode task) {
    var pass = task.path("pass");
    if (pass.hasNonNull("plan")) {
      printPlan(pass.path("plan"));
    } else if (task.path("move").asBoolean() && !pass.path("kind").asText().equals("dry-run")) {
      out()
          .printf(
              "Moved so far, and deleted at the source: %s (%s)%n",
              UnitFormat.count(pass.path("freed").asLong(), "version"),
              UnitFormat.bytes(pass.path("freed_bytes").asLong()));
    }
  }

  private void printPlan(JsonNode plan) {
    boolean fits = plan.path("fits").asBoolean();
    var table = new TextTable("BUCKET", "OLD VERSIONS", "CURRENT", "LOCKED", "UNAVAILABLE FOR");
    for (var bucket : plan.path("buckets")) {
      table.row(
          bucket.path("bucket").asText(),
          UnitFormat.bytes(bucket.path("old_bytes").asLong()),
          UnitFormat.bytes(bucket.path("current_bytes").asLong()),
          UnitFormat.bytes(bucket.path("locked_bytes").asLong()),
          fits ? formatSeconds(bucket.path("unavailable_seconds")) : "-");
    }
    if (!table.isEmpty()) {
      table.print(out(), "");
    }
    var room = plan.path("room_bytes");
    long reserveBytes = plan.path("reserve_bytes").asLong();
    out()
        .printf(
            "At its peak the move needs %s; free: %s%s.%n",
            UnitFormat.bytes(plan.path("peak_bytes").asLong()),
            room.isNull() ? "no known limit" : UnitFormat.bytes(room.asLong()),
            reserveBytes == 0
                ? ""
                : ", besides a reserve of " + UnitFormat.bytes(reserveBytes) + " for MinIO");
    println(
        fits
            ? "It fits, and takes about %s at %s/s."
                .formatted(
                    formatSeconds(plan.path("seconds")),
                    UnitFormat.bytes(plan.path("bytes_per_second").asLong()))
            : "It does not fit.");
  }

  private void printSpace(JsonNode space) {
    var free = space.path("free_bytes");
    var table = new TextTable("BUCKET", "TO COPY", "NEEDS ON DISKS", "FITS NOW");
    long totalBytes = 0;
    for (var bucket : space.path("buckets")) {
      long diskBytes = bucket.path("disk_bytes").asLong();
      totalBytes += diskBytes;
      table.row(
          bucket.path("bucket").asText(),
          UnitFormat.bytes(bucket.path("bytes").asLong()),
          UnitFormat.bytes(diskBytes),
          diskBytes <= free.asLong(Long.MAX_VALUE) ? "yes" : "no");
    }
    if (!table.isEmpty()) {
      table.print(out(), "");
      out()
          .printf(
              "With layout %s, all need %s; free: %s.%s%n",
              space.path("layout").asText(),
              UnitFormat.bytes(totalBytes),
              free.isNull() ? "no known limit" : UnitFormat.bytes(free.asLong()),
              totalBytes <= free.asLong(Long.MAX_VALUE)
                  ? ""
                  : " Add space, or see whether a move fits: repeat this with --move.");
    }
  }

  private static void putIfPresent(ObjectNode body, String name, @Nullable String value) {
    if (value != null && !value.isEmpty()) {
      body.put(name, value);
    }
  }
}
