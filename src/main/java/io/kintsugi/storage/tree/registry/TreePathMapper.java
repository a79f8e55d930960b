package io.kintsugi.storage.tree.registry;

import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;

/// Maps the keys of a tree to file paths on its origins.
@Pure
public final class TreePathMapper {
  /// The file name limit of the supported file systems.
  private static final int MAX_SEGMENT_BYTES = 255;

  private TreePathMapper() {}

  /// Returns whether the key is a valid relative file path. Invalid keys are treated as absent.
  public static boolean isValidKey(String key) {
    if (key.isEmpty()) {
      return false;
    }
    for (var segment : key.split("/", -1)) {
      if (segment.isEmpty()
          || segment.equals(".")
          || segment.equals("..")
          || segment.indexOf('\0') >= 0
          || segment.getBytes(StandardCharsets.UTF_8).length > MAX_SEGMENT_BYTES) {
        return false;
      }
    }
    return true;
  }

  /// Returns whether the key is a valid directory path followed by `/`.
  public static boolean isDirectoryKey(String key) {
    return key.endsWith("/") && isValidKey(key.substring(0, key.length() - 1));
  }

  public static String toPath(Source source, String key) {
    return source.path().isEmpty() ? key : source.path() + "/" + key;
  }

  /// Returns the key of a path within the source.
  public static String toKey(Source source, String path) {
    return path.substring(toPath(source, "").length());
  }
}
