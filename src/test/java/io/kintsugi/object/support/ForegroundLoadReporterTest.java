package io.kintsugi.object.support;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.object.ObjectFixture;
import io.kintsugi.object.ObjectTestBase;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/// Tests the load reports that throttle background work (A9).
class ForegroundLoadReporterTest extends ObjectTestBase {
  private final LinkedBlockingQueue<LoadReported> reports = new LinkedBlockingQueue<>();

  /// Ignores idle reports between the operations.
  private List<LoadReported> untilIdleAfter(long operations) throws InterruptedException {
    var seen = new ArrayList<LoadReported>();
    var next = Objects.requireNonNull(reports.poll(30, SECONDS), "no report");
    while (operations(seen) < operations || next.operations() > 0 || next.inFlight() > 0) {
      seen.add(next);
      next = Objects.requireNonNull(reports.poll(30, SECONDS), "no report that it is idle");
    }
    return seen;
  }

  private static long operations(List<LoadReported> seen) {
    return seen.stream().mapToLong(LoadReported::operations).sum();
  }

  @Test
  void reportsWhileActiveAndOnceWhenIdle() throws Exception {
    fixture.env().bus().subscribe(ObjectContract.LOAD_REPORTED, reports::add);
    var body = ObjectFixture.randomBytes(1, 200_000);
    fixture.put("a", body);
    fixture.put("b", body);
    fixture.get("a", null, null, null);
    var seen = untilIdleAfter(3);
    assertThat(seen.getFirst().inFlight())
        .as("the first request is reported immediately")
        .isEqualTo(1);
    assertThat(seen.getFirst().operations()).isZero();
    assertThat(operations(seen)).isEqualTo(3);
    assertThat(seen).allMatch(load -> load.p50Millis() <= load.p99Millis());
    assertThat(seen).anyMatch(load -> load.p99Millis() > 0);
    assertThat(seen).extracting(LoadReported::source).containsOnly(seen.getFirst().source());
    assertThat(reports.poll(2, SECONDS)).as("idleness is reported only once").isNull();
  }

  @Test
  void doesNotTimeLargeUploads() throws Exception {
    fixture.env().bus().subscribe(ObjectContract.LOAD_REPORTED, reports::add);
    fixture.put(
        "long",
        ObjectFixture.randomBytes(2, (int) ForegroundLoadReporter.MAX_TIMED_BODY_BYTES + 1));
    fixture.put("short", ObjectFixture.randomBytes(2, 1_000));
    assertThat(operations(untilIdleAfter(1))).isEqualTo(1);
  }
}
