package io.kintsugi.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.CacheContract;
import io.kintsugi.contract.CacheContract.CopyOpened;
import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.object.FakeOrigin.Fault;
import io.kintsugi.object.read.HedgeDecision;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests hedged reads, failover and retries (B5, B6, G3).
class ObjectHedgesTest extends InHouse {
  private static final int READS = 12;

  private final Map<String, Long> counts = new ConcurrentHashMap<>();
  private final Buffer body = House.random(7, 2 * STRIPE);

  @BeforeEach
  void begin() {
    house.on(() -> {
      house
          .env()
          .bus()
          .subscribe(
              MetricsContract.USAGE,
              usage -> usage.counts().forEach((name, more) -> counts.merge(name, more, Long::sum)));
      return house.env().bus().registered();
    });
    house.put("k", body);
  }

  private long count(String name) {
    return counts.getOrDefault(name, 0L);
  }

  private FakeOrigin originOf(int shard) {
    return house.origin(house.segment("k", 0).locations().get(shard).originId());
  }

  private void read(int times) {
    for (int i = 0; i < times; i++) {
      assertWhole("k", body);
    }
  }

  @Test
  @DisplayName("G3: a late shard read is hedged and the slower read is cancelled")
  void late() {
    read(READS);
    var slow = originOf(1);
    slow.fault = Fault.READ_STALLS;
    read(1);
    house.awaitUntil(() -> count("hedges_won_total") >= 1 && slow.open.get() == 0);
    assertThat(count("hedged_reads_total")).isBetween(1L, (long) HedgeDecision.SAVED_MAX + 2);
  }

  @Test
  @DisplayName("G3: an origin that is late half of the time is avoided")
  void dawdler() {
    read(READS);
    var slow = originOf(2);
    slow.fault = Fault.READ_HANGS;
    read(6);
    int asked = slow.reads.get();
    read(6);
    assertThat(slow.reads.get()).isEqualTo(asked);
  }

  @Test
  @DisplayName("test_failover_to_backup")
  void failover() {
    originOf(0).fault = Fault.UNREACHABLE;
    originOf(2).fault = Fault.UNREACHABLE;
    read(2);
    assertThat(house.catalog.damages).isEmpty();
  }

  @Test
  @DisplayName("B6: a read without alternatives is retried after 100, 500 and 2000 ms")
  void triedAgain() {
    var away = List.of(originOf(0), originOf(1), originOf(2));
    away.forEach(origin -> origin.fault = Fault.UNREACHABLE);
    house.on(() -> {
      returnOnceAskedAgain(away);
      return Future.succeededFuture();
    });
    read(1);
  }

  private void returnOnceAskedAgain(List<FakeOrigin> away) {
    if (away.stream().allMatch(origin -> origin.reads.get() >= 2)) {
      away.forEach(origin -> origin.fault = Fault.NONE);
    } else {
      house.env().after(Duration.ofMillis(10), () -> returnOnceAskedAgain(away));
    }
  }

  @Test
  @DisplayName("B6: origins with open circuit breakers are read as a last resort")
  void lastResort() {
    house.origins.forEach(origin -> origin.fault = Fault.SPARED);
    read(1);
  }

  @Test
  @DisplayName("B6: NO_ORIGIN_AVAILABLE includes the error of each origin")
  void noneAvailable() {
    var away = List.of(originOf(0), originOf(1), originOf(2));
    away.forEach(origin -> origin.fault = Fault.UNREACHABLE);
    var failure = house.failing(() -> house.getting("k", null, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.detail("what")).isEqualTo("NO_ORIGIN_AVAILABLE");
    assertThat(away)
        .allSatisfy(
            origin -> assertThat(failure.detail(origin.id)).isEqualTo(origin.id + " is down"));
    assertThat(failure.text())
        .as("message for S3 clients and the log")
        .contains(away.stream().map(origin -> origin.id + " is down").toList());
    // One attempt and three retries for each of two stripes, which may share streams.
    assertThat(away).allSatisfy(origin -> assertThat(origin.reads.get()).isBetween(4, 8));
  }

  @Test
  @DisplayName("B7: the cache is read first when the origins are unhealthy")
  void copied() {
    var made = Instant.parse("2026-01-02T03:04:05Z");
    house.on(() -> {
      var env = house.env();
      env.bus()
          .handle(
              CacheContract.READ_COPY,
              wanted -> {
                var sink = env.streams().connect(wanted.into());
                sink.write(body);
                sink.end();
                return Future.succeededFuture(new CopyOpened(made));
              });
      house.origins.forEach(origin -> {
        origin.health = "unhealthy";
        env.bus().publish(OriginContract.ORIGIN_CHANGED, origin.state());
      });
      return env.bus().registered();
    });
    int before = reads();
    var got = house.get("k", null, null, null);
    assertThat(got.bytes()).isEqualTo(body);
    assertThat(got.head().copied()).isEqualTo(made);
    assertThat(reads()).isEqualTo(before);
  }

  private int reads() {
    return house.origins.stream().mapToInt(origin -> origin.reads.get()).sum();
  }

  @Test
  @DisplayName("B6: missing shards are not retried")
  void missing() {
    List.of(originOf(0), originOf(1), originOf(2)).forEach(origin -> origin.fault = Fault.GONE);
    int before = originOf(0).reads.get();
    var failure = house.failing(() -> house.getting("k", null, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    assertThat(originOf(0).reads.get() - before).isLessThanOrEqualTo(2);
  }
}
