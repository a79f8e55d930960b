package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDeletion;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.SoftDelete;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.BucketChanges.BucketDeleted;
import io.kintsugi.core.changelog.BucketChanges.BucketSaved;
import io.kintsugi.core.changelog.BucketChanges.StoredQuota;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.StoredLayout;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.MultipartUploadRepository;
import io.kintsugi.metadata.catalog.object.SiteWriteFence;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import io.kintsugi.metadata.catalog.quota.DocumentQuota;
import io.kintsugi.metadata.catalog.retention.RetentionPolicyRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Creates, reads, updates and deletes buckets.
public final class BucketRepository {
  private static final String LABEL = "bucket_label(bucket)";
  private static final String SETTINGS =
      "k, m, class, strategy, created, version, versioning,"
          + " settings::text, owner, soft_delete_seconds, retained_since, deleted_seq, deleted_at,"
          + " (SELECT content ^@ 'closed' FROM bucket_document d"
          + " WHERE d.bucket = bucket.name AND d.kind = 'restored') IS TRUE AS is_closed, ";
  static final String COLUMNS = LABEL + ", " + SETTINGS + BucketUsageCounters.COLUMNS;

  private static final String FIND_TREE = "SELECT FROM tree WHERE name = $1";
  private static final String DELETE = "SELECT delete_bucket($1, seq, now()) FROM change_sequence";

  /// The second column tells whether the bucket is empty, but has more uploads and parts than one
  /// transaction should abort.
  private static final String LOCK_FOR_DELETION =
      """
      SELECT bucket_id, EXISTS (SELECT FROM bucket_usage u WHERE u.bucket_id = b.bucket_id
                                   AND objects + markers = 0 AND uploads + parts > 10000)
        FROM bucket b WHERE name = $1 FOR UPDATE
      """;

  /// A longer list is converted off the event loop, which all commits share.
  private static final int MAX_INLINE_ROWS = 500;

  private final Database db;
  private final Database lookups;
  private final RuntimeEnvironment env;
  private final IntSupplier originCount;
  private final Supplier<String> poolStrategy;
  private final LongSupplier defaultSoftDeleteSeconds;

  /// @param poolStrategy the placement strategy of new buckets, unless the pool policy overrides it
  public BucketRepository(
      CatalogDatabases databases,
      RuntimeEnvironment env,
      IntSupplier originCount,
      Supplier<String> poolStrategy,
      LongSupplier defaultSoftDeleteSeconds) {
    db = databases.general();
    lookups = databases.lookups();
    this.env = env;
    this.originCount = originCount;
    this.poolStrategy = poolStrategy;
    this.defaultSoftDeleteSeconds = defaultSoftDeleteSeconds;
  }

  public Future<Bucket> create(CreateBucket request, boolean byReplication) {
    BucketValidator.requireName(request.name());
    SqlIds.requireText("region", request.region());
    var bucketClass = request.bucketClass() == null ? "standard" : request.bucketClass();
    BucketValidator.requireClass(bucketClass);
    request.documents().forEach(BucketDocumentRepository::requireValid);
    return request.layout() != null
        ? create(request, request.layout(), bucketClass, byReplication)
        : listOrigins()
            .compose(
                origins -> create(request, clusterLayout(origins), bucketClass, byReplication));
  }

  /// Returns null if the origins are independent local origins of a single node, and none drains.
  private static @Nullable ErasureLayout clusterLayout(List<OriginState> all) {
    // The bucket's own layout applies only there. If there is no such origin, it does not matter.
    var standard = StorageClasses.originsOf(StorageClass.STANDARD, all);
    var origins = standard.isEmpty() ? all : standard;
    var topology = PoolTopology.of(origins);
    return origins.size() < all.size()
            || topology.spansNodes()
            || topology.limitsTolerance()
            || origins.stream().anyMatch(OriginState::remote)
            || origins.stream().anyMatch(origin -> origin.flags().contains(OriginState.DRAINING))
            || origins.stream().map(OriginState::domain).distinct().count() < origins.size()
        ? PoolTopology.defaultLayout(origins)
        : null;
  }

