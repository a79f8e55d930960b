package io.kintsugi.monitoring.analytics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingest;
import io.kintsugi.contract.analytics.AnalyticsContract.ListWorkers;
import io.kintsugi.contract.analytics.AnalyticsContract.RemoveWorker;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.analytics.AnalyticsContract.Summary;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the storage and replication of workers through the bus (E1, E2, E6).
class AnalyticsWorkerVerticleTest {
  private static final List<String> KEYS = IntStream.range(0, 16).mapToObj(i -> "key" + i).toList();
  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  @TempDir private Path directory;
  private final InProcessCluster cluster = new InProcessCluster();
  private Vertx vertx;
  private TestBusClient client;

  @BeforeEach
  void startControl() {
    vertx = cluster.addNode("control");
    vertx.deployVerticle(TestVerticles.control("control", directory.resolve("founder"))).await();
    client = TestBusClient.deploy(vertx);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private String deployWorker(Vertx node, String id, JsonObject config) {
    return node.deployVerticle(TestVerticles.worker("worker-" + id, directory.resolve(id), config))
        .await();
  }

  private List<WorkerStatus> workers() {
    return client.request(AnalyticsContract.LIST_WORKERS, new ListWorkers()).live();
  }

  private void awaitWorkers(int count, Predicate<ReplicaStatus> condition) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(workers())
                .hasSize(count)
                .allSatisfy(worker ->
                    assertThat(worker.replicas())
                        .hasSize(AnalyticsContract.PARTITIONS)
                        .allMatch(condition)));
  }

  private void ingest(int batch) {
    var samples =
        KEYS.stream().map(key -> new Sample(key, batch, batch * 1_000L, Map.of())).toList();
    client.request(AnalyticsContract.INGEST, new Ingest("batch-" + batch, samples));
  }

  private static AggregateQuery query(@Nullable String key, long toMillis) {
    return new AggregateQuery(
        SampleFilter.of(key, 0, toMillis, Map.of()), List.of(), 0, 0, key != null);
  }

  private Summary summary(@Nullable String key, long toMillis) {
    return client
        .request(AnalyticsContract.AGGREGATE, query(key, toMillis))
        .aggregates()
        .total()
        .summary();
  }

  private void awaitCount(long expected) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var result = client.request(AnalyticsContract.AGGREGATE, query(null, Long.MAX_VALUE));
          assertThat(result.partial()).isFalse();
          assertThat(result.aggregates().total().summary().count()).isEqualTo(expected);
        });
  }

  @Test
  void restartsReplayOnceAndRollUpsKeepResults() throws IOException {
    var node = cluster.addNode("worker-1");
    var deployment = deployWorker(node, "1", JsonObject.of("snapshotEntries", 7));
    awaitWorkers(1, ReplicaStatus::leads);
    IntStream.rangeClosed(1, 10).forEach(this::ingest);
    var before = summary("key0", Long.MAX_VALUE);
    assertThat(before).isEqualTo(new Summary(10, 55, 1, 10, 5, 10, 10));
    assertThat(summary("key0", 1).count()).isZero();
    var infinite = new Sample("key0", Double.POSITIVE_INFINITY, 0, Map.of());
    assertThatThrownBy(() ->
            client.request(AnalyticsContract.INGEST, new Ingest("infinite", List.of(infinite))))
        .hasMessageContaining("not finite");

    node.undeploy(deployment).await();
    deployment =
        deployWorker(
            node, "1", JsonObject.of("reserveBytes", Long.MAX_VALUE, "snapshotEntries", 1));
    awaitCount(160);
    assertThatThrownBy(() -> ingest(11))
        .isInstanceOfSatisfying(
            KintsugiException.class, e -> assertThat(e.detail("reason")).isEqualTo("disk_full"));
    assertThat(workers().getFirst().replicas())
        .as("a full disk gets no new snapshot")
        .allMatch(replica -> replica.snapshotIndex() < 10);

    // The snapshot and the log restore a lost database.
    node.undeploy(deployment).await();
    Files.delete(directory.resolve("1/samples.duckdb"));
    var rollUp =
        JsonObject.of("rollUpMillis", 1_000, "rawRetentionMillis", 0, "minuteRetentionMillis", 0);
    deployment = deployWorker(node, "1", rollUp);
    awaitCount(160);
    // A roll-up has the time of the start of its hour.
    await().atMost(TIMEOUT).untilAsserted(() -> assertThat(summary("key0", 1)).isEqualTo(before));
    ingest(10);
    awaitCount(160);

    node.undeploy(deployment).await();
    deployWorker(node, "1", JsonObject.of("rollUpMillis", 1_000));
    awaitCount(160);
    ingest(12);
    awaitCount(176);

    // Nothing was deleted while the policy was unreadable. Its period covers every resolution.
    var policy = new RetentionPolicy(1, List.of(), 1_000, 1_000, 1_000, 1_000, null);
    VertxEnvironment.of(node, TestVerticles.PROCESS)
        .bus()
        .handle(RetentionContract.GET_RETENTION_POLICY, _ -> Future.succeededFuture(policy));
    awaitCount(0);
  }

  @Test
  @Tag("slow")
  void singleWorkerRepairsDamagedFiles() throws IOException {
    var node = Vertx.vertx();
    try {
      node.deployVerticle(TestVerticles.control("worker-1", null)).await();
      client = TestBusClient.deploy(node);
      var config = JsonObject.of("reopenDelayMillis", 0);
      var deployment = deployWorker(node, "1", config);
      awaitWorkers(1, ReplicaStatus::leads);
      ingest(1);

      node.undeploy(deployment).await();
      Files.writeString(directory.resolve("1/samples.duckdb"), "");
      // An entry of two bytes with a wrong checksum.
      damageRaftFiles("log_inprogress", "\2\10\1torn", StandardOpenOption.APPEND);
      deployment = deployWorker(node, "1", config);
      await()
          .atMost(TIMEOUT)
          .until(() -> Files.exists(directory.resolve("1/samples.duckdb.damaged")));
      awaitCount(16);
      assertThat(directory.resolve("1/raft.damaged")).doesNotExist();

      node.undeploy(deployment).await();
      damageRaftFiles("raft-meta", "", StandardOpenOption.TRUNCATE_EXISTING);
      deployWorker(node, "1", config);
      await().atMost(TIMEOUT).until(() -> Files.exists(directory.resolve("1/raft.damaged")));
      awaitCount(0);
      ingest(2);
      awaitCount(16);
    } finally {
      node.close().await();
    }
  }

  private void damageRaftFiles(String prefix, String text, StandardOpenOption mode)
      throws IOException {
    try (var files = Files.walk(directory.resolve("1/raft"))) {
      var matching = files.filter(file -> file.toFile().getName().startsWith(prefix)).toList();
      assertThat(matching).isNotEmpty();
      for (var file : matching) {
        Files.writeString(file, text, mode);
      }
    }
  }

  @Test
  @Tag("long")
  void followerWithFullDiskStopsReplicatingAndCatchesUp() {
    deployWorker(cluster.addNode("worker-1"), "1", new JsonObject());
    awaitWorkers(1, ReplicaStatus::leads);
    deployWorker(cluster.addNode("worker-2"), "2", new JsonObject());
    var node = cluster.addNode("worker-3");
    var deployment = deployWorker(node, "3", new JsonObject());
    awaitWorkers(3, replica -> replica.members().size() == 3 && replica.settled());
    node.undeploy(deployment).await();
    // This worker's log is now behind, so it cannot become a leader.
    await().atMost(TIMEOUT).ignoreExceptions().untilAsserted(() -> ingest(1));

    deployment = deployWorker(node, "3", JsonObject.of("reserveBytes", Long.MAX_VALUE));
    await()
        .atMost(TIMEOUT)
        .until(() -> workers().size() == 3 && workers().getLast().problem() != null);
    var before = lastLogIndexes(workers().getLast());
    ingest(2);
    await()
        .during(Duration.ofSeconds(3))
        .atMost(TIMEOUT)
        .until(() -> lastLogIndexes(workers().getLast()).equals(before));

    node.undeploy(deployment).await();
    deployWorker(node, "3", new JsonObject());
    await()
        .atMost(TIMEOUT)
        .until(
            () -> lastLogIndexes(workers().getLast()).equals(lastLogIndexes(workers().getFirst())));
    awaitCount(32);
  }

  private static List<Long> lastLogIndexes(WorkerStatus worker) {
    return worker.replicas().stream().map(ReplicaStatus::lastLogIndex).toList();
  }

  @Test
  @Tag("slow")
  void workerAddedAfterSnapshotTakesOverFromRemovedWorker() {
    deployWorker(cluster.addNode("worker-1"), "1", JsonObject.of("snapshotEntries", 5));
    awaitWorkers(1, ReplicaStatus::leads);
    IntStream.rangeClosed(1, 8).forEach(this::ingest);
    awaitWorkers(1, replica -> replica.snapshotIndex() > 0);

    // This worker takes no snapshots itself, so those it reports came from the leader.
    deployWorker(cluster.addNode("worker-2"), "2", new JsonObject());
    awaitWorkers(2, replica -> replica.members().size() == 2 && replica.snapshotIndex() > 0);
    ingest(9);
    client.request(AnalyticsContract.REMOVE_WORKER, new RemoveWorker("1"));

    awaitWorkers(1, replica -> replica.members().size() == 1 && replica.leads());
    assertThat(workers().getFirst().id()).isEqualTo("2");
    ingest(3);
    ingest(10);
    awaitCount(160);
  }
}
