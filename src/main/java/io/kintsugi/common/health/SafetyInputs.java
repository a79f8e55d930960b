package io.kintsugi.common.health;

import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.ChannelInfo;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Everything that the safety verdict depends on. An input is null if it could not be fetched.
///
/// @param rebuildBlocked whether it is known that no origin can take the rebuilt shards
/// @param earlierLosses what each source last reported as lost. A loss stays in the verdict while
///   its source is missing
public record SafetyInputs(
    HealthSnapshot health,
    @Nullable DurabilityReport buckets,
    @Nullable List<TreeDurability> trees,
    @Nullable HealQueueStats healQueue,
    boolean rebuildBlocked,
    @Nullable List<OriginOutage> outages,
    @Nullable PoolRoom pool,
    @Nullable Replication replication,
    @Nullable List<Alert> firingAlerts,
    @Nullable List<ChannelInfo> channels,
    @Nullable List<TaskSummary> tasks,
    Map<Source, List<SafetyFinding>> earlierLosses) {
  /// The inputs that can be missing.
  public enum Source {
    BUCKETS("buckets"),
    TREES("trees"),
    HEAL_QUEUE("the heal queue"),
    POOL("free space"),
    REPLICATION("replication"),
    ALERTS("alerts"),
    TASKS("tasks"),
    OUTAGES("outages");

    /// Completes "The state of ... is unknown."
    final String subject;

    Source(String subject) {
      this.subject = subject;
    }
  }

  /// The capacity of the pool, and one bucket of each layout.
  public record PoolRoom(ClassCapacities capacity, List<Bucket> buckets) {}

  /// The state of site replication.
  ///
  /// @param status null if the store has never replicated
  /// @param keptIn buckets that have versions which exist only on this site
  public record Replication(@Nullable SiteStatus status, List<String> keptIn) {
    public static final Replication NONE = new Replication(null, List.of());
  }
}
