package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.changelog.ChangeKind;
import io.vertx.core.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/// Estimates what a rebuild would restore, for display only. Objects are tracked by a hash of their
/// key, and deleting any version counts as deleting the object.
final class RebuildDryRunCounter {
  private static final int MAX_TRACKED_OBJECTS = 200_000;

  private final Set<String> buckets = new HashSet<>();
  private final Map<Long, String> bucketNames = new HashMap<>();
  private final Set<Long> objects = new HashSet<>();
  private final Set<String> uploads = new HashSet<>();
  private final Set<String> origins = new HashSet<>();

  /// The keys of the rows of journaled tables, by the name of their count.
  private final Map<String, Set<JsonObject>> rowKeys = new HashMap<>();

  private long changes;

  /// Only hashes with this many leading zeros are tracked, as a sample of the objects.
  private int sampleBits;

  private void addObject(long hash) {
    if (Long.numberOfLeadingZeros(hash) >= sampleBits
        && objects.add(hash)
        && objects.size() > MAX_TRACKED_OBJECTS) {
      sampleBits++;
      objects.removeIf(other -> Long.numberOfLeadingZeros(other) < sampleBits);
    }
  }

  void addRow(SnapshotRow row) {
    var json = new JsonObject(row.rowJson());
    switch (row.table()) {
      case "bucket" -> {
        if (json.getValue("name") instanceof String name) {
          buckets.add(name);
          bucketNames.put(json.getLong("bucket_id"), name);
        }
      }
      case "object" -> {
        if (!json.getBoolean("marker", false)) {
          var bucket = bucketNames.getOrDefault(json.getLong("bucket_id"), "");
          addObject(objectHash(bucket, json.getString("key")));
        }
      }
      case "upload" -> {
        if (json.getString("state").equals("open")) {
          uploads.add(json.getString("upload_id").replace("-", ""));
        }
      }
      case "origin" -> origins.add(json.getString("origin_id"));
      case CatalogJournalContract.JOURNALED_ROW_TABLE ->
          countRow(json.getString("table_name"), json.getJsonObject("key"), true);
      default -> {}
    }
  }

  void addChange(Change change) {
    changes++;
    var json = new JsonObject(change.bodyJson());
    switch (ChangeKind.of(change.kind())) {
      case BUCKET_CREATED, BUCKET_REVIVED -> buckets.add(json.getString("name"));
      case BUCKET_DELETED -> buckets.remove(json.getString("name"));
      case OBJECT_COMMITTED, VERSION_SHARED -> addObject(objectHash(json));
      case OBJECT_DELETED, DELETE_MARKER_ADDED -> objects.remove(objectHash(json));
      case UPLOAD_CREATED -> uploads.add(json.getString("uploadId"));
      case UPLOAD_ABORTED -> uploads.remove(json.getString("uploadId"));
      case UPLOAD_COMPLETED -> {
        uploads.remove(json.getString("uploadId"));
        addObject(objectHash(json));
      }
      case ORIGIN_SAVED -> origins.add(json.getString("originId"));
      case ROW_CHANGED ->
          countRow(
              json.getString("table"),
              new JsonObject(json.getString("keyJson")),
              json.getString("rowJson") != null);
      case BUCKET_UPDATED,
          PART_COMMITTED,
          WRITES_REJECTED,
          SESSION_ADVANCED,
          SHARDS_MOVED,
          SHARDS_TRIMMED,
          SEGMENT_RESTRIPED,
          ORIGIN_LOST_MARK_SET,
          ORIGIN_RECOVERED,
          ORIGIN_DROPPED,
          TREE_OBJECT_SAVED,
          TREE_FILE_SAVED,
          WRITE_INTENT_RETAINED,
          WRITE_INTENT_COMPLETED,
          BUCKET_DOCUMENT_SET,
          VERSION_ATTRIBUTES_SET,
          DATA_KEYS_REWRAPPED,
          VERSIONS_PURGED,
          VERSION_UNDOABLE,
          BUCKET_DISOWNED,
          STORAGE_CLASS_ASSIGNED,
          UNKNOWN -> {}
      // Makes the compiler check that every kind is handled.
      case null -> throw new AssertionError();
    }
  }

  private void countRow(String table, JsonObject key, boolean exists) {
    var name = CatalogJournalContract.COUNTED_ROWS.get(table);
    if (name == null) {
      return;
    }
    var keys = rowKeys.computeIfAbsent(name, _ -> new HashSet<>());
    if (exists) {
      keys.add(key);
    } else {
      keys.remove(key);
    }
  }

  private static long objectHash(JsonObject json) {
    return objectHash(json.getString("bucket"), json.getString("key"));
  }

  private static long objectHash(String bucket, String key) {
    var name = (bucket + "/" + key).getBytes(StandardCharsets.UTF_8);
    return UUID.nameUUIDFromBytes(name).getMostSignificantBits();
  }

  Map<String, Long> counts() {
    var counts =
        new HashMap<>(
            Map.of(
                "changes", changes,
                "buckets", (long) buckets.size(),
                "objects", (long) objects.size() << sampleBits,
                "open_uploads", (long) uploads.size(),
                "origins", (long) origins.size()));
    rowKeys.forEach((name, keys) -> counts.put(name, (long) keys.size()));
    return counts;
  }
}
