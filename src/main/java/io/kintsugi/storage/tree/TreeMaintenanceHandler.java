package io.kintsugi.storage.tree;

import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenanceStatus;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.maintenance.CorruptReplicaRegistry;
import io.kintsugi.storage.tree.maintenance.MissingMountFinder;
import io.kintsugi.storage.tree.maintenance.ReplicaHealer;
import io.kintsugi.storage.tree.maintenance.ReplicaSynchronizer;
import io.kintsugi.storage.tree.maintenance.TreeVerifier;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.vertx.core.Future;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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
  private final MissingMountFinder missingMounts;

  TreeMaintenanceHandler(
      RuntimeEnvironment env,
      TreeRegistry registry,
      TreeVerifier verifier,
      ReplicaHealer healer,
      CorruptReplicaRegistry corruptReplicas,
      ReplicaSynchronizer synchronizer,
      MissingMountFinder missingMounts) {
    this.missingMounts = missingMounts;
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
                        .compose(_ -> {
                          healer.retryNow();
                          synchronizer.syncNow(tree);
                          return maintenanceStatus(tree);
                        })));
    bus.handle(
        TreeMaintenanceContract.CANCEL_VERIFICATION,
        request ->
            registry
                .find(request.bucket())
                .compose(tree -> verifier.cancel(tree).compose(_ -> maintenanceStatus(tree))));
    bus.handle(
        TreeMaintenanceContract.MARK_CORRUPT,
        request ->
            registry
                .find(request.bucket())
                .compose(tree ->
                    healer.markCorrupt(tree, request.key()).compose(_ -> maintenanceStatus(tree))));
    bus.handle(
        TreeMaintenanceContract.GET_MAINTENANCE_STATUS,
        request -> registry.find(request.bucket()).compose(this::maintenanceStatus));
    bus.handle(TreeMaintenanceContract.STATUS, _ -> Future.succeededFuture(status()));
  }

  private Future<MaintenanceStatus> maintenanceStatus(Tree tree) {
    return missingMounts
        .find(tree)
        .map(missing ->
            new MaintenanceStatus(
                verifier.progress(tree),
                verifier.nextVerification(tree),
                corruptReplicasOf(tree),
                synchronizer.progress(tree),
                synchronizer.completedPass(tree),
                missing));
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
    var problems =
        Stream.of(corruptionSummary(), ioErrorSummary())
            .filter(Objects::nonNull)
            .collect(Collectors.joining("; "));
    return new SubsystemStatus(
        "trees", activity, env.clock().instant(), problems.isEmpty() ? null : problems);
  }

  /// Names a few files that a verification could not read because of an I/O error, or returns null.
  private @Nullable String ioErrorSummary() {
    var files =
        registry.cachedTrees().stream()
            .flatMap(tree -> Optional.ofNullable(verifier.progress(tree)).stream())
            .flatMap(verification -> verification.sources().stream())
            .flatMap(source ->
                source.ioErrorPaths().stream()
                    .map(path -> source.path().isEmpty() ? path : source.path() + "/" + path)
                    .filter(path -> !registry.treeKeysOf(source.originId(), path).isEmpty())
                    .map(path -> source.originId() + ":" + path))
            .distinct()
            .toList();
    return files.isEmpty() ? null : "files with I/O errors: " + joinExamples(files);
  }

  private static String joinExamples(List<String> all) {
    return all.stream().limit(MAX_EXAMPLES).collect(Collectors.joining(", "))
        + (all.size() > MAX_EXAMPLES ? ", ..." : "");
  }

  /// Summarizes the corrupt replicas that belong to any tree, or returns null if there are none.
  private @Nullable String corruptionSummary() {
    var visible =
        corruptReplicas.listPresent().stream()
            .filter(corrupt -> !registry.treeKeysOf(corrupt.originId(), corrupt.path()).isEmpty())
            .map(corrupt ->
                "%s:%s %s".formatted(corrupt.originId(), corrupt.path(), corrupt.state()))
            .toList();
    return visible.isEmpty()
        ? null
        : visible.size() + " corrupt replicas: " + joinExamples(visible);
  }
}
