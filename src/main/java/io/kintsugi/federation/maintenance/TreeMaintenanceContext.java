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
    TreeRegistry forest,
    FileOriginStateCache origins,
    FileLocator finder,
    ReplicaVerifier proving,
    FileSyncClient refresh) {
  /// The key under which a tree exposes a file of an origin.
  public record Place(Tree tree, Source source, String key) {}

  /// Returns the file's key in every tree that contains it, trees with healing enabled first.
  public List<Place> of(String originId, String path) {
    var found = new ArrayList<Place>();
    for (var tree : forest.known()) {
      for (var source : tree.sources()) {
        var top = source.path().isEmpty() ? "" : source.path() + "/";
        if (source.originId().equals(originId) && path.startsWith(top)) {
          var place = new Place(tree, source, path.substring(top.length()));
          found.add(tree.cared().mends() ? 0 : found.size(), place);
        }
      }
    }
    return found;
  }
}
