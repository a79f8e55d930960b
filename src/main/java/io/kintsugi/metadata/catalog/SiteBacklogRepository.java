package io.kintsugi.metadata.catalog;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;

import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.AddBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.AddedKeys;
import io.kintsugi.contract.importer.SiteBacklogContract.AdmitDeletions;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntries;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogSummary;
import io.kintsugi.contract.importer.SiteBacklogContract.FindGap;
import io.kintsugi.contract.importer.SiteBacklogContract.KeptRestriction;
import io.kintsugi.contract.importer.SiteBacklogContract.ReplicaGap;
import io.kintsugi.contract.importer.SiteBacklogContract.ResetBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.TakeBacklog;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Function;

/// Stores a replica's position and backlog.
final class SiteBacklogRepository {
  private static final List<AbsenceRule> RULES = List.of(AbsenceRule.values());

  /// Finding a key again does not end the delay after its last failure. A key that is named for two
  /// lanes gets `changed`, which sorts before `found`. A time from before a step back of the clock
  /// becomes unknown.
  private static final String ADD =
      """
      INSERT INTO site_backlog AS b (lane, bucket, key, since, absence, scan, due)
      SELECT min(lane), bucket, key, min(since::timestamptz), max(absence), max(scan),
             CASE WHEN bucket = ANY($2::text[]) THEN 'infinity' ELSE now() END
        FROM json_to_recordset($1::text::json)
          AS i(lane text, bucket text, key text, since text, absence int, scan text)
       GROUP BY bucket, key, lane = 'comparison'
      ON CONFLICT (bucket, key, (lane = 'comparison')) DO UPDATE
         SET revision = b.revision + 1,
             since = CASE WHEN b.since > now() + interval '1 minute' THEN 'epoch'
                          ELSE least(b.since, excluded.since) END,
             absence = greatest(b.absence, excluded.absence), scan = excluded.scan,
             lane = CASE WHEN excluded.lane = 'found' OR b.lane = 'full' THEN b.lane
                         ELSE excluded.lane END,
             due = CASE WHEN excluded.lane = 'found' AND excluded.absence <= b.absence THEN b.due
                        ELSE least(b.due, excluded.due) END
      RETURNING key, absence > 0 AS decided, attempts >= 4 AND issue IS NOT NULL AS failing
      """;

  /// Records a gap when a key that kept failing, or had SSE-C, is through. Returns a row for each
  /// gap that is new.
  private static final String FINISH =
      """
      WITH o AS (
        SELECT * FROM json_to_recordset($1::text::json) AS o(id bigint, revision bigint, lane text,
          since timestamptz, scan text, attempts int, issue text, delay bigint)),
      done AS (
        DELETE FROM site_backlog b USING o
         WHERE b.id = o.id AND b.revision = o.revision AND o.delay IS NULL RETURNING b.id),
      gaps AS (
        INSERT INTO site_gap AS g
        SELECT bucket, current_date, min(b.since), now() FROM site_backlog b JOIN o USING (id)
         WHERE b.issue IS NOT NULL AND o.issue IS NULL AND key <> ''
           AND (b.attempts >= 4 OR b.issue::json ->> 'code' = '%s')
         GROUP BY bucket
        ON CONFLICT (bucket, day) DO UPDATE SET since = least(g.since, excluded.since), until = now()
        RETURNING xmax = 0 AS fresh),
      remaining AS (
        UPDATE site_backlog b
           SET lane = CASE WHEN o.lane = 'deleted' AND b.revision <> o.revision THEN 'changed'
                           ELSE o.lane END,
               since = o.since, attempts = o.attempts, issue = o.issue,
               scan = CASE WHEN b.revision = o.revision THEN o.scan ELSE b.scan END,
               due = now() + CASE WHEN b.revision = o.revision THEN o.delay ELSE 0 END * interval '1ms'
          FROM o WHERE b.id = o.id AND b.id NOT IN (SELECT id FROM done))
      SELECT FROM gaps WHERE fresh
      """
          .formatted(ImportIssueCode.CUSTOMER_KEY.label());

