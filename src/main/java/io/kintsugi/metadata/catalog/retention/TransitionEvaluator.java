package io.kintsugi.metadata.catalog.retention;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.retention.ClassMove;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.TransitionContract.TransitionPage;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.cluster.ClockLags;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.retention.TransitionPlan.Decision;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Reads the names of some data within one transaction, and collects what a [TransitionPlan]
/// decides for it. It changes nothing.
final class TransitionEvaluator {
  /// Data with more live versions stays where it is, because each decision reads them all.
  static final int MAX_NAMES = 1_000;

  /// Finds the data of the versions `$2`. With `$3`, shared data is found only by its first name,
  /// so that a pass over the bucket meets it once.
  private static final String FIND_DATA =
      """
      SELECT o.version_id, o.storage_class, o.size_bytes,
             coalesce(o.live_references, (o.deleted_seq IS NULL)::int) AS names
        FROM unnest($2::uuid[]) given(id),
             LATERAL (SELECT coalesce(data_id, version_id) AS owner_id FROM version
                       WHERE version_id = given.id AND NOT marker OFFSET 0) v,
             LATERAL (SELECT * FROM version WHERE version_id = v.owner_id OFFSET 0) o
       WHERE o.bucket_id = $1 AND CASE WHEN $3 AND o.live_references > 1
               THEN given.id = coalesce((SELECT version_id FROM data_names(o.version_id, 1)), given.id)
               ELSE true END
      """;

  /// Has the columns of an [ExpiryCandidate], and the owner.
  private static final String FIND_NAMES =
      """
      SELECT CASE WHEN v.noncurrent THEN 'NONCURRENT_VERSIONS' ELSE 'OBJECTS' END, v.key,
             v.version_id, '', v.size_bytes, CASE WHEN v.noncurrent THEN %s ELSE v.created END,
             CASE WHEN v.noncurrent THEN %s ELSE 0 END, v.attributes - 'acl', d.version_id AS owner_id
        FROM unnest($2::uuid[]) given(id),
             LATERAL (SELECT * FROM version WHERE version_id = given.id OFFSET 0) d,
             LATERAL (SELECT d.* WHERE d.live_references IS NULL
                      UNION ALL SELECT * FROM data_names(d.version_id, %d)
                       WHERE d.live_references IS NOT NULL) v
       WHERE v.deleted_seq IS NULL ORDER BY v.version_id
      """
          .formatted(ExpiryPageQuery.NONCURRENT_SINCE, ExpiryPageQuery.NEWER_NONCURRENT, MAX_NAMES);

  /// The segments of one version, which other versions may share.
  private record Data(UUID ownerId, @Nullable String assigned, long sizeBytes, int names) {}

  /// The decision for some data, which belongs in the class `source` until now.
  record Outcome(UUID ownerId, String source, long sizeBytes, Decision decision) {}

  private final RuntimeEnvironment env;
  private final SqlConnection tx;
  private final int bucketId;
  private final TransitionPlan plan;
  private final TrustedTime time;
  private final List<Outcome> outcomes = new ArrayList<>();
  private final Set<String> warnings = new LinkedHashSet<>();
  private int examined;

  TransitionEvaluator(
      RuntimeEnvironment env,
      SqlConnection tx,
      int bucketId,
      TransitionPlan plan,
      TrustedTime time) {
    this.env = env;
    this.tx = tx;
    this.bucketId = bucketId;
    this.plan = plan;
    this.time = time;
  }

  List<Outcome> outcomes() {
    return outcomes;
  }

  /// Reports the moves among the outcomes that were carried out.
  TransitionPage toPage(List<Outcome> done, boolean more, @Nullable SweepCursor next) {
    var moves = new ArrayList<ClassMove>();
    for (var outcome : done) {
      var target = outcome.decision().target();
      if (target != null && !target.equals(outcome.source())) {
        moves.add(plan.bucket().toMove(outcome.source(), target, 1, outcome.sizeBytes()));
      }
    }
    return new TransitionPage(
        examined, ClassMove.sum(moves.stream()), List.copyOf(warnings), more, next);
  }

