package io.kintsugi.metadata.backup;

import static java.util.Objects.requireNonNullElse;
import static java.util.stream.Collectors.toSet;

import io.kintsugi.common.journal.StoredTreeMapper;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.changelog.TreeChanges.StoredTreeDefinition;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Set;

/// Plans the return of the definitions of the trees that exist.
final class TreeRestore {
  static final String TABLE = "tree";

  private static final int DEFAULT_REPLICAS = 2;

  private TreeRestore() {}

  static void plan(TableComparison table, Set<String> originIds, RestorePlan plan) {
    for (var row : table.differences()) {
      var saved = row.saved();
      var present = row.present();
      if (saved == null) {
        plan.keep(row.finding(), RestorePlan.NEWER);
      } else if (present == null) {
        plan.keep(row.finding(), "a restore creates no tree");
      } else if (Duration.between(createdAt(saved), createdAt(present)).abs().toMillis() > 0) {
        plan.keep(row.finding(), "another tree has this name now");
      } else {
        planDefinition(row.finding(), definitionOf(saved), definitionOf(present), originIds, plan);
      }
    }
  }

  private static void planDefinition(
      Finding finding,
      StoredTreeDefinition saved,
      StoredTreeDefinition present,
      Set<String> originIds,
      RestorePlan plan) {
    if (withDefaults(saved).equals(withDefaults(present))) {
      return;
    }
    if (!saved.sources().stream().allMatch(source -> originIds.contains(source.originId()))) {
      plan.keep(finding, "the origin of a source was removed");
    } else if (mayOverwriteFiles(saved, present)) {
      plan.keep(finding, "mirroring could overwrite files that have changed since");
    } else {
      boolean widens =
          (saved.writes() && !present.writes())
              || !directoriesOf(present).containsAll(directoriesOf(saved))
              || !excludesOf(saved).containsAll(excludesOf(present));
      plan.restoreIndependently(
          Phase.CONFIGURE, finding, widens, bus -> put(bus, finding.name(), saved));
    }
  }

  /// Whether files would be made equal that are not kept so now, or to another primary.
  private static boolean mayOverwriteFiles(
      StoredTreeDefinition saved, StoredTreeDefinition present) {
    return mirrorOf(saved) == MirrorMode.EQUAL
        && (mirrorOf(present) != MirrorMode.EQUAL
            || !saved.sources().equals(present.sources())
            || !excludesOf(saved).containsAll(excludesOf(present)));
  }

  private static MirrorMode mirrorOf(StoredTreeDefinition tree) {
    return requireNonNullElse(
            StoredTreeMapper.fromStored(tree.maintenance()),
            MaintenancePolicy.defaults(tree.writes()))
        .mirror();
  }

  /// The version keeps the call from creating a tree that was deleted meanwhile.
  private static void put(MessageBus bus, String name, StoredTreeDefinition saved) {
    long version = bus.call(TreeContract.GET_TREE, new GetTree(name)).version();
    bus.call(
        TreeContract.PUT_TREE,
        new PutTree(
            name,
            saved.sources().stream().map(StoredTreeMapper::fromStored).toList(),
            LabeledEnum.parse(ConflictPolicy.class, saved.conflicts()),
            version,
            saved.writes(),
            saved.replicationFactor(),
            StoredTreeMapper.fromStored(saved.maintenance()),
            saved.partialListings(),
            excludesOf(saved)));
  }

  private static StoredTreeDefinition withDefaults(StoredTreeDefinition tree) {
    return new StoredTreeDefinition(
        tree.sources(),
        tree.conflicts(),
        tree.writes(),
        requireNonNullElse(
            tree.replicationFactor(), Math.min(DEFAULT_REPLICAS, tree.sources().size())),
        tree.maintenance(),
        tree.partialListings(),
        excludesOf(tree));
  }

  private static Set<String> directoriesOf(StoredTreeDefinition tree) {
    return tree.sources().stream()
        .map(source -> source.originId() + "/" + source.path())
        .collect(toSet());
  }

  private static List<String> excludesOf(StoredTreeDefinition tree) {
    return requireNonNullElse(tree.exclude(), List.of());
  }

  private static StoredTreeDefinition definitionOf(JsonObject row) {
    return JsonCodec.decode(row.getJsonObject("definition").encode(), StoredTreeDefinition.class);
  }

  private static OffsetDateTime createdAt(JsonObject row) {
    return OffsetDateTime.parse(row.getString("created"));
  }
}
