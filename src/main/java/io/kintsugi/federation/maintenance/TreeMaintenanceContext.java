package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.kintsugi.federation.registry.TreeRegistry;
import java.util.ArrayList;
import java.util.List;

/// The collaborators shared by tree verification, healing and mirroring.
public record TreeMaintenanceContext(
    RuntimeEnvironment env,
    TreeRegistry registry,
    FileOriginStateCache origins,
    FileLocator locator,
    ReplicaVerifier replicaVerifier,
    FileSyncClient syncClient) {
  /// The key under which a tree exposes a file of an origin.
  public record TreeKey(Tree tree, Source source, String key) {}

  /// Returns the file's key in every tree that contains it, trees with healing enabled first.
  public List<TreeKey> treeKeysOf(String originId, String path) {
    var found = new ArrayList<TreeKey>();
    for (var tree : registry.cachedTrees()) {
      for (var source : tree.sources()) {
        var prefix = source.path().isEmpty() ? "" : source.path() + "/";
        if (source.originId().equals(originId) && path.startsWith(prefix)) {
          var location = new TreeKey(tree, source, path.substring(prefix.length()));
          found.add(tree.effectiveMaintenance().healsCorruption() ? 0 : found.size(), location);
        }
      }
    }
    return found;
  }
}
