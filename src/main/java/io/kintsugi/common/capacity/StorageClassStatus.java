package io.kintsugi.common.capacity;

import io.kintsugi.common.capacity.ClassCapacities.WriteRoom;
import io.kintsugi.common.capacity.PoolCapacity.LayoutCapacity;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.core.Pure;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// What `status`, the verdict, the dashboard and the metrics say about one storage class.
///
/// @param room of its own origins, without those into which it overflows. That of the built-in
///   class is in the layout whose buckets have the most data.
/// @param contents null while the counters are unknown
@Pure
public record StorageClassStatus(
    String name,
    List<String> origins,
    StorageClass.@Nullable Overflow overflow,
    LayoutCapacity room,
    @Nullable Contents contents) {
  private static final long MAX_SEGMENT_BYTES = 1 << 30;

  /// The data in a class, and that on its way there.
  ///
  /// @param survivesLosses of the weakest object, or of a new one if there is none; -1 if one is
  ///   unreadable
  /// @param waitReason null if nothing waits
  /// @param waitText the reason in words, with its cause if the planner knows that
  public record Contents(
      long objects,
      long bytes,
      int survivesLosses,
      long waitingObjects,
      long waitingBytes,
      @Nullable WaitReason waitReason,
      @Nullable String waitText) {}

  /// Why data has not reached its class yet. The first that applies is reported.
  public enum WaitReason implements LabeledEnum {
    TOO_FEW_ORIGINS("too few of its origins are in service"),
    FULL("the class is full"),
    BUDGET_EXHAUSTED("its origins have used up their traffic budget"),
    UNKNOWN("the heal settings are unknown"),
    HEALING_OFF("healing is stopped or off"),
    PAUSED("restripes are paused"),
    BLOCKED("the class cannot take the data"),
    FAILING("restripes are failing"),
    QUEUED("queued for the background");

    private final String text;

    WaitReason(String text) {
      this.text = text;
    }

    public String text() {
      return text;
    }

    /// Returns whether the class itself cannot take the data.
    public boolean isBlocked() {
      return this == TOO_FEW_ORIGINS || this == FULL || this == BUDGET_EXHAUSTED || this == BLOCKED;
    }
  }

  /// Returns an empty list for a store without classes.
  ///
  /// @param buckets at least one of each class and layout
  /// @param tasks any tasks, among them the planner's for the classes whose moves do not proceed
  public static List<StorageClassStatus> listAll(
      ClassCapacities pool,
      List<Bucket> buckets,
      @Nullable DurabilityReport report,
      @Nullable Policies policies,
      List<TaskSummary> tasks) {
    if (pool.classes().isEmpty()) {
      return List.of();
    }
    var rooms = pool.roomsOfAllClasses(buckets);
    return pool.names(buckets).stream()
        .map(name -> rooms.stream().filter(room -> room.storageClass().equals(name)).findFirst())
        .map(room -> of(pool, room.orElseThrow(), report, policies, tasks))
        .toList();
  }

  private static StorageClassStatus of(
      ClassCapacities pool,
      WriteRoom writes,
      @Nullable DurabilityReport report,
      @Nullable Policies policies,
      List<TaskSummary> tasks) {
    var name = writes.storageClass();
    var taskId = TaskKind.RESTRIPE.taskId(name);
    var task = tasks.stream().filter(each -> each.id().equals(taskId)).findFirst().orElse(null);
    var capacity = pool.of(name);
    var defined = pool.classes().find(name);
    var room = capacity.capacityOf(writes.capacity().layout(), writes.capacity().storedBytes());
    return new StorageClassStatus(
        name,
        capacity.space().states().stream().map(origin -> origin.id()).toList(),
        defined == null ? null : defined.overflow(),
        room,
        report == null
            ? null
            : sum(report.sharesOf(name), capacity, room.layout().layout(), policies, task));
  }

  private static Contents sum(
      List<ClassShare> shares,
      PoolCapacity capacity,
      ErasureLayout layout,
      @Nullable Policies policies,
      @Nullable TaskSummary task) {
    int forNewData =
        Math.clamp(
            capacity.countSlots(0) - layout.k(),
            0,
            Math.max(0, capacity.topology().countSurvivedLosses(layout)));
    var withinBudget =
        new PoolCapacity(
            new PoolSpace(
                capacity.space().origins().stream()
                    .filter(origin -> !origin.state().budgetExhausted())
                    .toList(),
                capacity.space().minReplicas()));
    var reason =
        shares.stream()
            .filter(share -> share.waitingObjects() > 0)
            .map(share -> explain(share, capacity, withinBudget, policies))
            .min(Comparator.naturalOrder())
            .orElse(null);
    var text = reason == null ? null : reason.text();
    // The planner is stricter: it keeps room for repairs, and avoids origins that have just
    // returned.
    if (task != null && (reason == WaitReason.QUEUED || reason == WaitReason.UNKNOWN)) {
      boolean failing = task.state() == TaskState.FAILING;
      reason = failing ? WaitReason.FAILING : WaitReason.BLOCKED;
      text = failing ? reason.text() + ": " + task.reason() : task.reason();
    }
    return new Contents(
        shares.stream().mapToLong(ClassShare::objects).sum(),
        shares.stream().mapToLong(ClassShare::bytes).sum(),
        shares.stream()
            .map(ClassShare::survivesLosses)
            .filter(Objects::nonNull)
            .min(Comparator.naturalOrder())
            .orElse(forNewData),
        shares.stream().mapToLong(ClassShare::waitingObjects).sum(),
        shares.stream().mapToLong(ClassShare::waitingBytes).sum(),
        reason,
        text);
  }

  /// A move writes the full layout, so it stops before clients' writes do.
  private static WaitReason explain(
      ClassShare share,
      PoolCapacity capacity,
      PoolCapacity withinBudget,
      @Nullable Policies policies) {
    var layout = share.layout();
    long segmentBytes = Math.min(MAX_SEGMENT_BYTES, share.waitingBytes() / share.waitingObjects());
    var free = capacity.free(new BucketLayout(layout, BucketLayout.Kind.REFUSE));
    if (capacity.countSlots(layout.m()) < layout.shards()) {
      return WaitReason.TOO_FEW_ORIGINS;
    } else if (free.usableBytes() <= segmentBytes) {
      return WaitReason.FULL;
    } else if (withinBudget.countSlots(layout.m()) < layout.shards()) {
      return WaitReason.BUDGET_EXHAUSTED;
    } else if (policies == null) {
      return WaitReason.UNKNOWN;
    } else if (policies.system().status() == RunState.STOPPED
        || !policies.heal().autoHealEnabled()) {
      return WaitReason.HEALING_OFF;
    }
    return policies.heal().pausesRestripes() ? WaitReason.PAUSED : WaitReason.QUEUED;
  }
}
