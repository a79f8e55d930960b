package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.LostRowCheck;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.quota.MetadataRateLimiter;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/// Deletes objects and versions, or adds delete markers, by locking the keys and executing a
/// [DeletePlan].
public final class ObjectDeleter {
  /// How much data one transaction deletes, unless a single version is larger. Each 5 MiB can be a
  /// segment, whose row must be updated.
  public static final long MAX_TRANSACTION_BYTES = 100L << 30;

  static final int MAX_KEYS = 1000;

  /// Shorter than the timeouts of the bus and of S3 clients. A caller that has given up may write
  /// the key again, and a delete that was held up by another key's lock would remove that write.
  private static final Duration DEADLINE = Duration.ofSeconds(20);

  /// `OFFSET 0` keeps the lookup by id, which might otherwise scan the bucket's versions.
  private static final String FIND_NONCURRENT =
      "SELECT version_id, key, etag, marker, null_version, size_bytes, created"
          + " FROM (SELECT * FROM version WHERE version_id = ANY($1::uuid[]) OFFSET 0) v"
          + " WHERE bucket_id = $2 AND noncurrent";

  private static final String FIND_IMPORTED =
      "SELECT v.version_id, v.key, v.etag, v.marker, v.null_version, v.size_bytes, v.created,"
          + " v.noncurrent, u.id FROM unnest($2::text[], $3::text[]) AS u(key, id), LATERAL ("
          + "SELECT * FROM version v WHERE v.bucket_id = $1 AND v.key = u.key"
          + " AND v.deleted_seq IS NULL AND "
          + ObjectRowMapper.IMPORTED_ID
          + " = u.id OFFSET 0) v";

  /// Omits tags and ACLs, which can have 32 KiB for each version.
  private static final String FIND_ATTRIBUTES =
      """
      SELECT version_id, jsonb_object_agg(a.key, a.value), (SELECT trusted_now())
        FROM version, jsonb_each(attributes) a
       WHERE version_id = ANY($1::uuid[]) AND (starts_with(a.key, '%s') OR a.key = '%s')
       GROUP BY version_id
      """
          .formatted(VersionAttributes.LOCK_PREFIX, ImportAttributes.ID);

  /// Finds the keys whose last ten retained versions are all delete markers. Adding and removing
  /// markers needs no write, and would otherwise retain any number of them beyond a quota.
  private static final String FIND_MARKER_CYCLES =
      """
      SELECT key FROM unnest($2::text[]) AS u(key) WHERE 10 = (
        SELECT count(*) FILTER (WHERE (SELECT marker FROM version WHERE version_id = r.version_id))
          FROM (SELECT version_id FROM retained_version WHERE bucket_id = $1 AND key = u.key
                 ORDER BY seq DESC LIMIT 10) r)
         AND EXISTS (SELECT FROM bucket WHERE bucket_id = $1 AND %s)
      """
          .formatted(BucketUsageCounters.HAS_QUOTA);

  /// Makes the newest remaining version of each key current, or deletes the key if none remains.
  /// Joins by `ctid`, which forces one index lookup per key. The heads must be locked.
  public static final String PROMOTE =
      """
      WITH next AS (
        SELECT (SELECT ctid FROM object WHERE bucket_id = $1 AND key = u.key) AS head, n.*
          FROM unnest($2::text[]) AS u(key) LEFT JOIN LATERAL (
          SELECT v.version_id, v.size_bytes, v.etag, v.created, v.marker, v.null_version
            FROM version v
           WHERE v.bucket_id = $1 AND v.key = u.key AND v.noncurrent
             AND v.version_id <> ALL($3::uuid[])
           ORDER BY v.seq DESC LIMIT 1) n ON true
      ), promoted AS (
        UPDATE version v SET noncurrent = false FROM next WHERE v.version_id = next.version_id
           AND (SELECT lock_shared_owners(array_remove(array_agg(version_id), NULL) || $3::uuid[]) FROM next)
      ), moved AS (
        UPDATE object o SET version_id = n.version_id, size_bytes = n.size_bytes, etag = n.etag,
               created = n.created, marker = n.marker, null_version = n.null_version
          FROM next n WHERE o.ctid = n.head AND n.version_id IS NOT NULL
      )
      DELETE FROM object o USING next n WHERE o.ctid = n.head AND n.version_id IS NULL
      """;

