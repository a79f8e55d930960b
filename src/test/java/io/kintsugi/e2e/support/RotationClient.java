package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/// Takes the steps of a rotation of the cluster key, as an operator does.
public record RotationClient(RunningNode node) {
  public static final String PATH = "/admin/cluster-key";

  /// Starts a rotation and copies the new key to `copy`.
  public Path rotate(Path copy) throws Exception {
    var file = node.rest().post(PATH + "/rotate", "").at("/pending/file").asText();
    return Files.writeString(copy, Files.readString(Path.of(file)));
  }

  public CliResult confirm(Path copy) {
    return run("confirm", copy.toString());
  }

  public CliResult run(String... arguments) {
    var command = Stream.concat(Stream.of("cluster-key"), Stream.of(arguments));
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.toArray(String[]::new));
  }

  public void awaitState(Consumer<JsonNode> assertion) {
    await()
        .atMost(Duration.ofMinutes(3))
        .pollInterval(Duration.ofMillis(500))
        .untilAsserted(() -> assertion.accept(node.rest().get(PATH)));
  }

  /// Does not wait for the next garbage collection.
  public void awaitRetired() {
    await()
        .atMost(Duration.ofMinutes(3))
        .pollInterval(Duration.ofSeconds(1))
        .untilAsserted(() -> {
          var state = node.rest().get(PATH);
          if (state.at("/retirement/waiting_for").asText().contains("garbage")) {
            CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), "gc", "run");
          }
          assertThat(state.path("old_generations").asInt()).as("%s", state).isZero();
        });
  }
}
