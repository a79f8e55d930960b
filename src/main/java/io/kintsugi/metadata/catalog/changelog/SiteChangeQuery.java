package io.kintsugi.metadata.catalog.changelog;

import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyBucket;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SynchronousReplication;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads from the change log which keys and buckets a replica must look at again.
///
/// A catalog that has lost changes uses their sequence numbers again. The proof of a cursor is
/// therefore the log's lineage, which every rebuild replaces, and the time of the change. The time
/// also reveals a rollback that needed no rebuild. Once the change is trimmed, the cursor must be
/// among the last that this log has issued.
public final class SiteChangeQuery {
  private static final String POSITION =
      """
      SELECT seq, lineage::text, now(), (SELECT at FROM change c WHERE c.seq = s.seq) AS end_at,
             (SELECT at FROM change c WHERE c.seq = $1) AS cursor_at,
             seq = $1 OR EXISTS (SELECT FROM change c WHERE c.seq = $1 + 1) AS continues,
             EXISTS (SELECT FROM issued_cursor i WHERE i.seq = $1 AND proof = $2) AS issued,
             CASE WHEN seq > $1 THEN %s END
        FROM change_sequence s
      """
          .formatted(SynchronousReplication.AWAIT_STANDBY);

  /// A replica is at the cursor that it has sent last, or at the one that it got for it. The others
  /// allow for responses that it could not store.
  private static final String ISSUE =
      """
      WITH expired AS (
        DELETE FROM issued_cursor WHERE NOT starts_with($2, split_part(proof, '/', 1))
            OR (seq <> $3 AND seq < (SELECT seq FROM issued_cursor ORDER BY seq DESC OFFSET 100 LIMIT 1)))
      INSERT INTO issued_cursor VALUES ($1, $2) ON CONFLICT DO NOTHING
      """;

  /// Only names leave the database, because a body can be large.
  private static final String PAGE =
      """
      SELECT seq, kind, at, b.key, coalesce(b.bucket, b.name, CASE WHEN b."table" = 'policy'
               THEN substring(b."keyJson"::json ->> 'name' FROM '^retention/(.*)') END) AS bucket,
             (b."table" ^@ 'access.' OR b."table" IN ('user_quota', 'site')) IS TRUE AS identities
        FROM (SELECT * FROM change WHERE seq > $1 ORDER BY seq LIMIT $3) c,
             json_to_record(CASE WHEN kind = ANY($2) THEN body ELSE '{}' END)
               AS b(bucket text, key text, name text, "table" text, "keyJson" text)
       ORDER BY seq
      """;

  /// A change of an excluded bucket still moves the cursor, but has no name.
  private static final String NAMED_PAGE =
      """
      SELECT seq, kind, at, key, identities,
             CASE WHEN bucket = ANY((SELECT excluded FROM site)::text[]) THEN NULL ELSE bucket END AS bucket
        FROM (%s) page ORDER BY seq
      """
          .formatted(PAGE);

  /// The first names of the data that one change has given a storage class.
  private static final String TRANSITIONED =
      """
      SELECT b.name, v.key
        FROM change c, json_array_elements_text(c.body::json -> 'ownerIds') owner,
             data_names(owner::uuid, $2::int) v,
             LATERAL (SELECT name FROM bucket WHERE bucket_id = v.bucket_id OFFSET 0) b
       WHERE c.seq = $1 AND v.deleted_seq IS NULL AND b.name IS NOT NULL AND NOT is_excluded_bucket(b.name)
       LIMIT $2::int
      """;

  private static final List<String> KINDS =
      Stream.of(
              ChangeKind.BUCKET_CREATED,
              ChangeKind.BUCKET_UPDATED,
              ChangeKind.BUCKET_DELETED,
              ChangeKind.BUCKET_REVIVED,
              ChangeKind.BUCKET_DOCUMENT_SET,
              ChangeKind.OBJECT_COMMITTED,
              ChangeKind.UPLOAD_COMPLETED,
              ChangeKind.VERSION_SHARED,
              ChangeKind.DELETE_MARKER_ADDED,
              ChangeKind.OBJECT_DELETED,
              ChangeKind.VERSION_ATTRIBUTES_SET,
              ChangeKind.ROW_CHANGED)
          .map(ChangeKind::storedName)
          .toList();

  /// How a cursor relates to the log.
  public record LogPosition(CursorState state, String lineage, FeedCursor end, Instant now) {}

  private SiteChangeQuery() {}

  public static Future<SiteChanges> read(Database db, ReadSiteChanges request) {
    return peek(db, request)
        .compose(changes -> SiteClocks.read(db).map(changes::withClock))
        .compose(changes -> issue(db, request.cursor(), changes.next()).map(changes));
  }

  /// Reads a page whose cursor no replica will get.
  public static Future<SiteChanges> peek(Database db, ReadSiteChanges request) {
    return db.withRepeatableRead()
        .inTransaction(tx -> locate(tx, request.cursor()).compose(log -> read(tx, request, log)));
  }

