package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// A round of [CrashPointsIT] that moves two folders, which are a page each, in a bucket of its
/// own. The move must finish by itself, count each object once, and report only the real conflict.
final class MoveCrashWorkload implements CrashRound {
  private static final List<String> MOVED = List.of("a/large", "a/small", "b/large", "b/small");

  private final RunningNode node;
  private final String bucket;
  private final ExpectedObjects expected;
  private boolean started;

  MoveCrashWorkload(int round, RunningNode node) {
    this.node = node;
    bucket = "moving-" + round;
    expected = new ExpectedObjects(bucket);
  }

  @Override
  public void prepare(NodeS3Client store) throws Exception {
    node.rest()
        .put("/api/v1/buckets/" + bucket, "{\"layout\":{\"k\":2,\"m\":1},\"soft_delete\":\"off\"}");
    for (var key : MOVED) {
      var content = new Content(key.hashCode(), List.of(key.endsWith("large") ? 300_000 : 2_000));
      expected.put(store, key, content);
      expected.recordAcknowledged(key, Content.NONE);
      expected.recordAcknowledged("new/" + key, content);
    }
    expected.put(store, "a/taken", new Content(1, List.of(10)));
    expected.put(store, "new/a/taken", new Content(2, List.of(10)));
  }

  @Override
  public void run(RunningNode armed) throws Exception {
    started = true;
    try {
      armed
          .rest()
          .post(
              "/api/v1/buckets/" + bucket + "/moves",
              "{\"source\":\"\",\"names\":[\"a/\",\"b/\"],\"target\":\"new\"}");
    } catch (IOException e) {
      // The node crashed before responding; the caller verifies the exit code.
    }
  }

  @Override
  public boolean hasStarted() {
    return started;
  }

  @Override
  public void resume(RunningNode restarted) throws Exception {
    var database = new NodeDatabase(restarted.data());
    var id =
        database.query("SELECT id FROM object_move WHERE bucket = '" + bucket + "'").getFirst();
    var move =
        await("the end of the move")
            .atMost(Duration.ofMinutes(2))
            .until(
                () -> restarted.rest().get("/api/v1/buckets/" + bucket + "/moves/" + id),
                state -> !state.path("state").asText().equals("running"));
    assertThat(move.path("moved").asInt()).as("%s", move).isEqualTo(MOVED.size());
    assertThat(move.path("left_objects").findValuesAsText("key")).containsExactly("a/taken");
    try (var store = new NodeS3Client(restarted.s3Url())) {
      assertThat(expected.findMismatches(store)).isEmpty();
    }
  }

  @Override
  public void cleanUp(NodeS3Client store) {
    expected.presentKeys().forEach(key -> expected.delete(store, key));
    store.client().deleteBucket(request -> request.bucket(bucket));
  }
}