  /// Deletes the keys that have no older version, for much less than [#PROMOTE] costs.
  private static final String REMOVE_HEADS =
      """
      DELETE FROM object o USING (
        SELECT (SELECT ctid FROM object WHERE bucket_id = $1 AND key = u.key) AS head
          FROM unnest($2::text[]) AS u(key) WHERE (
            SELECT true FROM version v WHERE v.bucket_id = $1 AND v.key = u.key AND v.noncurrent
             ORDER BY v.seq DESC LIMIT 1) IS NULL OFFSET 0) n
       WHERE o.ctid = n.head
      """;

  /// On whose behalf a deleter works.
  enum Requester {
    /// A client, or an expiry rule that one has set.
    CLIENT,
    /// The primary of this replica.
    PRIMARY,
    /// The node itself, by inference.
    NODE
  }

  private record QueuedKey(DeleteKey key, long receivedNanos) {}

  private final Database db;
  private final RuntimeEnvironment env;
  private final Requester requester;
  private final MetadataRateLimiter markerRate;
  private final RequestBatcher<QueuedKey, Logged<DeleteResult>> batcher =
      new RequestBatcher<>(this::runBatch);

  /// Orders the requests for one key. In one batch they would share a delete marker, and a retry
  /// that overtook its timed-out original would let the original delete a later write.
  private final KeyedSerialExecutor keyQueues = new KeyedSerialExecutor();

  public ObjectDeleter(Database db, RuntimeEnvironment env) {
    this(db, env, Requester.CLIENT);
  }

  /// Returns a deleter whose removals are retained for at least seven days. See [UndoableVersions].
  public static ObjectDeleter undoable(Database db, RuntimeEnvironment env) {
    return new ObjectDeleter(db, env, Requester.NODE);
  }

  ObjectDeleter(Database db, RuntimeEnvironment env, Requester requester) {
    this.requester = requester;
    this.db = db;
    this.env = env;
    markerRate = new MetadataRateLimiter(db, env);
  }

