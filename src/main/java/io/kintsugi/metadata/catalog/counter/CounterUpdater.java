package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Keeps the counters up to date with the versions, segments, locations, garbage and damage.
///
/// Triggers append the ids of changed rows to `recount_queue`, in the transaction that changes
/// them. This class takes them out in batches and counts their owners again, in the background and
/// before each report. After an upgrade or a rebuild it first makes one pass over all ids, whose
/// position is in `counter_state`.
///
/// Each batch is a transaction that locks that row, so any node may run one. Writers never take the
/// lock. A batch that a crash undoes leaves its ids in the queue, so it need not wait for the disk.
public final class CounterUpdater {
  private static final Duration PAUSE_WHILE_REFRESHING = Duration.ofMillis(100);
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(10);
  private static final Duration MAX_PACING_DELAY = Duration.ofSeconds(2);
  private static final long IDS_PER_BATCH = 2_000;

  /// A report fails rather than wait for more ids than this, which take a few seconds to count.
  private static final long MAX_AWAITED_IDS = 100_000;

  private static final UUID FIRST_ID = new UUID(0, 0);

  /// Returns the end of the queue, and whether more than `$1` ids are queued or unvisited.
  private static final String BACKLOG =
      """
      SELECT coalesce((SELECT max(number) FROM recount_queue), 0) AS last_number,
             recount_after IS NOT NULL AS first_pass,
             EXISTS (SELECT FROM rebuild)
             OR EXISTS (SELECT FROM (
               SELECT sum(cardinality(ids)) OVER (ORDER BY number ROWS UNBOUNDED PRECEDING) AS ids
                 FROM recount_queue) queued WHERE ids > $1::bigint)
             OR recount_after IS NOT NULL AND EXISTS (
               SELECT FROM segment WHERE write_id > recount_after ORDER BY write_id OFFSET $1::bigint
             ) AS far_behind
        FROM counter_state
      """;

  /// Finds no row during a rebuild, whose tables do not agree until it has finished.
  private static final String LOCK =
      "SELECT recount_after FROM counter_state WHERE NOT EXISTS (SELECT FROM rebuild) FOR UPDATE";

  /// Takes about `$2` ids from the entries up to number `$1`, and from those that were put back.
  private static final String DEQUEUE =
      """
      DELETE FROM recount_queue WHERE number = ANY(ARRAY(
        SELECT number FROM (
          SELECT number, sum(cardinality(ids)) OVER (ORDER BY number ROWS UNBOUNDED PRECEDING)
                           - cardinality(ids) AS before
            FROM recount_queue WHERE number <= greatest($1::bigint, 0)
           ORDER BY number LIMIT $2) entry
         WHERE before < $2))
      RETURNING ids
      """;

  private static final String IDS_AFTER =
      """
      (SELECT version_id FROM version WHERE version_id > $1 ORDER BY 1 LIMIT $2)
      UNION (SELECT write_id FROM segment WHERE write_id > $1 ORDER BY 1 LIMIT $2)
      UNION (SELECT DISTINCT write_id FROM garbage_shard WHERE write_id > $1 ORDER BY 1 LIMIT $2)
      ORDER BY 1 LIMIT $2
      """;

  private final Database db;

  /// Limits the batches of one node to one connection.
  private final KeyedSerialExecutor batches = new KeyedSerialExecutor();

  /// The buckets for which [VerificationRefresh] has more to do.
  private List<Integer> bucketsToRefresh = List.of();

  public CounterUpdater(Database db) {
    this.db = db.withAsyncCommit();
  }

  /// Starts counting in the background. A failure there shows in the reports, which need the same
  /// work done.
  public void start(RuntimeEnvironment env, Duration pause, BooleanSupplier isUnfenced) {
    var pacer = new IdlePacer(env);
    SequentialFutures.repeat(() ->
        Future.<Void>future(
                elapsed -> {
                  if (bucketsToRefresh.isEmpty()) {
                    pacer.after(pause, elapsed::complete);
                  } else {
                    env.after(PAUSE_WHILE_REFRESHING, elapsed::complete);
                  }
                })
            .compose(_ -> env.awaitNodeStart())
            .compose(_ -> isUnfenced.getAsBoolean() ? runInBackground() : Future.succeededFuture())
            .recover(_ -> Future.future(done -> env.after(PAUSE_AFTER_FAILURE, done::complete)))
            .map(true));
  }

  private Future<Void> runInBackground() {
    return queryBacklog(0).compose(this::count).compose(_ -> continueRefresh());
  }

  /// Completes once the counters include everything that was committed before this call. Fails with
  /// UNAVAILABLE if that would take long, so that outdated counts are never taken for current ones.
  public Future<Void> catchUp() {
    return queryBacklog(MAX_AWAITED_IDS)
        .compose(backlog ->
            backlog.getBoolean("far_behind") ? Future.failedFuture(notCounted()) : count(backlog));
  }

