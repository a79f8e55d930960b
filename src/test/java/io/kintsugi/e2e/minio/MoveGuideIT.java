package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.connect;
import static io.kintsugi.e2e.support.RunningMinio.secretOf;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Runs the commands of `docs/how-to/move-on-one-machine.md` against a real MinIO, there and back.
/// Only the directories, the addresses and the root user are replaced.
@ExtendWith(NodeLogs.class)
@Tag("long")
class MoveGuideIT {
  private static final Path GUIDE = Path.of("docs/how-to/move-on-one-machine.md");
  private static final Pattern BLOCK =
      Pattern.compile("(?s)```sh\n(.*?)```|```console\n\\$ ([^\n]*)");
  private static final List<String> DISKS = List.of("a", "b", "c", "d");

  @TempDir private Path work;
  private final Map<String, String> replacements = new LinkedHashMap<>();
  private final Queue<String> blocks = new ArrayDeque<>();

  private String nextBlock() {
    var block = blocks.remove();
    for (var replacement : replacements.entrySet()) {
      block = block.replaceAll(replacement.getKey(), replacement.getValue());
    }
    return block;
  }

  private String run(String script) throws Exception {
    var output =
        new CommandRunner(work)
            .withEnv("HOME", work.toString())
            .withEnv("PATH", Path.of("bin").toAbsolutePath() + ":" + System.getenv("PATH"))
            .withEnv("JAVA_HOME", System.getProperty("java.home"))
            .withEnv("KINTSUGI_NO_BUILD", "1")
            .runChecked("bash", "-eo", "pipefail", "-c", script);
    System.out.println(script + "\n" + output);
    return output;
  }

  private RunningMinio startMinio(String subdirectory) throws IOException {
    return new RunningMinio(
        work,
        List.of(),
        DISKS.stream().map(disk -> work.resolve("mnt/" + disk + subdirectory)).toList());
  }

  /// Returns the content of each version, newest first within a key, and the deleted keys.
  private static List<String> history(NodeS3Client store) {
    var listing = store.client().listObjectVersions(r -> r.bucket("archive"));
    return Stream.concat(
            listing.versions().stream()
                .map(v ->
                    store
                            .client()
                            .getObjectAsBytes(
                                r -> r.bucket("archive").key(v.key()).versionId(v.versionId()))
                            .asUtf8String()
                        + " "
                        + v.isLatest()),
            listing.deleteMarkers().stream().map(marker -> marker.key() + " " + marker.isLatest()))
        .toList();
  }

  @Test
  void commandsMoveEverythingAndBringItBack() throws Exception {
    BLOCK
        .matcher(Files.readString(GUIDE))
        .results()
        .forEach(match -> blocks.add(requireNonNullElse(match.group(1), match.group(2))));
    int s3Port = RunningMinio.freePort();
    replacements.put("/(mnt|media)/", work + "/$1/");
    replacements.put("(?<=PASSWORD=|SECRET_KEY=|minioadmin[ :])minioadmin", secretOf(ROOT));
    replacements.put("minioadmin", ROOT);
    replacements.put("(127.0.0.1)?:9100\\b", "127.0.0.1:" + s3Port);
    replacements.put("(127.0.0.1)?:9101\\b", "127.0.0.1:" + RunningMinio.freePort());
    Files.createDirectories(work.resolve("media/stick"));
    List<String> original;
    try (var minio = startMinio("");
        var old = connect(minio.url(), ROOT)) {
      minio.run("sh $INIT; mc mb --with-versioning s/archive");
      for (var text : List.of("report 1", "report 2", "report 3", "gone 1")) {
        old.put("archive", "in folder/" + text.split(" ", -1)[0], text.getBytes(UTF_8));
      }
      old.client().deleteObject(r -> r.bucket("archive").key("in folder/gone"));
      old.put("uploads", "photo", new byte[300_000]);
      old.put("archive", "back\\slash", "odd".getBytes(UTF_8));
      original = history(old);
    }

    run(nextBlock());
    // The shell expands the server's arguments and variables, and the test starts it with them.
    var words =
        run("kintsugi() { printf '%s\\n' MINIO_ROOT_USER=$MINIO_ROOT_USER MINIO_ROOT_PASSWORD=$MINIO_ROOT_PASSWORD \"$@\"; }\n"
                + nextBlock())
            .lines()
            .toList();
    assertThat(words.get(2)).isEqualTo("server");
    try (var minio = startMinio("/minio");
        var node =
            RunningNode.startLikeMinio(
                work, words.subList(0, 2), words.subList(3, words.size()).toArray(String[]::new));
        var old = connect(minio.url(), ROOT);
        var here = connect(node.s3Url(), ROOT);
        var app = connect(node.s3Url(), "app")) {
      replacements.put("http://127.0.0.1:9000", minio.url());
      var variables = nextBlock();
      assertThat(run(variables + nextBlock())).contains("The copy is correct");
      assertThat(run(variables + nextBlock())).contains("UNAVAILABLE FOR", "It fits");

      run(variables + nextBlock());
      assertThat(history(old)).containsExactly("odd true", "report 3 true");

      assertThat(run(variables + nextBlock())).contains("finished");
      assertThat(history(old)).isEmpty();
      assertThat(history(here)).isEqualTo(original);
      assertThat(app.get("uploads", "photo")).hasSize(300_000);

      // A move leaves some buckets like this, and each version would overwrite the one before.
      minio.run("mc version suspend s/archive");
      run(variables + nextBlock());
      assertThat(history(old)).isEqualTo(original);
      assertThat(history(here)).isEmpty();
    }
    assertThat(blocks).isEmpty();
  }
}
