package io.kintsugi.object.support;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.object.House;
import io.kintsugi.object.InHouse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/// Tests the load reports that throttle background work (A9).
class ForegroundLoadReporterTest extends InHouse {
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
  void whatWasAskedIsToldOncePerSecondAndSilenceOnce() throws Exception {
    house.env().bus().subscribe(ObjectContract.LOAD_REPORTED, reports::add);
    var body = House.random(1, 200_000);
    house.put("a", body);
    house.put("b", body);
    house.get("a", null, null, null);
    var seen = untilIdleAfter(3);
    assertThat(seen.getFirst().inFlight()).as("the first request is reported immediately").isEqualTo(1);
    assertThat(seen.getFirst().operations()).isZero();
    assertThat(operations(seen)).isEqualTo(3);
    assertThat(seen).allMatch(load -> load.p50Millis() <= load.p99Millis());
    assertThat(seen).anyMatch(load -> load.p99Millis() > 0);
    assertThat(seen).extracting(LoadReported::source).containsOnly(seen.getFirst().source());
    assertThat(reports.poll(2, SECONDS)).as("idleness is reported only once").isNull();
  }

  @Test
  void theTimeOfALongBodyIsItsSendersAndDoesNotCount() throws Exception {
    house.env().bus().subscribe(ObjectContract.LOAD_REPORTED, reports::add);
    house.put("long", House.random(2, (int) ForegroundLoadReporter.SHORT_BYTES + 1));
    house.put("short", House.random(2, 1_000));
    assertThat(operations(untilIdleAfter(1))).isEqualTo(1);
  }
}
