package io.kintsugi.federation.registry;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Ensures that at most one tree modifies any directory.
///
/// Write ordering and pending deletes are tracked per tree. A second tree modifying the same files
/// would race with the first and could resurrect deleted files.
@Pure
final class TreeOverlapValidator {
  static final String WHAT = "tree-overlap";
  private static final String HINT =
      "Only one tree may write, heal or mirror a directory. Choose other directories, or turn off writes and mirror on one tree and wait for its pending changes. Read-only trees may overlap.";

  private TreeOverlapValidator() {}

  /// Returns whether `inner` is the same directory as `outer` or below it.
  static boolean isWithin(Source inner, Source outer) {
    return inner.originId().equals(outer.originId())
        && (outer.path().isEmpty()
            || inner.path().equals(outer.path())
            || inner.path().startsWith(outer.path() + "/"));
  }

  /// Throws VALIDATION_ERROR if one source is inside another, even through different origins. Files
  /// copied to the inner source would appear as new in the outer one and be copied endlessly.
  ///
  /// @param root maps an origin id to its root path or URL
  static void refuseNested(List<Source> sources, UnaryOperator<String> root) {
    for (var inner : sources) {
      for (var outer : sources) {
        if (!inner.equals(outer)
            && (location(inner, root) + "/").startsWith(location(outer, root) + "/")) {
          var field = "sources[" + sources.indexOf(inner) + "]";
          var why =
              "is nested in another source of a writable or mirrored tree: %s:%s in %s:%s"
                  .formatted(inner.originId(), inner.path(), outer.originId(), outer.path());
          throw KintsugiException.of(FailureCode.VALIDATION_ERROR, field + " " + why, field, why);
        }
      }
    }
  }

  private static String location(Source source, UnaryOperator<String> root) {
    var at = root.apply(source.originId());
    var directory = at.endsWith("/") ? at.substring(0, at.length() - 1) : at;
    return source.path().isEmpty() ? directory : directory + "/" + source.path();
  }

  private static @Nullable String shared(List<Source> some, List<Source> others) {
    for (var one : some) {
      for (var other : others) {
        if (isWithin(one, other)) {
          return one.originId() + ":" + one.path();
        }
        if (isWithin(other, one)) {
          return other.originId() + ":" + other.path();
        }
      }
    }
    return null;
  }

  /// Throws CONFLICT if the sources overlap those of another tree that modifies files.
  static void refuse(String name, List<Source> sources, Collection<Tree> changing) {
    for (var other : changing) {
      var shared = other.name().equals(name) ? null : shared(sources, other.sources());
      if (shared != null) {
        throw new KintsugiException(
            FailureCode.CONFLICT,
            "Tree " + other.name() + " already modifies the files in " + shared,
            Map.of("what", WHAT, "tree", other.name(), "hint", HINT));
      }
    }
  }

  /// Returns one warning per pair of overlapping trees.
  static List<String> told(List<Tree> changing) {
    var told = new ArrayList<String>();
    for (int i = 0; i < changing.size(); i++) {
      for (var other : changing.subList(i + 1, changing.size())) {
        var shared = shared(changing.get(i).sources(), other.sources());
        if (shared != null) {
          told.add(
              "Trees %s and %s both modify the files in %s and may undo each other's changes. %s"
                  .formatted(changing.get(i).name(), other.name(), shared, HINT));
        }
      }
    }
    return told;
  }
}
