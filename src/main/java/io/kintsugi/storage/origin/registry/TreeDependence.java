package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.Pure;
import java.util.Set;

/// Decides whether a tree can do without the file origins that a change takes away.
@Pure
final class TreeDependence {
  private TreeDependence() {}

  /// Only sources that are kept equal can stand in for each other. Any other source may hold the
  /// only copy of a file.
  static void requireKept(
      Tree tree, PoolPreview before, PoolPreview after, String action, AcceptedRisks accepted) {
    long readable = countOrigins(tree, before.readableIds());
    long stillReadable = countOrigins(tree, after.readableIds());
    boolean equal = tree.effectiveMaintenance().mirror() == MirrorMode.EQUAL;
    if (stillReadable < readable && (stillReadable == 0 || !equal)) {
      accepted.require(
          Risk.UNREADABLE_DATA,
          "Cannot %s: tree %s would keep %d of its %d readable origins, so %s would be unreadable."
              .formatted(
                  action,
                  tree.name(),
                  stillReadable,
                  readable,
                  stillReadable == 0 ? "all its files" : "files without another copy"));
    }
    long stillWritable = countOrigins(tree, after.writableFileOriginIds());
    if (tree.writes()
        && stillWritable < tree.replicationFactor()
        && countOrigins(tree, before.writableFileOriginIds()) >= tree.replicationFactor()) {
      accepted.require(
          Risk.WRITES_STOP,
          "Cannot %s: writes to tree %s would stop. It needs %d writable origins, and would have %d."
              .formatted(action, tree.name(), tree.replicationFactor(), stillWritable));
    }
  }

  private static long countOrigins(Tree tree, Set<String> ids) {
    return tree.sources().stream().map(Source::originId).distinct().filter(ids::contains).count();
  }
}
