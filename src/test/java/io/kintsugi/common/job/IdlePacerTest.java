package io.kintsugi.common.job;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.testing.IdleFixture;
import io.vertx.core.Future;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests how polls slow down on an idle node, and resume.
class IdlePacerTest {
  private final IdleFixture node = new IdleFixture();
  private final IdlePacer pacer = node.client.create(() -> new IdlePacer(node.time));
  private final AtomicInteger runs = new AtomicInteger();

  @AfterEach
  void close() {
    node.close();
  }

  @Test
  void idleNodePollsSlowlyButDoesNotStop() {
    node.client.create(() -> pacer.every(ofSeconds(2), runs::incrementAndGet));
    node.advance(ofMinutes(1));
    assertThat(runs).hasValue(30);
    node.setIdle(true);
    node.advance(ofHours(1));
    assertThat(runs).hasValue(30 + 120);
  }

  @Test
  void idlePollsThatStartedApartRunTogether() {
    var times = new TreeSet<Long>();
    node.setIdle(true);
    for (int period : new int[] {2, 7, 20}) {
      node.client.create(() -> pacer.every(ofSeconds(period), () -> times.add(node.time.nanos())));
      node.advance(ofSeconds(7));
    }
    node.advance(ofMinutes(2));
    times.clear();
    node.advance(ofMinutes(10));
    assertThat(times).hasSize(20);
  }

  @Test
  void activityRunsPostponedTaskAtOnceAndRestoresThePeriod() {
    node.client.create(() -> pacer.every(ofSeconds(2), runs::incrementAndGet));
    node.setIdle(true);
    node.advance(ofSeconds(29));
    assertThat(runs).hasValue(0);
    node.setIdle(false);
    assertThat(runs).hasValue(1);
    node.advance(ofSeconds(10));
    assertThat(runs).hasValue(6);
  }

  @Test
  void neitherIdlenessNorActivityRunsTaskEarly() {
    node.setIdle(true);
    node.client.create(() -> pacer.after(ofMinutes(5), runs::incrementAndGet));
    node.advance(ofMinutes(1));
    node.setIdle(false);
    node.setIdle(true);
    node.advance(ofSeconds(239));
    assertThat(runs).hasValue(0);
    node.advance(ofSeconds(1));
    assertThat(runs).hasValue(1);
  }

  @Test
  void postponedTaskCanBeCancelled() {
    node.setIdle(true);
    var timer = node.client.create(() -> pacer.every(ofSeconds(2), runs::incrementAndGet));
    node.advance(ofSeconds(10));
    node.client.create(timer::cancel);
    node.setIdle(false);
    node.advance(ofMinutes(5));
    assertThat(runs).hasValue(0);
  }

  @Test
  void jobStretchesItsPauseWhileIdle() {
    node.client.create(() ->
        new PeriodicJob(node.time, TaskKind.GC, () -> Future.succeededFuture(runs.addAndGet(1)))
            .firstAfter(ofMinutes(1))
            .pausing(() -> ofMinutes(1))
            .whenIdle(ofMinutes(10))
            .start());
    node.setIdle(true);
    node.advance(ofMinutes(65));
    assertThat(runs).hasValue(6);
    node.setIdle(false);
    assertThat(runs).hasValue(7);
  }
}
