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
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.MultipartUploadRepository;
import io.kintsugi.metadata.catalog.object.ObjectDeleter;
import io.kintsugi.metadata.catalog.object.ObjectLockClock;
import io.kintsugi.metadata.catalog.object.ObjectLockDecision;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.object.SiteWriteFence;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Deletes the expired versions and uploads of one page in a single transaction.
///
/// The page is first read without locks. The keys of the expired versions are then locked and the
/// page is read again. Only a version that has expired in both reads is deleted, so a key that was
/// overwritten or retagged in between survives. Deletions take the same journaled path as a
/// client's, which enforces Object Lock.
public final class ObjectExpirer {
  private final Database db;
  private final RuntimeEnvironment env;
  private final ObjectDeleter deleter;
  private final ObjectLockClock lockClock;

  public ObjectExpirer(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
    deleter = new ObjectDeleter(db, env);
    lockClock = new ObjectLockClock(env.clock(), env::nanos);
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
    var holds = "SELECT name FROM import_bucket UNION ALL SELECT name FROM restoring_bucket";
    return Database.run(tx, "SELECT FROM (" + holds + ") held WHERE name = $1", bucket)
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
            findExpired(request.bucket(), bucket, page, rules)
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
      String bucket,
      LockedBucket lockedBucket,
      List<ExpiryCandidate> page,
      List<RetentionRule> rules) {
    var now = env.clock().instant();
    var lockTime = lockClock.now(lockedBucket.databaseTime());
    return env.compute(() -> selectExpired(bucket, page, rules, now, lockTime));
  }

  private static List<ExpiredItem> selectExpired(
      String bucket,
      List<ExpiryCandidate> page,
      List<RetentionRule> rules,
      Instant now,
      Instant lockTime) {
    var items = new ArrayList<ExpiredItem>();
    for (var row : page) {
      // A current version may be locked: it only gets a delete marker.
      if (row.kind() == ExpiryKind.NONCURRENT_VERSIONS
          && ObjectLockDecision.preventsDeletion(row.attributes(), lockTime, false)) {
        continue;
      }
      row.findExpiringRule(rules, now)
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
        .compose(page -> findExpired(request.bucket(), bucket, page, rules))
        .map(Set::copyOf)
        .compose(stillExpired -> {
          var confirmed = expired.stream().filter(stillExpired::contains).toList();
          var deletes = confirmed.stream().map(ObjectExpirer::toDeleteKey).toList();
          return deleter
              .planAndExecute(
                  tx, bucket, new DeleteObjects(request.bucket(), deletes), /* expiry= */ true)
              .map(_ -> confirmed);
        });
  }

  /// A current version is deleted by key, which adds a delete marker if the bucket keeps versions.
  private static DeleteKey toDeleteKey(ExpiredItem item) {
    return new DeleteKey(
        item.key(), item.kind() == ExpiryKind.OBJECTS ? null : item.id(), WritePrecondition.NONE);
  }
}
