package io.kintsugi.storage.tree.write;

import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.GetPathAttributes;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeWriteContract.CopiedEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.vertx.core.Future;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/// Collects the attributes that a key and its directories have on the sources of a tree, so that a
/// write to a further source does not expose a private file.
final class CounterpartAttributes {
  private static final long TIMEOUT_MILLIS = 5_000;
  private static final PathAttributes PRIVATE =
      new PathAttributes(Map.of(0, UserFileAttributes.OWNER_ONLY));

  private CounterpartAttributes() {}

  /// The preferred replica decides, together with its own directories. Without one, the preferred
  /// source that has a directory does, and what a source that does not answer may hold is private.
  static Future<PathAttributes> load(
      RuntimeEnvironment env,
      Tree tree,
      String key,
      List<Source> holders,
      Map<String, String> unreachable) {
    if (tree.sources().size() == 1 || holders.size() == tree.sources().size()) {
      return Future.succeededFuture(PathAttributes.NONE);
    }
    if (!holders.isEmpty()) {
      var preferred = Collections.min(holders, Comparator.comparingInt(Source::priority));
      return read(env, preferred.originId(), TreePathMapper.toPath(preferred, key))
          .otherwise(_ -> withRestPrivate(Map.of(), key));
    }
    var lookups =
        tree.sources().stream()
            .filter(source -> key.contains("/") && !unreachable.containsKey(source.originId()))
            .sorted(Comparator.comparingInt(Source::priority))
            .map(source -> read(env, source.originId(), TreePathMapper.toPath(source, key)))
            .toList();
    return Future.join(lookups)
        .transform(_ -> {
          var levels = new HashMap<Integer, UserFileAttributes>();
          lookups.stream()
              .filter(Future::succeeded)
              .map(lookup -> lookup.result().levels())
              // The ancestors of a source matter only to the directories that it supplies.
              .filter(found -> suppliesDirectory(found, levels, key))
              .forEach(found -> found.forEach(levels::putIfAbsent));
          boolean unknown =
              !unreachable.isEmpty()
                  || lookups.stream().anyMatch(CounterpartAttributes::isUnanswered);
          return Future.succeededFuture(
              unknown ? withRestPrivate(levels, key) : new PathAttributes(levels));
        });
  }

  private static boolean isUnanswered(Future<?> lookup) {
    if (lookup.succeeded()) {
      return false;
    }
    // A source that cannot store a name has no file of that name either.
    var failure = KintsugiException.from(lookup.cause());
    return failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE);
  }

  private static boolean suppliesDirectory(
      Map<Integer, UserFileAttributes> found, Map<Integer, UserFileAttributes> known, String key) {
    return IntStream.rangeClosed(1, depth(key))
        .anyMatch(level -> found.containsKey(level) && !known.containsKey(level));
  }

  private static int depth(String key) {
    return (int) key.chars().filter(c -> c == '/').count();
  }

  private static PathAttributes withRestPrivate(
      Map<Integer, UserFileAttributes> known, String key) {
    var levels = new HashMap<>(known);
    IntStream.rangeClosed(0, depth(key))
        .forEach(level -> levels.putIfAbsent(level, UserFileAttributes.OWNER_ONLY));
    return new PathAttributes(levels);
  }

  /// Returns the attributes of the file that a client copies. One that is gone counts as private.
  static Future<PathAttributes> loadOriginal(
      RuntimeEnvironment env, TreeRegistry registry, FileLocator locator, CopiedEntry original) {
    if (original.equals(CopiedEntry.SEVERAL)) {
      return Future.succeededFuture(PRIVATE);
    }
    return registry
        .find(original.bucket())
        .compose(tree -> locator.find(tree, original.key()))
        .map(found -> found.version().primary())
        .compose(replica -> read(env, replica.originId(), replica.path()))
        // An object store has no levels, and no permissions to keep.
        .map(found -> found.levels().isEmpty() || found.levels().containsKey(0) ? found : PRIVATE)
        .otherwise(PRIVATE);
  }

  private static Future<PathAttributes> read(RuntimeEnvironment env, String originId, String path) {
    return env.bus()
        .request(
            OriginFileReadContract.GET_PATH_ATTRIBUTES.at(originId),
            new GetPathAttributes(path),
            TIMEOUT_MILLIS);
  }
}
