package io.kintsugi.federation;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.TreeMaintenanceContract.TreeCare;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.federation.maintenance.CorruptReplicaRegistry;
import io.kintsugi.federation.maintenance.ReplicaHealer;
import io.kintsugi.federation.maintenance.ReplicaSynchronizer;
import io.kintsugi.federation.maintenance.TreeMaintenanceContext;
import io.kintsugi.federation.maintenance.TreeVerifier;
import io.vertx.core.Future;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Handles bus requests to start verifying a tree and to report its maintenance status.
final class TreeMaintenanceHandler {
  private static final int TOLD_MAX = 3;

  private final TreeMaintenanceContext trees;
  private final TreeVerifier verifier;
  private final ReplicaHealer mender;
  private final CorruptReplicaRegistry rots;
  private final ReplicaSynchronizer equalizer;

  TreeMaintenanceHandler(
      TreeMaintenanceContext trees,
      TreeVerifier verifier,
      ReplicaHealer mender,
      CorruptReplicaRegistry rots,
      ReplicaSynchronizer equalizer) {
    this.trees = trees;
    this.verifier = verifier;
    this.mender = mender;
    this.rots = rots;
    this.equalizer = equalizer;
  }

  void open() {
    var bus = trees.env().bus();
    bus.handle(
        TreeMaintenanceContract.VERIFY_TREE,
        request ->
            trees
                .forest()
                .find(request.bucket())
                .compose(tree ->
                    verifier
                        .verify(tree)
                        .map(_ -> {
                          mender.hasten();
                          equalizer.hasten(tree);
                          return care(tree);
                        })));
    bus.handle(
        TreeMaintenanceContract.GET_TREE_CARE,
        request -> trees.forest().find(request.bucket()).map(this::care));
    bus.handle(TreeMaintenanceContract.STATUS, _ -> Future.succeededFuture(status()));
  }

  private TreeCare care(Tree tree) {
    return new TreeCare(
        verifier.told(tree), verifier.due(tree), damages(tree), equalizer.told(tree));
  }

  private List<Damage> damages(Tree tree) {
    return rots.all().stream()
        .filter(damage ->
            trees.of(damage.originId(), damage.path()).stream()
                .anyMatch(place -> place.tree().name().equals(tree.name())))
        .toList();
  }

  private SubsystemStatus status() {
    var word =
        mender.isBusy() || equalizer.isBusy() ? "Healing" : verifier.isBusy() ? "Scanning" : "Idle";
    return new SubsystemStatus("trees", word, trees.env().clock().instant(), complaint());
  }

  /// Summarizes the corrupt replicas that belong to any tree, or returns null if there are none.
  private @Nullable String complaint() {
    var shown =
        rots.all().stream()
            .filter(damage -> !trees.of(damage.originId(), damage.path()).isEmpty())
            .toList();
    if (shown.isEmpty()) {
      return null;
    }
    var some =
        shown.stream()
            .limit(TOLD_MAX)
            .map(damage -> "%s:%s %s".formatted(damage.originId(), damage.path(), damage.state()))
            .collect(Collectors.joining(", "));
    return shown.size() + " corrupt replicas: " + some + (shown.size() > TOLD_MAX ? ", ..." : "");
  }
}
