package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.core.Pure;
import io.kintsugi.federation.registry.TreePathMapper;
import org.jspecify.annotations.Nullable;

/// Which part of a tree is listed, and how: only what is right in one folder, where the delimiter
/// is that of folders, else everything below it.
///
/// @param directory ends in `/`, or is empty; every key that is wanted begins with it
/// @param deep folders are gone into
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

  /// Nothing can be below a folder that has a name which none can have.
  boolean isPossible() {
    return directory.isEmpty()
        || TreePathMapper.isPossible(directory.substring(0, directory.length() - 1));
  }

  /// The folder on an origin, without a `/` at its end.
  String directoryOn(Source source) {
    var path = TreePathMapper.of(source, directory);
    return path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
  }

  /// Behind which name within the folder a listing begins, perhaps a little early; null: nothing
  /// can come.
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

  /// Of a name in a folder that is not gone into, the folder itself is still to come.
  private String level(String within) {
    int slash = within.indexOf('/');
    return deep || slash < 0 || slash == within.length() - 1 ? within : within.substring(0, slash);
  }

  /// Where a key stands to what is wanted.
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

  /// What stands for all keys that have the delimiter where this one has it; null: it stands for
  /// itself.
  @Nullable String commonPrefix(String key) {
    if (delimiter == null || delimiter.isEmpty()) {
      return null;
    }
    int at = key.indexOf(delimiter, prefix.length());
    return at < 0 ? null : key.substring(0, at + delimiter.length());
  }
}
