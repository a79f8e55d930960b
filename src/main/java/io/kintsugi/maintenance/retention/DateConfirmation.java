package io.kintsugi.maintenance.retention;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.catalog.CatalogClockContract.EndingLocks;
import io.kintsugi.contract.catalog.CatalogClockContract.TrustDate;
import io.kintsugi.contract.retention.RetentionContract.ConfirmDate;
import io.kintsugi.contract.retention.RetentionContract.ExpiryTotal;
import io.kintsugi.contract.retention.RetentionContract.SweepState;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.temporal.ChronoUnit;

/// Makes the date the trusted time, once the operator has accepted what that expires and unlocks.
final class DateConfirmation {
  private DateConfirmation() {}

  /// Waits, so it needs a virtual thread.
  static ClockVerdict confirm(RuntimeEnvironment env, ConfirmDate request) {
    var clock = env.bus().call(CatalogClockContract.CHECK_CLOCK, new CheckClock());
    if (clock.lag().toSeconds() == 0) {
      return clock;
    }
    if (!request.accepted().contains(Risk.DATE_JUMP)) {
      throw Risk.DATE_JUMP.refusal(describeConsequence(env, clock));
    }
    return env.bus().call(CatalogClockContract.TRUST_DATE, new TrustDate());
  }

  private static String describeConsequence(RuntimeEnvironment env, ClockVerdict clock) {
    var locks =
        env.bus()
            .request(CatalogClockContract.COUNT_ENDING_LOCKS, new CheckClock())
            .map(EndingLocks::count)
            .map(String::valueOf)
            .otherwise("unknown");
    var sweep = RetentionSweep.previewByDate(env);
    return ("The date is %s, which is %s ahead of the time that the store has measured. Trusting it"
            + " cannot be undone. Locks that end: %s. Objects, versions and uploads that expire: %s%s."
            + " If the store was not off for that long, correct the clock instead.")
        .formatted(
            clock.date().truncatedTo(ChronoUnit.SECONDS),
            DurationFormat.format(clock.lag().toMillis()),
            locks.await(),
            sweep.state() == SweepState.COMPLETED ? "" : "at least ",
            sweep.totals().stream().mapToLong(ExpiryTotal::count).sum());
  }
}
