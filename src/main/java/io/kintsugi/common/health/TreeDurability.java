package io.kintsugi.common.health;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.placement.FailureDomains;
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
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Summarizes how safe the files of a tree are.
@Pure
public record TreeDurability(
    String name,
    List<String> origins,
    @JsonProperty("unreachable_origins") List<String> down,
    @JsonProperty("missing_mounts") List<String> missingMounts,
    long corrupt,
    long unrecoverable,
    long unreadable,
    boolean verifying,
    @JsonIgnore @Nullable Instant verifiedAt,
    @Nullable Replicas replicas) {
  /// The copies as of the latest mirror pass or verification.
  ///
  /// @param fewestCopies counts the copies in one failure domain as one
  /// @param fewestOrigins the fewest origins that have a file; 0 without files
  public record Replicas(
      long files,
      @JsonProperty("fewest_copies") @Nullable Integer fewestCopies,
      @JsonIgnore int fewestOrigins,
      long missing,
      long conflicts) {}

  public static TreeDurability of(
      Tree tree, MaintenanceStatus maintenance, List<OriginState> origins) {
    var sources = tree.sources().stream().map(Source::originId).distinct().toList();
    var online = origins.stream().filter(OriginState::online).map(OriginState::id).toList();
    var latest = maintenance.verification();
    var verification = latest != null && latest.covers(tree) ? latest : null;
    var corrupt = maintenance.corruptReplicas().stream().map(CorruptReplica::state).toList();
    return new TreeDurability(
        tree.name(),
        sources,
        sources.stream().filter(id -> !online.contains(id)).toList(),
        maintenance.missingMounts(),
        corrupt.size(),
        corrupt.stream().filter(ReplicaHealState.UNRECOVERABLE::equals).count(),
        verification == null ? 0 : countUnreadable(tree, verification),
        latest != null && latest.ended() == null,
        findVerifiedAt(verification),
        countReplicas(
            tree, verification, maintenance.completedMirroring(), listDomains(sources, origins)));
  }

  /// Returns the tree's most serious problem, or null.
  @JsonProperty
  public @Nullable SafetyFinding finding() {
    int copies = replicas == null ? 0 : requireNonNullElse(replicas.fewestCopies(), 0);
    int holders = replicas == null ? 0 : replicas.fewestOrigins();
    var outage = holders > down.size() ? SafetyCode.TREE_SOURCE_DOWN : SafetyCode.TREE_INCOMPLETE;
    var counts = new LinkedHashMap<SafetyCode, Long>();
    counts.put(SafetyCode.TREE_FILES_LOST, unrecoverable);
    counts.put(SafetyCode.TREE_DISK_MISSING, (long) missingMounts.size());
    counts.put(
        down.size() < origins.size() ? outage : SafetyCode.TREE_UNREACHABLE, (long) down.size());
    counts.put(SafetyCode.TREE_CORRUPT, corrupt);
    counts.put(SafetyCode.TREE_PATHS_SKIPPED, unreadable);
    counts.put(SafetyCode.TREE_COPIES_MISSING, replicas == null ? 0 : replicas.missing());
    counts.put(SafetyCode.TREE_CONFLICTS, replicas == null ? 0 : replicas.conflicts());
    counts.put(SafetyCode.TREE_NOT_VERIFIED, verifiedAt == null || replicas == null ? 1L : 0L);
    counts.put(SafetyCode.TREE_SINGLE_COPIES, copies == 1 ? 1L : 0L);
    counts.values().removeIf(count -> count == 0);
    var worst = counts.firstEntry();
    return worst == null ? null : SafetyFinding.of(worst.getKey(), List.of(name), worst.getValue());
  }

  /// Does not count the paths that have been excluded since.
  private static long countUnreadable(Tree tree, Verification verification) {
    return verification.sources().stream().mapToLong(SourceProgress::unreadable).sum()
        - verification.sources().stream()
            .flatMap(source -> source.unreadablePaths().stream())
            .filter(unreadable -> PathExclusions.isExcluded(tree.exclude(), unreadable.path()))
            .count();
  }

  private static @Nullable Instant findVerifiedAt(@Nullable Verification verification) {
    if (verification == null) {
      return null;
    }
    if (verification.hasCompleted()) {
      return verification.ended();
    }
    return verification.census() == null ? null : verification.census().countedAt();
  }

  /// Returns the failure domain of each source, those of the largest domain first.
  private static List<String> listDomains(List<String> sources, List<OriginState> origins) {
    var domains = FailureDomains.assumingWorst(origins);
    return sources.stream()
        .sorted(
            Comparator.comparingInt((String id) -> -domains.countInDomainOf(id, sources))
                .thenComparing(id -> domains.nameOf(id)))
        .map(domains::nameOf)
        .toList();
  }

  /// It is not recorded which origins have a file, so they are taken to share as much as possible.
  private static @Nullable Integer countIndependent(int origins, List<String> domains) {
    return origins == 0 ? null : (int) domains.stream().limit(origins).distinct().count();
  }

  /// Prefers a finished mirror pass, which makes the copies that a census found missing.
  private static @Nullable Replicas countReplicas(
      Tree tree,
      @Nullable Verification verification,
      @Nullable MirrorProgress pass,
      List<String> domains) {
    if (pass != null) {
      int origins = pass.keys() == 0 ? 0 : pass.failed() == 0 ? domains.size() : 1;
      return new Replicas(
          pass.keys(), countIndependent(origins, domains), origins, pass.failed(), 0);
    }
    var census = verification == null ? null : verification.census();
    // The replication factor applies only to writes; a read-only tree may be a plain union.
    int wantedCopies = tree.writes() ? tree.replicationFactor() : 1;
    return census == null ? null : countReplicas(census, wantedCopies, domains);
  }

  private static Replicas countReplicas(
      ReplicaCensus census, int wantedCopies, List<String> domains) {
    long files = 0;
    long missing = 0;
    int fewest = 0;
    for (int copies = census.filesByCopies().size(); copies > 0; copies--) {
      long count = census.filesByCopies().get(copies - 1);
      files += count;
      missing += copies < wantedCopies ? count : 0;
      if (count > 0) {
        fewest = copies;
      }
    }
    return new Replicas(
        files, countIndependent(fewest, domains), fewest, missing, census.conflicts());
  }
}
