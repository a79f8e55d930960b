package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.e2e.support.SmallDisks;
import io.kintsugi.storage.driver.SshServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Puts several origins on each of some real file systems and on an SFTP server. Then destroys as
/// many of them as the verdict says are survivable, and reads every object.
@ExtendWith(NodeLogs.class)
class FailureDomainIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final long DISK_BYTES = 200 << 20;
  private static final int OBJECTS = 12;
  private static final Pattern CLAIM = Pattern.compile("survives the loss of (\\d+) more");

  /// Stands for the SFTP server among the disks, which are numbered from 1.
  private static final int SERVER = 0;

  @TempDir private Path temp;
  private final StringBuilder config = new StringBuilder();

  static LongStream seeds() {
    return LongStream.range(0, Boolean.getBoolean("kintsugi.long") ? 8 : 1);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void objectsSurviveAsManyLossesAsTheVerdictSays(long seed) throws Exception {
    var random = new Random(seed);
    int diskCount = random.nextInt(3, 7);
    try (var disks = SmallDisks.mount(temp.resolve("disks"), diskCount, DISK_BYTES);
        var ssh = SshServer.start(temp.resolve("ssh"))) {
      for (int disk = 1; disk <= diskCount; disk++) {
        addDirectories(disks, disk, random.nextInt(1, 4), random.nextInt(1, 3));
      }
      // Two names of one server.
      addFolders(ssh, "127.0.0.1", "127.1");
      try (var node = start(disks, List.of())) {
        var buckets = new ArrayList<>(List.of("auto"));
        node.rest().put("/api/v1/buckets/auto", "{}");
        if (seed % 2 == 1) {
          buckets.add("fixed");
          node.rest()
              .put("/api/v1/buckets/fixed", layout(random.nextInt(1, 8), random.nextInt(1, 4)));
        }
        fill(node, buckets);
        node.rest().awaitFullRedundancy();
        int claimed = awaitClaim(node, seed % 2 == 1 ? 1 : 2);
        assertThat(node.rest().get("/api/v1/durability").path("shared_devices").toString())
            .contains("box-0, box-1 share the server");
        var hardware = node.rest().get("/api/v1/origins").findValuesAsText("hardware");

        var victims = new ArrayList<>(IntStream.rangeClosed(SERVER, diskCount).boxed().toList());
        Collections.shuffle(victims, random);
        node.terminate();
        for (int victim : victims.subList(0, claimed)) {
          if (victim == SERVER) {
            ssh.kill();
          } else {
            disks.swap(victim);
          }
        }
        node.restart();

        assertReadable(node, buckets);
        assertThat(node.rest().get("/api/v1/origins").findValuesAsText("hardware"))
            .as("lost origins keep their failure domains")
            .isEqualTo(hardware);
      }
    }
  }

  @Test
  @Tag("long")
  void dataThatWasPlacedByDirectoryIsSpreadAgain() throws Exception {
    try (var disks = SmallDisks.mount(temp.resolve("disks"), 2, DISK_BYTES)) {
      // The priority puts both copies of the mirror on the first disk.
      addDirectories(disks, 1, 3, 1);
      addDirectories(disks, 2, 2, 2);
      try (var node = start(disks, List.of(SimulatedHardware.JVM_OPTION))) {
        var buckets = List.of("auto", "mirror");
        node.rest().put("/api/v1/buckets/auto", "{}");
        node.rest().put("/api/v1/buckets/mirror", layout(1, 1));
        fill(node, buckets);
        node.rest().awaitFullRedundancy();
        node.terminate();
        node.restart();

        await()
            .atMost(TIMEOUT)
            .untilAsserted(() ->
                assertThat(safety(node).findValuesAsText("code")).contains("objects-concentrated"));
        assertThat(safety(node).path("detail").asText()).isEmpty();
        var automatic = "{\"layout\": \"auto\"}";
        assertThat(node.rest().expectError("PUT", "/api/v1/buckets/auto", automatic, 409))
            .contains("extra-space", "(3+2) survives no loss, but could survive 1 as 1+1");

        node.rest().put("/api/v1/buckets/auto?accept_risk=extra-space", automatic);
        assertThat(awaitClaim(node, 1)).isOne();
        node.terminate();
        disks.swap(1);
        node.restart();

        assertReadable(node, buckets);
      }
    }
  }

  @Test
  @Tag("long")
  void clusterOnOneDiskWorksButIsNotCalledSafe() throws Exception {
    try (var cluster =
        new RunningCluster(temp)
            .withJvmOptions(List.of(SimulatedHardware.OFF))
            .start(2, "n1", "n2")) {
      cluster.awaitOriginsUp(4);
      var node = cluster.node("n1");
      node.rest().put("/api/v1/buckets/auto", "{}");
      fill(node, List.of("auto"));

      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(safety(node).findValuesAsText("code"))
                  .contains("shared-device")
                  .doesNotContain("objects-concentrated"));
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(node.rest().get("/status/health").path("machine_loss").toString())
                  .contains("One machine holds node n1, node n2."));
      assertReadable(cluster.node("n2"), List.of("auto"));
    }
  }

  private void addDirectories(SmallDisks disks, int disk, int count, int priority)
      throws IOException {
    for (int i = 0; i < count; i++) {
      Files.createDirectory(disks.hostPath(disk).resolve("d" + i));
      config.append(
          "[[origins]]\nid = 'disk-%d-%d'\npath = '%s'\npriority = %d\n"
              .formatted(disk, i, disks.mountPoint(disk).resolve("d" + i), priority));
    }
  }

  private void addFolders(SshServer ssh, String... hosts) throws IOException {
    var knownHost = Files.readString(ssh.file("known_hosts"));
    for (int i = 0; i < hosts.length; i++) {
      config.append(
          """
          [[origins]]
          id = 'box-%d'
          kind = 'sftp'
          host = '%s'
          port = %d
          user = '%s'
          path = '%s'
          key_file = '%s'
          known_hosts = '%s'
          """
              .formatted(
                  i,
                  hosts[i],
                  ssh.port(),
                  SshServer.USER,
                  Files.createDirectory(ssh.data().resolve("f" + i)),
                  ssh.file("user"),
                  Files.writeString(
                      temp.resolve("hosts" + i), knownHost.replace("127.0.0.1", hosts[i]))));
    }
  }

  private RunningNode start(SmallDisks disks, List<String> jvmOptions) throws IOException {
    var data = Files.createDirectories(temp.resolve("data"));
    Files.writeString(data.resolve("kintsugi.toml"), config);
    var node = RunningNode.start(data, disks.commandPrefix(data), jvmOptions);
    new OutageSimulator(node).awaitHealthy();
    return node;
  }

  private static String layout(int k, int m) {
    return "{\"layout\": {\"k\": %d, \"m\": %d}}".formatted(k, m);
  }

  /// Every other object is small enough for a pack.
  private static byte[] content(int index) {
    return NodeS3Client.randomBytes(index, index % 2 == 0 ? 400_000 : 5_000);
  }

  private static void fill(RunningNode node, List<String> buckets) {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : buckets) {
        IntStream.range(0, OBJECTS).forEach(i -> store.put(bucket, "o" + i, content(i)));
      }
    }
  }

  private static void assertReadable(RunningNode node, List<String> buckets) {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : buckets) {
        for (int i = 0; i < OBJECTS; i++) {
          assertThat(store.get(bucket, "o" + i)).as("%s/o%d", bucket, i).isEqualTo(content(i));
        }
      }
    }
  }

  private static JsonNode safety(RunningNode node) throws Exception {
    return node.rest().get("/status/health").path("safety");
  }

  /// Returns the number of losses that the verdict promises, once it is at least `least`.
  private static int awaitClaim(RunningNode node, int least) {
    return await("the verdict")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(300))
        .until(
            () -> {
              var claim = CLAIM.matcher(safety(node).path("detail").asText());
              return claim.find() ? Integer.parseInt(claim.group(1)) : 0;
            },
            losses -> losses >= least);
  }
}
