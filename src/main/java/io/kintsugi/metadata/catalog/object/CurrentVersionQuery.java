package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Looks up the current versions of several keys and their shard locations in one statement.
final class CurrentVersionQuery {
  /// `OFFSET 0` forces one index lookup per row, whatever the statistics were when the plan was
  /// cached. Locations are aggregated, so that the version's columns are sent only once.
  ///
  /// The last column repeats the index conditions. Once a zeroed page has been filled again, the
  /// old index entries lead to other objects' rows, and PostgreSQL does not notice.
  private static final String SQL =
      "SELECT u.n, b.bucket_id, b.versioning, "
          + ObjectRowMapper.VERSION_COLUMNS
          + ", "
          + SegmentRowMapper.SEGMENT_COLUMNS
          + ", l.*, o.current_id IS NOT NULL AND (v.version_id, v.bucket_id, v.key)"
          + " IS DISTINCT FROM (o.current_id, b.bucket_id, u.key) AS version_lost"
          + """
           FROM (SELECT * FROM bucket WHERE name = $1 OFFSET 0) b
          CROSS JOIN unnest($2::text[]) WITH ORDINALITY AS u(key, n)
           LEFT JOIN LATERAL (
             SELECT version_id AS current_id FROM object
              WHERE bucket_id = b.bucket_id AND key = u.key OFFSET 0) o ON true
           LEFT JOIN LATERAL (
             SELECT * FROM version WHERE version_id = o.current_id OFFSET 0) v ON true
           LEFT JOIN LATERAL (
             SELECT * FROM segment WHERE write_id = v.version_id AND owner_id = write_id
                AND size_bytes = v.size_bytes AND NOT restriped OFFSET 0) s ON true
          CROSS JOIN LATERAL (
             SELECT array_agg(shard_index) AS shard_indexes, array_agg(attempt_id) AS attempt_ids,
                    array_agg(origin_id) AS origin_ids,
                    array_agg(origin_incarnation) AS incarnations,
                    array_agg(state = 'durable') AS durable, array_agg(container) AS packs,
                    array_agg(at_offset) AS offsets, array_agg(length) AS lengths
               FROM location WHERE write_id = s.write_id) l
          """;

  private CurrentVersionQuery() {}

  /// Returns the rows for each key: none if the bucket does not exist, and otherwise one with the
  /// version's columns, which are null if the key does not exist.
  static Future<List<List<Row>>> find(Database db, String bucket, List<String> keys) {
    return db.query(SQL, bucket, keys.toArray(String[]::new))
        .compose(rows -> {
          for (var row : rows) {
            if (row.getBoolean("version_lost")) {
              return db.reportDamage(
                  "an object refers to a missing version or to another object's");
            }
          }
          var byKey = new ArrayList<List<Row>>(Collections.nCopies(keys.size(), List.of()));
          rows.forEach(row -> byKey.set(row.getLong(0).intValue() - 1, List.of(row)));
          return Future.<List<List<Row>>>succeededFuture(byKey);
        });
  }

  /// Returns the version's first segment if it is as large as the version and was not restriped,
  /// and otherwise null.
  static @Nullable Segment toSegment(Row row) {
    var indexes = row.getArrayOfShorts("shard_indexes");
    if (indexes == null) {
      return null;
    }
    var attemptIds = row.getArrayOfUUIDs("attempt_ids");
    var originIds = row.getArrayOfStrings("origin_ids");
    var incarnations = row.getArrayOfStrings("incarnations");
    var durable = row.getArrayOfBooleans("durable");
    var packs = row.getArrayOfStrings("packs");
    var offsets = row.getArrayOfLongs("offsets");
    var lengths = row.getArrayOfLongs("lengths");
    var locations = new ArrayList<ShardLocation>();
    for (int i = 0; i < indexes.length; i++) {
      locations.add(
          new ShardLocation(
              indexes[i],
              SqlIds.hex(attemptIds[i]),
              originIds[i],
              incarnations[i],
              durable[i],
              packs[i] == null ? null : new PackLocation(packs[i], offsets[i], lengths[i])));
    }
    locations.sort(Comparator.comparingInt(ShardLocation::index));
    return SegmentRowMapper.toSegment(row, locations);
  }
}
