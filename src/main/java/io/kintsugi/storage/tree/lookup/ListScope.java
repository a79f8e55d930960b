package io.kintsugi.storage.tree.lookup;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import org.jspecify.annotations.Nullable;

/// Translates an S3-style list request into a directory listing. With the delimiter `/` only one
/// directory is listed; otherwise the listing is recursive.
///
/// @param directory the directory that contains all matching keys; empty or ending in `/`
@Pure
public record ListScope(
    String directory,
    String prefix,
    @Nullable String delimiter,
    @Nullable String after,
    boolean recursive) {
  public static ListScope of(ListEntries request) {
    var prefix = request.prefix();
    var delimiter = request.delimiter();
    var directory = prefix.substring(0, prefix.lastIndexOf('/') + 1);
    return new ListScope(directory, prefix, delimiter, request.after(), !"/".equals(delimiter));
  }

  boolean isValid() {
    return directory.isEmpty()
        || TreePathMapper.isValidKey(directory.substring(0, directory.length() - 1));
  }

  /// Returns the directory's path on the source's origin, without a trailing slash.
  String directoryOn(Source source) {
    var path = TreePathMapper.toPath(source, directory);
    return path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
  }

  /// Returns the relative name after which to start listing, or null if no key can match. The
  /// position may be slightly too early.
  @Nullable String startAfter() {
    var namePrefix = prefix.substring(directory.length());
    var lowerBound =
        namePrefix.isEmpty()
            ? ""
            : namePrefix.substring(0, namePrefix.offsetByCodePoints(namePrefix.length(), -1));
    if (after == null || Utf8Order.isBefore(after, directory)) {
      return lowerBound;
    }
    if (!after.startsWith(directory)) {
      return null;
    }
    var relativePath = topLevelName(after.substring(directory.length()));
    return Utf8Order.isBefore(relativePath, lowerBound) ? lowerBound : relativePath;
  }

  /// In a non-recursive listing, shortens a nested path so that its directory is still listed.
  private String topLevelName(String relativePath) {
    int slash = relativePath.indexOf('/');
    return recursive || slash < 0 || slash == relativePath.length() - 1
        ? relativePath
        : relativePath.substring(0, slash);
  }

  enum Position {
    BEFORE,
    WITHIN,
    AFTER
  }

  Position positionOf(String key) {
    if (!key.startsWith(prefix)) {
      return Utf8Order.isBefore(key, prefix) ? Position.BEFORE : Position.AFTER;
    }
    return after != null && Utf8Order.compare(key, after) <= 0 ? Position.BEFORE : Position.WITHIN;
  }

  /// Returns the common prefix that the key is grouped under, or null if it is listed itself.
  @Nullable String commonPrefix(String key) {
    if (delimiter == null || delimiter.isEmpty()) {
      return null;
    }
    int index = key.indexOf(delimiter, prefix.length());
    return index < 0 ? null : key.substring(0, index + delimiter.length());
  }
}
