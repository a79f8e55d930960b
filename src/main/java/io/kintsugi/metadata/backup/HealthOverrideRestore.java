package io.kintsugi.metadata.backup;

import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Set;

/// Plans the return of the health overrides that the store lacks. They pass the gate for changes of
/// the pool, like those of an operator.
final class HealthOverrideRestore {
  static final String TABLE = "health_override";

  private HealthOverrideRestore() {}

  /// Adds the differences to the plan.
  ///
  /// @param runningIds the origins that can take an override
  static void plan(TableComparison table, Set<String> runningIds, Instant now, RestorePlan plan) {
    for (var row : table.differences()) {
      var saved = row.saved();
      var finding = row.finding();
      if (saved == null) {
        plan.keep(finding, RestorePlan.NEWER);
      } else if (finding.state() == State.CHANGED || !expiryOf(saved).isAfter(now)) {
        plan.keep(finding, table.listing().reasonToKeep());
      } else if (!runningIds.contains(finding.name())) {
        plan.keep(finding, "the origin is not running");
      } else {
        var state = LabeledEnum.parse(HealthStatus.class, saved.getString("state"));
        var request =
            new ForceHealth(finding.name(), state, expiryOf(saved), plan.request().accepted());
        plan.restoreIndependently(
            state == HealthStatus.UNHEALTHY ? Phase.RESTRICT : Phase.PROVIDE,
            finding,
            false,
            bus -> bus.call(OriginHealthContract.FORCE_HEALTH, request));
      }
    }
  }

  private static Instant expiryOf(JsonObject row) {
    return OffsetDateTime.parse(row.getString("expires_at")).toInstant();
  }
}