  Future<?> evaluateOwners(List<UUID> ownerIds) {
    examined += ownerIds.size();
    return evaluate(ownerIds, /* byFirstName= */ false);
  }

  /// Evaluates one page of the versions that the rules' prefixes span. Returns where the next page
  /// begins, or null after the last.
  Future<@Nullable SweepCursor> evaluatePage(SweepPhase phase, @Nullable SweepCursor after) {
    var rules = plan.rulesFor(phase);
    if (rules.isEmpty()) {
      return Future.succeededFuture();
    }
    return ExpiryPageQuery.read(tx, bucketId, new ExpirePage("", phase, after, 0, null), rules)
        .compose(page -> {
          examined += page.size();
          var next =
              page.size() < ExpiryPageQuery.PAGE_SIZE
                  ? null
                  : new SweepCursor(page.getLast().key(), page.getLast().position());
          return env.compute(
                  () -> page.stream().filter(plan::mayMove).map(ExpiryCandidate::id).toList())
              .compose(ids -> evaluate(ids, /* byFirstName= */ true))
              .<@Nullable SweepCursor>map(_ -> next);
        });
  }

  private Future<?> evaluate(List<UUID> versionIds, boolean byFirstName) {
    if (versionIds.isEmpty()) {
      return Future.succeededFuture();
    }
    return Database.run(tx, FIND_DATA, bucketId, versionIds.toArray(UUID[]::new), byFirstName)
        .map(rows -> SqlRows.map(rows, this::toData).stream().distinct().toList())
        .compose(found ->
            ClockLags.load(tx)
                .compose(lags ->
                    SequentialFutures.forEach(toBatches(found), batch -> decide(batch, lags))));
  }

  private Data toData(Row row) {
    return new Data(
        row.getUUID(0),
        plan.bucket().resolveAssigned(row.getString(1)),
        row.getLong(2),
        row.getInteger(3));
  }

  /// Bounds the names that are in memory at once.
  private List<List<Data>> toBatches(List<Data> found) {
    var batches = new ArrayList<List<Data>>();
    int names = MAX_NAMES;
    for (var data : found) {
      if (data.names() > MAX_NAMES) {
        warnings.add(
            "Data that more than %d versions share stays in its class.".formatted(MAX_NAMES));
      } else if (data.names() > 0) {
        if (names >= MAX_NAMES) {
          batches.add(new ArrayList<>());
          names = 0;
        }
        batches.getLast().add(data);
        names += data.names();
      }
    }
    return batches;
  }

  private Future<?> decide(List<Data> batch, ClockLags lags) {
    var ids = batch.stream().map(Data::ownerId).toArray(UUID[]::new);
    return Database.run(tx, FIND_NAMES, bucketId, ids)
        .compose(rows -> env.compute(() -> decide(batch, rows, lags)))
        .onSuccess(decisions -> {
          for (int i = 0; i < batch.size(); i++) {
            record(batch.get(i), decisions.get(i));
          }
        });
  }

  /// Names are missing while their index is being built, or if they have changed meanwhile.
  private List<Decision> decide(List<Data> batch, RowSet<Row> rows, ClockLags lags) {
    var byOwner = new HashMap<UUID, List<ExpiryCandidate>>();
    for (var row : rows) {
      byOwner
          .computeIfAbsent(row.getUUID("owner_id"), _ -> new ArrayList<>())
          .add(ExpiryPageQuery.toCandidate(row, lags));
    }
    return batch.stream()
        .map(data -> {
          var names = byOwner.getOrDefault(data.ownerId(), List.of());
          return names.size() == data.names()
              ? plan.decide(data.assigned(), names, time)
              : new Decision(null, time.now().plus(TransitionPlan.RECHECK_DELAY), null);
        })
        .toList();
  }

  private void record(Data data, Decision decision) {
    var from = requireNonNullElse(data.assigned(), plan.bucket().bucketClass());
    outcomes.add(new Outcome(data.ownerId(), from, data.sizeBytes(), decision));
    if (decision.refused() != null) {
      warnings.add(TransitionReview.describeUnaccepted(from, decision.refused()));
    }
  }
}