  /// Concurrent requests for one key each share a transaction.
  public Future<Logged<DeleteResult>> delete(DeleteObjects request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.keys(), "keys");
    request.keys().forEach(key -> SqlIds.requireText("key", key.key()));
    SqlIds.requireText("bucket", request.bucket());
    if (request.keys().size() != 1) {
      return runTransaction(request, env.nanos());
    }
    var queued = new QueuedKey(request.keys().getFirst(), env.nanos());
    return keyQueues.submit(
        request.bucket() + "/" + queued.key().key(),
        () -> batcher.submit(request.bucket(), queued));
  }

  private Future<List<Logged<DeleteResult>>> runBatch(String bucket, List<QueuedKey> batch) {
    var request = new DeleteObjects(bucket, batch.stream().map(QueuedKey::key).toList());
    long oldestNanos = batch.stream().mapToLong(QueuedKey::receivedNanos).min().orElseThrow();
    return runTransaction(request, oldestNanos)
        .map(logged ->
            logged.result().keys().stream()
                .map(key -> logged.with(new DeleteResult(List.of(key))))
                .toList());
  }

  private boolean isInTime(long receivedNanos) {
    return env.nanos() - receivedNanos <= DEADLINE.toNanos();
  }

  private <T> T requireInTime(T result, long receivedNanos) {
    if (!isInTime(receivedNanos)) {
      throw KintsugiException.unavailable(
          "The delete waited too long for the catalog and was not applied in full. Retry it.");
    }
    return result;
  }

  private Future<Logged<DeleteResult>> runTransaction(DeleteObjects request, long receivedNanos) {
    // A retry after an in-doubt commit could delete an object written since.
    return db.withPlansFor(request.keys().size())
        .inTransactionAtMostOnce(tx -> deleteUnlessTooLarge(tx, request, receivedNanos))
        .onSuccess(_ -> CrashPoint.DELETE_COMMITTED.hit())
        // Another transaction took the room. The next plan refuses only the markers that need it.
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.QUOTA_EXCEEDED) && isInTime(receivedNanos)
                ? runTransaction(request, receivedNanos).map(Optional::of)
                : Future.failedFuture(cause))
        .compose(result ->
            result.isPresent()
                ? Future.succeededFuture(result.get())
                : runInHalves(request, receivedNanos));
  }

  private Future<Optional<Logged<DeleteResult>>> deleteUnlessTooLarge(
      SqlConnection tx, DeleteObjects request, long receivedNanos) {
    var locked =
        ObjectRowMapper.lockWritableBucket(tx, request.bucket(), requester == Requester.PRIMARY);
    var heads = lockKeys(tx, request);
    return locked
        .compose(bucket -> plan(tx, bucket, heads, request, /* expiry= */ false))
        .compose(plan ->
            request.keys().size() > 1 && plan.deletedBytes() > MAX_TRANSACTION_BYTES
                ? Future.succeededFuture(Optional.<Logged<DeleteResult>>empty())
                : execute(tx, locked.result(), plan)
                    .map(done ->
                        Optional.of(
                            plan.sequencer().attachTo(requireInTime(done, receivedNanos)))));
  }

  /// What is deleted before the deadline stays deleted, so that each retry gets further.
  private Future<Logged<DeleteResult>> runInHalves(DeleteObjects request, long receivedNanos) {
    var deleted = new ArrayList<DeletedKey>();
    return SequentialFutures.forEach(
            SequentialFutures.partition(request.keys(), Math.ceilDiv(request.keys().size(), 2)),
            keys ->
                runTransaction(new DeleteObjects(request.bucket(), keys), receivedNanos)
                    .map(half -> deleted.addAll(half.result().keys())))
        .map(_ -> Logged.withoutChange(new DeleteResult(deleted)));
  }

  /// Locks the keys first, because their versions are stable only under those locks.
  ///
  /// @param expiry whether a lifecycle rule deletes the keys
  public Future<DeleteResult> planAndExecute(
      SqlConnection tx, LockedBucket bucket, DeleteObjects request, boolean expiry) {
    return plan(tx, bucket, lockKeys(tx, request), request, expiry)
        .compose(plan -> execute(tx, bucket, plan));
  }

  /// Returns the heads. May be pipelined with the lock of the bucket.
  private static Future<RowSet<Row>> lockKeys(SqlConnection tx, DeleteObjects request) {
    var heads = ObjectRowMapper.lockHeads(tx, keys(request));
    var recorded = LostCommitRepository.recordDeletions(tx, request.bucket(), names(request));
    return heads.compose(rows -> recorded.map(rows));
  }

  private static String[] names(DeleteObjects request) {
    return request.keys().stream().map(DeleteKey::key).toArray(String[]::new);
  }

  private Future<DeletePlan> plan(
      SqlConnection tx,
      LockedBucket bucket,
      Future<RowSet<Row>> heads,
      DeleteObjects request,
      boolean expiry) {
    var noncurrentNulls = findNoncurrentNulls(tx, bucket, request);
    var ids = requestedVersionIds(request);
    Future<? extends Iterable<Row>> noncurrent =
        ids.length == 0
            ? Future.succeededFuture(List.<Row>of())
            : Database.run(tx, FIND_NONCURRENT, ids, bucket.id());
    var imported = findImported(tx, bucket, request);
    var quotas = new QuotaAdmission();
    Future<?> usage =
        bucket.versioning() == VersioningMode.NEVER || !bucket.hasQuota()
            ? Future.succeededFuture()
            : quotas.load(tx, new String[] {request.bucket()}, new String[0]);
    Future<? extends Iterable<Row>> cycles =
        bucket.softDelete() && bucket.versioning() != VersioningMode.NEVER
            ? Database.run(tx, FIND_MARKER_CYCLES, bucket.id(), names(request))
            : Future.succeededFuture(List.<Row>of());
    var intact = LostRowCheck.requireVersions(tx, bucket.id(), request.keys());
    return Future.all(List.of(heads, noncurrentNulls, noncurrent, imported, usage, cycles, intact))
        .compose(_ -> {
          var plan =
              new DeletePlan(
                  request.bucket(),
                  bucket,
                  env,
                  expiry,
                  marker -> quotas.admitMarker(request.bucket(), marker, markerRate));
          if (requester == Requester.NODE) {
            plan.makeRemovalsUndoable();
          }
          plan.setVersions(heads.result(), noncurrentNulls.result());
          cycles.result().forEach(row -> plan.setCyclesMarkers(row.getString(0)));
          noncurrent
              .result()
              .forEach(row ->
                  plan.addNoncurrent(row.getString("key"), ObjectRowMapper.toVersionRef(row)));
          for (var row : imported.result()) {
            var version = ObjectRowMapper.toVersionRef(row);
            plan.addImportedId(row.getString("key"), row.getString("id"), version.versionId());
            if (row.getBoolean("noncurrent")) {
              plan.addNoncurrent(row.getString("key"), version);
            }
          }
          return loadLocks(tx, request, plan)
              .map(_ -> {
                request.keys().forEach(plan::delete);
                return plan;
              });
        });
  }

  /// A delete affects a noncurrent null version only by naming it, or by adding a null marker.
  private static Future<Map<BucketKey, VersionRef>> findNoncurrentNulls(
      SqlConnection tx, LockedBucket bucket, DeleteObjects request) {
    return bucket.versioning() != VersioningMode.SUSPENDED
            && request.keys().stream().allMatch(key -> key.versionId() == null)
        ? Future.succeededFuture(Map.of())
        : ObjectRowMapper.findNoncurrentNulls(tx, keys(request));
  }

  private static Future<List<Row>> findImported(
      SqlConnection tx, LockedBucket bucket, DeleteObjects request) {
    var byId =
        request.keys().stream()
            .filter(key -> key.versionId() != null && ImportAttributes.isVersionId(key.versionId()))
            .toList();
    if (byId.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return Database.run(
            tx,
            FIND_IMPORTED,
            bucket.id(),
            byId.stream().map(DeleteKey::key).toArray(String[]::new),
            byId.stream().map(DeleteKey::versionId).toArray(String[]::new))
        .map(rows -> rows.stream().toList());
  }

  /// Does not rely on the bucket's Object Lock setting, which was read before the keys were locked.
  private Future<?> loadLocks(SqlConnection tx, DeleteObjects request, DeletePlan plan) {
    if (request.keys().stream().allMatch(key -> key.versionId() == null)) {
      return Future.succeededFuture();
    }
    return Database.run(tx, FIND_ATTRIBUTES, (Object) plan.knownVersions())
        .map(rows -> {
          rows.forEach(row ->
              plan.setAttributes(
                  row.getUUID(0),
                  ObjectRowMapper.toStringMap(row.getJsonObject(1)),
                  TrustedTime.nowOf(row, env.clock().instant())));
          return rows;
        });
  }

  private static Stream<BucketKey> keys(DeleteObjects request) {
    return request.keys().stream().map(key -> new BucketKey(request.bucket(), key.key()));
  }

  private static UUID[] requestedVersionIds(DeleteObjects request) {
    return request.keys().stream()
        .map(DeleteKey::versionId)
        .filter(Objects::nonNull)
        .map(SqlIds::uuidOrNull)
        .filter(Objects::nonNull)
        .toArray(UUID[]::new);
  }

  private static Future<DeleteResult> execute(
      SqlConnection tx, LockedBucket bucket, DeletePlan plan) {
    return write(tx, bucket, plan, CrashPoint.DELETE_COMMITTING)
        .map(_ -> new DeleteResult(plan.results()));
  }

  /// Returns the sequence number that precedes the plan's changes, if it has any.
  static Future<Long> write(
      SqlConnection tx, LockedBucket bucket, DeletePlan plan, CrashPoint committing) {
    if (plan.sequencer().isEmpty()) {
      return Future.succeededFuture(0L);
    }
    var deleted = plan.deletedVersions();
    var promoted = promote(tx, bucket, plan);
    var superseded = ObjectRowMapper.supersede(tx, plan.supersededVersions(), deleted);
    return Future.all(
            promoted,
            superseded,
            createHeads(tx, plan),
            ObjectRowMapper.replaceHeads(tx, plan.newHeads(/* hadHead= */ true)),
            UndoableVersions.mark(tx, plan.undoableVersions()),
            DeadSegmentMarker.releaseVersions(tx, deleted, plan.sequencer()))
        .compose(_ -> plan.sequencer().append(tx))
        .onSuccess(_ -> committing.hit());
  }

  private static Future<?> promote(SqlConnection tx, LockedBucket bucket, DeletePlan plan) {
    var keys = plan.keysToPromote().toArray(String[]::new);
    if (keys.length == 0) {
      return Future.succeededFuture();
    }
    var deleted = plan.deletedVersions().toArray(UUID[]::new);
    if (bucket.versioning() != VersioningMode.NEVER) {
      return Database.run(tx, PROMOTE, bucket.id(), keys, deleted);
    }
    return Database.run(tx, REMOVE_HEADS, bucket.id(), keys)
        .compose(rows ->
            rows.rowCount() == keys.length
                ? Future.succeededFuture(rows)
                : Database.run(tx, PROMOTE, bucket.id(), keys, deleted));
  }

  /// Retries the transaction if one of the keys was created concurrently.
  private static Future<Void> createHeads(SqlConnection tx, DeletePlan plan) {
    var params = plan.newHeads(/* hadHead= */ false);
    if (params.isEmpty()) {
      return Future.succeededFuture();
    }
    return Database.run(tx, ObjectRowMapper.CREATE_HEADS, params.values())
        .map(rows -> {
          if (rows.size() < params.size()) {
            throw new TransactionConflictException();
          }
          return null;
        });
  }
}
