package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.contract.catalog.CatalogClockContract.AdoptClock;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.catalog.CatalogClockContract.CorrectTimes;
import io.kintsugi.contract.catalog.CatalogClockContract.EndingLocks;
import io.kintsugi.contract.catalog.CatalogClockContract.TrustDate;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.changelog.SiteClocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Ticks the [TrustedClock], reports and confirms the date, and repairs what a step back leaves.
///
/// After a step back, stored times lie in the future and would postpone work for as long as the
/// step. Deadlines are shortened at once, which at worst repeats work. The times of events are
/// rewritten only when the clock has stayed behind for an hour: it may just not have been set yet,
/// and setting it would then end every grace period.
final class ClockRepository {
  private static final Logger LOG = LoggerFactory.getLogger(ClockRepository.class);
  private static final Duration SETTLING_TIME = Duration.ofHours(1);
  private static final Duration MAX_SKEW = Duration.ofMinutes(1);
  private static final int BATCH_SIZE = 20_000;

  /// Below this, a rebuild loses less trusted time than the allowance for downtime makes up for.
  private static final String CHECKPOINT_AGE = "5 minutes";

  private static final String IDLE_CHECKPOINT_AGE = "1 day";
  private static final String CHECKPOINT = "SELECT checkpoint_clock($1::text::interval)";

  /// Without rules and locks, only the expiry of history waits, which is not urgent.
  private static final String CHECK =
      """
      SELECT now(), trusted, CASE WHEN trusted > now() - interval '1 hour' THEN false
               ELSE trusted < now() - interval '30 days'
                 OR EXISTS (SELECT FROM policy WHERE rules_digest IS NOT NULL)
                 OR EXISTS (SELECT FROM bucket_document WHERE kind = 'object-lock') END,
             latest > now() + interval '1 minute'
        FROM clock_mark, trusted_time
      """;

  /// Compares the dates as ISO 8601 text, because not every stored one is a valid timestamp.
  private static final String COUNT_ENDING_LOCKS =
      """
      SELECT count(*) FROM version
       WHERE bucket_id IN (SELECT bucket_id FROM bucket JOIN bucket_document ON bucket = name
                            WHERE kind = 'object-lock')
         AND deleted_seq IS NULL AND attributes ->> $1::text COLLATE "C"
             BETWEEN (SELECT to_char(trusted_now() AT TIME ZONE 'UTC', $2::text))
                 AND (SELECT to_char(now() AT TIME ZONE 'UTC', $2::text) || 'Z')
      """;

  /// Segments reveal the times that a rebuild has restored. An advance that a crash undoes is
  /// repeated, and any later durable commit makes it durable too.
  private static final String ADVANCE =
      """
      UPDATE clock_mark
         SET latest = greatest(latest, now(), (SELECT max(created) FROM segment WHERE live))
      RETURNING latest, latest > clock_timestamp() + interval '1 minute', %s
      """
          .formatted(Database.asyncCommitIf("true"));

  private static final String RESET = "UPDATE clock_mark SET latest = now()";

  /// Each deadline is cut to about the longest that its owner sets, so that a live owner renews it
  /// in time.
  private static final List<String> SHORTEN_DEADLINES =
      List.of(
          shorten("lease", "lease_until", "15 seconds", "isfinite(lease_until)"),
          shorten("origin_owner", "expires_at", "15 seconds", "true"),
          shorten("bucket_name_hold", "expires", "15 seconds", "true"),
          shorten("write_session", "lease_until", "1 minute", "closed IS NULL"),
          shorten("heal_task", "lease_until", "1 minute", "state = 'open'"),
          shorten("tree_verification", "lease_until", "1 minute", "true"),
          shorten("tree_write_intent", "due", "2 minutes", "true"),
          update("heal_task", "due = now()", "state = 'open' AND due > now() + interval '65 min'"),
          update(
              "site_backlog", "due = now()", "isfinite(due) AND due > now() + interval '65 min'"),
          // Once the clock had passed such a time, a replica would seem complete up to it.
          update("site_backlog", "since = 'epoch'", "since > now() + interval '1 minute'"),
          // The counters may have taken these deadlines for past ones.
          """
          DO $$ BEGIN
            IF EXISTS (SELECT FROM heal_task_count
                        WHERE greatest(waits_until, claimed_until) > now() + interval '65 min') THEN
              PERFORM recount_work();
            END IF;
          END $$
          """);

  /// Grace periods start again. A verification in the future is forgotten, because it would vouch
  /// for data that is written later. The times of objects and buckets belong to the user and stay.
  private static final List<String> REWRITE_EVENTS =
      List.of(
          forget("coverage"),
          forget("pack_coverage"),
          update("segment", "verified = NULL", "verified > clock_timestamp()"),
          restart("segment", "created"),
          restart("segment", "deleted_at"),
          restart("garbage_shard", "since"),
          restart("version_tombstone", "since"),
          restart("orphan_candidate", "first_seen"),
          restart("orphan_candidate", "marked_at"),
          restart("origin_fault", "at"),
          restart("heal_damage", "since"),
          restart("heal_task", "created"),
          restart("heal_task", "completed"),
          restart("heal_request", "created"),
          restart("heal_request", "ended"),
          restart("scan", "created"),
          restart("scan", "ended"),
          restart("tree_file", "verified"));