  /// Delays the response to a mass change until it has been counted, so that the next one cannot
  /// leave the counters behind. Gives up after a moment, because repairs must not depend on them.
  public <T> Future<T> keepPace(T response) {
    return catchUp()
        .timeout(MAX_PACING_DELAY.toMillis(), TimeUnit.MILLISECONDS)
        .transform(_ -> Future.succeededFuture(response));
  }

  /// Like [#read], after [#catchUp].
  public <T> Future<T> readCurrent(Function<SqlConnection, Future<T>> query) {
    return catchUp().compose(_ -> read(query));
  }

  /// Runs a query on one snapshot of the counters. Call [#catchUp] first.
  public <T> Future<T> read(Function<SqlConnection, Future<T>> query) {
    return db.withRepeatableRead()
        .inTransaction(tx -> {
          // A reset would empty the tables even for an older snapshot.
          tx.query("LOCK counted_owner, placement_count, version_count IN ACCESS SHARE MODE")
              .execute();
          Database.preferIndexOrder(tx);
          return Database.run(tx, "SELECT FROM counter_state WHERE recount_after IS NULL")
              .compose(
                  state -> state.size() == 0 ? Future.failedFuture(notCounted()) : query.apply(tx));
        });
  }

  /// Brings the oldest verification time of each bucket up to date. If a scan has verified many
  /// versions, this continues in the background, and the time is too early until then.
  public Future<Void> refreshVerification() {
    return refresh(null).compose(_ -> continueRefresh());
  }

  private Future<Void> continueRefresh() {
    return bucketsToRefresh.isEmpty() ? Future.succeededFuture() : refresh(bucketsToRefresh);
  }

  private Future<Void> refresh(@Nullable List<Integer> bucketIds) {
    return runBatch((tx, _) -> VerificationRefresh.step(tx, bucketIds))
        .onSuccess(unfinished -> bucketsToRefresh = unfinished)
        .mapEmpty();
  }

  private Future<Row> queryBacklog(long limit) {
    return db.query(BACKLOG, limit).map(rows -> rows.iterator().next());
  }

  private Future<Void> count(Row backlog) {
    long lastNumber = backlog.getLong("last_number");
    if (lastNumber == 0 && !backlog.getBoolean("first_pass")) {
      return Future.succeededFuture();
    }
    return SequentialFutures.repeat(() ->
        runBatch((tx, state) -> {
          var after = state.getUUID("recount_after");
          return after == null ? countQueued(tx, lastNumber) : countAfter(tx, after);
        }));
  }

  private <T> Future<T> runBatch(BiFunction<SqlConnection, Row, Future<T>> work) {
    return batches.submit(() ->
        db.inTransaction(tx ->
            Database.run(tx, LOCK)
                .compose(state ->
                    state.size() == 0
                        ? Future.failedFuture(notCounted())
                        : work.apply(tx, state.iterator().next()))));
  }

  /// Returns whether there may be more to count.
  private static Future<Boolean> countQueued(SqlConnection tx, long lastNumber) {
    Database.preferIndexOrder(tx);
    return Database.run(tx, DEQUEUE, lastNumber, IDS_PER_BATCH)
        .compose(entries -> {
          var ids = new ArrayList<UUID>();
          entries.forEach(entry -> ids.addAll(List.of(entry.getArrayOfUUIDs(0))));
          Database.useGenericPlans(tx);
          return recount(tx, ids, /* firstPass= */ false)
              .map(putBack -> putBack || ids.size() >= IDS_PER_BATCH);
        });
  }

  /// Continues the first pass. What is queued before it begins need not be counted a second time.
  private static Future<Boolean> countAfter(SqlConnection tx, UUID after) {
    Future<?> begun =
        after.equals(FIRST_ID)
            ? Database.run(tx, "DELETE FROM recount_queue")
            : Future.succeededFuture();
    Database.preferIndexOrder(tx);
    return begun
        .compose(_ -> Database.run(tx, IDS_AFTER, after, IDS_PER_BATCH))
        .compose(rows -> {
          var ids = SqlRows.map(rows, row -> row.getUUID(0));
          var position = ids.size() < IDS_PER_BATCH ? null : ids.getLast();
          return recount(tx, ids, /* firstPass= */ true)
              .compose(
                  _ -> Database.run(tx, "UPDATE counter_state SET recount_after = $1", position));
        })
        .map(true);
  }

  /// Lifecycle transitions learn of changed versions here, which costs the writers nothing.
  private static Future<Boolean> recount(SqlConnection tx, List<UUID> ids, boolean firstPass) {
    Object array = ids.toArray(UUID[]::new);
    return Database.run(tx, "SELECT FROM note_transition_changes($1)", array)
        .compose(_ -> RecountStatement.run(tx, ids, firstPass));
  }

  private static KintsugiException notCounted() {
    return KintsugiException.unavailable(
        "Durability and usage are unknown: the catalog is still counting objects after an upgrade, a"
            + " rebuild or a mass change. Try again in a few minutes.",
        FailureReason.CATALOG);
  }
}