  /// Drops the gaps of purged buckets. A restore of any other can reach back to its creation, so
  /// its gaps beyond the latest 100 are merged into the last of those.
  private static final String TRIM_GAPS =
      """
      WITH ranked AS (
        SELECT bucket, day, row_number() OVER (PARTITION BY bucket ORDER BY day DESC) AS n,
               min(since) OVER (PARTITION BY bucket ORDER BY day) AS earliest,
               EXISTS (SELECT FROM bucket b WHERE g.bucket IN (b.name, b.deleted_name)) AS restorable
          FROM site_gap g),
      merged AS (
        UPDATE site_gap g SET since = earliest FROM ranked r
         WHERE (g.bucket, g.day) = (r.bucket, r.day) AND restorable AND n = 100 AND since > earliest)
      DELETE FROM site_gap g USING ranked r
       WHERE (g.bucket, g.day) = (r.bucket, r.day) AND (n > 100 OR NOT restorable)
      """;

  private static final String END_REJOIN =
      """
      UPDATE site_bucket s SET uncompared = false WHERE name = ANY($1::text[]) AND uncompared
         AND NOT EXISTS (SELECT FROM site_backlog WHERE bucket = s.name AND absence = 3)
      """;

  /// Lists the first buckets and keys whose access rules a rejoin has overwritten.
  private static final String RESTRICTED =
      """
      (SELECT name, '' FROM site_bucket
        WHERE former IS NOT NULL AND is_replica_bucket(name) AND former ?| ARRAY[
          'acl', 'acl-generation', 'ownership', 'policy', 'public-access-block', 'restored']
        ORDER BY name LIMIT 10)
      UNION ALL
      (SELECT b.name, v.key FROM version v JOIN bucket b USING (bucket_id)
        WHERE v.attributes ->> 'import:former' IS NOT NULL AND v.deleted_seq IS NULL
          AND is_replica_bucket(b.name) ORDER BY v.seq LIMIT 10)
      """;

  private static final String RETRY =
      "UPDATE site_backlog SET due = now() WHERE $1 AND due > now() AND bucket <> ALL($2::text[])";

  private static final String ADMIT =
      """
      UPDATE site_backlog SET lane = 'full' WHERE id IN (
        SELECT id FROM site_backlog WHERE bucket = $1 AND key <> '' AND lane <> 'full'
         ORDER BY absence = 0, id LIMIT $2)
      """;

  /// A deletion waits for older copies, except those that wait for their bucket to be replaced.
  private static final String TAKE =
      """
      SELECT b.*, greatest(b.absence, (
               SELECT CASE WHEN absence = 0 AND b.absence = 1 AND scan::json ->> 'hold' IS NOT NULL
                           THEN 2 ELSE absence END
                 FROM site_backlog
                WHERE bucket = b.bucket AND key = '' AND lane = 'comparison')) AS rule
        FROM json_each_text($1::text::json) l, LATERAL (
          SELECT * FROM site_backlog
           WHERE lane = l.key AND id <> ALL($2::bigint[])
             AND due <= CASE WHEN l.key = 'deleted' THEN least(now(), (
               SELECT since - interval '1us' FROM site_backlog
                WHERE lane IN ('changed', 'large', 'full') AND bucket <> ALL($3::text[])
                  AND (attempts > 0 OR due <= now())
                  AND EXISTS (SELECT FROM site_backlog WHERE lane = 'deleted')
                ORDER BY since LIMIT 1)) ELSE now() END
             AND bucket <> ALL($3::text[])
             AND (l.key IN ('full', 'settings', 'comparison') OR NOT EXISTS (
               SELECT FROM site_backlog
                WHERE lane = 'full' AND issue IS NOT NULL AND bucket <> ALL($3::text[])))
           ORDER BY due LIMIT l.value::int) b
       WHERE b.lane <> 'comparison' OR NOT EXISTS (
          SELECT FROM site_backlog
           WHERE lane = 'found' AND due <= now() AND bucket <> ALL($3::text[]) OFFSET 1000)
      """;

