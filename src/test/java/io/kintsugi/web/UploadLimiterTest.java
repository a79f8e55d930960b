package io.kintsugi.web;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import org.junit.jupiter.api.Test;

class UploadLimiterTest {
  private static final long MIB = 1 << 20;

  private final UploadLimiter limiter = new UploadLimiter(8 * MIB);

  @Test
  void rejectsLargeUploadsButAdmitsSmallOnesWhenOnlyTheReserveIsLeft() {
    var running = Promise.<Void>promise();
    assertThat(limiter.run(7 * MIB, running::future).isComplete()).isFalse();

    var rejected = limiter.run(MIB, Future::succeededFuture);
    assertThat(KintsugiException.from(rejected.cause()).is(FailureReason.SLOW_DOWN)).isTrue();
    assertThat(limiter.run(4096, Future::succeededFuture).succeeded()).isTrue();

    running.fail("disconnected");
    assertThat(limiter.run(7 * MIB, Future::succeededFuture).succeeded()).isTrue();
  }

  @Test
  void unauthorizedBodiesTakeAtMostAQuarter() {
    assertThat(limiter.addUnauthorized(2 * MIB)).isTrue();
    assertThat(limiter.addUnauthorized(1)).isFalse();
    limiter.releaseUnauthorized(1);
    assertThat(limiter.run(5 * MIB, Future::succeededFuture).succeeded()).isTrue();
    assertThat(limiter.run(6 * MIB, Future::succeededFuture).failed()).isTrue();
  }

  @Test
  void releasesTheMemoryOfAnOperationThatThrows() {
    var failed =
        limiter.run(
            7 * MIB,
            () -> {
              throw new IllegalArgumentException("invalid header");
            });

    assertThat(failed.cause()).hasMessage("invalid header");
    assertThat(limiter.run(7 * MIB, Future::succeededFuture).succeeded()).isTrue();
  }
}
