package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.fault.CrashCase.Workload;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.core.ThrowingRunnable;

/// A round of [CrashPointsIT] that moves a bucket of its own to the storage class `cold`. The
/// bucket has packed, encrypted, shared and retained data. The move must finish by itself and
/// change nothing about an object but its class.
final class TransitionCrashWorkload implements CrashRound {
  private static final List<String> ORIGINS = List.of("cold-1", "cold-2", "cold-3");
  private static final String FIRST_ORIGIN = "/api/v1/origins/cold-1";
  private static final String HEAL_POLICY = "/admin/policy/heal";
  private static final String ACCEPT = "?accept_risk=weaker-class";
  private static final int LARGE = 300_000;

  private final Workload workload;
  private final RunningNode node;
  private final NodeDatabase database;
  private final String bucket;
  private final ExpectedObjects expected;
  private List<String> before = List.of();
  private boolean started;

  TransitionCrashWorkload(Workload workload, int round, RunningNode node) {
    this.workload = workload;
    this.node = node;
    database = new NodeDatabase(node.data());
    bucket = "tiered-" + round;
    expected = new ExpectedObjects(bucket);
  }

  @Override
  public void prepare(NodeS3Client store) throws Exception {
    if (database.query("SELECT name FROM storage_class").isEmpty()) {
      createClass();
    }
    node.rest()
        .put("/api/v1/buckets/" + bucket, "{\"layout\":{\"k\":3,\"m\":1},\"soft_delete\":\"1d\"}");
    for (var key : List.of("large", "original", "deleted", "small", "tiny", "last")) {
      int size = key.equals("small") ? 100_000 : key.equals("tiny") ? 3 : LARGE;
      expected.put(store, key, new Content(key.hashCode(), List.of(size)));
    }
    expected.copyEncrypting(store, "large", "encrypted");
    expected.copy(store, "original", "renamed");
    expected.delete(store, "original");
    expected.delete(store, "deleted");
    before = describeObjects(store);
  }

  private void createClass() throws Exception {
    for (var id : ORIGINS) {
      node.rest()
          .post(
              "/api/v1/origins",
              "{\"id\":\"%s\",\"kind\":\"local\",\"path\":\"%s\"}"
                  .formatted(id, node.data().resolve("origins").resolve(id)));
    }
    node.rest()
        .post(
            "/api/v1/storage-classes" + ACCEPT,
            "{\"name\":\"cold\",\"origins\":[\"%s\"],\"layout\":{\"k\":2,\"m\":1}}"
                .formatted(String.join("\",\"", ORIGINS)));
  }

  private List<String> describeObjects(NodeS3Client store) {
    return store.client().listObjectVersions(request -> request.bucket(bucket)).versions().stream()
        .map(version ->
            String.join(
                " ",
                version.key(),
                version.versionId(),
                version.eTag(),
                version.lastModified().toString()))
        .toList();
  }

  @Override
  public void run(RunningNode armed) throws Exception {
    started = true;
    var rest = armed.rest();
    try {
      if (workload == Workload.TRANSITION_BY_RULE) {
        rest.put(
            "/admin/policy/retention/buckets/" + bucket + ACCEPT,
            """
            {"rules": [{"id": "old", "prefix": "", "filter": {"larger_than": 1},
                        "transitions": [{"storage_class": "cold", "at": "2020-01-01T00:00:00Z"}]}]}
            """);
        rest.post("/admin/policy/retention/sweep", "{}");
      } else if (workload == Workload.TRANSITION_TO_FULL) {
        moveToFullClass(rest);
      } else {
        changeClass(rest);
      }
    } catch (IOException e) {
      // The node crashed before responding; the caller verifies the exit code.
    }
  }

  private void changeClass(NodeRestClient rest) throws Exception {
    rest.put("/api/v1/buckets/" + bucket + ACCEPT, "{\"storage_class\":\"cold\"}");
  }

