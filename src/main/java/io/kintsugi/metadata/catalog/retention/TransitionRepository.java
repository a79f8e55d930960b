package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.TransitionContract.ApplyTransitions;
import io.kintsugi.contract.retention.TransitionContract.PreviewTransitions;
import io.kintsugi.contract.retention.TransitionContract.TransitionBucket;
import io.kintsugi.contract.retention.TransitionContract.TransitionBuckets;
import io.kintsugi.contract.retention.TransitionContract.TransitionPage;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.ObjectDeleter;
import io.kintsugi.metadata.catalog.object.StorageClassAssigner;
import io.kintsugi.metadata.catalog.object.StorageClassQuery;
import io.kintsugi.metadata.catalog.retention.TransitionEvaluator.Outcome;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Applies the transitions of a bucket, one page in each transaction. The page leaves the
/// [TransitionSchedule] in the transaction that assigns its classes, so a crash only repeats it.
final class TransitionRepository {
  private static final TransitionPage DONE =
      new TransitionPage(0, List.of(), List.of(), false, null);
  private static final TransitionPage MORE =
      new TransitionPage(0, List.of(), List.of(), true, null);

  /// Searches the text, because parsing all policies would cost more than a false match.
  private static final String LIST_BUCKETS =
      """
      WITH moving AS MATERIALIZED (
        SELECT name FROM policy WHERE rules_digest IS NOT NULL AND strpos(json, '"transitions"') > 0)
      SELECT id, coalesce((SELECT bucket_label(b) FROM bucket b WHERE bucket_id = id), '~' || id),
             coalesce((SELECT max(number) FROM transition_change WHERE bucket_id = id), 0)
        FROM (SELECT bucket_id FROM transition_bucket
              UNION SELECT bucket_id FROM moving m JOIN bucket b ON b.name = split_part(m.name, '/', 2) COLLATE "C"
              UNION SELECT bucket_id FROM bucket b
                     WHERE EXISTS (SELECT FROM moving WHERE name = 'retention') AND NOT starts_with(name, '.')
                       AND NOT EXISTS (SELECT FROM policy p WHERE p.name = 'retention/' || b.name
                                          AND rules_digest IS NOT NULL)) found(id)
       ORDER BY id
      """;

  private static final String LOCK_BUCKET =
      """
      SELECT b.name, %s, p.* FROM bucket b, LATERAL (
        SELECT permitted_classes, accepted_classes FROM policy
         WHERE name IN ('retention', 'retention/' || b.name) AND rules_digest IS NOT NULL
         ORDER BY name = 'retention' LIMIT 1) p
       WHERE b.bucket_id = $1 AND b.name IS NOT NULL
         AND NOT EXISTS (SELECT FROM (%s) held WHERE held.name = b.name) FOR KEY SHARE OF b
      """
          .formatted(BucketClasses.COLUMNS, ObjectExpirer.HELD_BUCKETS);

  private static final String FIND_BUCKET =
      "SELECT b.bucket_id, %s FROM bucket b WHERE name = $1".formatted(BucketClasses.COLUMNS);

  private final Database db;
  private final RuntimeEnvironment env;