  private Future<List<OriginState>> listOrigins() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(OriginContract.Origins::origins);
  }

  private Future<Bucket> create(
      CreateBucket request,
      @Nullable ErasureLayout given,
      String bucketClass,
      boolean byReplication) {
    var documents =
        request.documents().entrySet().stream()
            .collect(Collectors.toMap(entry -> entry.getKey().storedName(), Map.Entry::getValue));
    var name = request.name();
    return db.withGenericPlans()
        .inTransaction(tx -> {
          var locked = lockName(tx, name);
          var noTree = failIf(tx, FIND_TREE, name, nameTaken(name));
          var layout = chooseLayout(tx, given);
          return Future.join(locked, noTree, layout)
              .compose(_ -> insert(tx, request, layout.result(), bucketClass))
              .map(rows -> requireInserted(rows, name))
              .compose(row -> admit(tx, request, row, byReplication).map(row))
              .compose(row -> finishCreation(tx, request, row, documents).map(row))
              .map(BucketRepository::toBucket);
        });
  }

  /// Makes the checks that follow the insertion of a bucket's row.
  private Future<?> admit(SqlConnection tx, CreateBucket request, Row row, boolean byReplication) {
    return Future.join(
        SiteWriteFence.pass(tx, request.name(), byReplication),
        FormerBucketRights.requireNone(env, tx, request),
        BucketDocumentRepository.adoptNames(tx, request.name()),
        row.getValue("soft_delete_seconds") == null
            ? Future.succeededFuture()
            : DeletedBuckets.requireRoom(tx, request));
  }

  private static Future<?> finishCreation(
      SqlConnection tx, CreateBucket request, Row row, Map<String, String> documents) {
    var name = request.name();
    return BucketDocumentRepository.awaitNameReleased(tx, name)
        .compose(_ -> DocumentQuota.requireRoom(tx, name, "", String.join("", documents.values())))
        .compose(_ ->
            Future.join(
                BucketDocumentRepository.insertAll(tx, name, documents),
                logChange(tx, row, ChangeKind.BUCKET_CREATED, documents),
                DeletedBuckets.dropEmptyPredecessor(tx, name),
                UserQuotaRepository.requireWithinBucketLimit(tx, request)));
  }

  /// The default follows the current size of the pool. A configured origin counts even if it has
  /// never been reached and therefore has no row.
  private Future<ErasureLayout> chooseLayout(SqlConnection tx, @Nullable ErasureLayout requested) {
    if (requested != null) {
      return Future.succeededFuture(requested);
    }
    return Database.run(
            tx,
            "SELECT greatest(count(*), $1::int) - count(*) FILTER (WHERE state = 'removed') FROM"
                + " origin",
            originCount.getAsInt())
        .map(rows -> PoolTopology.defaultLayout(rows.iterator().next().getInteger(0)));
  }

  private Future<RowSet<Row>> insert(
      SqlConnection tx, CreateBucket request, ErasureLayout layout, String bucketClass) {
    return Database.run(
        tx,
        "INSERT INTO bucket (name, k, m, class, strategy, versioning, settings, owner,"
            + " soft_delete_seconds, retained_since)"
            + " SELECT $1::text, $2, $3, $4, coalesce((SELECT json::jsonb ->> 'strategy'"
            + " FROM policy WHERE name = 'pool'), $5), $6, $7::text::jsonb, $8,"
            + " nullif(seconds, 0), CASE WHEN seconds > 0 THEN now() END"
            + " FROM (SELECT greatest($9::bigint, (SELECT soft_delete_seconds"
            + DeletedBuckets.FROM_PREDECESSOR
            + ")) AS seconds OFFSET 0) period"
            + " ON CONFLICT (name) DO NOTHING RETURNING "
            + COLUMNS,
        request.name(),
        layout.k(),
        layout.m(),
        bucketClass,
        poolStrategy.get(),
        request.documents().containsKey(BucketDocumentKind.OBJECT_LOCK) ? "Enabled" : null,
        ChangeSequencer.toSortedJson(BucketSettings.of(request).values()),
        request.owner(),
        request.name().startsWith(".") ? 0 : defaultSoftDeleteSeconds.getAsLong());
  }

  public Future<Bucket> get(GetBucket request) {
    var name = requireStorableName(request.name());
    var select = "SELECT " + COLUMNS + ", " + BucketUsageCounters.OWNER_QUOTA + " FROM bucket";
    return (request.byLabel() ? db : lookups)
        .query(select + whereNamed(request.byLabel()), name)
        .map(rows -> toBucket(requireRow(rows, name)));
  }

  /// Selects the bucket with the name or label `$1`.
  public static String whereNamed(boolean orDeleted) {
    var deleted = "OR (deleted_name = split_part($1, '~', 1) AND bucket_label(bucket) = $1) ";
    return " WHERE name = $1 " + (orDeleted ? deleted : "");
  }

  public Future<CatalogContract.BucketList> list(ListBuckets request) {
    var source =
        switch (request.selection()) {
          case TOTALS ->
              "quota_bytes, quota_objects, t.* FROM bucket JOIN bucket_totals(%s) t ON bucket_id = first_id"
                  .formatted(ErasureGeometry.SMALL_SEGMENT_BYTES);
          case STORED ->
              BucketUsageCounters.COLUMNS
                  + ", 1 AS members, duplicate_bytes"
                  + " FROM bucket LEFT JOIN duplicate_usage USING (bucket_id)";
          case ALL, DELETED, ONE_PER_LAYOUT, RETAINING, SHARED ->
              BucketUsageCounters.COLUMNS + ", 1 AS members FROM bucket";
        };
    var condition =
        switch (request.selection()) {
          case ALL -> "name IS NOT NULL";
          case DELETED -> "name IS NULL";
          case STORED, TOTALS -> "true";
          case ONE_PER_LAYOUT ->
              "name IN (SELECT min(name) FROM bucket GROUP BY k, m, strategy, settings)";
          case RETAINING ->
              """
              (soft_delete_seconds IS NOT NULL
                OR bucket_id IN (SELECT bucket_id FROM bucket_usage WHERE retained_versions > 0)
                OR name IN (SELECT bucket FROM bucket_document WHERE kind = 'object-lock'))
              """;
          case SHARED ->
              """
              name IN (SELECT bucket FROM bucket_document WHERE kind = 'policy' OR (kind = 'acl'
                AND split_part(content, ';', 2) <> split_part(content, ';', 1) || '=FULL_CONTROL'))
              """;
        };
    boolean deleted = request.selection() == ListBuckets.Selection.DELETED;
    var named =
        deleted ? "deleted_name = ANY ($1)" : "name = ANY ((SELECT find_bucket_names($1))::text[])";
    var order = deleted ? "deleted_name, deleted_seq" : "name";
    var sql =
        "SELECT %s, %s WHERE ('*' = ANY ($1::text[]) OR %s) AND %s ORDER BY %s LIMIT $2::int"
            .formatted(
                deleted ? "deleted_name" : LABEL, SETTINGS + source, named, condition, order);
    return db.query(sql, request.names().toArray(String[]::new), request.limit())
        .compose(rows ->
            rows.size() > MAX_INLINE_ROWS
                ? env.compute(() -> toList(rows))
                : Future.succeededFuture(toList(rows)));
  }

  private static CatalogContract.BucketList toList(RowSet<Row> rows) {
    return new CatalogContract.BucketList(
        SqlRows.map(rows, BucketRepository::toBucket),
        rows.stream()
            .filter(row -> row.getInteger("members") != 1)
            .collect(Collectors.toMap(row -> row.getString(0), row -> row.getInteger("members"))));
  }

  public Future<Bucket> update(UpdateBucket request) {
    BucketValidator.requireValidUpdate(request);
    return request.layout() == null
        ? update(request, PoolTopology.FLAT)
        : listOrigins().compose(origins -> update(request, PoolTopology.of(origins)));
  }

  private Future<Bucket> update(UpdateBucket request, PoolTopology topology) {
    var layout = request.layout();
    var quota = request.quota();
    var softDelete = request.softDelete();
    var storageClass = request.storageClass();
    // A change of versioning or soft delete waits for running commits, so that no change after it
    // was made under the old mode. A replay relies on that.
    var lock =
        request.versioning() == null && softDelete == null ? "FOR NO KEY UPDATE" : "FOR UPDATE";
    // A deleted bucket may need another layout or more time. No S3 request sets either.
    var where =
        whereNamed(
            softDelete == null ? layout != null || storageClass != null : softDelete.seconds() > 0);
    return db.inTransaction(tx -> {
      AdvisoryLocks.lockExclusive(tx, requireStorableName(request.name()));
      // The other settings are each site's own.
      Future<Void> passed =
          quota == null && request.versioning() == null && request.bucketClass() == null
              ? Future.succeededFuture()
              : SiteWriteFence.pass(tx, request.name(), /* byReplication= */ false);
      Future<String> resolvedClass =
          storageClass == null
              ? Future.succeededFuture()
              : StorageClassRepository.lockAndResolve(tx, storageClass);
      return Database.run(tx, "SELECT " + COLUMNS + " FROM bucket" + where + lock, request.name())
          .compose(rows -> passed.map(rows))
          .compose(rows -> resolvedClass.map(rows))
          .compose(rows ->
              rows.size() == 0 && (quota != null || softDelete != null)
                  ? rejectTree(tx, request).map(rows)
                  : Future.succeededFuture(rows))
          .compose(rows ->
              VersioningMode.fromStatus(request.versioning()) == VersioningMode.SUSPENDED
                  ? BucketDocumentRepository.requireSuspendable(tx, request.name()).map(rows)
                  : Future.succeededFuture(rows))
          .compose(rows -> {
            var row = requireRow(rows, request.name());
            var bucket = toBucket(row);
            var settings =
                toSettings(row).updatedBy(request).withStorageClass(resolvedClass.result());
            requireVersion(bucket.version(), request);
            BucketValidator.requireProtectionKept(bucket, request, topology);
            BucketValidator.requireRetainedKept(bucket, softDelete);
            return Database.run(
                tx,
                "UPDATE bucket SET k = coalesce($2, k), m = coalesce($3, m),"
                    + " class = coalesce($4, class), strategy = coalesce($5, strategy),"
                    + " settings = $6::text::jsonb,"
                    + " versioning = coalesce($7, versioning), version = version + 1,"
                    + " quota_bytes = nullif(coalesce($8, quota_bytes), $10),"
                    + " quota_objects = nullif(coalesce($9, quota_objects), $10),"
                    + " soft_delete_seconds = nullif($11::bigint, 0), retained_since ="
                    + " CASE WHEN $11 > 0 THEN coalesce(retained_since, clock_timestamp()) END"
                    + where
                    + "RETURNING "
                    + COLUMNS,
                request.name(),
                layout == null ? null : layout.k(),
                layout == null ? null : layout.m(),
                request.bucketClass(),
                Objects.toString(request.strategy(), null),
                ChangeSequencer.toSortedJson(settings.values()),
                request.versioning(),
                quota == null ? null : quota.maxBytes(),
                quota == null ? null : quota.maxObjects(),
                QuotaChange.NO_LIMIT,
                softDelete == null ? bucket.softDeleteSeconds() : softDelete.seconds());
          })
          .compose(rows ->
              logChange(tx, requireRow(rows, request.name()), ChangeKind.BUCKET_UPDATED, Map.of()))
          .map(BucketRepository::toBucket);
    });
  }

  private static Future<?> rejectTree(SqlConnection tx, UpdateBucket request) {
    var setting = request.quota() == null ? "soft delete" : "a quota";
    var problem =
        "Cannot set %s on %s: it is a tree, whose files can change outside Kintsugi. Use the %s of its origins' file systems."
            .formatted(setting, request.name(), request.quota() == null ? "snapshots" : "quotas");
    return failIf(tx, FIND_TREE, request.name(), KintsugiException.invalid(problem));
  }

  /// Fails if the query finds a row.
  static Future<?> failIf(SqlConnection tx, String sql, @Nullable Object value, Exception failure) {
    return Database.run(tx, sql, value)
        .compose(rows -> rows.size() > 0 ? Future.failedFuture(failure) : Future.succeededFuture());
  }

  /// Deletes an empty bucket. The row lock waits for running commits, so the emptiness check cannot
  /// race with them.
  public Future<EmptyResponse> delete(DeleteBucket request, boolean byReplication) {
    var name = requireStorableName(request.name());
    return SequentialFutures.repeat(() ->
            db.withGenericPlans()
                .inTransaction(tx -> lockAndDelete(tx, name, request.deleter(), byReplication)))
        .map(new EmptyResponse());
  }

  /// Returns true if it has only aborted some of too many uploads, and must run again.
  private static Future<Boolean> lockAndDelete(
      SqlConnection tx, String name, @Nullable String deleter, boolean byReplication) {
    lockName(tx, name);
    AdvisoryLocks.lockExclusive(tx, name);
    var passed = SiteWriteFence.pass(tx, name, byReplication);
    return Database.run(tx, LOCK_FOR_DELETION, name)
        // After an SQL error in the fence, this statement only says that the transaction is
        // aborted.
        .recover(cause -> passed.compose(_ -> Future.failedFuture(cause)))
        .compose(rows -> passed.map(requireRow(rows, name)))
        .compose(row -> {
          int bucketId = row.getInteger(0);
          var aborted =
              row.getBoolean(1)
                  ? MultipartUploadRepository.abortPage(tx, bucketId)
                  : Future.succeededFuture(false);
          return aborted.compose(again ->
              again
                  ? Future.succeededFuture(true)
                  : Future.join(
                          FormerBucketRights.record(tx, name, deleter),
                          deleteIfEmpty(tx, bucketId, name))
                      // The journal would need a transaction of its own for the former owner.
                      .compose(_ -> JournaledTables.append(tx))
                      .map(false));
        });
  }

  /// Open multipart uploads do not prevent deletion; they are aborted. The usage counters still
  /// know of objects that a damaged page hides.
  private static Future<?> deleteIfEmpty(SqlConnection tx, int bucketId, String name) {
    var content =
        "SELECT FROM object WHERE bucket_id = $1"
            + " UNION ALL SELECT FROM bucket_usage WHERE bucket_id = $1 AND objects > 0 LIMIT 1";
    var problem = "Cannot delete bucket " + name + ": it is not empty";
    var notEmpty = KintsugiException.conflict(problem, FailureReason.BUCKET_NOT_EMPTY);
    var sequencer = new ChangeSequencer();
    return failIf(tx, content, bucketId, notEmpty)
        .compose(_ -> MultipartUploadRepository.abortAll(tx, sequencer, bucketId, name))
        .compose(_ -> {
          sequencer.addChange(ChangeKind.BUCKET_DELETED, new BucketDeleted(name));
          return Future.all(
              sequencer.append(tx),
              Database.run(tx, DELETE, name),
              BucketDocumentRepository.deleteAll(tx, name),
              RetentionPolicyRepository.delete(tx, name));
        });
  }

  static Bucket toBucket(Row row) {
    var layout = new ErasureLayout(row.getInteger("k"), row.getInteger("m"));
    var settings = toSettings(row);
    return new Bucket(
        row.getString(0),
        layout,
        row.getString("class"),
        LabeledEnum.parse(PlacementStrategy.class, row.getString("strategy")),
        settings.onShortage(),
        toWarning(row, layout),
        row.getOffsetDateTime("created").toInstant(),
        row.getLong("version"),
        row.getString("versioning"),
        BucketUsageCounters.toQuota(row),
        BucketUsageCounters.toUsage(row),
        settings.remoteWrites(),
        settings.layoutMode(),
        BucketUsageCounters.toOwnerQuota(row),
        row.getValue("soft_delete_seconds") instanceof Long seconds
            ? new SoftDelete(seconds, row.getOffsetDateTime("retained_since").toInstant())
            : null,
        row.getValue("deleted_seq") instanceof Long seq
            ? new BucketDeletion(seq, row.getOffsetDateTime("deleted_at").toInstant())
            : null,
        settings.storageClass());
  }

  private static @Nullable String toWarning(Row row, ErasureLayout layout) {
    var ofLayout = BucketValidator.layoutWarning(layout);
    return row.getBoolean("is_closed")
        ? "Closed to all but administrators since its restore. Check who has access, then open it ('kintsugi buckets open %s').%s"
            .formatted(row.getString(0), ofLayout == null ? "" : " " + ofLayout)
        : ofLayout;
  }

  private static BucketSettings toSettings(Row row) {
    return BucketSettings.parse(row.getString("settings"));
  }

  static Future<Row> logChange(
      SqlConnection tx, Row row, ChangeKind kind, Map<String, String> documents) {
    var bucket = toBucket(row);
    var quota = bucket.quota();
    return ChangeSequencer.appendOne(
            tx,
            kind,
            new BucketSaved(
                bucket.name(),
                new StoredLayout(bucket.layout().k(), bucket.layout().m()),
                bucket.bucketClass(),
                bucket.strategy().label(),
                bucket.created(),
                bucket.version(),
                bucket.versioning(),
                quota.hasLimit() ? new StoredQuota(quota.maxBytes(), quota.maxObjects()) : null,
                documents,
                toSettings(row).values(),
                row.getString("owner"),
                row.getLong("soft_delete_seconds"),
                bucket.softDelete() == null ? null : bucket.softDelete().retainedSince()))
        .map(_ -> row);
  }

  private static Row requireInserted(RowSet<Row> rows, String name) {
    if (rows.size() == 0) {
      throw nameTaken(name);
    }
    BucketValidator.requireNotReserved(name);
    return rows.iterator().next();
  }

  static Row requireRow(RowSet<Row> rows, String name) {
    if (rows.size() == 0) {
      throw CatalogErrors.bucketNotFound(name);
    }
    return rows.iterator().next();
  }

  private static void requireVersion(long version, UpdateBucket request) {
    @Nullable Long expectedVersion = request.ifVersion();
    if (expectedVersion != null && expectedVersion != version) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot update bucket %s: expected version %s but found %s"
              .formatted(request.name(), expectedVersion, version),
          "version",
          String.valueOf(version));
    }
  }

  /// A name that PostgreSQL cannot store cannot belong to any bucket.
  static String requireStorableName(String name) {
    if (!SqlIds.isStorable(name)) {
      throw CatalogErrors.bucketNotFound("(invalid name)");
    }
    return name;
  }

  /// Serializes the creation of a tree or bucket with other creations and deletions of its name.
  public static Future<?> lockName(SqlConnection tx, String name) {
    return Database.run(tx, "SELECT pg_advisory_xact_lock(hashtextextended($1, 7))", name);
  }

  private static KintsugiException nameTaken(String name) {
    return KintsugiException.conflict("Bucket " + name + " already exists", FailureReason.BUCKET);
  }
}
