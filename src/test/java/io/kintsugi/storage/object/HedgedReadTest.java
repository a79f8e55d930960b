package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.object.CacheContract.CopyOpened;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.storage.object.read.HedgeDecision;
import io.kintsugi.storage.object.support.DataPathConfig;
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
class HedgedReadTest extends ObjectTestBase {
  private static final int WARMUP_READS = 12;

  private final Map<String, Long> counts = new ConcurrentHashMap<>();
  private final Buffer body = ObjectFixture.randomBytes(7, 2 * STRIPE);

  @BeforeEach
  void setUp() {
    fixture.call(() -> {
      fixture
          .env()
          .bus()
          .subscribe(
              MetricsContract.USAGE_COUNTED,
              usage ->
                  usage
                      .increments()
                      .forEach((name, delta) -> counts.merge(name, delta, Long::sum)));
      return fixture.env().bus().registered();
    });
    fixture.put("k", body);
  }

  private long count(String name) {
    return counts.getOrDefault(name, 0L);
  }

  private ObjectFakeOrigin originOf(int shard) {
    return fixture.origin(fixture.segment("k", 0).locations().get(shard).originId());
  }

  private void read(int times) {
    for (int i = 0; i < times; i++) {
      assertContent("k", body);
    }
  }

  @Test
  @DisplayName("G3: a late shard read is hedged and the slower read is cancelled")
  void hedgesLateRead() {
    read(WARMUP_READS);
    var slow = originOf(1);
    slow.fault = Fault.READ_STALLS;
    read(1);
    fixture.awaitUntil(() -> count("hedges_won_total") >= 1 && slow.openReads.get() == 0);
    assertThat(count("hedged_reads_total")).isBetween(1L, (long) HedgeDecision.MAX_TOKENS + 2);
  }

  @Test
  void longReadStillHedgesAnOriginThatStaysSlow() {
    var large = ObjectFixture.randomBytes(8, 24 * STRIPE);
    fixture.put("large", large);
    read(WARMUP_READS);
    var slow = fixture.origin(fixture.segment("large", 0).locations().getFirst().originId());
    slow.sentBytes.set(0);
    slow.chunkDelayMillis = 40;
    assertContent("large", large);
    assertThat(slow.sentBytes.get()).isLessThan(fixture.segment("large", 0).shardBytes() / 2);
  }

  @Test
  @DisplayName("G3: an origin that is late half of the time is avoided")
  void avoidsSlowOrigin() {
    read(WARMUP_READS);
    var slow = originOf(2);
    slow.fault = Fault.READ_HANGS;
    read(6);
    int readsBefore = slow.reads.get();
    read(6);
    assertThat(slow.reads.get()).isEqualTo(readsBefore);
  }

  @Test
  void lateReadIsNotReplacedByAnotherOnTheSamePausedNode() throws Exception {
    fixture.origins.forEach(origin -> origin.node = "node of " + origin.id);
    // Shard 3 is the first choice for replacing a data shard.
    for (int shard : List.of(1, 3)) {
      originOf(shard).node = "paused";
      originOf(shard).fault = Fault.READ_HANGS;
    }
    redeploy(new DataPathConfig(4L << 30, 1_500, 30_000, 1_000, 1_000, 131_072, 2_000));
    read(1);
    assertThat(originOf(1).reads.get()).isPositive();
    assertThat(originOf(3).reads.get()).isZero();
  }

  @Test
  @DisplayName("test_failover_to_backup")
  void failsOverToOtherShards() {
    originOf(0).fault = Fault.UNREACHABLE;
    originOf(2).fault = Fault.UNREACHABLE;
    read(2);
    assertThat(fixture.catalog.damages()).isEmpty();
  }

  @Test
  @DisplayName("B6: a read without alternatives is retried after 100, 500 and 2000 ms")
  void retriesWithoutAlternatives() {
    var down = List.of(originOf(0), originOf(1), originOf(2));
    down.forEach(origin -> origin.fault = Fault.UNREACHABLE);
    fixture.call(() -> {
      recoverAfterRetry(down);
      return Future.succeededFuture();
    });
    read(1);
  }

  private void recoverAfterRetry(List<ObjectFakeOrigin> down) {
    if (down.stream().allMatch(origin -> origin.reads.get() >= 2)) {
      down.forEach(origin -> origin.fault = Fault.NONE);
    } else {
      fixture.env().after(Duration.ofMillis(10), () -> recoverAfterRetry(down));
    }
  }

  @Test
  @DisplayName("B6: origins with open circuit breakers are read as a last resort")
  void bypassesOpenCircuitAsLastResort() {
    fixture.origins.forEach(origin -> origin.fault = Fault.CIRCUIT_OPEN);
    read(1);
  }

  @Test
  @DisplayName("B6: NO_ORIGIN_AVAILABLE includes the error of each origin")
  void reportsErrorOfEachOrigin() {
    var down = List.of(originOf(0), originOf(1), originOf(2));
    down.forEach(origin -> origin.fault = Fault.UNREACHABLE);
    var failure = fixture.expectFailure(() -> fixture.getAsync("k", null, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.detail("what")).isEqualTo("no-origin-available");
    assertThat(down)
        .allSatisfy(
            origin -> assertThat(failure.detail(origin.id)).isEqualTo(origin.id + " is down"));
    assertThat(failure.text())
        .as("message for S3 clients and the log")
        .contains(down.stream().map(origin -> origin.id + " is down").toList());
    // One attempt and three retries for each of two stripes, which may share streams.
    assertThat(down).allSatisfy(origin -> assertThat(origin.reads.get()).isBetween(4, 8));
  }

  @Test
  @DisplayName("B7: the cache is read first when the origins are unhealthy")
  void readsCacheFirstWhenOriginsAreUnhealthy() {
    var cachedAt = Instant.parse("2026-01-02T03:04:05Z");
    fixture.call(() -> {
      var env = fixture.env();
      env.bus()
          .handle(
              CacheContract.READ_COPY,
              request -> {
                var sink = env.streams().connect(request.destination());
                sink.write(body);
                sink.end();
                return Future.succeededFuture(new CopyOpened(cachedAt));
              });
      fixture.origins.forEach(origin -> {
        origin.health = HealthStatus.UNHEALTHY;
        env.bus().publish(OriginContract.ORIGIN_CHANGED, origin.state());
      });
      return env.bus().registered();
    });
    int before = reads();
    var download = fixture.get("k", null, null, null);
    assertThat(download.bytes()).isEqualTo(body);
    assertThat(download.head().cachedAt()).isEqualTo(cachedAt);
    assertThat(reads()).isEqualTo(before);
  }

  private int reads() {
    return fixture.origins.stream().mapToInt(origin -> origin.reads.get()).sum();
  }

  @Test
  @DisplayName("B6: missing shards are not retried")
  void doesNotRetryMissingShards() {
    List.of(originOf(0), originOf(1), originOf(2)).forEach(origin -> origin.fault = Fault.GONE);
    int before = originOf(0).reads.get();
    var failure = fixture.expectFailure(() -> fixture.getAsync("k", null, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    assertThat(originOf(0).reads.get() - before).isLessThanOrEqualTo(2);
  }
}
