package io.kintsugi.tool.cli.command.bucket;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.ObjectArgument.ObjectName;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets move`: starts a move and follows it to its end.
@Command(name = "move", description = "Renames or moves an object or a folder within its bucket.")
final class MoveCommand extends Subcommand implements Callable<Integer> {
  private static final int POLLS_PER_LINE = 4;

  @Parameters(
      index = "0",
      paramLabel = "SOURCE",
      description = "An object such as photos/a.jpg, or a folder such as photos/2029/.")
  private String source = "";

  @Parameters(
      index = "1",
      paramLabel = "TARGET",
      description = "The new name, such as photos/old/2029/. An object moves into a folder.")
  private String target = "";

  @Option(names = "--overwrite", description = "Replaces objects that have the new names.")
  private boolean overwrite;

  @Override
  public Integer call() {
    var from = ObjectName.parse(source);
    var to = ObjectName.parse(target);
    if (!from.bucket().equals(to.bucket())) {
      throw new CliException(
          "USAGE",
          "cannot move from bucket %s to bucket %s: a move stays in its bucket. Start both names with the same bucket, or use an S3 client."
              .formatted(oneLine(from.bucket()), oneLine(to.bucket())));
    }
    var path = "/api/v1/buckets/" + AdminApiClient.escape(from.bucket()) + "/moves";
    var body = AdminApiClient.object().put("source", from.key()).put("target", to.key());
    var move = follow(path, api().post(path, body.put("overwrite", overwrite)));
    var state = move.path("state").asText();
    printMessage(move, "Move " + state + ": " + describe(move));
    printLeft(move);
    if (move.hasNonNull("error")) {
      err().println("kintsugi: " + oneLine(move.path("error").asText()));
    }
    return exitCodeFor(state.equals("done"));
  }

  /// Names the task first, because it outlives an interrupted command.
  private JsonNode follow(String path, JsonNode started) {
    var id = started.path("id").asText();
    var out = progressOut();
    out.printf(
        "Task object-move/%s: %s to %s%n",
        id,
        new ObjectName(started.path("bucket").asText(), started.path("source").asText()),
        new ObjectName(started.path("bucket").asText(), started.path("target").asText()));
    if (started.path("versioned").asBoolean()) {
      out.println(
          "The bucket keeps versions: they stay under the old names, behind delete markers.");
    }
    var move = started;
    for (int poll = 1; move.path("state").asText().equals("running"); poll++) {
      if (poll % POLLS_PER_LINE == 0) {
        out.println("So far: " + describe(move));
      }
      TaskPoller.pause();
      move = api().get(path + "/" + id);
    }
    return move;
  }

  private static String describe(JsonNode move) {
    long left = move.path("left").asLong();
    return UnitFormat.count(move.path("moved").asLong(), "object")
        + " moved"
        + (left > 0 ? ", " + left + " left in place" : "");
  }

  private void printLeft(JsonNode move) {
    var out = progressOut();
    for (var object : move.path("left_objects")) {
      out.println(oneLine(object.path("key").asText() + ": " + object.path("message").asText()));
    }
    long unlisted = move.path("left").asLong() - move.path("left_objects").size();
    if (unlisted > 0) {
      out.println("And " + unlisted + " more.");
    }
    if (move.path("left_by_reason").has("exists")) {
      out.println("To replace the existing objects, repeat the command with --overwrite.");
    }
  }
}
