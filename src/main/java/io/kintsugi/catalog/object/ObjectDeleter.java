package io.kintsugi.catalog.object;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.TransactionConflictException;
import io.kintsugi.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.Deleted;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;

/// Deletes objects and versions, or adds delete markers, by locking the keys and executing a
/// [DeletePlan].
public final class ObjectDeleter {
  private static final int KEYS_MAX = 1000;

  private static final String NAMED =
      "SELECT version_id, key, etag, marker, null_version FROM version"
          + " WHERE version_id = ANY($1::uuid[]) AND bucket_id = $2 AND past";

  /// Makes the newest remaining version of each key current, or deletes the key if none remains.
  public static final String PROMOTE =
      """
      WITH next AS (
        SELECT u.key, n.* FROM unnest($2::text[]) AS u(key) LEFT JOIN LATERAL (
          SELECT v.version_id, v.size_bytes, v.etag, v.created, v.marker, v.null_version
            FROM version v
           WHERE v.bucket_id = $1 AND v.key = u.key AND v.past
             AND v.version_id <> ALL($3::uuid[])
           ORDER BY v.seq DESC LIMIT 1) n ON true
      ), promoted AS (
        UPDATE version v SET past = false FROM next WHERE v.version_id = next.version_id
      ), moved AS (
        UPDATE object o SET version_id = n.version_id, size_bytes = n.size_bytes, etag = n.etag,
               created = n.created, marker = n.marker, null_version = n.null_version
          FROM next n
         WHERE o.bucket_id = $1 AND o.key = ANY($2::text[]) AND o.key = n.key
           AND n.version_id IS NOT NULL
      )
      DELETE FROM object o USING next n
       WHERE o.bucket_id = $1 AND o.key = ANY($2::text[]) AND o.key = n.key
         AND n.version_id IS NULL
      """;

  private final Database db;
  private final RuntimeEnvironment env;

  public ObjectDeleter(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  public Future<Deleted> delete(DeleteObjects request) {
    if (request.keys().size() > KEYS_MAX) {
      throw SqlIds.invalid("at most " + KEYS_MAX + " keys at once");
    }
    request.keys().forEach(key -> SqlIds.requireText("key", key.key()));
    SqlIds.requireText("bucket", request.bucket());
    // A retry after an in-doubt commit could delete an object written since.
    return db.once(tx ->
            ObjectRowMapper.lockBucket(tx, request.bucket())
                .compose(buckets -> {
                  var bucket = buckets.get(request.bucket());
                  if (bucket == null) {
                    throw SqlIds.noBucket(request.bucket());
                  }
                  return deleteIn(tx, bucket, request);
                }))
        .onSuccess(_ -> CrashPoint.DELETE_MADE.pass());
  }

  /// Locks the keys first, because their versions are stable only under those locks.
  private Future<Deleted> deleteIn(SqlConnection tx, LockedBucket bucket, DeleteObjects request) {
    var heads =
        Database.run(tx, ObjectRowMapper.LOCK_HEADS, ObjectRowMapper.headsToLock(keys(request)));
    var nulls = ObjectRowMapper.pastNulls(tx, keys(request));
    var named = Database.run(tx, NAMED, namedIds(request), bucket.id());
    return Future.all(heads, nulls, named)
        .compose(_ -> {
          var now = ObjectRowMapper.kept(env.clock().instant());
          var plan = new DeletePlan(request.bucket(), bucket, now, this::freshId);
          heads
              .result()
              .forEach(row -> plan.current(row.getString("key"), ObjectRowMapper.head(row)));
          nulls.result().forEach((key, version) -> plan.pastNull(key.key(), version));
          named.result().forEach(row -> plan.past(row.getString("key"), ObjectRowMapper.head(row)));
          request.keys().forEach(plan::delete);
          return carryOut(tx, bucket, plan);
        });
  }

  private static Stream<BucketKey> keys(DeleteObjects request) {
    return request.keys().stream().map(key -> new BucketKey(request.bucket(), key.key()));
  }

  private static UUID[] namedIds(DeleteObjects request) {
    return request.keys().stream()
        .map(DeleteKey::versionId)
        .filter(Objects::nonNull)
        .map(SqlIds::uuidOrNull)
        .filter(Objects::nonNull)
        .toArray(UUID[]::new);
  }

  /// A delete marker has no write id, so it gets a random id.
  private UUID freshId() {
    return new UUID(env.random().nextLong(), env.random().nextLong());
  }

  private static Future<Deleted> carryOut(SqlConnection tx, LockedBucket bucket, DeletePlan plan) {
    if (plan.tick().isEmpty()) {
      return Future.succeededFuture(new Deleted(plan.answers()));
    }
    var dead = plan.dead();
    var headless = plan.headless();
    var moved =
        headless.isEmpty()
            ? Future.succeededFuture()
            : Database.run(
                tx,
                PROMOTE,
                bucket.id(),
                headless.toArray(String[]::new),
                dead.toArray(UUID[]::new));
    var past = ObjectRowMapper.supersede(tx, plan.superseded());
    return Future.all(
            moved, past, create(tx, plan), replace(tx, plan), DeadSegmentMarker.bury(tx, dead))
        .compose(_ -> plan.tick().take(tx))
        .onSuccess(_ -> CrashPoint.DELETE_OPEN.pass())
        .map(_ -> new Deleted(plan.answers()));
  }

  /// Retries the transaction if one of the keys was created concurrently.
  private static Future<Void> create(SqlConnection tx, DeletePlan plan) {
    var grid = plan.created();
    if (grid.isEmpty()) {
      return Future.succeededFuture();
    }
    return Database.run(tx, ObjectRowMapper.CREATE_HEADS, grid.values())
        .map(rows -> {
          if (rows.size() < grid.size()) {
            throw new TransactionConflictException();
          }
          return null;
        });
  }

  private static Future<Void> replace(SqlConnection tx, DeletePlan plan) {
    var grid = plan.replaced();
    return grid.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, ObjectRowMapper.REPLACE_HEADS, grid.values()).mapEmpty();
  }
}
