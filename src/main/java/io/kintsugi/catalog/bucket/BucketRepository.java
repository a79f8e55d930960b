package io.kintsugi.catalog.bucket;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.AdvisoryLocks;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.federation.TreeRepository;
import io.kintsugi.catalog.object.MultipartUploadRepository;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ChangeBucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// Creates, reads, updates and deletes buckets.
public final class BucketRepository {
  private static final String COLUMNS =
      "name, k, m, class, strategy, on_shortage, created, version, versioning, region";

  /// The change log payload for a created or updated bucket.
  public record Noted(
      String name,
      ErasureLayout layout,
      String bucketClass,
      String strategy,
      String onShortage,
      @Nullable String region,
      Instant created,
      long version,
      @Nullable String versioning) {}

  private final Database db;
  private final int originCount;
  private final String poolStrategy;

  /// @param poolStrategy the placement strategy of new buckets, unless the pool policy overrides it
  public BucketRepository(Database db, int originCount, String poolStrategy) {
    this.db = db;
    this.originCount = originCount;
    this.poolStrategy = poolStrategy;
  }

  public Future<Bucket> create(CreateBucket request) {
    BucketValidator.requireName(request.name());
    SqlIds.requireText("region", request.region());
    var layout =
        request.layout() == null ? BucketValidator.layoutFor(originCount) : request.layout();
    var bucketClass = request.bucketClass() == null ? "standard" : request.bucketClass();
    BucketValidator.requireClass(bucketClass);
    return db.tx(tx ->
        TreeRepository.requireNone(tx, request.name())
            .compose(_ -> insert(tx, request, layout, bucketClass))
            .compose(rows -> noted(tx, created(rows, request.name()), "bucket-created"))
            .map(BucketRepository::bucket));
  }

  private Future<RowSet<Row>> insert(
      SqlConnection tx, CreateBucket request, ErasureLayout layout, String bucketClass) {
    return Database.run(
        tx,
        "INSERT INTO bucket (name, k, m, class, strategy, on_shortage, region)"
            + " VALUES ($1, $2, $3, $4, coalesce((SELECT json::jsonb ->> 'strategy'"
            + " FROM policy WHERE name = 'pool'), $6), 'degrade', $5)"
            + " ON CONFLICT (name) DO NOTHING RETURNING "
            + COLUMNS,
        request.name(),
        layout.k(),
        layout.m(),
        bucketClass,
        request.region(),
        poolStrategy);
  }

  public Future<Bucket> get(GetBucket request) {
    return db.query("SELECT " + COLUMNS + " FROM bucket WHERE name = $1", sound(request.name()))
        .map(rows -> only(rows, request.name()));
  }

  public Future<CatalogContract.Buckets> list(ListBuckets request) {
    return db.query("SELECT " + COLUMNS + " FROM bucket ORDER BY name")
        .map(rows -> {
          var buckets = new ArrayList<Bucket>();
          rows.forEach(row -> buckets.add(bucket(row)));
          return new CatalogContract.Buckets(buckets);
        });
  }

  public Future<Bucket> change(ChangeBucket request) {
    BucketValidator.requireChange(request);
    var layout = request.layout();
    // A versioning change waits for running commits, so that no version is overwritten under the
    // old mode after the response.
    var lock = request.versioning() == null ? "FOR NO KEY UPDATE" : "FOR UPDATE";
    return db.tx(tx -> {
      AdvisoryLocks.take(tx, sound(request.name()));
      return Database.run(tx, "SELECT version FROM bucket WHERE name = $1 " + lock, request.name())
          .compose(rows -> {
            requireVersion(rows, request);
            return Database.run(
                tx,
                "UPDATE bucket SET k = coalesce($2, k), m = coalesce($3, m),"
                    + " class = coalesce($4, class), strategy = coalesce($5, strategy),"
                    + " on_shortage = coalesce($6, on_shortage),"
                    + " versioning = coalesce($7, versioning), version = version + 1"
                    + " WHERE name = $1 RETURNING "
                    + COLUMNS,
                request.name(),
                layout == null ? null : layout.k(),
                layout == null ? null : layout.m(),
                request.bucketClass(),
                request.strategy(),
                request.onShortage(),
                request.versioning());
          })
          .compose(rows -> noted(tx, first(rows, request.name()), "bucket-changed"))
          .map(BucketRepository::bucket);
    });
  }

