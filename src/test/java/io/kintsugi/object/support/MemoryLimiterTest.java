package io.kintsugi.object.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class MemoryLimiterTest {
  private static final long MIB = 1 << 20;

  private final Vertx vertx = Vertx.vertx();
  private final RuntimeEnvironment env = VertxEnvironment.of(vertx, new JsonObject());
  private final MemoryLimiter admission = new MemoryLimiter(env, 64 * MIB);

  @AfterEach
  void close() {
    vertx.close().toCompletionStage().toCompletableFuture().join();
  }

  @Test
  @DisplayName("F2: slow readers of large objects do not starve small requests")
  void slowReadersOfLongObjectsKeepNobodyFromSmallOnes() {
    int entered = 0;
    for (int i = 0; i < 20; i++) {
      entered += admission.enter(15 * MIB / 2).succeeded() ? 1 : 0;
    }
    assertThat(entered).isEqualTo(8);
    for (int i = 0; i < 100; i++) {
      assertThat(admission.enter(4096).succeeded()).as("small request " + i).isTrue();
    }
  }

  @Test
  void whoWaitsForMuchEntersInTurnOnceThereIsRoom() {
    var first = admission.enter(100 * MIB);
    var second = admission.enter(30 * MIB);
    var third = admission.enter(MIB * 2);
    assertThat(first.succeeded()).isTrue();
    assertThat(second.isComplete() || third.isComplete()).isFalse();
    first.result().release();
    assertThat(second.succeeded() && third.succeeded()).isTrue();
    assertThat(admission.takenBytes()).isEqualTo(32 * MIB);
  }
}