  TransitionRepository(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  Future<TransitionBuckets> listBuckets() {
    return db.query(LIST_BUCKETS)
        .map(rows ->
            new TransitionBuckets(
                SqlRows.map(
                    rows,
                    row ->
                        new TransitionBucket(
                            row.getInteger(0), row.getString(1), row.getLong(2)))));
  }

  Future<TransitionPage> preview(PreviewTransitions request) {
    SqlIds.requireText("bucket", request.bucket());
    return db.inTransaction(tx -> {
      Database.preferIndexOrder(tx);
      return Database.run(tx, FIND_BUCKET, request.bucket())
          .compose(rows ->
              rows.size() == 0
                  ? Future.succeededFuture(DONE)
                  : preview(tx, rows.iterator().next(), request));
    });
  }

  private Future<TransitionPage> preview(SqlConnection tx, Row bucket, PreviewTransitions request) {
    return loadPlan(tx, bucket, request.policy(), null)
        .compose(plan ->
            TrustedTime.load(tx, env.clock().instant())
                .map(time ->
                    new TransitionEvaluator(env, tx, bucket.getInteger("bucket_id"), plan, time)))
        .compose(evaluator ->
            evaluator
                .evaluatePage(request.phase(), request.after())
                .map(next -> evaluator.toPage(evaluator.outcomes(), next != null, next)));
  }

  /// Null approvals stand for all.
  private Future<TransitionPlan> loadPlan(
      SqlConnection tx, Row bucket, RetentionPolicy policy, @Nullable ClassApprovals approvals) {
    var pool = BucketClasses.loadPool(env);
    return StorageClassQuery.load(tx)
        .compose(classes ->
            pool.compose(origins ->
                env.compute(() -> {
                  var view = BucketClasses.of(classes, origins, bucket);
                  var all = List.copyOf(view.protection().keySet());
                  return new TransitionPlan(
                      policy, view, approvals == null ? new ClassApprovals(all, all) : approvals);
                })));
  }

  Future<TransitionPage> apply(ApplyTransitions request) {
    return db.inTransaction(tx -> {
      AdvisoryLocks.lockShared(tx, RetentionPolicyRepository.LOCK);
      Database.preferIndexOrder(tx);
      var schedule = new TransitionSchedule(tx, request.bucket().id());
      var sequencer = new ChangeSequencer();
      return Database.run(tx, LOCK_BUCKET, request.bucket().id())
          .compose(rows ->
              rows.size() == 0
                  ? discard(schedule)
                  : apply(schedule, rows.iterator().next(), request, sequencer))
          .compose(page ->
              LeaseRepository.requireEpoch(tx, RetentionContract.LEASE, request.epoch())
                  .compose(_ ->
                      sequencer.isEmpty()
                          ? Future.succeededFuture(page)
                          : sequencer.append(tx).map(page)));
    });
  }

  private static Future<TransitionPage> discard(TransitionSchedule schedule) {
    return schedule.discard().map(more -> more ? MORE : DONE);
  }

  private Future<TransitionPage> apply(
      TransitionSchedule schedule,
      Row bucket,
      ApplyTransitions request,
      ChangeSequencer sequencer) {
    var tx = schedule.tx();
    return RetentionPolicyRepository.loadEffective(env, tx, bucket.getString("name"))
        .compose(policy -> loadPlan(tx, bucket, policy, ClassApprovals.of(bucket)))
        .compose(plan ->
            (plan.isEmpty() ? discard(schedule) : follow(schedule, plan, request, sequencer))
                .map(page ->
                    page.more()
                        ? page
                        : new TransitionPage(0, List.of(), plan.warnings(), false, null)));
  }

  private Future<TransitionPage> follow(
      TransitionSchedule schedule,
      TransitionPlan plan,
      ApplyTransitions request,
      ChangeSequencer sequencer) {
    var loaded = TrustedTime.load(schedule.tx(), env.clock().instant());
    return schedule
        .lock()
        .compose(progress ->
            !progress.digest().equals(plan.digest())
                ? schedule.startPass(plan).map(MORE)
                : loaded.compose(time -> {
                  var evaluator =
                      new TransitionEvaluator(env, schedule.tx(), schedule.bucketId(), plan, time);
                  var phase = progress.phase();
                  if (phase != null) {
                    return evaluator
                        .evaluatePage(phase, progress.after())
                        .compose(next -> schedule.advancePass(phase, next))
                        .compose(
                            _ -> carryOut(schedule, evaluator, List.of(), time.now(), sequencer));
                  }
                  return schedule
                      .take(request.bucket().lastChange(), time.now())
                      .compose(owners ->
                          owners.isEmpty()
                              ? Future.succeededFuture(DONE)
                              : evaluator
                                  .evaluateOwners(owners)
                                  .compose(_ ->
                                      carryOut(
                                          schedule, evaluator, owners, time.now(), sequencer)));
                }));
  }

  /// Assigns only one class, so that keys are locked in their order, and a bounded amount of data.
  /// The rest stays due for the next page.
  private static Future<TransitionPage> carryOut(
      TransitionSchedule schedule,
      TransitionEvaluator evaluator,
      List<UUID> taken,
      Instant now,
      ChangeSequencer sequencer) {
    var evaluated = new ArrayList<>(taken);
    var due = new LinkedHashMap<UUID, Instant>();
    var assigned = new ArrayList<Outcome>();
    var target = StorageClass.STANDARD;
    long bytes = 0;
    for (var outcome : evaluator.outcomes()) {
      evaluated.add(outcome.ownerId());
      var wanted = outcome.decision().target();
      var next = outcome.decision().next();
      if (wanted != null) {
        if (assigned.isEmpty()
            || (wanted.equals(target) && bytes < ObjectDeleter.MAX_TRANSACTION_BYTES)) {
          target = wanted;
          bytes += outcome.sizeBytes();
          assigned.add(outcome);
        } else {
          next = now.minusSeconds(1);
        }
      }
      if (next != null) {
        due.put(outcome.ownerId(), next);
      }
    }
    var owners = assigned.stream().map(Outcome::ownerId).toList();
    Future<?> done =
        owners.isEmpty()
            ? Future.succeededFuture()
            : StorageClassAssigner.assign(schedule.tx(), owners, target, sequencer);
    return done.compose(_ -> schedule.reschedule(evaluated, due))
        .map(_ -> evaluator.toPage(assigned, true, null));
  }
}
