package io.kintsugi.common.job;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;

/// Gives the catalog's trusted time to the jobs outside the catalog that delete data by its age.
public final class ClockGuard {
  private ClockGuard() {}

  /// Runs the work with the time from which it must count ages.
  public static Future<?> run(RuntimeEnvironment env, Function<Instant, Future<?>> work) {
    var now = env.clock().instant();
    return measureLag(env).compose(lag -> work.apply(now.minus(lag)).mapEmpty());
  }

  /// Returns how far the node's or the database's date is ahead of the trusted time. That is zero
  /// if there is no catalog to ask, as in standalone analytics. Fails if its database is down.
  public static Future<Duration> measureLag(RuntimeEnvironment env) {
    var now = env.clock().instant();
    return env.bus()
        .request(CatalogClockContract.CHECK_CLOCK, new CheckClock())
        .map(clock -> Collections.max(List.of(clock.lag(), Duration.between(clock.trusted(), now))))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          return failure.is(FailureCode.UNAVAILABLE) && !failure.is(FailureReason.CATALOG)
              ? Future.succeededFuture(Duration.ZERO)
              : Future.failedFuture(cause);
        });
  }
}
