package io.kintsugi.catalog.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.vertx.core.json.JsonObject;
import java.util.Map;

/// Translates the table and column names in snapshots of earlier schemas to the current ones.
///
/// Snapshots stay on the origins across upgrades, so a migration that renames a journaled table or
/// column must add an entry here. Entries are never removed, and old names are never reused.
public final class SnapshotUpgrader {
  private static final Map<String, String> RENAMED_TABLES =
      Map.of(
          "collected", "gc_stats",
          "origin_absence", "origin_outage",
          "origin_brake", "origin_safe_mode",
          "remnant", "garbage_shard",
          "tree_deed", "tree_write_intent");

  /// Keyed by the current table name.
  private static final Map<String, Map<String, String>> RENAMED_COLUMNS =
      Map.of(
          "gc_stats", Map.of("names", "files"),
          "origin_drain", Map.of("towards", "target_origin_id", "began", "started_at"),
          "origin_outage", Map.of("declared", "marked_lost", "absent", "is_out"),
          "origin_safe_mode", Map.of("verdict", "last_sample"),
          "segment",
              Map.of(
                  "leaf", "partition_id",
                  "died", "deleted_at",
                  "relaid", "restriped"),
          "tree_write_intent",
              Map.of(
                  "deed_id", "intent_id",
                  "made", "created_at",
                  "places", "pending_replicas",
                  "noted", "journaled",
                  "rest_until", "due"),
          "upload", Map.of("named", "part_list"),
          "version", Map.of("died_at", "deleted_seq", "past", "noncurrent"),
          "write_session", Map.of("life", "process_instance_id", "low_water", "low_watermark"));

  private SnapshotUpgrader() {}

  public static SnapshotRow upgrade(SnapshotRow row) {
    var table = RENAMED_TABLES.getOrDefault(row.table(), row.table());
    var renames = RENAMED_COLUMNS.getOrDefault(table, Map.of());
    // Avoid parsing rows that cannot contain an old column.
    if (renames.keySet().stream().noneMatch(row.rowJson()::contains)) {
      return new SnapshotRow(table, row.rowJson());
    }
    var upgraded = new JsonObject();
    for (var column : new JsonObject(row.rowJson())) {
      upgraded.put(renames.getOrDefault(column.getKey(), column.getKey()), column.getValue());
    }
    return new SnapshotRow(table, upgraded.encode());
  }
}
