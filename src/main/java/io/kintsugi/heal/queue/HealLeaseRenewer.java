package io.kintsugi.heal.queue;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.model.HealOutcome;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim.RepairOutcome;
import io.kintsugi.heal.repair.SegmentRepair;
import java.time.Duration;
import java.util.Collection;
import java.util.List;

/// Renews the leases of claimed heal tasks and aborts repairs whose lease was lost.
public final class HealLeaseRenewer {
  public static final long LEASE_MILLIS = 60_000;

  private static final int RENEWALS_PER_LEASE = 3;

  /// Younger claims are skipped; their lease leaves time for two more renewal rounds.
  private static final Duration MIN_RENEWAL_AGE = Duration.ofMillis(LEASE_MILLIS / 6);

  private HealLeaseRenewer() {}

  /// @param claimed a live view of the claimed repairs
  public static void start(RuntimeEnvironment env, Collection<SegmentRepair> claimed) {
    env.every(Duration.ofMillis(LEASE_MILLIS / RENEWALS_PER_LEASE), () -> renew(env, claimed));
  }

  private static void renew(RuntimeEnvironment env, Collection<SegmentRepair> claimed) {
    for (var repair : List.copyOf(claimed)) {
      if (repair.age().compareTo(MIN_RENEWAL_AGE) < 0) {
        continue;
      }
      var task = repair.claim().task();
      var request =
          new RenewHeal(task.taskId(), task.attempt(), repair.claim().owner(), LEASE_MILLIS);
      env.bus()
          .request(CatalogHealContract.RENEW_HEAL, request)
          .onFailure(cause -> {
            var failure = KintsugiException.from(cause);
            if (failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND)) {
              repair.abort(RepairOutcome.of(HealOutcome.CLAIM_LOST, failure.text()));
            }
          });
    }
  }
}
