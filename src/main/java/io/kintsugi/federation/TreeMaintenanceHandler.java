package io.kintsugi.federation;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.TreeMaintenanceContract.MaintenanceStatus;
import io.kintsugi.contract.model.RunState;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.maintenance.CorruptReplicaRegistry;
import io.kintsugi.federation.maintenance.ReplicaHealer;
import io.kintsugi.federation.maintenance.ReplicaSynchronizer;
import io.kintsugi.federation.maintenance.TreeVerifier;
import io.kintsugi.federation.registry.TreeRegistry;
import io.vertx.core.Future;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Handles bus requests to start verifying a tree and to report its maintenance status.
final class TreeMaintenanceHandler {
  private static final int MAX_EXAMPLES = 3;

  private final RuntimeEnvironment env;
  private final TreeRegistry registry;
  private final TreeVerifier verifier;
  private final ReplicaHealer healer;
  private final CorruptReplicaRegistry corruptReplicas;
  private final ReplicaSynchronizer synchronizer;

  TreeMaintenanceHandler(
      RuntimeEnvironment env,
      TreeRegistry registry,
      TreeVerifier verifier,
      ReplicaHealer healer,
      CorruptReplicaRegistry corruptReplicas,
      ReplicaSynchronizer synchronizer) {
    this.env = env;
    this.registry = registry;
    this.verifier = verifier;
    this.healer = healer;
    this.corruptReplicas = corruptReplicas;
    this.synchronizer = synchronizer;
  }

  void register() {
    var bus = env.bus();
    bus.handle(
        TreeMaintenanceContract.VERIFY_TREE,
        request ->
            registry
                .find(request.bucket())
                .compose(tree ->
                    verifier
                        .verify(tree)
                        .map(_ -> {
                          healer.retryNow();
                          synchronizer.syncNow(tree);
                          return maintenanceStatus(tree);
                        })));
    bus.handle(
        TreeMaintenanceContract.CANCEL_VERIFICATION,
        request ->
            registry
                .find(request.bucket())
                .compose(tree -> verifier.cancel(tree).map(_ -> maintenanceStatus(tree))));
    bus.handle(
        TreeMaintenanceContract.GET_MAINTENANCE_STATUS,
        request -> registry.find(request.bucket()).map(this::maintenanceStatus));
    bus.handle(TreeMaintenanceContract.STATUS, _ -> Future.succeededFuture(status()));
  }

  private MaintenanceStatus maintenanceStatus(Tree tree) {
    return new MaintenanceStatus(
        verifier.progress(tree),
        verifier.nextVerification(tree),
        corruptReplicasOf(tree),
        synchronizer.progress(tree),
        synchronizer.completedPass(tree));
  }

  private List<CorruptReplica> corruptReplicasOf(Tree tree) {
    return corruptReplicas.listPresent().stream()
        .filter(corrupt ->
            registry.treeKeysOf(corrupt.originId(), corrupt.path()).stream()
                .anyMatch(location -> location.tree().name().equals(tree.name())))
        .toList();
  }

  private SubsystemStatus status() {
    var activity =
        healer.isBusy() || synchronizer.isBusy()
            ? RunState.HEALING
            : verifier.isBusy() ? RunState.SCANNING : RunState.IDLE;
    return new SubsystemStatus("trees", activity, env.clock().instant(), corruptionSummary());
  }

  /// Summarizes the corrupt replicas that belong to any tree, or returns null if there are none.
  private @Nullable String corruptionSummary() {
    var visible =
        corruptReplicas.listPresent().stream()
            .filter(corrupt -> !registry.treeKeysOf(corrupt.originId(), corrupt.path()).isEmpty())
            .toList();
    if (visible.isEmpty()) {
      return null;
    }
    var examples =
        visible.stream()
            .limit(MAX_EXAMPLES)
            .map(corrupt ->
                "%s:%s %s".formatted(corrupt.originId(), corrupt.path(), corrupt.state()))
            .collect(Collectors.joining(", "));
    return visible.size()
        + " corrupt replicas: "
        + examples
        + (visible.size() > MAX_EXAMPLES ? ", ..." : "");
  }
}
