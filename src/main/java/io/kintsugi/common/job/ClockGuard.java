package io.kintsugi.common.job;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.function.Supplier;

/// Holds back jobs that delete data by its age while the clock may be ahead.
public final class ClockGuard {
  private ClockGuard() {}

  /// Runs the work, or [defers][PeriodicJob#defer] it. Also runs it if there is no catalog to ask,
  /// as in standalone analytics. A catalog whose database is down answers with a doubt.
  public static Future<?> run(RuntimeEnvironment env, Supplier<Future<?>> work) {
    return env.bus()
        .request(CatalogClockContract.CHECK_CLOCK, new CheckClock())
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.UNAVAILABLE)
                ? Future.succeededFuture(new ClockVerdict(null))
                : Future.failedFuture(cause))
        .compose(verdict -> {
          var doubt = verdict.doubt();
          return doubt == null ? work.get().mapEmpty() : PeriodicJob.defer(doubt);
        });
  }
}
