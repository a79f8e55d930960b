package io.kintsugi.tool.cli.command.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Collects the objects that MinIO serves but does not list, and turns them into requests.
final class HiddenObjectSearch {
  /// A batch must fit in one request.
  private static final int BATCH_NAMES = 2_000;

  private static final int BATCH_BYTES = 400_000;
  private static final int MAX_VERSIONS = 5_000;
  private static final int VERSION_BYTES = 40;

  private final long startNanos = System.nanoTime();
  private final List<String> buckets;
  private final List<Path> drives = new ArrayList<>();

  /// The times of each name's versions by id; empty if they are not known.
  private final TreeMap<String, Map<String, Long>> found = new TreeMap<>();

  /// The erasure sets, each as the ids of its drives. An object is on the drives of only one.
  private final Set<List<String>> sets = new HashSet<>();

  private final Set<String> searchedIds = new HashSet<>();

  /// @param task the import, as the API returns it
  HiddenObjectSearch(JsonNode task) {
    buckets = texts(task.path("buckets"));
  }

  static List<String> texts(JsonNode array) {
    return array.valueStream().map(JsonNode::asText).toList();
  }

  static boolean isDrive(Path directory) {
    return Files.isDirectory(directory.resolve(".minio.sys"));
  }

  void addName(String name) {
    found.putIfAbsent(name, new LinkedHashMap<>());
  }

  void searchDrive(Path drive) {
    try (var entries = Files.list(drive)) {
      if (!isDrive(drive)) {
        throw new CliException("USAGE", drive + " is not a drive of MinIO: it has no .minio.sys");
      }
      readFormat(drive.resolve(".minio.sys/format.json"));
      for (var bucket : entries.filter(Files::isDirectory).toList()) {
        var name = bucket.getFileName().toString();
        if (!name.startsWith(".")
            && !name.equals("lost+found")
            && (buckets.isEmpty() || buckets.contains(name))) {
          search(bucket, name, false);
        }
      }
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", drive, e);
    }
    drives.add(drive.toAbsolutePath());
  }

  private void readFormat(Path file) throws IOException {
    var format = AdminApiClient.readTree(Files.readString(file)).path("xl");
    searchedIds.add(format.path("this").asText());
    format.path("sets").forEach(set -> sets.add(texts(set)));
  }

  /// An object is a directory with a metadata file, and MinIO's listing does not look inside it.
  private void search(Path directory, String path, boolean insideObject) throws IOException {
    var metadata = directory.resolve(MinioObjectMetadata.FILE_NAME);
    boolean object = Files.exists(metadata);
    try (var entries = Files.newDirectoryStream(directory, Files::isDirectory)) {
      if (object && insideObject) {
        found
            .computeIfAbsent(path.replaceFirst("__XLDIR__$", "/"), _ -> new LinkedHashMap<>())
            .putAll(MinioObjectMetadata.readVersions(metadata));
      }
      for (var entry : entries) {
        search(entry, path + "/" + entry.getFileName(), insideObject || object);
      }
    } catch (NoSuchFileException _) {
      // MinIO has deleted it meanwhile.
    }
  }

  /// Returns the number of erasure sets of which no drive was searched.
  long countUnsearchedSets() {
    return sets.stream().filter(set -> Collections.disjoint(set, searchedIds)).count();
  }

  /// Returns the number of names that no batch has taken yet.
  int remaining() {
    return found.size();
  }

  /// Returns the change of the import for the next names. Only the last one completes the search.
  ObjectNode takeBatch() {
    var body = AdminApiClient.object();
    var names = body.putArray("hidden_keys");
    var search = body.putObject("hidden_search");
    var versions = search.putArray("versions");
    for (int bytes = 0; !found.isEmpty() && names.size() < BATCH_NAMES && bytes < BATCH_BYTES; ) {
      var name = found.firstKey();
      var times = found.pollFirstEntry().getValue();
      names.add(name);
      bytes += 2 * name.getBytes(UTF_8).length + VERSION_BYTES;
      if (!times.isEmpty() && times.size() <= MAX_VERSIONS) {
        var ids = versions.addObject().put("name", name).putArray("ids");
        times.entrySet().stream()
            .sorted(Map.Entry.comparingByValue())
            .forEach(each -> ids.add(each.getKey()));
        bytes += VERSION_BYTES * times.size();
      }
    }

    drives.stream().map(Path::toString).forEach(search.putArray("drives")::add);
    search.put("age_millis", (System.nanoTime() - startNanos) / 1_000_000);
    search.put("partial", !found.isEmpty() || countUnsearchedSets() > 0);
    return body;
  }
}