  /// Deletes an empty bucket. The row lock waits for running commits, so the emptiness check cannot
  /// race with them.
  public Future<EmptyResponse> delete(DeleteBucket request) {
    return db.tx(tx -> {
      AdvisoryLocks.take(tx, sound(request.name()));
      return Database.run(
              tx, "SELECT bucket_id FROM bucket WHERE name = $1 FOR UPDATE", request.name())
          .compose(rows -> {
            if (rows.size() == 0) {
              throw SqlIds.noBucket(request.name());
            }
            return deleteEmpty(tx, rows.iterator().next().getInteger(0), request);
          });
    });
  }

  /// Open multipart uploads do not prevent deletion; they are aborted.
  private static Future<EmptyResponse> deleteEmpty(
      SqlConnection tx, int bucketId, DeleteBucket request) {
    return Database.run(
            tx,
            "DELETE FROM bucket b WHERE b.bucket_id = $1"
                + " AND NOT EXISTS (SELECT FROM object o WHERE o.bucket_id = b.bucket_id)",
            bucketId)
        .compose(rows -> {
          if (rows.rowCount() == 0) {
            throw SqlIds.conflict(
                "bucket-not-empty", "Cannot delete bucket " + request.name() + ": it is not empty");
          }
          var tick = new ChangeSequencer();
          return MultipartUploadRepository.abandonAll(tx, tick, bucketId, request.name())
              .compose(_ -> {
                tick.change("bucket-deleted", request);
                return tick.take(tx);
              })
              .map(_ -> new EmptyResponse());
        });
  }

  static Bucket bucket(Row row) {
    var layout = new ErasureLayout(row.getInteger("k"), row.getInteger("m"));
    return new Bucket(
        row.getString("name"),
        layout,
        row.getString("class"),
        row.getString("strategy"),
        row.getString("on_shortage"),
        BucketValidator.warning(layout),
        row.getOffsetDateTime("created").toInstant(),
        row.getLong("version"),
        row.getString("versioning"));
  }

  private static Future<Row> noted(SqlConnection tx, Row row, String kind) {
    var bucket = bucket(row);
    var tick = new ChangeSequencer();
    tick.change(
        kind,
        new Noted(
            bucket.name(),
            bucket.layout(),
            bucket.bucketClass(),
            bucket.strategy(),
            bucket.onShortage(),
            row.getString("region"),
            bucket.created(),
            bucket.version(),
            bucket.versioning()));
    return tick.take(tx).map(_ -> row);
  }

  private static Row created(RowSet<Row> rows, String name) {
    if (rows.size() == 0) {
      throw SqlIds.conflict("bucket", "Bucket " + name + " already exists");
    }
    return rows.iterator().next();
  }

  private static Bucket only(RowSet<Row> rows, String name) {
    return bucket(first(rows, name));
  }

  private static Row first(RowSet<Row> rows, String name) {
    if (rows.size() == 0) {
      throw SqlIds.noBucket(name);
    }
    return rows.iterator().next();
  }

  private static void requireVersion(RowSet<Row> rows, ChangeBucket request) {
    if (rows.size() == 0) {
      throw SqlIds.noBucket(request.name());
    }
    @Nullable Long wanted = request.ifVersion();
    long version = rows.iterator().next().getLong(0);
    if (wanted != null && wanted != version) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot update bucket " + request.name() + ": expected version " + wanted + " but found " + version,
          "version",
          String.valueOf(version));
    }
  }

  /// A name that PostgreSQL cannot store cannot belong to any bucket.
  private static String sound(String name) {
    if (!SqlIds.isSound(name)) {
      throw SqlIds.noBucket("(invalid name)");
    }
    return name;
  }
}
