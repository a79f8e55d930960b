package io.kintsugi.maintenance.scan.task;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Horizon;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

@ExpectedErrors("injected failure")
class CommitWatermarkCacheTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private final Vertx vertx = Vertx.vertx();
  private final SimulatedTime time =
      new SimulatedTime(VertxEnvironment.of(vertx, TestVerticles.PROCESS));
  private final CommitWatermarkCache watermark = new CommitWatermarkCache(time);
  private final AtomicInteger requestCount = new AtomicInteger();
  private volatile boolean failing;

  @BeforeEach
  void registerHandler() {
    time.bus()
        .handle(
            CatalogScanContract.GET_HORIZON,
            _ ->
                failing
                    ? Future.failedFuture(
                        KintsugiException.of(FailureCode.INTERNAL_ERROR, "injected failure"))
                    : Future.succeededFuture(
                        new Horizon(START.plusSeconds(requestCount.getAndIncrement()))));
    time.bus().registered().await();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void cachesForOneSecond() {
    assertThat(watermark.get().await()).isEqualTo(START);
    time.advance(Duration.ofMillis(999));
    assertThat(watermark.get().await()).isEqualTo(START);
    time.advance(Duration.ofMillis(1));
    assertThat(watermark.get().await()).isEqualTo(START.plusSeconds(1));
  }

  @Test
  void doesNotCacheFailure() {
    failing = true;
    assertThatThrownBy(() -> watermark.get().await()).hasMessageContaining("injected failure");
    failing = false;
    assertThat(watermark.get().await()).isEqualTo(START);
  }
}
