package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListMissingMounts;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.vertx.core.Future;
import java.util.List;

/// Finds the disks that held files of a tree and are no longer mounted.
public record MissingMountFinder(RuntimeEnvironment env, FileOriginStateCache origins) {
  private static final long TIMEOUT_MILLIS = 1_000;

  /// Returns their mount points as `origin:path`. An origin that does not respond adds none,
  /// because its own health reports that.
  public Future<List<String>> find(Tree tree) {
    var lookups =
        tree.sources().stream()
            .filter(source -> origins.unreachableReason(source.originId()) == null)
            .map(source -> find(tree, source).otherwise(List.of()))
            .toList();
    return Future.all(lookups)
        .map(_ -> lookups.stream().flatMap(found -> found.result().stream()).distinct().toList());
  }

  private Future<List<String>> find(Tree tree, Source source) {
    return env.bus()
        .request(
            OriginFileReadContract.LIST_MISSING_MOUNTS.at(source.originId()),
            new ListMissingMounts(),
            TIMEOUT_MILLIS)
        .map(missing ->
            missing.paths().stream()
                .filter(path -> holdsFiles(tree, source, path + "/"))
                .map(path -> source.originId() + ":" + path)
                .toList());
  }

  private static boolean holdsFiles(Tree tree, Source source, String mountPoint) {
    var top = source.path().isEmpty() ? "" : source.path() + "/";
    return top.startsWith(mountPoint)
        || (mountPoint.startsWith(top)
            && !PathExclusions.isExcluded(tree.exclude(), mountPoint.substring(top.length())));
  }
}
