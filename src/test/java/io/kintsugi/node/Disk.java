package io.kintsugi.node;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Locates shard files on a node's local origins, so tests can inspect or damage them.
final class Disk {
  private static final int FOOTER_AT_MOST = 8192;

  /// File names known to the catalog, which excludes those of abandoned writes.
  private static final String LANDED =
      "SELECT replace(write_id::text, '-', '') || '.' || lpad(shard_index::text, 2, '0') || '.'"
          + " || replace(attempt_id::text, '-', '') FROM location WHERE state = 'landed'";

  private final Path data;
  private final Path origins;

  Disk(Path data) {
    this.data = data;
    origins = data.resolve("origins");
  }

  /// Returns an object's shard files, ordered by shard index.
  List<Path> shards(String bucket, String key) throws IOException, SQLException {
    return shards(bucket).getOrDefault(key, List.of());
  }

  /// Returns a bucket's shard files by object key, ordered by shard index.
  Map<String, List<Path>> shards(String bucket) throws IOException, SQLException {
    var landed = Set.copyOf(new CatalogRows(data).read(LANDED));
    var told = Pattern.compile("\"bucket\":\"" + Pattern.quote(bucket) + "\",\"key\":\"([^\"]*)\"");
    var found = new TreeMap<String, List<Path>>();
    try (var paths = Files.walk(origins)) {
      for (var path : (Iterable<Path>) paths::iterator) {
        if (landed.contains(path.getFileName().toString())) {
          var footer = told.matcher(tail(path));
          if (footer.find()) {
            found.computeIfAbsent(footer.group(1), _ -> new ArrayList<>()).add(path);
          }
        }
      }
    }
    found.values().forEach(shards -> shards.sort(Comparator.comparingInt(Disk::index)));
    return found;
  }

  static String leaf(Path shard) {
    return shard.getName(shard.getNameCount() - 2).toString();
  }

  /// Returns the size of every shard file, whether or not the catalog references it.
  Map<Path, Long> sizes() throws IOException {
    var sizes = new HashMap<Path, Long>();
    try (var paths = Files.walk(origins)) {
      for (var path : (Iterable<Path>) paths::iterator) {
        if (path.getFileName().toString().matches("[0-9a-f]{32}\\.[0-9]{2}\\..*")) {
          sizes.put(path, Files.size(path));
        }
      }
    }
    return sizes;
  }

  static int index(Path shard) {
    return Integer.parseInt(shard.getFileName().toString().split("\\.", -1)[1]);
  }

  private static String tail(Path path) {
    try (var file = Files.newByteChannel(path)) {
      file.position(Math.max(0, file.size() - FOOTER_AT_MOST));
      var bytes = java.nio.ByteBuffer.allocate(FOOTER_AT_MOST);
      while (file.read(bytes) > 0) {}
      return new String(bytes.array(), 0, bytes.position(), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
