package io.kintsugi.bench;

import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/// Fills the names of stored things into the REST requests and command lines of the row tables.
///
/// | Placeholder | Value |
/// |---|---|
/// | `{bucket}`, `{key}` | the small data set, and one of its keys |
/// | `{tree}` | a tree with small files |
/// | `{deleted}` | a bucket with soft delete, half of whose objects are deleted |
/// | `{metric}` | a metric with 100,000 samples |
/// | `{new}` | a name that has not been used, and is the same within one [#fill] |
@NullMarked
final class RequestTemplate {
  private final List<String> lines;
  private final @Nullable DataSet objects;

  /// Creates what the lines refer to.
  RequestTemplate(EverydaySide side, String... templates) throws Exception {
    var all = String.join("\n", templates);
    objects = all.contains("{bucket}") ? DataSet.small(side) : null;
    if (objects != null) {
      all = all.replace("{bucket}", objects.bucket());
    }
    if (all.contains("{tree}")) {
      all = all.replace("{tree}", TreeRows.small(side).bucket());
    }
    if (all.contains("{deleted}")) {
      all = all.replace("{deleted}", side.fixture("deleted", () -> halfDeleted(side)));
    }
    if (all.contains("{metric}")) {
      all = all.replace("{metric}", RestRows.storedMetric(side));
    }
    lines = all.lines().toList();
  }

  private static String halfDeleted(EverydaySide side) throws Exception {
    var in = DataSet.smallInputs(side.chooser());
    var bucket = DataSet.fill(side, FeatureRows.softDeleteBucket(side), in).bucket();
    side.s3().delete(bucket, in.keys().subList(0, in.count() / 2));
    return bucket;
  }

  /// Returns the lines for the object with this number.
  ///
  /// @param escapesKey whether the key is part of a URL
  List<String> fill(int number, boolean escapesKey) {
    var name = EverydaySide.uniqueName();
    var key = objects == null ? "" : objects.key(number);
    var value = escapesKey ? HttpConnectionPool.escape(key) : key;
    return lines.stream().map(line -> line.replace("{new}", name).replace("{key}", value)).toList();
  }
}
