package io.kintsugi.storage.origin.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.journal.StoredOriginMapper;
import io.kintsugi.contract.catalog.CatalogTrafficContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.TrafficBudget;
import io.kintsugi.contract.origin.TrafficLimits;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.testing.SimulationVerticle;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TrafficMeterTest {
  private static final OriginDefinition CLOUD =
      OriginDefinition.of("cloud", OriginKind.S3, Map.of()).toBuilder()
          .limits(new TrafficLimits(0L, 1_000L, 1_000_000L))
          .build();

  @TempDir private Path directory;
  private final Vertx vertx = SimulationVerticle.newVertx();
  private final SimulationVerticle simulation = new SimulationVerticle();
  private final Map<String, MonthlyTraffic> stored = new ConcurrentHashMap<>();
  private final AtomicInteger saves = new AtomicInteger();
  private final AtomicInteger flagChanges = new AtomicInteger();

  @BeforeEach
  void deploy() throws Exception {
    vertx.deployVerticle(simulation).await();
    simulation.run(env -> {
      env.bus()
          .handle(
              CatalogTrafficContract.LOAD_TRAFFIC,
              request ->
                  Future.succeededFuture(
                      stored.getOrDefault(
                          request.month(), MonthlyTraffic.none("cloud", request.month()))));
      env.bus()
          .handle(
              CatalogTrafficContract.SAVE_TRAFFIC,
              traffic -> {
                saves.incrementAndGet();
                stored.put(traffic.month(), traffic);
                return Future.succeededFuture(new EmptyResponse());
              });
    });
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private TrafficMeter startMeter() throws Exception {
    var meter =
        new TrafficMeter(
            simulation.env(), new OriginConfig.LiveConfig(CLOUD), flagChanges::incrementAndGet);
    simulation.run(_ -> meter.start(new LocalDriver(directory)));
    return meter;
  }

  @Test
  void clientTrafficIsCountedAndSavedHourlyButUsesNoBudget() throws Exception {
    var meter = startMeter();
    simulation.run(_ -> meter.onTraffic(5_000, 5_000_000, 7));
    assertThat(saves).hasValue(0);
    simulation.run(_ -> simulation.env().advance(Duration.ofHours(1)));
    simulation.run(_ -> simulation.env().advance(Duration.ofHours(5)));
    assertThat(saves).hasValue(1);
    assertThat(stored.values())
        .containsExactly(new MonthlyTraffic("cloud", "2026-01", 5_000, 5_000_000, 7, 0, 0));
    assertThat(meter.isExhausted()).isFalse();
  }

  @Test
  void exhaustedBudgetOutlastsACrashButNotTheMonth() throws Exception {
    var meter = startMeter();
    simulation.run(_ -> meter.acquire(999_999, true));
    simulation.run(_ -> meter.acquire(5_000_000, false));
    assertThat(meter.isExhausted()).isFalse();
    simulation.run(_ -> meter.acquire(1, true));
    assertThat(flagChanges).hasValue(1);

    var restarted = startMeter();
    assertThat(restarted.isExhausted()).isTrue();
    assertThat(flagChanges).hasValue(2);

    simulation.run(_ -> simulation.env().advance(Duration.ofDays(31).plusHours(1)));
    assertThat(restarted.isExhausted()).isFalse();
    assertThat(flagChanges).hasValue(4);
  }

  @Test
  void limitsDefaultByKindAndAreJournaled() {
    var reset = CLOUD.toBuilder().limits(new TrafficLimits(-1L, -1L, null)).build();
    assertThat(TrafficBudget.of(reset)).isEqualTo(new TrafficBudget(20_000_000, 20_000, 1_000_000));
    assertThat(TrafficBudget.of(OriginDefinition.of("disk", OriginKind.LOCAL, Map.of())))
        .isEqualTo(TrafficBudget.NONE);
    assertThat(StoredOriginMapper.fromStored(StoredOriginMapper.toStored(CLOUD))).isEqualTo(CLOUD);
  }
}
