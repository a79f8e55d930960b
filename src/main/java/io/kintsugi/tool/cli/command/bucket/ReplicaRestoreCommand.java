package io.kintsugi.tool.cli.command.bucket;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TaskPoller;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi replication restore`: restores a bucket from the replica, and follows that to its end.
@Command(name = "restore", description = "On the primary, restores a bucket from the replica.")
final class ReplicaRestoreCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = ReplicationCommand.PATH + "/restore";

  @Parameters(
      paramLabel = "BUCKET",
      arity = "0..1",
      description = "Without it, the command shows the latest restore.")
  private @Nullable String bucket;

  @Option(
      names = "--endpoint",
      paramLabel = "URL",
      description = "The replica's S3 port as this site reaches it, such as https://b:9001.")
  private @Nullable String endpoint;

  @Option(
      names = "--endpoint-ca-file",
      paramLabel = "FILE",
      description = ReplicationCommand.CA_FILE_HELP)
  private @Nullable Path caFile;

  @Option(
      names = "--to",
      paramLabel = "TIME",
      description = "A time such as 2030-01-15T09:59:00Z, or an age such as 2h.")
  private @Nullable String to;

  @Option(names = "--remove-newer", description = "Also removes objects that were created later.")
  private boolean removeNewer;

  @Override
  public Integer call() {
    var body = ReplicationCommand.toAddress(endpoint, caFile).put("bucket", bucket).put("to", to);
    boolean starts = removeNewer || body.valueStream().anyMatch(value -> !value.isNull());
    var first = starts ? api().post(PATH, body.put("remove_newer", removeNewer)) : api().get(PATH);
    if (!first.hasNonNull("restore")) {
      printMessage(first, "No bucket has been restored from the replica.");
      return exitCodeFor(false);
    }

    var restore = follow(first.path("restore"));
    printMessage(AdminApiClient.object().set("restore", restore), describe(restore));
    ImportCommand.printIssues(progressOut(), restore.path("issues"));
    if (!restore.path("history_complete").asBoolean(true)) {
      progressOut()
          .println("WARNING: The replica has not retained all that was deleted since that time.");
    }
    var counts = restore.path("counts");
    if (counts.path("left_objects").asLong() + counts.path("left_versions").asLong() > 0) {
      progressOut()
          .printf(
              "WARNING: This leaves data behind (deleted objects: %s, other versions: %s). For other times, see 'kintsugi buckets bursts %s' on the replica.%n",
              counts.path("left_objects"),
              counts.path("left_versions"),
              restore.path("bucket").asText());
    }
    long hidden = counts.path("hidden").asLong();
    if (hidden > 0) {
      progressOut().printf("Objects that are back behind a delete marker: %d.%n", hidden);
    }
    long reduced = counts.path("acl_reduced").asLong();
    if (reduced > 0) {
      progressOut().printf("Objects without their public or withdrawn ACL entries: %d.%n", reduced);
    }
    if (restore.path("was_deleted").asBoolean() && restore.hasNonNull("history_complete")) {
      progressOut()
          .printf(
              "The bucket is back as it was at %s, without its Allow statements, ACL, lifecycle rules and storage classes.%n",
              restore.path("to").asText());
    }
    return exitCodeFor(restore.path("state").asText().equals("done"));
  }

  private JsonNode follow(JsonNode started) {
    var restore = started;
    var shown = "";
    while (restore.path("state").asText().equals("running")) {
      if (!describe(restore).equals(shown)) {
        shown = describe(restore);
        progressOut().println(shown);
      }
      TaskPoller.pause();
      restore = api().get(PATH).path("restore");
    }
    return restore;
  }

  static String describe(JsonNode restore) {
    var counts = restore.path("counts");
    var running = restore.path("state").asText().equals("running");
    var beforeCopying = running ? "the replica prepares its copy" : "nothing copied";
    var extent =
        restore.hasNonNull("history_complete")
            ? "%s restored, %s removed, %s unchanged, %s newer ones stay, %s skipped for concurrent writes, %s failed"
                .formatted(
                    counts.path("restored"),
                    counts.path("removed"),
                    counts.path("unchanged"),
                    counts.path("newer"),
                    counts.path("skipped"),
                    counts.path("failed"))
            : beforeCopying;
    return "Restore of %s %s: %s. %s"
        .formatted(
            restore.path("bucket").asText(),
            restore.path("state").asText(),
            extent,
            oneLine(restore.path("reason").asText("")))
        .strip();
  }
}
