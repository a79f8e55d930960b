package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeptDiscarded;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.KeptVersionContract.OverwrittenChange;
import io.kintsugi.contract.importer.KeptVersionContract.OverwrittenPage;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Lists and discards the settings, tags and ACLs that a rejoin has overwritten.
///
/// The position of a bucket in the list is its id. The versions follow, by their sequence numbers.
record OverwrittenChangeRepository(Database db) {
  private static final long FIRST_VERSION_POSITION = 1L << 32;
  private static final long MAX_BUCKETS = 20;
  private static final long MAX_VERSIONS = 200;

  /// Only lifecycle rules can be longer than the limit.
  private static final String FIND_BUCKETS =
      """
      SELECT name, bucket_id::bigint AS position, key AS setting, left(value, 65536) AS former
        FROM (SELECT name, bucket_id, former FROM site_bucket JOIN bucket USING (name)
               WHERE former IS NOT NULL AND bound = epoch_micros(created) AND bucket_id > $2::bigint
                 AND ($1::text IS NULL OR name = $1) ORDER BY bucket_id LIMIT $3) b,
             jsonb_each_text(former) ORDER BY 2, 3
      """;

  private static final String FIND_VERSIONS =
      """
      SELECT b.name AS bucket, v.bucket_id, v.key, v.version_id, v.seq, v.attributes
        FROM version v JOIN bucket b USING (bucket_id)
       WHERE v.attributes ->> 'import:former' IS NOT NULL AND v.deleted_seq IS NULL AND v.seq > $2
         AND ($1::text IS NULL OR b.name = $1) AND ($4::uuid IS NULL OR v.version_id = $4)
       ORDER BY v.seq LIMIT $3
      """;

  /// The entry in the backlog has the primary's settings applied.
  private static final String DISCARD_SETTINGS =
      """
      WITH old AS (SELECT name, former FROM site_bucket WHERE name = $1 AND former IS NOT NULL),
           cleared AS (UPDATE site_bucket SET former = NULL WHERE name IN (SELECT name FROM old)),
           queued AS (
             INSERT INTO site_backlog AS b (lane, bucket, key, since, absence, due)
             SELECT 'settings', name, '', now(), 0, now() FROM old WHERE is_replica_bucket(name)
             ON CONFLICT (bucket, key, (lane = 'comparison'))
             DO UPDATE SET revision = b.revision + 1, due = now())
      SELECT count(*) FROM old, jsonb_object_keys(former)
      """;

  Future<OverwrittenPage> list(ListKept request) {
    SqlIds.requireText("bucket", request.bucket());
    return db.query(FIND_BUCKETS, request.bucket(), request.after(), MAX_BUCKETS)
        .compose(rows -> {
          var changes = new ArrayList<>(SqlRows.map(rows, OverwrittenChangeRepository::ofBucket));
          var positions = rows.stream().map(row -> row.getLong("position")).distinct().toList();
          if (positions.size() == MAX_BUCKETS) {
            return Future.succeededFuture(new OverwrittenPage(changes, positions.getLast()));
          }
          long after = request.after() - FIRST_VERSION_POSITION;
          return db.query(FIND_VERSIONS, request.bucket(), after, MAX_VERSIONS, null)
              .map(versions -> {
                versions.forEach(row -> changes.addAll(ofVersion(row)));
                return new OverwrittenPage(changes, nextAfter(versions));
              });
        });
  }

  private static OverwrittenChange ofBucket(Row row) {
    return new OverwrittenChange(
        row.getString("name"), null, null, row.getString("setting"), row.getString("former"));
  }

  private static List<OverwrittenChange> ofVersion(Row row) {
    var present = attributesOf(row);
    var id = SqlIds.hex(row.getUUID("version_id"));
    var changes = new ArrayList<OverwrittenChange>();
    BiConsumer<String, String> add =
        (setting, former) ->
            changes.add(
                new OverwrittenChange(
                    row.getString("bucket"), row.getString("key"), id, setting, former));
    for (var former : FormerAccess.statesOf(present)) {
      var tags = VersionAttributes.tags(former);
      if (!tags.equals(VersionAttributes.tags(present))) {
        add.accept("tags", tags.isEmpty() ? "" : ChangeSequencer.toSortedJson(tags));
      }
      var acl = former.getOrDefault(VersionAttributes.ACL, "");
      if (!acl.equals(present.getOrDefault(VersionAttributes.ACL, ""))) {
        add.accept("acl", acl);
      }
    }
    // The sites agree again, but the former values would bind after the next change.
    if (changes.isEmpty()) {
      add.accept("acl", present.getOrDefault(VersionAttributes.ACL, ""));
    }
    return changes;
  }

  Future<KeptDiscarded> discard(DiscardKept request) {
    SqlIds.requireText("bucket", request.bucket());
    var id = request.versionId() == null ? null : SqlIds.uuid(request.versionId());
    Future<Long> settings =
        id == null
            ? db.query(DISCARD_SETTINGS, request.bucket())
                .map(rows -> SqlRows.longs(rows).getFirst())
            : Future.succeededFuture(0L);
    var sql = FIND_VERSIONS + "FOR NO KEY UPDATE OF v";
    long after = request.after() - FIRST_VERSION_POSITION;
    return settings.compose(count ->
        db.inTransaction(tx ->
            Database.run(tx, sql, request.bucket(), after, MAX_VERSIONS, id)
                .compose(rows -> {
                  var versions = rows.stream().toList();
                  long total =
                      count + versions.stream().mapToLong(row -> ofVersion(row).size()).sum();
                  var sequencer = new ChangeSequencer();
                  return SequentialFutures.forEach(versions, row -> forget(tx, row, sequencer))
                      .compose(_ ->
                          versions.isEmpty() ? Future.succeededFuture(0L) : sequencer.append(tx))
                      .map(new KeptDiscarded(total, 0, nextAfter(rows)));
                })));
  }

  private static Future<Row> forget(SqlConnection tx, Row row, ChangeSequencer sequencer) {
    var attributes = new HashMap<>(attributesOf(row));
    attributes.remove(ImportAttributes.FORMER);
    return KeptVersionRepository.setAttributes(tx, row, attributes, sequencer);
  }

  private static @Nullable Long nextAfter(RowSet<Row> versions) {
    return versions.size() < MAX_VERSIONS
        ? null
        : FIRST_VERSION_POSITION + versions.stream().toList().getLast().getLong("seq");
  }

  private static Map<String, String> attributesOf(Row row) {
    return ObjectRowMapper.toStringMap(row.getJsonObject("attributes"));
  }
}
