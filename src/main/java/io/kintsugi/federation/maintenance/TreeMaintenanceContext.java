package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.kintsugi.federation.registry.TreeRegistry;
import java.util.ArrayList;
import java.util.List;

/// What those need who care for the copies in trees.
public record TreeMaintenanceContext(
    RuntimeEnvironment env,
    TreeRegistry forest,
    FileOriginStateCache origins,
    FileLocator finder,
    ReplicaVerifier proving,
    FileSyncClient refresh) {
  /// A file of an origin as one of a tree.
  public record Place(Tree tree, Source source, String key) {}

  /// All trees that show a file; those that mend go first.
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
