package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SlowLineProxy;
import io.kintsugi.storage.driver.SshServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Uploads to an S3, an SFTP and an SMB origin, each behind a slow, delayed line that drops its
/// connections. Run by `bin/torture slow-line`.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
class SlowLineScenario {
  private static final long BYTES_PER_SECOND = Long.getLong("kintsugi.line.kbits", 1_000) * 125;
  private static final Duration DELAY = Duration.ofMillis(125);
  private static final String BUCKET = "files";
  private static final int SMALL_OBJECTS = 50;
  private static final int SMALL_BYTES = 100_000;

  /// At 1 Mbit/s, the first takes longer than the timeouts.
  private static final List<Integer> LARGE_BYTES =
      List.of(4_500_000, 1_500_000, 1_500_000, 1_500_000);

  /// Once a minute at 1 Mbit/s.
  private static final Duration DROP_INTERVAL = Duration.ofSeconds(7_500_000 / BYTES_PER_SECOND);

  @TempDir private Path temp;

  @Test
  void uploadsConvergeWithLittleWasteAndNoFalseAlarm() throws Exception {
    try (var minio = ExternalS3Server.startMinio(directory("s3"));
        var ssh = SshServer.start(directory("ssh"));
        var samba = SambaServer.start(directory("smb"));
        var cloud = new SlowLineProxy(minio.port(), BYTES_PER_SECOND, DELAY);
        var box = new SlowLineProxy(ssh.port(), BYTES_PER_SECOND, DELAY);
        var nas = new SlowLineProxy(samba.port(), BYTES_PER_SECOND, DELAY);
        var node =
            RunningNode.start(
                directory("data"), "--config", writeConfig(ssh, samba, cloud, box, nas))) {
      var lines = Map.of("cloud", cloud, "box", box, "nas", nas);
      new OutageSimulator(node).awaitHealthy();
      var rest = node.rest();
      rest.put("/api/v1/buckets/" + BUCKET, "{\"layout\": {\"k\": 1, \"m\": 4}}");
      rest.put("/admin/policy/heal", "{\"auto_heal_enabled\": false}");
      long storedBytes = putObjects(node);
      rest.put("/admin/policy/heal", "{\"auto_heal_enabled\": true}");

      long startNanos = System.nanoTime();
      var drops = new AtomicInteger();
      var alarms = new TreeSet<String>();
      await("the uploads")
          .atMost(DROP_INTERVAL.multipliedBy(8))
          .pollInterval(Duration.ofSeconds(1))
          .until(() -> {
            if (System.nanoTime() - startNanos > DROP_INTERVAL.toNanos() * (drops.get() + 1)) {
              drops.incrementAndGet();
              lines.values().forEach(SlowLineProxy::dropConnections);
            }
            alarms.addAll(findAlarms(rest, lines.keySet()));
            return rest.get("/api/v1/durability").at("/upload_backlog/shards").asInt(-1) == 0;
          });

      long seconds = Duration.ofNanos(System.nanoTime() - startNanos).toSeconds();
      lines.forEach((id, line) ->
          System.out.printf(
              "%s: stored %d bytes, sent %d, in %d s with %d drops%n",
              id, storedBytes, line.sentBytes(), seconds, drops.get()));
      assertThat(alarms).isEmpty();
      assertThat(drops).hasPositiveValue();
      lines.forEach((id, line) ->
          assertThat(line.sentBytes()).as(id).isBetween(storedBytes, storedBytes * 3 / 2));
      rest.awaitFullRedundancy();
    }
  }

  private static long putObjects(RunningNode node) {
    var sizes = new ArrayList<>(LARGE_BYTES);
    sizes.addAll(Collections.nCopies(SMALL_OBJECTS, SMALL_BYTES));
    try (var store = node.openClient()) {
      for (int i = 0; i < sizes.size(); i++) {
        store.put(BUCKET, "object-" + i, NodeS3Client.randomBytes(i, sizes.get(i)));
      }
    }
    return sizes.stream().mapToLong(Integer::longValue).sum();
  }

  /// Returns the origins that are not healthy, and the alerts about origins, heals and jobs.
  private static List<String> findAlarms(NodeRestClient rest, Set<String> originIds)
      throws Exception {
    var alarms = new ArrayList<String>();
    for (var id : originIds) {
      var origin = rest.get("/api/v1/origins/" + id);
      if (!origin.path("health").asText().equals("healthy")) {
        alarms.add(id + ": " + origin.path("reason").asText());
      }
    }
    for (var alert : rest.get("/api/v1/monitoring/alerts").path("alerts")) {
      var rule = alert.path("rule").asText();
      if (rule.matches(".*(Origin(Down|Stalled|Degraded)|Heal|Job|Journal|Objects|Data).*")) {
        alarms.add(rule);
      }
    }
    return alarms;
  }

  private String writeConfig(
      SshServer ssh, SambaServer samba, SlowLineProxy cloud, SlowLineProxy box, SlowLineProxy nas)
      throws Exception {
    Files.createDirectory(ssh.data().resolve("pool"));
    Files.createDirectory(samba.data().resolve("pool"));
    var knownHosts =
        Files.readString(ssh.file("known_hosts")).replace("]:" + ssh.port(), "]:" + box.port());
    var config =
        """
        [[origins]]
        id = "a"
        path = "%s"

        [[origins]]
        id = "b"
        path = "%s"

        [[origins]]
        id = "cloud"
        kind = "s3"
        endpoint = "http://127.0.0.1:%d"
        bucket = "%s"
        prefix = "pool"
        access_key_file = "%s"
        secret_key_file = "%s"

        [[origins]]
        id = "box"
        kind = "sftp"
        host = "127.0.0.1"
        port = %d
        user = "%s"
        path = "%s"
        key_file = "%s"
        known_hosts = "%s"

        [[origins]]
        id = "nas"
        kind = "smb"
        remote = true
        host = "127.0.0.1"
        port = %d
        share = "data"
        path = "pool"
        user = "%s"
        password_file = "%s"
        """
            .formatted(
                temp.resolve("data/origins/a"),
                temp.resolve("data/origins/b"),
                cloud.port(),
                ExternalS3Server.BUCKET,
                Files.writeString(temp.resolve("access"), ExternalS3Server.ACCESS_KEY),
                Files.writeString(temp.resolve("secret"), ExternalS3Server.SECRET_KEY),
                box.port(),
                SshServer.USER,
                ssh.data().resolve("pool"),
                ssh.file("user"),
                Files.writeString(temp.resolve("known_hosts"), knownHosts),
                nas.port(),
                SshServer.USER,
                Files.writeString(temp.resolve("password"), SambaServer.PASSWORD));
    return Files.writeString(temp.resolve("kintsugi.toml"), config).toString();
  }

  private Path directory(String name) throws Exception {
    return Files.createDirectories(temp.resolve(name));
  }
}
