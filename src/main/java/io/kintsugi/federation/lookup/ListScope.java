package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.core.Pure;
import io.kintsugi.federation.registry.TreePathMapper;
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
    boolean deep) {
  public static ListScope of(ListEntries request) {
    var prefix = request.prefix();
    var delimiter = request.delimiter();
    var directory = prefix.substring(0, prefix.lastIndexOf('/') + 1);
    return new ListScope(directory, prefix, delimiter, request.after(), !"/".equals(delimiter));
  }

  boolean isPossible() {
    return directory.isEmpty()
        || TreePathMapper.isPossible(directory.substring(0, directory.length() - 1));
  }

  /// Returns the directory's path on the source's origin, without a trailing slash.
  String directoryOn(Source source) {
    var path = TreePathMapper.of(source, directory);
    return path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
  }

  /// Returns the relative name after which to start listing, or null if no key can match. The
  /// position may be slightly too early.
  @Nullable String start() {
    var rest = prefix.substring(directory.length());
    var low = rest.isEmpty() ? "" : rest.substring(0, rest.offsetByCodePoints(rest.length(), -1));
    if (after == null || TreeKeyOrder.isBefore(after, directory)) {
      return low;
    }
    if (!after.startsWith(directory)) {
      return null;
    }
    var within = level(after.substring(directory.length()));
    return TreeKeyOrder.isBefore(within, low) ? low : within;
  }

  /// In a non-recursive listing, shortens a nested path so that its directory is still listed.
  private String level(String within) {
    int slash = within.indexOf('/');
    return deep || slash < 0 || slash == within.length() - 1 ? within : within.substring(0, slash);
  }

  enum Side {
    BEFORE,
    WITHIN,
    BEHIND
  }

  Side side(String key) {
    if (!key.startsWith(prefix)) {
      return TreeKeyOrder.isBefore(key, prefix) ? Side.BEFORE : Side.BEHIND;
    }
    return after != null && TreeKeyOrder.compare(key, after) <= 0 ? Side.BEFORE : Side.WITHIN;
  }

  /// Returns the common prefix that the key is grouped under, or null if it is listed itself.
  @Nullable String commonPrefix(String key) {
    if (delimiter == null || delimiter.isEmpty()) {
      return null;
    }
    int at = key.indexOf(delimiter, prefix.length());
    return at < 0 ? null : key.substring(0, at + delimiter.length());
  }
}