  /// One bucket that cannot be copied must leave room for the others.
  private static final String SUMMARY =
      """
      SELECT (SELECT position FROM site_position), coalesce(sum(n), 0)::bigint AS entries,
             min(since) AS oldest, max(newest) AS newest,
             coalesce(bool_or(comparing), false) AS comparing,
             coalesce(array_agg(bucket) FILTER (WHERE n > 100000), '{}') AS crowded
        FROM (SELECT bucket, count(*) AS n, min(since) AS since, max(since) AS newest,
                     bool_or(lane = 'comparison' AND issue IS NULL) AS comparing
                FROM site_backlog GROUP BY bucket) b
      """;

  private static final String SKIPPED =
      "SELECT *, absence AS rule FROM site_backlog WHERE issue IS NOT NULL"
          + " ORDER BY lane <> 'comparison', lane <> 'full', key, bucket LIMIT 100";

  private static final String FIND_GAP =
      "SELECT min(since) AS since, max(until) AS until FROM site_gap"
          + " WHERE bucket = $1 AND until >= $2 AND since <= $3";

  private final Database db;

  private SiteBacklogRepository(Database db) {
    this.db = db;
  }

  static void register(CatalogDispatcher dispatcher, Database db) {
    var backlog = new SiteBacklogRepository(db);
    dispatcher.handle(SiteBacklogContract.RESET_BACKLOG, CHECK_FENCE, backlog::reset);
    dispatcher.handle(SiteBacklogContract.ADD_BACKLOG, CHECK_FENCE, backlog::add);
    dispatcher.handle(SiteBacklogContract.TAKE_BACKLOG, CHECK_FENCE, backlog::take);
    dispatcher.handle(SiteBacklogContract.ADMIT_DELETIONS, CHECK_FENCE, backlog::admit);
    dispatcher.handle(SiteBacklogContract.GET_BACKLOG, CHECK_FENCE, _ -> backlog.summarize());
    dispatcher.handle(SiteBacklogContract.FIND_GAP, CHECK_FENCE, backlog::findGap);
  }

  private Future<EmptyResponse> reset(ResetBacklog request) {
    var sql =
        "WITH emptied AS (DELETE FROM site_backlog) INSERT INTO site_position (position)"
            + " VALUES ($1) ON CONFLICT (single) DO UPDATE SET position = $1";
    return write(request.epoch(), tx -> Database.run(tx, sql, request.position()))
        .map(new EmptyResponse());
  }

  private Future<AddedKeys> add(AddBacklog request) {
    var items = new JsonArray(request.items().stream().map(SiteBacklogRepository::toJson).toList());
    var move = "UPDATE site_position SET position = $2 WHERE position IN ($1, $2)";
    return write(
            request.epoch(),
            tx ->
                Database.run(tx, move, request.expected(), request.position())
                    .compose(moved -> {
                      if (request.position() != null && moved.rowCount() == 0) {
                        throw KintsugiException.unavailable(
                            "The replica's stored position has changed");
                      }
                      return Database.run(
                          tx, ADD, items.encode(), request.paused().toArray(String[]::new));
                    }))
        .map(rows -> new AddedKeys(keysWith("decided", rows), keysWith("failing", rows)));
  }

  private static List<String> keysWith(String flag, RowSet<Row> rows) {
    return rows.stream()
        .filter(row -> row.getBoolean(flag))
        .map(row -> row.getString("key"))
        .toList();
  }

