package io.kintsugi.metadata.backup;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.contract.catalog.CatalogContract.RemoteWritesChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.vertx.core.json.JsonObject;

/// Plans the return of a bucket's layout, strategy, shortage policy and remote writes. It announces
/// the risks, and the gate decides when the step runs.
final class PlacementRestore {
  /// The settings with their defaults filled in.
  record Placement(
      ErasureLayout layout,
      LayoutMode layoutMode,
      PlacementStrategy strategy,
      String onShortage,
      RemoteWritePolicy remoteWrites) {
    static Placement parse(String text) {
      var json = new JsonObject(text);
      var shards = json.getString("layout").split("\\+", 2);
      var backlog = json.getString("remote_backlog_bytes");
      return new Placement(
          new ErasureLayout(Integer.parseInt(shards[0]), Integer.parseInt(shards[1])),
          LabeledEnum.parse(LayoutMode.class, json.getString("layout_mode", "auto")),
          LabeledEnum.parse(PlacementStrategy.class, json.getString("strategy")),
          json.getString("on_shortage", "degrade"),
          RemoteWritePolicy.of(
              json.getString("remote_writes"), backlog == null ? null : Long.valueOf(backlog)));
    }

    Placement withLayout(ErasureLayout value) {
      return new Placement(value, layoutMode, strategy, onShortage, remoteWrites);
    }

    BucketLayout toBucketLayout() {
      return BucketLayout.of(layout, strategy, onShortage);
    }

    JsonObject toJson() {
      return new JsonObject()
          .put("layout", layout.toString())
          .put("layout_mode", layoutMode.label())
          .put("strategy", strategy.label())
          .put("on_shortage", onShortage)
          .put("remote_writes", remoteWrites.mode().label())
          .put("remote_backlog_bytes", remoteWrites.maxBacklogBytes());
    }
  }

  private PlacementRestore() {}

  static void plan(
      String bucket,
      String savedText,
      String presentText,
      boolean hasContent,
      PoolCapacity pool,
      RestorePlan plan) {
    var saved = Placement.parse(savedText);
    var present = Placement.parse(presentText);
    var target = saved;
    if (saved.layoutMode() == LayoutMode.AUTO && present.layoutMode() == LayoutMode.AUTO) {
      target = saved.withLayout(present.layout());
      if (!target.equals(saved)) {
        plan.keep(describe(bucket, saved, target), "an automatic layout follows the pool");
      }
    }
    if (target.equals(present)) {
      return;
    }
    if (hasContent && lowersProtection(present, target, pool)) {
      plan.require(
          Risk.LOWER_PROTECTION,
          "With the saved layout %s and strategy %s, the objects of bucket %s would survive fewer losses."
              .formatted(target.layout(), target.strategy().label(), bucket));
    }
    var layout = target.toBucketLayout();
    var shortage =
        layout.findShortage(pool.countSlots(target.layout().m()), pool.space().minReplicas());
    if (shortage != null && !layout.equals(present.toBucketLayout())) {
      plan.require(
          Risk.WRITES_STOP,
          "With its saved layout, every write to bucket %s would fail, because %s."
              .formatted(bucket, shortage));
    }
    var accepted = plan.request().accepted();
    var change =
        new UpdateBucket(
            bucket,
            target.layoutMode() == LayoutMode.AUTO && present.layoutMode() == LayoutMode.AUTO
                ? null
                : target.layout(),
            null,
            target.strategy(),
            target.onShortage(),
            null,
            null,
            null,
            new RemoteWritesChange(
                target.remoteWrites().mode(), target.remoteWrites().maxBacklogBytes()),
            target.layoutMode(),
            accepted.contains(Risk.LOWER_PROTECTION),
            null);
    plan.restoreIndependently(
        Phase.CONFIGURE,
        describe(bucket, target, present),
        false,
        bus -> bus.call(LayoutContract.CHANGE_LAYOUT, new ChangeLayout(change, accepted)));
  }

  private static boolean lowersProtection(Placement present, Placement next, PoolCapacity pool) {
    return pool.topology().lowersProtection(present.layout(), next.layout())
        || (present.strategy() == PlacementStrategy.REPLICATED
            && next.strategy() != PlacementStrategy.REPLICATED);
  }

  private static Finding describe(String bucket, Placement saved, Placement present) {
    var detail = DifferenceText.ofFields(saved.toJson(), present.toJson());
    return new Finding("bucket-placement", bucket, State.CHANGED, detail);
  }
}
