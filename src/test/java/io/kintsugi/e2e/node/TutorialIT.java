package io.kintsugi.e2e.node;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.ReleaseInstallation;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the commands of `docs/tutorial.md` in one shell, with the release archive in place of the
/// installation step, and compares their output with the page.
@Tag("long")
class TutorialIT {
  /// A block of commands, and the block of output that directly follows it, if any.
  private static final Pattern STEP =
      Pattern.compile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```)?");

  /// What differs between runs: omissions, sizes, ids and times.
  private static final Pattern VARIABLE =
      Pattern.compile("\\.\\.\\.|[\\d.]+ [kKMGT]i?B|\\d+M\\b|\\b[0-9a-f]{8,}\\b|\\d+:\\d\\d");

  private static final String END_OF_STEP = "end-of-step";

  private record Step(String commands, String output) {}

  @Test
  void commandsSucceedAndPrintWhatThePageShows(@TempDir Path home) throws Exception {
    var ports = findFreePorts();
    var page =
        Files.readString(Path.of("docs/tutorial.md"))
            .replace("127.0.0.1:9000", "127.0.0.1:" + ports.getFirst())
            .replace("127.0.0.1:9001", "127.0.0.1:" + ports.getLast());
    var steps =
        STEP.matcher(page.substring(page.indexOf("\n## 2. ")))
            .results()
            .map(step -> new Step(step.group(1), step.group(2) == null ? "" : step.group(2)))
            .toList();
    assertThat(steps).isNotEmpty();
    var script =
        steps.stream()
            .map(step -> step.commands() + "echo " + END_OF_STEP + "\n")
            .collect(joining("", "trap 'jobs -p | xargs -r kill; wait' EXIT\n", ""));

    var result =
        new ReleaseInstallation(home)
            .runScript(
                Map.of(
                    "KINTSUGI_URL",
                    "http://127.0.0.1:" + ports.getFirst(),
                    "KINTSUGI_HTTP_PORT",
                    ports.getFirst(),
                    "KINTSUGI_S3_PORT",
                    ports.getLast(),
                    "KINTSUGI_GRPC_PORT",
                    "0"),
                script);

    assertThat(result.exitCode()).as(result.output()).isZero();
    // The JVM reports the options that the tests give it.
    var outputs = result.output().replaceAll("NOTE: Picked up .*", "").split(END_OF_STEP, -1);
    for (int i = 0; i < steps.size(); i++) {
      assertThat(collapseWhitespace(outputs[i]))
          .as(steps.get(i).commands())
          .containsPattern(toPattern(steps.get(i).output()));
    }
  }

  private static String toPattern(String shownOutput) {
    return Arrays.stream(VARIABLE.split(collapseWhitespace(shownOutput), -1))
        .map(literal -> Pattern.quote(literal.strip()))
        .collect(joining(".*?"));
  }

  private static String collapseWhitespace(String text) {
    return text.replaceAll("\\s+", " ");
  }

  private static List<String> findFreePorts() throws IOException {
    var loopback = InetAddress.getLoopbackAddress();
    try (var rest = new ServerSocket(0, 1, loopback);
        var s3 = new ServerSocket(0, 1, loopback)) {
      return List.of(Integer.toString(rest.getLocalPort()), Integer.toString(s3.getLocalPort()));
    }
  }
}
