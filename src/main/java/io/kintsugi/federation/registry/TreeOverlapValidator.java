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

/// Trees that change files keep to places of their own. Who may change a file next, and what was
/// deleted, is known of the keys of one tree: another over the same folder would write in between,
/// and bring back what the first took away.
@Pure
final class TreeOverlapValidator {
  static final String WHAT = "tree-overlap";
  private static final String HINT =
      "one tree may write, mend or make equal what lies in a folder: give this one other folders,"
          + " or switch writes and mirror of one of them off (and let what it deleted reach its"
          + " origins); a tree that only shows files may lie anywhere";

  private TreeOverlapValidator() {}

  /// Whether a folder is another one, or lies in it.
  static boolean isWithin(Source inner, Source outer) {
    return inner.originId().equals(outer.originId())
        && (outer.path().isEmpty()
            || inner.path().equals(outer.path())
            || inner.path().startsWith(outer.path() + "/"));
  }

  /// Fails with VALIDATION_ERROR if one folder of a tree that brings files to all of them lies in
  /// another one, by whichever origins: what is brought to the inner one is new in the outer one,
  /// and is brought again, until the disk is full.
  ///
  /// @param root where an origin lies, as it is shown to people
  static void refuseNested(List<Source> sources, UnaryOperator<String> root) {
    for (var inner : sources) {
      for (var outer : sources) {
        if (!inner.equals(outer)
            && (location(inner, root) + "/").startsWith(location(outer, root) + "/")) {
          var field = "sources[" + sources.indexOf(inner) + "]";
          var why =
              "lies within another source of a tree that writes files: %s:%s in %s:%s"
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

  /// Fails with CONFLICT if one of the others, all of which change files, has files of these
  /// sources.
  static void refuse(String name, List<Source> sources, Collection<Tree> changing) {
    for (var other : changing) {
      var shared = other.name().equals(name) ? null : shared(sources, other.sources());
      if (shared != null) {
        throw new KintsugiException(
            FailureCode.CONFLICT,
            "the tree " + other.name() + " changes the files in " + shared + " already",
            Map.of("what", WHAT, "tree", other.name(), "hint", HINT));
      }
    }
  }

  /// Of trees that change files, what each pair of them has in common, for a person.
  static List<String> told(List<Tree> changing) {
    var told = new ArrayList<String>();
    for (int i = 0; i < changing.size(); i++) {
      for (var other : changing.subList(i + 1, changing.size())) {
        var shared = shared(changing.get(i).sources(), other.sources());
        if (shared != null) {
          told.add(
              "trees %s and %s both change the files in %s, and may undo what the other did; %s"
                  .formatted(changing.get(i).name(), other.name(), shared, HINT));
        }
      }
    }
    return told;
  }
}
