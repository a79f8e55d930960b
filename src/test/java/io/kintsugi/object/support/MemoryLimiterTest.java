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
  private final MemoryLimiter limiter = new MemoryLimiter(env, 64 * MIB);

  @AfterEach
  void close() {
    vertx.close().toCompletionStage().toCompletableFuture().join();
  }

  @Test
  @DisplayName("F2: slow readers of large objects do not starve small requests")
  void largeRequestsDoNotStarveSmallOnes() {
    int granted = 0;
    for (int i = 0; i < 20; i++) {
      granted += limiter.acquire(15 * MIB / 2).succeeded() ? 1 : 0;
    }
    assertThat(granted).isEqualTo(8);
    for (int i = 0; i < 100; i++) {
      assertThat(limiter.acquire(4096).succeeded()).as("small request " + i).isTrue();
    }
  }

  @Test
  void grantsWaitingRequestsInOrder() {
    var first = limiter.acquire(100 * MIB);
    var second = limiter.acquire(30 * MIB);
    var third = limiter.acquire(MIB * 2);
    assertThat(first.succeeded()).isTrue();
    assertThat(second.isComplete() || third.isComplete()).isFalse();
    first.result().release();
    assertThat(second.succeeded() && third.succeeded()).isTrue();
    assertThat(limiter.usedBytes()).isEqualTo(32 * MIB);
  }
}
