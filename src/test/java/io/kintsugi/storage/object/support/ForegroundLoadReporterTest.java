package io.kintsugi.storage.object.support;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.LoadReported;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.storage.object.ObjectFixture;
import io.kintsugi.storage.object.ObjectTestBase;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/// Tests the load reports that throttle background work (A9).
class ForegroundLoadReporterTest extends ObjectTestBase {
  private final LinkedBlockingQueue<LoadReported> reports = new LinkedBlockingQueue<>();

  @Test
  void clientRequestsAreReported() throws Exception {
    fixture.env().bus().subscribe(ObjectContract.LOAD_REPORTED, reports::add);
    fixture.put("a", ObjectFixture.randomBytes(1, 1_000));
    assertThat(reports.poll(10, SECONDS)).isNotNull();
  }

  @Test
  void reportsTimeOfRequestsInProgressAndNothingWhenIdle() throws Exception {
    fixture.env().bus().subscribe(ObjectContract.LOAD_REPORTED, reports::add);
    var time = new SimulatedTime(fixture.env());
    var reporter = new ForegroundLoadReporter(time);
    reporter.start();
    Promise<Void> response = Promise.promise();
    var handler = reporter.instrument(_ -> response.future());
    var both = Future.all(handler.apply("a"), handler.apply("b"));

    time.advance(Duration.ofMillis(300));
    assertThat(reports.poll(10, SECONDS)).isEqualTo(new LoadReported(2 * (20 + 250)));
    response.complete();
    assertThat(both.succeeded()).isTrue();
    time.advance(Duration.ofSeconds(5));
    assertThat(reports.poll(10, SECONDS)).isEqualTo(new LoadReported(2 * 50));
    assertThat(reports.poll(1, SECONDS)).isNull();
  }
}
