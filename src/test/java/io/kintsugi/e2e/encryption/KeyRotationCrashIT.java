package io.kintsugi.e2e.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RotationClient;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Kills a node at each step of a rotation while a client writes. One disk misses a whole rotation.
/// In the end, the data directory is lost and the store is recovered with the last key alone.
@ExtendWith(NodeLogs.class)
@Tag("long")
class KeyRotationCrashIT {
  private static final String BUCKET = "rotated";

  /// Each is the next hit in the order of the steps: rotate, confirm, activate, start and end of
  /// the retirement.
  private static final List<String> CRASHES =
      List.of(
          "keys.swapped:1",
          "keys.spare.written:2",
          "keys.swapped:1",
          "keys.stored:1",
          "keys.swapped:1",
          "keys.swapped:1",
          "keys.swapped:1");

  @TempDir private Path temp;
  private final ExpectedObjects expected = new ExpectedObjects(BUCKET);

  @Test
  void storeOpensWithAKeyThatTheOperatorHasAfterACrashAtAnyStep() throws Exception {
    var data = temp.resolve("data");
    var disks = Stream.of("a", "b", "c", "d", "e").map(temp::resolve).toList();
    var config = new StringBuilder("[gc]\ngrace = '1s'\n");
    for (var disk : disks) {
      config.append(
          "[[origins]]\nid = '%s'\npath = '%s'\nencrypt_at_rest = %s\n"
              .formatted(disk.getFileName(), Files.createDirectory(disk), !disk.endsWith("a")));
    }
    var flags =
        new String[] {
          "--config", Files.writeString(temp.resolve("kintsugi.toml"), config).toString()
        };
    var copy = temp.resolve("copy.key");
    var firstKey = temp.resolve("first.key");
    try (var node = RunningNode.start(data, flags)) {
      node.rest().put("/api/v1/buckets/" + BUCKET, "{\"layout\":{\"k\":2,\"m\":2}}");
      Files.copy(Files.copy(data.resolve("cluster.key"), firstKey), copy);
      var rotation = new RotationClient(node);
      for (var point : CRASHES) {
        node.killJvm();
        if (node.restartWithCrashPoint(point)) {
          underLoad(node, () -> advance(rotation, firstKey, copy));
        }
        assertThat(node.awaitExit(Duration.ofSeconds(30))).as("reached " + point).isTrue();
        var listing =
            Stream.concat(
                Stream.of("extract", "--list", "--key-file", copy.toString()),
                disks.stream().map(Path::toString));
        var result = CliResult.run(Map.of(), listing.toArray(String[]::new));
        assertThat(result.code()).as("after %s: %s", point, result).isZero();
      }
      node.restart();
      assertThat(node.rest().get(RotationClient.PATH).path("old_generations").asInt()).isZero();

      node.terminate();
      var away = Files.move(disks.getLast(), temp.resolve("away"));
      node.restart();
      assertThat(rotation.confirm(rotation.rotate(copy)).out())
          .contains("are back and have the new one: e.");
      underLoad(node, () -> rotation.run("retire"));
      rotation.awaitState(state ->
          assertThat(state.at("/retirement/waiting_for").asText())
              .matches(".*(origin e|garbage).*"));
      node.killJvmAndPostgres();
      Files.move(away, disks.getLast());
    }
    OwnerOnlyFiles.deleteRecursively(data);

    assertThat(recover(data, firstKey, disks).lines().toString())
        .contains("replaced by a rotation");
    var recovery = recover(data, copy, disks.reversed());
    assertThat(recovery.exitCode()).as("%s", recovery.lines()).isZero();
    // Nothing in the configuration says any longer that the disks are encrypted.
    Files.writeString(Path.of(flags[1]), config.toString().replaceAll("encrypt_at_rest.*", ""));
    try (var node = RunningNode.start(data, flags)) {
      new RotationClient(node).awaitRetired();
      node.terminate();
      OwnerOnlyFiles.deleteRecursively(disks.get(1));
      Files.createDirectory(disks.get(1));
      node.restart();
      assertThat(node.rest().post("/api/v1/origins/b/replace", "").path("encrypted").asBoolean())
          .isTrue();
      try (var store = new NodeS3Client(node.s3Url())) {
        assertThat(expected.findMismatches(store)).isEmpty();
      }
    }
  }

  /// Takes the steps that are left.
  private static void advance(RotationClient rotation, Path firstKey, Path copy) throws Exception {
    if (Files.mismatch(rotation.node().data().resolve("cluster.key"), firstKey) == -1) {
      rotation.confirm(rotation.rotate(copy));
    }
    rotation.run("retire");
    rotation.awaitRetired();
  }

  /// Returns when the steps end, or fail because the node has crashed.
  private void underLoad(RunningNode node, ThrowingRunnable steps) throws Exception {
    var stop = new AtomicBoolean();
    try (var store = new NodeS3Client(node.s3Url());
        var threads = Executors.newSingleThreadExecutor()) {
      threads.execute(() -> {
        for (int i = 0; !stop.get() && node.isAlive(); i++) {
          try {
            expected.put(
                store,
                "key-" + i % 20,
                new Content(System.nanoTime(), List.of(i % 2 == 0 ? 900 : 200_000)));
            Thread.sleep(50);
          } catch (RuntimeException | InterruptedException _) {
            // The outcome is recorded as unknown.
          }
        }
      });
      try {
        steps.run();
      } catch (Throwable e) {
        assertThat(node.awaitExit(Duration.ofSeconds(5))).as("%s", e).isTrue();
      } finally {
        stop.set(true);
      }
    }
  }

  private static RunningNode.ExitResult recover(Path data, Path key, List<Path> disks)
      throws Exception {
    var flags =
        Stream.concat(Stream.of("--key-file", key.toString()), disks.stream().map(Path::toString));
    return RunningNode.recover(data, flags.toList());
  }
}
