package io.kintsugi.heal;

import io.kintsugi.contract.CatalogHealContract;
import io.kintsugi.contract.CatalogHealContract.RenewHeal;
import io.kintsugi.heal.Claim.End;
import io.kintsugi.kernel.Failure;
import io.kintsugi.kernel.FailureCode;
import io.kintsugi.kernel.World;
import java.time.Duration;
import java.util.Collection;
import java.util.List;

/// Keeps the claims of a healer alive, and breaks off the repairs whose claims were lost.
final class Leases {
  static final long LEASE_MILLIS = 60_000;

  /// A lease is renewed so many times in its life.
  private static final int RENEWALS = 3;

  /// What was claimed so lately needs no new lease: there is time for two more tries.
  private static final Duration FRESH = Duration.ofMillis(LEASE_MILLIS / 6);

  private Leases() {}

  /// @param claimed a view, which is read at each renewal
  static void keep(World world, Collection<Repair> claimed) {
    world.every(Duration.ofMillis(LEASE_MILLIS / RENEWALS), () -> renew(world, claimed));
  }

  private static void renew(World world, Collection<Repair> claimed) {
    for (var repair : List.copyOf(claimed)) {
      if (repair.age().compareTo(FRESH) < 0) {
        continue;
      }
      var task = repair.claim().task();
      var question =
          new RenewHeal(task.taskId(), task.attempt(), repair.claim().owner(), LEASE_MILLIS);
      world
          .bus()
          .ask(CatalogHealContract.RENEW_HEAL, question)
          .onFailure(cause -> {
            var failure = Failure.from(cause);
            if (failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND)) {
              repair.breakOff(End.of(End.LOST, failure.text()));
            }
          });
    }
  }
}
