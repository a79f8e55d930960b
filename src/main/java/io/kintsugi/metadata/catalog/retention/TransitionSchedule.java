package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Stores which data of one bucket must be evaluated, and when: all of it once after its
/// transitions have changed, then only what has changed or is due.
record TransitionSchedule(SqlConnection tx, int bucketId) {
  private static final int PAGE_SIZE = ExpiryPageQuery.PAGE_SIZE;

  private static final String START_PASS =
      """
      INSERT INTO transition_bucket (bucket_id, digest, keep_counts, pass_phase) VALUES ($1, $2, $3, 'NONCURRENT')
      ON CONFLICT (bucket_id) DO UPDATE SET digest = $2, keep_counts = $3, pass_phase = 'NONCURRENT',
                                            pass_key = NULL, pass_position = NULL
      """;

  private static final String SAVE_PASS =
      "UPDATE transition_bucket SET pass_phase = $2, pass_key = $3, pass_position = $4 WHERE bucket_id = $1";

  private static final String TAKE_CHANGED =
      """
      DELETE FROM transition_change WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM transition_change WHERE bucket_id = $1 AND number <= $2 ORDER BY number LIMIT $3))
      RETURNING owner_id
      """;

  private static final String TAKE_DUE =
      """
      DELETE FROM transition_due WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM transition_due WHERE bucket_id = $1 AND due <= $2 ORDER BY due LIMIT $3))
      RETURNING owner_id
      """;

  private static final String SAVE_DUE =
      """
      INSERT INTO transition_due AS d (owner_id, bucket_id, due)
      SELECT id, $1, due FROM unnest($2::uuid[], $3::timestamptz[]) given(id, due)
      ON CONFLICT (owner_id) DO UPDATE SET due = excluded.due WHERE d.due <> excluded.due
      """;

  /// The state of a bucket.
  ///
  /// @param digest of the plan that the schedule belongs to
  /// @param phase null once the pass over the whole bucket has ended
  record Progress(String digest, @Nullable SweepPhase phase, @Nullable SweepCursor after) {}

  Future<Progress> lock() {
    return Database.run(
            tx, "SELECT * FROM transition_bucket WHERE bucket_id = $1 FOR UPDATE", bucketId)
        .map(rows -> {
          if (rows.size() == 0) {
            return new Progress("", null, null);
          }
          var row = rows.iterator().next();
          var phase = row.getString("pass_phase");
          var key = row.getString("pass_key");
          return new Progress(
              row.getString("digest"),
              phase == null ? null : SweepPhase.valueOf(phase),
              key == null ? null : new SweepCursor(key, row.getString("pass_position")));
        });
  }

  /// Must be committed before the pass reads anything. What the pass cannot see is then noted as a
  /// change.
  Future<?> startPass(TransitionPlan plan) {
    return Database.run(
        tx, START_PASS, bucketId, plan.digest(), plan.keepCounts().toArray(Integer[]::new));
  }

  /// Continues the pass at `next`, or else with the next phase.
  Future<?> advancePass(SweepPhase phase, @Nullable SweepCursor next) {
    return next == null
        ? Database.run(
            tx,
            SAVE_PASS,
            bucketId,
            phase == SweepPhase.NONCURRENT ? SweepPhase.CURRENT.name() : null,
            null,
            null)
        : Database.run(tx, SAVE_PASS, bucketId, phase.name(), next.key(), next.position());
  }

  /// Removes one page of the changed data, or else of that which is due, and returns its owners.
  Future<List<UUID>> take(long lastChange, Instant now) {
    return Database.run(tx, TAKE_CHANGED, bucketId, lastChange, (long) PAGE_SIZE)
        .compose(changed ->
            changed.size() > 0
                ? Future.succeededFuture(changed)
                : Database.run(
                    tx, TAKE_DUE, bucketId, now.atOffset(ZoneOffset.UTC), (long) PAGE_SIZE))
        .map(rows -> SqlRows.uuids(rows).stream().distinct().toList());
  }

  /// Gives the evaluated data the times in `due`, and removes the rest of it from the schedule.
  Future<?> reschedule(List<UUID> evaluated, Map<UUID, Instant> due) {
    Object done = evaluated.stream().filter(id -> !due.containsKey(id)).toArray(UUID[]::new);
    var ids = new ArrayList<>(due.keySet());
    var times =
        due.values().stream()
            .map(time -> time.atOffset(ZoneOffset.UTC))
            .toArray(OffsetDateTime[]::new);
    return Database.run(tx, "DELETE FROM transition_due WHERE owner_id = ANY($1::uuid[])", done)
        .compose(_ -> Database.run(tx, SAVE_DUE, bucketId, ids.toArray(UUID[]::new), times));
  }

  /// Removes a part of the schedule, and returns whether more remains.
  Future<Boolean> discard() {
    long limit = 10L * PAGE_SIZE;
    return Database.run(
            tx, "UPDATE transition_bucket SET digest = '' WHERE bucket_id = $1", bucketId)
        .compose(_ -> Database.run(tx, TAKE_CHANGED, bucketId, Long.MAX_VALUE, limit))
        .compose(changed ->
            Database.run(tx, TAKE_DUE, bucketId, OffsetDateTime.MAX, limit)
                .map(due -> changed.size() == limit || due.size() == limit))
        .compose(more ->
            more
                ? Future.succeededFuture(true)
                : Database.run(tx, "DELETE FROM transition_bucket WHERE bucket_id = $1", bucketId)
                    .map(false));
  }
}