  /// If a crash loses the row, the cursor counts as diverged once it is trimmed, which is safe.
  private static Future<?> issue(Database db, @Nullable FeedCursor sent, FeedCursor next) {
    if (next.equals(sent)) {
      return Future.succeededFuture();
    }
    return db.inTransaction(tx -> {
      Database.useAsyncCommit(tx);
      return Database.run(tx, ISSUE, next.seq(), next.proof(), sent == null ? -1L : sent.seq());
    });
  }

  private static Future<SiteChanges> read(
      SqlConnection tx, ReadSiteChanges request, LogPosition log) {
    var cursor = request.cursor();
    boolean lost = log.state() != CursorState.VALID;
    if (cursor == null || lost || cursor.seq() == log.end().seq()) {
      return Future.succeededFuture(
          new SiteChanges(log.state(), List.of(), List.of(), lost, log.end(), log.now(), 0));
    }
    long limit = SiteFeedContract.MAX_KEYS;
    var scope = Set.copyOf(request.buckets());
    return Database.run(tx, NAMED_PAGE, cursor.seq(), KINDS.toArray(String[]::new), limit)
        .map(SiteChangeQuery::throughFirstTransition)
        .compose(rows ->
            readTransitioned(tx, rows.getLast(), scope)
                .map(transitioned -> toChanges(rows, transitioned, scope, log)));
  }

  /// A transition ends its page, because it can name as many keys as a whole page does.
  private static List<Row> throughFirstTransition(RowSet<Row> rows) {
    long before = rows.stream().takeWhile(row -> !isTransition(row)).count();
    return rows.stream().limit(before + 1).toList();
  }

  private static boolean isTransition(Row change) {
    return ChangeKind.STORAGE_CLASS_ASSIGNED.storedName().equals(change.getString("kind"));
  }

  private static Future<List<DirtyKey>> readTransitioned(
      SqlConnection tx, Row change, Set<String> scope) {
    if (!isTransition(change)) {
      return Future.succeededFuture(List.of());
    }
    var at = change.getOffsetDateTime("at").toInstant();
    return Database.run(tx, TRANSITIONED, change.getLong("seq"), SiteFeedContract.MAX_KEYS)
        .map(rows ->
            rows.stream()
                .map(row -> new DirtyKey(row.getString("name"), row.getString("key"), at))
                .filter(key -> SiteFeedContract.isInScope(scope, key.bucket()))
                .toList());
  }

  public static Future<LogPosition> locate(SqlConnection tx, @Nullable FeedCursor cursor) {
    var from = cursor == null ? new FeedCursor(-1, "") : cursor;
    return Database.run(tx, POSITION, from.seq(), from.proof())
        .map(rows -> {
          var row = rows.iterator().next();
          var lineage = row.getString("lineage");
          return new LogPosition(
              cursor == null ? CursorState.TOO_OLD : stateOf(cursor, row),
              lineage,
              new FeedCursor(row.getLong("seq"), proof(lineage, row.getOffsetDateTime("end_at"))),
              row.getOffsetDateTime("now").toInstant());
        });
  }

  private static CursorState stateOf(FeedCursor cursor, Row row) {
    var known = proof(row.getString("lineage"), row.getOffsetDateTime("cursor_at"));
    boolean reached = row.getValue("cursor_at") != null || row.getBoolean("issued");
    if (!reached || cursor.seq() > row.getLong("seq") || !cursor.proof().startsWith(known)) {
      return CursorState.DIVERGED;
    }
    return row.getBoolean("continues") ? CursorState.VALID : CursorState.TOO_OLD;
  }

  private static String proof(String lineage, @Nullable OffsetDateTime at) {
    return at == null ? lineage : lineage + "/" + at.toInstant();
  }

  private static SiteChanges toChanges(
      List<Row> rows, List<DirtyKey> transitioned, Set<String> scope, LogPosition log) {
    var keys = new LinkedHashMap<String, DirtyKey>();
    var buckets = new LinkedHashMap<String, DirtyBucket>();
    for (var row : rows) {
      var bucket = row.getString("bucket");
      if (bucket == null || !SiteFeedContract.isInScope(scope, bucket)) {
        continue;
      }
      var key = row.getString("key");
      var at = row.getOffsetDateTime("at").toInstant();
      if (key != null) {
        keys.putIfAbsent(bucket + "/" + key, new DirtyKey(bucket, key, at));
      } else {
        boolean deleted = ChangeKind.of(row.getString("kind")) == ChangeKind.BUCKET_DELETED;
        buckets.merge(
            bucket,
            new DirtyBucket(bucket, at, deleted),
            (first, _) -> new DirtyBucket(bucket, first.at(), first.deleted() || deleted));
      }
    }
    var last = rows.getLast();
    // Later changes have committed after the transaction of this one began.
    var lastAt = last.getOffsetDateTime("at");
    long behind = log.end().seq() - last.getLong("seq");
    return new SiteChanges(
        CursorState.VALID,
        List.copyOf(keys.values()),
        List.copyOf(buckets.values()),
        rows.stream().anyMatch(row -> row.getBoolean("identities")),
        new FeedCursor(last.getLong("seq"), proof(log.lineage(), lastAt)),
        behind == 0 ? log.now() : lastAt.toInstant(),
        behind,
        transitioned,
        null);
  }
}
