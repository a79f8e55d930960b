package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.ExpiredPage;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.MultipartUploadRepository;
import io.kintsugi.metadata.catalog.object.ObjectDeleter;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.object.SiteWriteFence;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;

/// Deletes the expired versions and uploads of one page in a single transaction.
///
/// The page is first read without locks. The keys of the expired versions are then locked and the
/// page is read again. Only a version that has expired in both reads is deleted, so a key that was
/// overwritten or retagged in between survives. Deletions take the same journaled path as a
/// client's, which enforces Object Lock.
///
/// Ages and locks go by the [TrustedTime]. A version that a restore has brought back is spared for
/// a week, and what a rule from a backup removes is retained for as long.
public final class ObjectExpirer {
  /// The names of the buckets to which no rule applies for now.
  static final String HELD_BUCKETS =
      "SELECT name FROM import_bucket UNION ALL SELECT name FROM restoring_bucket";

  private static final String FIND_RESTORED =
      """
      SELECT v.version_id FROM bucket b JOIN bucket_restore r ON r.bucket = b.name AND r.bucket_created = b.created,
             LATERAL (SELECT version_id FROM version WHERE version_id = ANY($2::uuid[]) AND data_id IS NOT NULL
                         AND committed BETWEEN r.started - interval '1 second' AND r.finished + interval '1 second' OFFSET 0) v
       WHERE b.bucket_id = $1 AND NOT r.dry_run AND r.finished > (SELECT trusted_now()) - interval '7 days'
      """;

  private final Database db;
  private final RuntimeEnvironment env;
  private final Function<SqlConnection, Future<TrustedTime>> clock;
  private final ObjectDeleter deleter;
  private final ObjectDeleter undoableDeleter;

  ObjectExpirer(
      Database db, RuntimeEnvironment env, Function<SqlConnection, Future<TrustedTime>> clock) {
    this.db = db;
    this.env = env;
    this.clock = clock;
    deleter = new ObjectDeleter(db, env);
    undoableDeleter = ObjectDeleter.undoable(db, env);
  }

  public Future<ExpiredPage> expire(ExpirePage request) {
    return db.inTransaction(tx -> {
      AdvisoryLocks.lockShared(tx, RetentionPolicyRepository.LOCK);
      Database.preferIndexOrder(tx);
      return RetentionPolicyRepository.lockBucket(tx, request.bucket())
          .compose(bucket ->
              loadRules(tx, request)
                  .compose(rules ->
                      rules.isEmpty()
                              || (bucket.fence() != SiteWriteFence.OPEN
                                  && request.dryRunRules() == null)
                          ? Future.succeededFuture(new ExpiredPage(0, List.of(), null))
                          : expire(tx, bucket, request, rules)));
    });
  }

  private Future<List<RetentionRule>> loadRules(SqlConnection tx, ExpirePage request) {
    var given = request.dryRunRules();
    var all =
        given == null ? loadRulesInForce(tx, request.bucket()) : Future.succeededFuture(given);
    return all.map(
        rules -> rules.stream().filter(rule -> appliesTo(rule, request.phase())).toList());
  }

  /// An import brings old modification times and partial histories, so no rule applies until it has
  /// released the bucket. Nor may a rule delete the versions that a running restore needs.
  private Future<List<RetentionRule>> loadRulesInForce(SqlConnection tx, String bucket) {
    return Database.run(tx, "SELECT FROM (" + HELD_BUCKETS + ") held WHERE name = $1", bucket)
        .compose(held ->
            held.size() > 0
                ? Future.succeededFuture(List.of())
                : RetentionPolicyRepository.loadEffectiveRules(env, tx, bucket));
  }

  public static boolean appliesTo(RetentionRule rule, SweepPhase phase) {
    return rule.enabled()
        && switch (phase) {
          case NONCURRENT -> rule.noncurrentAfterMillis() != null;
          case CURRENT ->
              rule.expireAfterMillis() != null
                  || rule.expireAt() != null
                  || rule.removeDeleteMarkers();
          case UPLOADS -> rule.abortUploadsAfterMillis() != null;
        };
  }

  private Future<ExpiredPage> expire(
      SqlConnection tx, LockedBucket bucket, ExpirePage request, List<RetentionRule> rules) {
    return ExpiryPageQuery.read(tx, bucket.id(), request, rules)
        .compose(page ->
            findExpired(tx, request.bucket(), bucket, page, rules)
                .compose(expired -> {
                  var due = limitBytes(expired);
                  var ids = page.stream().map(row -> SqlIds.hex(row.id())).toList();
                  boolean cut = due.size() < expired.size();
                  var seen = cut ? page.subList(0, ids.indexOf(due.getLast().id()) + 1) : page;
                  var next =
                      cut || page.size() == ExpiryPageQuery.PAGE_SIZE
                          ? new SweepCursor(seen.getLast().key(), seen.getLast().position())
                          : null;
                  var deleted =
                      due.isEmpty() || request.dryRunRules() != null
                          ? Future.succeededFuture(due)
                          : delete(tx, bucket, request, rules, due);
                  return deleted.map(items -> new ExpiredPage(seen.size(), items, next));
                }));
  }

