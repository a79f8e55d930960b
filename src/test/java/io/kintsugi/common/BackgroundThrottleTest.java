package io.kintsugi.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.ThrottledOrigins;
import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests that the nodes of a cluster share each origin's heal rate.
class BackgroundThrottleTest {
  private static final long BYTES_PER_SECOND = HealPolicy.DEFAULT_THROTTLE_MBPS * 1_000_000L;

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private final BackgroundThrottle throttle = new BackgroundThrottle(time);
  private final LinkedBlockingQueue<ThrottledOrigins> events = new LinkedBlockingQueue<>();

  @AfterEach
  void tearDown() {
    vertx.close().await();
  }

  @Test
  void rateIsDividedAmongTheNodesThatUseAnOrigin() throws Exception {
    var bus = client.env().bus();
    client.create(() -> {
      throttle.start();
      throttle.shareWithOtherNodes();
      return bus.subscribe(HealContract.ORIGINS_THROTTLED, events::add);
    });
    bus.publish(ObjectContract.LOAD_REPORTED, new LoadReported(2_000));
    bus.publish(HealContract.ORIGINS_THROTTLED, new ThrottledOrigins("other", List.of("both"), 0));
    assertThat(events.poll(30, TimeUnit.SECONDS)).isNotNull();

    var both = client.create(() -> throttle.acquire("both", BYTES_PER_SECOND * 3 / 4));
    var own = client.create(() -> throttle.acquire("own", BYTES_PER_SECOND * 3 / 4));
    advance(Duration.ofMillis(1_100));
    assertThat(List.of(own, both)).map(Future::isComplete).containsExactly(true, false);
    assertThat(events.poll(30, TimeUnit.SECONDS))
        .satisfies(event -> assertThat(event.originIds()).containsOnly("both", "own"));
    advance(Duration.ofMillis(500));
    assertThat(both.isComplete()).isTrue();
  }

  private void advance(Duration duration) {
    client.create(() -> {
      time.advance(duration);
      return time;
    });
  }
}