  private final Database db;
  private final RuntimeEnvironment env;
  private final TrustedClock trustedClock;

  /// The monotonic time at which the clock was first found behind, or null if it is not.
  private @Nullable Instant behindSince;

  ClockRepository(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
    trustedClock = new TrustedClock(db, env);
  }

  private static String shorten(String table, String column, String limit, String condition) {
    var latest = "clock_timestamp() + interval '" + limit + "'";
    return update(table, column + " = " + latest, condition + " AND " + column + " > " + latest);
  }

  private static String restart(String table, String column) {
    return update(table, column + " = now()", column + " > clock_timestamp()");
  }

  private static String forget(String table) {
    return "DELETE FROM " + table + batch(table, "at > clock_timestamp()");
  }

  private static String update(String table, String assignment, String condition) {
    return "UPDATE " + table + " SET " + assignment + batch(table, condition);
  }

  private static String batch(String table, String condition) {
    return " WHERE ctid = ANY(ARRAY(SELECT ctid FROM %s WHERE %s LIMIT %d FOR NO KEY UPDATE SKIP LOCKED))"
        .formatted(table, condition, BATCH_SIZE);
  }

  /// A tick that fails, as in a damaged database, must not keep leases from being shortened.
  Future<EmptyResponse> correct(CorrectTimes request) {
    var age = request.idle() ? IDLE_CHECKPOINT_AGE : CHECKPOINT_AGE;
    var ticked = trustedClock.tick().compose(_ -> db.query(CHECKPOINT, age));
    return Future.join(ticked, correctFutureTimes()).map(new EmptyResponse());
  }

  /// Corrects one batch of each kind of time. The mark stays ahead until none is left, so the work
  /// continues with the next call, also after a crash.
  private Future<?> correctFutureTimes() {
    return runAll(ClockLags.TRACK)
        .compose(_ -> db.query(ADVANCE))
        .compose(rows -> {
          var row = rows.iterator().next();
          if (!row.getBoolean(1)) {
            behindSince = null;
            return Future.succeededFuture();
          }
          var now = env.monotonicNow();
          if (behindSince == null) {
            behindSince = now;
            LOG.warn(
                "The clock went back; correcting stored times latest={}", row.getOffsetDateTime(0));
          }
          boolean settled = !now.isBefore(behindSince.plus(SETTLING_TIME));
          return runAll(SHORTEN_DEADLINES)
              .compose(_ -> settled ? rewriteEvents() : Future.succeededFuture());
        });
  }

  private Future<Void> rewriteEvents() {
    return runAll(REWRITE_EVENTS)
        .compose(changed -> changed ? Future.succeededFuture() : db.query(RESET).mapEmpty());
  }

  /// Returns whether any row was changed.
  private Future<Boolean> runAll(List<String> statements) {
    var changed = new AtomicBoolean();
    return SequentialFutures.forEach(
            statements,
            sql -> db.query(sql).map(rows -> changed.compareAndSet(false, rows.rowCount() > 0)))
        .map(_ -> changed.get());
  }

  Future<ClockVerdict> check(CheckClock request) {
    return db.query(CHECK)
        .map(rows -> {
          var row = rows.iterator().next();
          var date = row.getOffsetDateTime(0).toInstant();
          var skew = Duration.between(date, env.clock().instant()).abs();
          boolean wentBack = row.getBoolean(3);
          return new ClockVerdict(
              date,
              row.getOffsetDateTime(1).toInstant(),
              row.getBoolean(2),
              wentBack || skew.compareTo(MAX_SKEW) > 0);
        })
        // Callers must be able to tell this from the absence of a catalog.
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.UNAVAILABLE)
                    ? KintsugiException.unavailable(
                            "The clock cannot be checked without the database",
                            FailureReason.CATALOG)
                        .withCause(cause)
                    : cause));
  }

  static Future<EndingLocks> countEndingLocks(Database counts) {
    return counts
        .query(COUNT_ENDING_LOCKS, VersionAttributes.RETAIN_UNTIL, "YYYY-MM-DD\"T\"HH24:MI:SS")
        .map(rows -> new EndingLocks(rows.iterator().next().getLong(0)));
  }

  Future<EmptyResponse> adopt(AdoptClock request) {
    return setTrustedTime(tx -> SiteClocks.adopt(tx, request)).map(new EmptyResponse());
  }

  private Future<?> setTrustedTime(Function<SqlConnection, Future<?>> change) {
    return trustedClock
        .tick()
        .compose(_ ->
            db.inTransaction(
                tx -> change.apply(tx).compose(_ -> Database.run(tx, CHECKPOINT, "0"))));
  }

  Future<ClockVerdict> trustDate(TrustDate request) {
    var sql = "UPDATE trusted_clock SET trusted = shown, setback = DEFAULT";
    return setTrustedTime(tx -> Database.run(tx, sql))
        .compose(_ -> check(new CheckClock()))
        .onSuccess(clock -> LOG.warn("Date confirmed date={}", clock.date()));
  }
}