  private Future<BacklogEntries> take(TakeBacklog request) {
    var outcomes = new JsonArray();
    for (var outcome : request.outcomes()) {
      var entry = outcome.entry();
      outcomes.add(
          toJson(entry.item())
              .put("id", entry.id())
              .put("revision", entry.revision())
              .put("attempts", entry.attempts())
              .put("issue", entry.issue() == null ? null : JsonCodec.encodeToString(entry.issue()))
              .put("delay", outcome.delayMillis()));
    }
    var limits = new JsonObject();
    request.limits().forEach((lane, limit) -> limits.put(lane.label(), limit));
    var paused = request.paused().toArray(String[]::new);
    Object rejoining =
        request.outcomes().stream()
            .map(outcome -> outcome.entry().item())
            .filter(item -> item.absence() == AbsenceRule.KEEP_LOCKED)
            .map(BacklogItem::bucket)
            .distinct()
            .toArray(String[]::new);
    var busy = request.busy().toArray(Long[]::new);
    return write(
            request.epoch(),
            tx -> {
              Database.useAsyncCommit(tx);
              Database.useCustomPlans(tx);
              Database.preferIndexOrder(tx);
              return Database.run(tx, FINISH, outcomes.encode())
                  .compose(gaps ->
                      gaps.size() == 0 ? Future.succeededFuture() : Database.run(tx, TRIM_GAPS))
                  .compose(_ -> Database.run(tx, END_REJOIN, rejoining))
                  .compose(_ -> Database.run(tx, RETRY, request.retry(), paused))
                  .compose(_ -> Database.run(tx, TAKE, limits.encode(), busy, paused));
            })
        .map(rows -> new BacklogEntries(SqlRows.map(rows, SiteBacklogRepository::toEntry)));
  }

  private Future<EmptyResponse> admit(AdmitDeletions request) {
    return write(
            request.epoch(), tx -> Database.run(tx, ADMIT, request.bucket(), request.maxKeys()))
        .map(new EmptyResponse());
  }

  private Future<ReplicaGap> findGap(FindGap request) {
    return db.query(
            FIND_GAP,
            request.bucket(),
            request.from().atOffset(ZoneOffset.UTC),
            request.to().atOffset(ZoneOffset.UTC))
        .map(rows -> rows.iterator().next())
        .map(row ->
            new ReplicaGap(
                SqlRows.instantOrNull(row, "since"), SqlRows.instantOrNull(row, "until")));
  }

  private Future<BacklogSummary> summarize() {
    return db.query(SUMMARY)
        .map(rows -> rows.iterator().next())
        .compose(row ->
            db.query(SKIPPED)
                .map(rows -> SqlRows.map(rows, SiteBacklogRepository::toEntry))
                .compose(skipped ->
                    db.query(RESTRICTED).map(restricted -> toSummary(row, skipped, restricted))));
  }

  private static BacklogSummary toSummary(
      Row row, List<BacklogEntry> skipped, RowSet<Row> restricted) {
    return new BacklogSummary(
        row.getString("position"),
        row.getLong("entries"),
        SqlRows.instantOrNull(row, "oldest"),
        SqlRows.instantOrNull(row, "newest"),
        row.getBoolean("comparing"),
        List.of(row.getArrayOfStrings("crowded")),
        skipped,
        SqlRows.map(restricted, each -> new KeptRestriction(each.getString(0), each.getString(1))));
  }

  private static JsonObject toJson(BacklogItem item) {
    return JsonObject.of("lane", item.lane().label(), "bucket", item.bucket(), "key", item.key())
        .put("since", item.since().toString())
        .put("absence", RULES.indexOf(item.absence()))
        .put("scan", item.scan());
  }

  private static BacklogEntry toEntry(Row row) {
    var issue = row.getString("issue");
    return new BacklogEntry(
        row.getLong("id"),
        row.getLong("revision"),
        new BacklogItem(
            LabeledEnum.parse(BacklogLane.class, row.getString("lane")),
            row.getString("bucket"),
            row.getString("key"),
            row.getOffsetDateTime("since").toInstant(),
            RULES.get(row.getInteger("rule")),
            row.getString("scan")),
        row.getInteger("attempts"),
        issue == null ? null : JsonCodec.decode(issue, ImportIssue.class));
  }

  private <T> Future<T> write(long epoch, Function<SqlConnection, Future<T>> statements) {
    return db.inTransaction(tx ->
        LeaseRepository.requireNoTakeover(tx, ImportContract.LEASE, epoch)
            .compose(_ -> statements.apply(tx)));
  }
}