  /// Returns the first items that fill a transaction. The page ends with them.
  private static List<ExpiredItem> limitBytes(List<ExpiredItem> items) {
    int count = 0;
    long bytes = 0;
    while (count < items.size() && bytes < ObjectDeleter.MAX_TRANSACTION_BYTES) {
      bytes += items.get(count++).sizeBytes();
    }
    return items.subList(0, count);
  }

  /// Each of 500 rows may have to be compared with 1,000 rules.
  private Future<List<ExpiredItem>> findExpired(
      SqlConnection tx,
      String bucket,
      LockedBucket lockedBucket,
      List<ExpiryCandidate> page,
      List<RetentionRule> rules) {
    return clock
        .apply(tx)
        .compose(time -> env.compute(() -> selectExpired(bucket, page, rules, time)))
        .compose(items -> withoutRestored(tx, lockedBucket, items));
  }

  private static Future<List<ExpiredItem>> withoutRestored(
      SqlConnection tx, LockedBucket bucket, List<ExpiredItem> items) {
    if (items.isEmpty()) {
      return Future.succeededFuture(items);
    }
    var ids = items.stream().map(item -> SqlIds.uuid(item.id())).toArray(UUID[]::new);
    return Database.run(tx, FIND_RESTORED, bucket.id(), ids)
        .map(rows -> Set.copyOf(SqlRows.uuids(rows)))
        .map(restored ->
            items.stream().filter(item -> !restored.contains(SqlIds.uuid(item.id()))).toList());
  }

  private static List<ExpiredItem> selectExpired(
      String bucket, List<ExpiryCandidate> page, List<RetentionRule> rules, TrustedTime time) {
    var items = new ArrayList<ExpiredItem>();
    for (var row : page) {
      if (row.isLocked(time)) {
        continue;
      }
      row.findExpiringRule(rules, time)
          .ifPresent(rule ->
              items.add(
                  new ExpiredItem(
                      row.kind(),
                      bucket,
                      row.key(),
                      SqlIds.hex(row.id()),
                      row.sizeBytes(),
                      rule.id())));
    }
    return items;
  }

  /// Checks the lease last, so that its row is not locked while waiting for a key.
  private Future<List<ExpiredItem>> delete(
      SqlConnection tx,
      LockedBucket bucket,
      ExpirePage request,
      List<RetentionRule> rules,
      List<ExpiredItem> expired) {
    var deleted =
        request.phase() == SweepPhase.UPLOADS
            ? abortUploads(tx, expired)
            : deleteVersions(tx, bucket, request, rules, expired);
    return deleted.compose(items ->
        LeaseRepository.requireEpoch(tx, RetentionContract.LEASE, request.epoch()).map(items));
  }

  private static Future<List<ExpiredItem>> abortUploads(
      SqlConnection tx, List<ExpiredItem> expired) {
    var ids = expired.stream().map(item -> SqlIds.uuid(item.id())).toList();
    return MultipartUploadRepository.abortIfOpen(tx, ids)
        .map(aborted ->
            expired.stream().filter(item -> aborted.contains(SqlIds.uuid(item.id()))).toList());
  }

  private Future<List<ExpiredItem>> deleteVersions(
      SqlConnection tx,
      LockedBucket bucket,
      ExpirePage request,
      List<RetentionRule> rules,
      List<ExpiredItem> expired) {
    var keys =
        expired.stream().map(item -> new ObjectRowMapper.BucketKey(item.bucket(), item.key()));
    return ObjectRowMapper.lockHeads(tx, keys)
        .compose(_ -> ExpiryPageQuery.read(tx, bucket.id(), request, rules))
        .compose(page -> findExpired(tx, request.bucket(), bucket, page, rules))
        .map(Set::copyOf)
        .compose(stillExpired -> {
          var confirmed = expired.stream().filter(stillExpired::contains).toList();
          var deletes = confirmed.stream().map(ObjectExpirer::toDeleteKey).toList();
          var all = new DeleteObjects(request.bucket(), deletes);
          return RetentionPolicyRepository.loadRestoredRuleIds(tx, request.bucket())
              .map(ids -> confirmed.stream().anyMatch(item -> ids.contains(item.rule())))
              .map(byRestoredRule -> byRestoredRule ? undoableDeleter : deleter)
              .compose(chosen -> chosen.planAndExecute(tx, bucket, all, /* expiry= */ true))
              .map(_ -> confirmed);
        });
  }

  /// A current version is deleted by key, which adds a delete marker if the bucket keeps versions.
  private static DeleteKey toDeleteKey(ExpiredItem item) {
    return new DeleteKey(
        item.key(), item.kind() == ExpiryKind.OBJECTS ? null : item.id(), WritePrecondition.NONE);
  }
}
