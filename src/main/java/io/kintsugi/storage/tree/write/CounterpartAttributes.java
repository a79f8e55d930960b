package io.kintsugi.storage.tree.write;

import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.GetPathAttributes;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Collects the attributes that a key and its directories have on the sources of a tree, so that a
/// write to a further source does not expose a private file.
final class CounterpartAttributes {
  private static final long TIMEOUT_MILLIS = 5_000;

  private CounterpartAttributes() {}

  /// Where sources differ, the preferred one wins. A replica whose attributes cannot be read counts
  /// as private.
  static Future<PathAttributes> load(
      RuntimeEnvironment env,
      Tree tree,
      String key,
      List<Source> holders,
      Map<String, String> unreachable) {
    if (tree.sources().size() == 1 || holders.size() == tree.sources().size()) {
      return Future.succeededFuture(PathAttributes.NONE);
    }
    var unreadable = new PathAttributes(Map.of(0, UserFileAttributes.OWNER_ONLY));
    var lookups =
        tree.sources().stream()
            .filter(source -> !unreachable.containsKey(source.originId()))
            .filter(source -> key.contains("/") || holders.contains(source))
            .sorted(Comparator.comparingInt(Source::priority))
            .map(source ->
                env.bus()
                    .request(
                        OriginFileReadContract.GET_PATH_ATTRIBUTES.at(source.originId()),
                        new GetPathAttributes(TreePathMapper.toPath(source, key)),
                        TIMEOUT_MILLIS)
                    .otherwise(holders.contains(source) ? unreadable : PathAttributes.NONE))
            .toList();
    return Future.all(lookups)
        .map(_ -> {
          var levels = new HashMap<Integer, UserFileAttributes>();
          lookups.forEach(lookup -> lookup.result().levels().forEach(levels::putIfAbsent));
          return new PathAttributes(levels);
        });
  }
}
