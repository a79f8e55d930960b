package io.kintsugi.e2e.support;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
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
public final class NodeShardFiles {
  private static final int MAX_FOOTER_BYTES = 8192;

  /// File names known to the catalog, which excludes those of abandoned writes.
  private static final String DURABLE_SHARD_NAMES =
      "SELECT replace(write_id::text, '-', '') || '.' || lpad(shard_index::text, 2, '0') || '.'"
          + " || replace(attempt_id::text, '-', '') FROM location WHERE state = 'durable'";

  private final Path data;
  private final Path origins;

  public NodeShardFiles(Path data) {
    this.data = data;
    origins = data.resolve("origins");
  }

  /// Returns an object's shard files, ordered by shard index.
  public List<Path> shards(String bucket, String key) throws IOException, SQLException {
    return shards(bucket).getOrDefault(key, List.of());
  }

  /// Returns a bucket's shard files by object key, ordered by shard index.
  public Map<String, List<Path>> shards(String bucket) throws IOException, SQLException {
    var durable = Set.copyOf(new NodeDatabase(data).query(DURABLE_SHARD_NAMES));
    var keyPattern =
        Pattern.compile("\"bucket\":\"" + Pattern.quote(bucket) + "\",\"key\":\"([^\"]*)\"");
    var shardsByKey = new TreeMap<String, List<Path>>();
    Files.walkFileTree(
        origins,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
            if (durable.contains(path.getFileName().toString())) {
              var footer = keyPattern.matcher(tail(path));
              if (footer.find()) {
                shardsByKey.computeIfAbsent(footer.group(1), _ -> new ArrayList<>()).add(path);
              }
            }
            return FileVisitResult.CONTINUE;
          }

          // The node may collect garbage during the walk.
          @Override
          public FileVisitResult visitFileFailed(Path path, IOException failure)
              throws IOException {
            if (failure instanceof NoSuchFileException) {
              return FileVisitResult.CONTINUE;
            }
            throw failure;
          }
        });
    shardsByKey
        .values()
        .forEach(shards -> shards.sort(Comparator.comparingInt(NodeShardFiles::index)));
    return shardsByKey;
  }

  public static String partition(Path shard) {
    return shard.getName(shard.getNameCount() - 2).toString();
  }

  /// Returns the size of every shard file, whether or not the catalog references it.
  public Map<Path, Long> sizes() throws IOException {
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

  /// Returns nothing for a file that has been deleted.
  private static String tail(Path path) {
    try (var file = Files.newByteChannel(path)) {
      file.position(Math.max(0, file.size() - MAX_FOOTER_BYTES));
      var bytes = java.nio.ByteBuffer.allocate(MAX_FOOTER_BYTES);
      while (file.read(bytes) > 0) {}
      return new String(bytes.array(), 0, bytes.position(), StandardCharsets.ISO_8859_1);
    } catch (NoSuchFileException e) {
      return "";
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
