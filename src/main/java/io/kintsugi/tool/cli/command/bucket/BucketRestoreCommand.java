package io.kintsugi.tool.cli.command.bucket;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TaskPoller;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets restore`: starts a restore and follows it to its end.
@Command(
    name = "restore",
    description = "Brings back a deleted bucket, or restores a bucket to an earlier time.")
final class BucketRestoreCommand extends Subcommand implements Callable<Integer> {
  private static final int POLLS_PER_LINE = 10;

  @Parameters(paramLabel = "BUCKET")
  private String bucket = "";

  static final class Source {
    @Option(
        names = "--to",
        paramLabel = "TIME",
        description =
            "A time such as 2030-01-15T09:59:00Z, or an age such as 2h. Without it, a deleted bucket returns as it was before it was emptied.")
    @Nullable String to;

    @Option(
        names = "--version-id",
        paramLabel = "ID",
        description = "A version of the --key, from 'buckets retained'.")
    @Nullable String versionId;
  }

  @ArgGroup private Source source = new Source();

  @Option(names = "--prefix", paramLabel = "PREFIX", description = "Only these keys; repeatable.")
  private List<String> prefixes = new ArrayList<>();

  @Option(names = "--key", paramLabel = "KEY", description = "Only this key; repeatable.")
  private List<String> keys = new ArrayList<>();

  @Option(names = "--remove-newer", description = "Also removes objects that were created later.")
  private boolean removeNewer;

  @Option(names = "--as", paramLabel = "NAME", description = "A new name for a deleted bucket.")
  private @Nullable String newName;

  @Option(names = "--deleted", paramLabel = "ID", description = "Selects a deleted bucket.")
  private @Nullable Long deletedId;

  @Option(names = "--dry-run", description = "Only counts what would change.")
  private boolean dryRun;

  @Override
  public Integer call() {
    var body = AdminApiClient.object().put("to", source.to).put("as", newName);
    if (source.versionId != null) {
      body.put("version_id", source.versionId);
    }
    body.put("dry_run", dryRun).put("remove_newer", removeNewer);
    prefixes.forEach(body.putArray("prefixes")::add);
    keys.forEach(body.putArray("keys")::add);
    var restore = follow(api().post(path(selectBucket()), body));
    var state = restore.path("state").asText();
    printMessage(restore, (dryRun ? "Dry run " : "Restore ") + state + ": " + describe(restore));
    warnOfWhatIsMissing(restore);
    printUnreadable(restore.path("unreadable_keys"));
    long reduced = restore.path("counts").path("acl_reduced").asLong();
    if (reduced > 0) {
      progressOut().printf("%d are without their public or withdrawn ACL entries.%n", reduced);
    }
    if (restore.hasNonNull("error")) {
      err().println("kintsugi: " + oneLine(restore.path("error").asText()));
    }
    return exitCodeFor(state.equals("done"));
  }

  private void printUnreadable(JsonNode unreadableKeys) {
    var out = progressOut();
    unreadableKeys.forEach(key -> out.println(oneLine(key.asText()) + ": too few intact shards"));
    if (!unreadableKeys.isEmpty()) {
      out.println("Bring the disks back and restore again, or choose another time.");
    }
  }

  private void warnOfWhatIsMissing(JsonNode restore) {
    var missing = new ArrayList<String>();
    addCount(missing, restore.at("/left_behind/objects"), "deleted object", " behind");
    addCount(missing, restore.at("/left_behind/versions"), "other version", " behind");
    var hidden = restore.at("/counts/hidden");
    if (hidden.asLong() > restore.at("/counts/returned").asLong()) {
      addCount(missing, hidden, "object", " hidden by delete markers");
    }
    if (!missing.isEmpty()) {
      progressOut()
          .printf(
              "WARNING: This leaves %s. For other times, see 'kintsugi buckets bursts %s'.%n",
              String.join(" and ", missing), restore.path("bucket").asText());
    }
  }

  private static void addCount(List<String> parts, JsonNode count, String noun, String suffix) {
    if (count.asLong() > 0) {
      parts.add(count.asLong() + " " + noun + (count.asLong() == 1 ? "" : "s") + suffix);
    }
  }

  /// Without a time or a version, a live bucket must not be selected: all that it has ever deleted
  /// would come back.
  private String selectBucket() {
    if (deletedId != null) {
      return bucket + "~" + deletedId;
    }
    if (source.to != null || source.versionId != null) {
      return bucket;
    }
    return bucket.matches(".*~\\d+") ? bucket : bucket + "~deleted";
  }

  /// Prints the way back first, because the task outlives an interrupted command.
  private JsonNode follow(JsonNode started) {
    var name = started.path("bucket").asText();
    var id = started.path("id").asText();
    var out = progressOut();
    var state =
        source.versionId != null
            ? "from version " + source.versionId
            : "as of "
                + started.path("to").asText()
                + (source.to == null ? ", before it was emptied" : "");
    out.printf("Task restore/%s: %s %s.%n", id, name, state);
    if (source.versionId == null && started.path("history_complete").asBoolean()) {
      out.println("The history reaches that far.");
    }
    out.println("Settings have no history: check the policy, ACLs, quota and default retention.");
    started
        .path("warnings")
        .forEach(warning -> out.println("WARNING: " + oneLine(warning.asText())));
    if (started.path("closes").asBoolean()) {
      out.println("To open it: kintsugi buckets open " + name);
    }
    out.println(
        dryRun ? "Nothing is changed." : "To undo: " + started.path("undo_command").asText());
    var restore = started;
    for (int poll = 1; restore.path("state").asText().equals("running"); poll++) {
      if (poll % POLLS_PER_LINE == 0) {
        out.println("So far: " + describe(restore));
      }
      TaskPoller.pause();
      restore = api().get(path(name) + "/" + id);
    }
    return restore;
  }

  private static String describe(JsonNode restore) {
    var counts = restore.path("counts");
    long old = counts.path("old_versions").asLong();
    long hidden = counts.path("hidden").asLong();
    long unreadable = counts.path("unreadable").asLong();
    return "%s come back%s%s, %s change, %s disappear, %s are unchanged, %s newer ones stay, %s skipped for concurrent writes%s"
        .formatted(
            counts.path("returned"),
            old > 0 ? " with " + old + " old versions" : "",
            hidden > 0 ? ", " + hidden + " stay hidden by delete markers" : "",
            counts.path("changed"),
            counts.path("removed"),
            counts.path("unchanged"),
            counts.path("newer"),
            counts.path("skipped"),
            unreadable > 0 ? ", " + unreadable + " unreadable" : "");
  }

  private static String path(String name) {
    return "/api/v1/buckets/" + AdminApiClient.escape(name) + "/restores";
  }
}
