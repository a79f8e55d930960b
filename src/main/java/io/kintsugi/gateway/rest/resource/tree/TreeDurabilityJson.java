package io.kintsugi.gateway.rest.resource.tree;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenanceStatus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaCensus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaHealState;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Summarizes how safe the files of a tree are.
final class TreeDurabilityJson {
  private TreeDurabilityJson() {}

  static JsonObject of(Tree tree, MaintenanceStatus maintenance, List<OriginState> origins) {
    var sources = tree.sources().stream().map(Source::originId).distinct().toList();
    var online = origins.stream().filter(OriginState::online).map(OriginState::id).toList();
    var latest = maintenance.verification();
    var verification = latest != null && latest.covers(tree) ? latest : null;
    var corrupt = maintenance.corruptReplicas().stream().map(CorruptReplica::state).toList();
    return new JsonObject()
        .put("name", tree.name())
        .put("origins", sources)
        .put("unreachable_origins", sources.stream().filter(id -> !online.contains(id)).toList())
        .put("corrupt", corrupt.size())
        .put(
            "unrecoverable",
            corrupt.stream().filter(ReplicaHealState.UNRECOVERABLE::equals).count())
        .put("unreadable", verification == null ? 0 : countUnreadable(tree, verification))
        .put("verifying", latest != null && latest.ended() == null)
        .put("verified_at", ResponseEnvelope.timeOrNull(verifiedAt(verification)))
        .put(
            "replicas",
            replicas(tree, verification, maintenance.completedMirroring(), sources.size()));
  }

  /// Does not count the paths that have been excluded since.
  private static long countUnreadable(Tree tree, Verification verification) {
    return verification.sources().stream().mapToLong(SourceProgress::unreadable).sum()
        - verification.sources().stream()
            .flatMap(source -> source.unreadablePaths().stream())
            .filter(unreadable -> PathExclusions.isExcluded(tree.exclude(), unreadable.path()))
            .count();
  }

  private static @Nullable Instant verifiedAt(@Nullable Verification verification) {
    if (verification == null) {
      return null;
    }
    if (verification.hasCompleted()) {
      return verification.ended();
    }
    return verification.census() == null ? null : verification.census().countedAt();
  }

  /// Prefers a finished mirror pass, which makes the copies that a census found missing.
  private static @Nullable JsonObject replicas(
      Tree tree, @Nullable Verification verification, @Nullable MirrorProgress pass, int origins) {
    if (pass != null) {
      return replicas(pass.keys(), pass.failed() == 0 ? origins : 1, pass.failed(), 0);
    }
    var census = verification == null ? null : verification.census();
    // The replication factor applies only to writes; a read-only tree may be a plain union.
    return census == null ? null : replicas(census, tree.writes() ? tree.replicationFactor() : 1);
  }

  private static JsonObject replicas(ReplicaCensus census, int wantedCopies) {
    long files = 0;
    long missing = 0;
    Integer fewestCopies = null;
    for (int copies = census.filesByCopies().size(); copies > 0; copies--) {
      long count = census.filesByCopies().get(copies - 1);
      files += count;
      missing += copies < wantedCopies ? count : 0;
      if (count > 0) {
        fewestCopies = copies;
      }
    }
    return replicas(files, fewestCopies, missing, census.conflicts());
  }

  private static JsonObject replicas(
      long files, @Nullable Integer fewestCopies, long missing, long conflicts) {
    return new JsonObject()
        .put("files", files)
        .put("fewest_copies", files == 0 ? null : fewestCopies)
        .put("missing", missing)
        .put("conflicts", conflicts);
  }
}
