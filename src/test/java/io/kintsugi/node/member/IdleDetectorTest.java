package io.kintsugi.node.member;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.ActivityReported;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.testing.IdleFixture;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestBusClient;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/// Tests when a node counts as idle.
class IdleDetectorTest {
  private final List<Boolean> announced = new CopyOnWriteArrayList<>();

  private void start(TestBusClient client, SimulatedTime time) {
    client.create(() -> {
      new IdleDetector(time, Runnable::run, ofMinutes(2)).start();
      return time.bus()
          .subscribe(MemberContract.IDLE_CHANGED, state -> announced.add(state.idle()));
    });
  }

  @Test
  void nodeIsIdleFromTwoMinutesAfterOneActivityUntilTheNext() {
    try (var node = new IdleFixture()) {
      start(node.client, node.time);
      for (int i = 0; i < 5; i++) {
        node.advance(ofSeconds(119));
        node.publish(MemberContract.ACTIVITY_REPORTED, new ActivityReported());
      }
      assertThat(announced).isEmpty();
      node.advance(ofHours(1));
      node.publish(MemberContract.ACTIVITY_REPORTED, new ActivityReported());
      node.advance(ofMinutes(2));
      await().untilAsserted(() -> assertThat(announced).containsExactly(true, false, true));
    }
  }

  @Test
  void clusterMemberIsNeverIdle() {
    try (var cluster = new InProcessCluster()) {
      var client = TestBusClient.deploy(cluster.addNode("node-1"));
      var time = new SimulatedTime(client.env());
      start(client, time);
      client.create(() -> {
        time.advance(ofHours(1));
        // Arrives after any announcement.
        time.bus().publish(MemberContract.IDLE_CHANGED, new MemberContract.IdleState(false));
        return true;
      });
      await().until(() -> announced.contains(false));
      assertThat(announced).containsExactly(false);
    }
  }
}