  /// The small objects need only two of the origins, so two must be full.
  private void moveToFullClass(NodeRestClient rest) throws Exception {
    setCapacity(rest, 1);
    rest.put("/api/v1/buckets/" + bucket + ACCEPT + ",writes-stop", "{\"storage_class\":\"cold\"}");
    eventually(() ->
        assertThat(rest.get("/api/v1/tasks").path("tasks"))
            .filteredOn(task -> task.path("id").asText().equals("restripe/cold"))
            .map(task -> task.path("reason").asText())
            .singleElement()
            .asString()
            .contains("cold-1 is full"));
    assertThat(
            database.query(
                "SELECT task_id FROM heal_task JOIN pending_transition USING (write_id)"))
        .isEmpty();
    assertThat(querySegments("s.storage_class = 'cold'")).isEmpty();
    setCapacity(rest, 0);
  }

  private static void setCapacity(NodeRestClient rest, long bytes) throws Exception {
    for (var id : ORIGINS.subList(0, 2)) {
      rest.patch(
          "/api/v1/origins/" + id + "?accept_risk=writes-stop",
          "{\"capacity\":%d}".formatted(bytes));
    }
  }

  @Override
  public boolean hasStarted() {
    return started;
  }

  @Override
  public void damageAfterCrash(Path data) throws IOException {
    if (workload == Workload.TRANSITION_LOSING_DISK) {
      var root = data.resolve("origins").resolve(ORIGINS.getFirst());
      Files.move(root, data.resolve("lost-" + bucket));
      Files.createDirectory(root);
    }
  }

  @Override
  public void resume(RunningNode restarted) throws Exception {
    var rest = restarted.rest();
    switch (workload) {
      case TRANSITION_BY_RULE -> rest.post("/admin/policy/retention/sweep", "{}");
      case TRANSITION_TO_FULL -> setCapacity(rest, 0);
      case TRANSITION_LOSING_DISK -> replaceLostDisk(rest);
      default -> {}
    }
    awaitMoved();
    try (var store = new NodeS3Client(restarted.s3Url())) {
      assertThat(expected.findMismatches(store)).isEmpty();
      assertThat(describeObjects(store)).isEqualTo(before);
      assertThat(store.client().listObjectsV2(request -> request.bucket(bucket)).contents())
          .allMatch(object -> object.storageClassAsString().equals("cold"));
    }
  }

  /// The class has no spare origin, so the lost shards are rebuilt outside it at first.
  private void replaceLostDisk(NodeRestClient rest) throws Exception {
    var rebuildAfter = rest.get(HEAL_POLICY).path("rebuild_after");
    rest.put(HEAL_POLICY, "{\"rebuild_after\":\"1s\"}");
    eventually(() ->
        assertThat(querySegments("s.storage_class = 'cold' AND l.origin_id LIKE 'disk-%'"))
            .as("backfilled shards")
            .isNotEmpty());
    rest.post(FIRST_ORIGIN + "/replace", "");
    awaitMoved();
    rest.put(HEAL_POLICY, "{\"rebuild_after\":%s}".formatted(rebuildAfter));
  }

  /// A rule does not apply to data that is only retained.
  private void awaitMoved() {
    var visible = workload == Workload.TRANSITION_BY_RULE ? " AND v.key <> 'deleted'" : "";
    eventually(() -> {
      assertThat(
              querySegments(
                  "(s.storage_class <> 'cold' OR l.origin_id NOT LIKE 'cold-%')" + visible))
          .as("shards outside the class")
          .isEmpty();
      assertThat(database.query("SELECT write_id FROM pending_transition")).isEmpty();
    });
  }

  private List<String> querySegments(String condition) throws Exception {
    return database.query(
        """
        SELECT v.key || ' ' || l.origin_id FROM segment s JOIN location l USING (write_id)
          JOIN version v ON v.version_id = s.owner_id JOIN bucket b USING (bucket_id)
         WHERE s.live AND b.name = '%s' AND %s
        """
            .formatted(bucket, condition));
  }

  private static void eventually(ThrowingRunnable assertion) {
    await()
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofMillis(300))
        .untilAsserted(assertion);
  }

  @Override
  public void cleanUp(NodeS3Client store) {
    expected.presentKeys().forEach(key -> expected.delete(store, key));
  }
}
