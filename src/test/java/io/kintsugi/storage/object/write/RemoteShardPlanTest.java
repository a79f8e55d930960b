package io.kintsugi.storage.object.write;

import static io.kintsugi.contract.model.bucket.RemoteWriteMode.DEFER;
import static io.kintsugi.contract.model.bucket.RemoteWriteMode.DEFER_WITHOUT_SPARE;
import static io.kintsugi.contract.model.bucket.RemoteWriteMode.WAIT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.bucket.RemoteWriteMode;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Tests which remote shards a write defers.
class RemoteShardPlanTest {
  /// An origin is remote if its id starts with `cloud`, and may be followed by `@group`.
  private static RemoteShardPlan plan(RemoteWriteMode mode, int k, int minShards, String pool) {
    var origins =
        Stream.of(pool.split(" ", -1))
            .map(word -> word.split("@", -1))
            .map(
                p -> new OriginRef(p[0], "1", p.length > 1 ? p[1] : null, p[0].startsWith("cloud")))
            .toList();
    var geometry = new ErasureGeometry(k, origins.size() - k);
    return RemoteShardPlan.undeferred(geometry, origins, Math.max(minShards, k + 1))
        .defer(geometry, mode, minShards);
  }

  @Test
  void defersOnlyWhatLeavesASpareShard() {
    assertThat(plan(DEFER, 2, 0, "a b c cloud").deferred()).containsExactly("cloud");
    assertThat(plan(DEFER, 2, 0, "a b cloud").deferred()).isEmpty();
    assertThat(plan(DEFER, 2, 0, "a b cloud1 cloud2").deferred()).containsExactly("cloud2");
    assertThat(plan(DEFER, 2, 0, "a b cloud1 cloud2").quorum()).isEqualTo(3);
  }

  @Test
  void givesUpTheSpareOnlyByChoiceAndOnlyIfItIsRemote() {
    var plan = plan(DEFER_WITHOUT_SPARE, 2, 0, "a b cloud");
    assertThat(plan.deferred()).containsExactly("cloud");
    assertThat(plan.quorum()).isEqualTo(2);
    assertThat(plan(DEFER_WITHOUT_SPARE, 2, 0, "a b c cloud").quorum()).isEqualTo(3);
  }

  @Test
  void keepsTheQuorumOfARestripeOrOfReplication() {
    assertThat(plan(DEFER_WITHOUT_SPARE, 1, 3, "a b cloud").deferred()).isEmpty();
  }

  @Test
  void waitsWithoutMakingTheRemoteOriginRequired() {
    var plan = plan(WAIT, 2, 0, "a b c cloud");
    assertThat(plan.deferred()).isEmpty();
    assertThat(plan.awaited()).containsExactly("cloud");
    assertThat(plan.quorum()).isEqualTo(3);
  }

  @Test
  void acknowledgedShardsSurviveTheLossOfANode() {
    assertThat(plan(DEFER_WITHOUT_SPARE, 2, 0, "a@1 b@1 c@2 cloud@c").deferred()).isEmpty();
    assertThat(plan(DEFER, 2, 0, "a@1 b@2 c@3 cloud@c").deferred()).containsExactly("cloud");
  }
}
