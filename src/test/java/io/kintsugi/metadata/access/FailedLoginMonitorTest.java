package io.kintsugi.metadata.access;

import static io.kintsugi.metadata.access.DelayedBatchWriter.DELAY;
import static io.kintsugi.metadata.access.FailedLoginMonitor.FAILURES_PER_MINUTE;
import static io.kintsugi.metadata.access.FailedLoginMonitor.MAX_SERIES;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.FailedLogin;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.core.SimulatedTime;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FailedLoginMonitorTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final MeterRegistry meters = new SimpleMeterRegistry();
  private final Map<String, AuditEntry> stored = new LinkedHashMap<>();
  private final FailedLoginMonitor monitor = new FailedLoginMonitor(time, meters, this::store);
  private boolean databaseDown;
  private int storeCalls;

  private Future<?> store(List<AuditEntry> entries) {
    storeCalls++;
    if (databaseDown) {
      return Future.failedFuture("The database is down");
    }
    entries.forEach(entry -> stored.put(entry.id(), entry));
    return Future.succeededFuture();
  }

  private boolean isThrottled(String client) {
    return monitor
        .record(new FailedLogin("n", "s3", client, LoginFailure.UNKNOWN, "", ""))
        .failed();
  }

  @Test
  void eachClientHasItsOwnLimitPerMinute() {
    for (int i = 0; i < FAILURES_PER_MINUTE; i++) {
      assertThat(isThrottled("a")).isFalse();
    }
    assertThat(isThrottled("a")).isTrue();
    assertThat(isThrottled("b")).isFalse();
    time.advance(Duration.ofMinutes(1));
    assertThat(isThrottled("a")).isFalse();
  }

  @Test
  void floodFromManyAddressesBecomesFewEntriesAndNoNewMeters() {
    int meterCount = meters.getMeters().size();
    for (int i = 0; i < 20_000 + MAX_SERIES; i++) {
      isThrottled("client-" + i);
    }
    time.advance(Duration.ofMinutes(1));

    assertThat(storeCalls).isOne();
    assertThat(stored).hasSize(MAX_SERIES + 1);
    var last = List.copyOf(stored.values()).getLast();
    assertThat(last.client()).isEqualTo("others");
    assertThat(last.target()).startsWith("reason=unknown attempts=20000 ");
    assertThat(meters.getMeters()).hasSize(meterCount);

    time.advance(FailedLoginMonitor.WINDOW);
    isThrottled("later");
    time.advance(DELAY);
    assertThat(List.copyOf(stored.values()).getLast().client()).isEqualTo("later");
  }

  @Test
  void entryIsUpdatedAfterAnOutage() {
    isThrottled("a");
    time.advance(DELAY);
    databaseDown = true;
    isThrottled("a");
    time.advance(DELAY);
    databaseDown = false;
    time.advance(DELAY);

    assertThat(stored.values()).singleElement().matches(e -> e.target().contains("attempts=2 "));
  }

  @Test
  void floodHidesNeitherAnotherClientNorWhoIsAttacked() {
    for (int i = 0; i < 1_000; i++) {
      monitor.record(
          new FailedLogin("n", "s3", "a", LoginFailure.WRONG_SIGNATURE, "eve", "KT" + i));
    }
    isThrottled("b");
    time.advance(DELAY);
    assertThat(stored).hasSize(FailedLoginMonitor.MAX_SERIES_PER_CLIENT + 2);
    assertThat(stored.values()).extracting(AuditEntry::client).containsOnly("a", "b");

    for (int i = 0; i < MAX_SERIES; i++) {
      isThrottled("client-" + i);
    }
    monitor.record(new FailedLogin("n", "rest", "c", LoginFailure.WRONG_PASSWORD, "ann", ""));
    time.advance(DELAY);
    assertThat(stored.values()).extracting(AuditEntry::user).contains("ann");
  }
}
