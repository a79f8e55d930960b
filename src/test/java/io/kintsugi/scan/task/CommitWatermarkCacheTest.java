package io.kintsugi.scan.task;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Horizon;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CommitWatermarkCacheTest {
  private static final Instant BEGIN = Instant.parse("2026-01-01T00:00:00Z");

  private final Vertx vertx = Vertx.vertx();
  private final SimulatedTime time =
      new SimulatedTime(VertxEnvironment.of(vertx, new JsonObject()));
  private final CommitWatermarkCache horizon = new CommitWatermarkCache(time);
  private final AtomicInteger asked = new AtomicInteger();
  private volatile boolean silent;

  @BeforeEach
  void answer() {
    time.bus()
        .handle(
            CatalogScanContract.GET_HORIZON,
            _ ->
                silent
                    ? Future.failedFuture(
                        KintsugiException.of(FailureCode.INTERNAL_ERROR, "injected failure"))
                    : Future.succeededFuture(
                        new Horizon(BEGIN.plusSeconds(asked.getAndIncrement()))));
    time.bus().registered().await();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void oneAnswerServesForASecond() {
    assertThat(horizon.get().await()).isEqualTo(BEGIN);
    time.pass(Duration.ofMillis(999));
    assertThat(horizon.get().await()).isEqualTo(BEGIN);
    time.pass(Duration.ofMillis(1));
    assertThat(horizon.get().await()).isEqualTo(BEGIN.plusSeconds(1));
  }

  @Test
  void aQuestionThatFailedIsAskedAgain() {
    silent = true;
    assertThatThrownBy(() -> horizon.get().await()).hasMessageContaining("injected failure");
    silent = false;
    assertThat(horizon.get().await()).isEqualTo(BEGIN);
  }
}
