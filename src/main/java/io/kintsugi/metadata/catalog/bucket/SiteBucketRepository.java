package io.kintsugi.metadata.catalog.bucket;

import static io.kintsugi.contract.catalog.BucketDocumentKind.ACL;
import static io.kintsugi.contract.catalog.BucketDocumentKind.LIFECYCLE;
import static io.kintsugi.contract.catalog.BucketDocumentKind.OBJECT_LOCK;
import static io.kintsugi.contract.catalog.BucketDocumentKind.POLICY;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;
import static java.util.stream.Collectors.toMap;

import io.kintsugi.common.authorization.WiderRules;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.AppliedBucket;
import io.kintsugi.contract.importer.SiteBucketContract.ApplySiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.CloseReplicaBucket;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.InheritIdentity;
import io.kintsugi.contract.importer.SiteBucketContract.ListReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.ListSiteNames;
import io.kintsugi.contract.importer.SiteBucketContract.ReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.importer.SiteBucketContract.SiteNames;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.BucketChanges.BucketDocumentSet;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.SiteWriteFence;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import io.kintsugi.metadata.catalog.retention.RetentionPolicyRepository;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Exports the settings of buckets on a primary site, and applies them on its replica.
///
/// A replica bucket follows one original. If the primary has given the name to another bucket, this
/// one is closed, and the caller empties and deletes it. What it retains stays with the deleted
/// bucket, out of the next owner's reach.
///
/// After a rejoin, the original may lack the versioning or the Object Lock of its replica. Unlike
/// any other bucket, that can therefore lose them, but only once no version depends on them.
record SiteBucketRepository(CatalogDispatcher dispatcher, Database db, BucketRepository buckets) {
  private static final String DOCUMENTS =
      """
      (SELECT kind, content FROM bucket_document WHERE bucket = b.name UNION ALL
       SELECT 'lifecycle', json FROM policy WHERE name = ('retention/' || b.name) COLLATE "default") d
      """;

  private static final String SELECT =
      """
      SELECT b.*, (SELECT coalesce(jsonb_object_agg(kind, content), '{}') FROM %s) AS documents,
             b.settings ->> CASE WHEN is_replica_bucket(b.name) THEN 'primary_class' ELSE 'storage_class' END
               AS primary_class,
      """
          .formatted(DOCUMENTS);

  /// A page ends after a MiB of documents, whose lengths PostgreSQL knows without reading them.
  private static final String EXPORT =
      """
      %s site_bucket_identity(name, created) AS identity FROM (
        SELECT b.*, sum(size) OVER (ORDER BY name) - size AS preceding_bytes, count(*) OVER () AS total
          FROM (SELECT * FROM bucket WHERE name > $3 AND is_in_site_scope(name, $1)
                   AND is_in_site_scope(name, $2) AND NOT is_excluded_bucket(name)
                 ORDER BY name LIMIT $4::int + 1) b,
               LATERAL (SELECT coalesce(sum(octet_length(content)), 0) AS size FROM %s) sizes) b
       WHERE preceding_bytes < 1048576 ORDER BY name LIMIT $4::int
      """
          .formatted(SELECT, DOCUMENTS);

  private static final String TREES =
      "SELECT name FROM tree WHERE is_in_site_scope(name, $1) ORDER BY name LIMIT 100";

  private static final String NAMES =
      """
      SELECT ARRAY(SELECT name FROM bucket
                    WHERE is_in_site_scope(name, $1) AND NOT is_replica_bucket(name) ORDER BY name),
             ARRAY(SELECT name FROM site_bucket
                    WHERE is_in_site_scope(name, $1) AND is_replica_bucket(name) ORDER BY name),
             ARRAY(SELECT name FROM tree WHERE is_in_site_scope(name, $1) ORDER BY name)
      """;

  private static final String REPLICAS =
      " FROM bucket b JOIN site_bucket USING (name) WHERE is_replica_bucket(name)";

  private static final String FIND =
      """
      %s identity, site_bucket_identity(name, created) AS shared_identity, bound, closed, rejoined,
         CASE WHEN bound = epoch_micros(created) THEN former END AS former,
         EXISTS (SELECT FROM bucket_usage u WHERE u.bucket_id = b.bucket_id)
           OR EXISTS (SELECT FROM object o WHERE o.bucket_id = b.bucket_id) AS used %s AND name = $1
      """
          .formatted(SELECT, REPLICAS);

  private static final String CLOSE =
      """
      UPDATE site_bucket SET closed = true, names_peers = coalesce(names_peers, false)
       WHERE name = $1 AND NOT closed AND is_replica_bucket(name)
         AND EXISTS (SELECT FROM bucket WHERE name = $1)
      """;

  private static final String BIND =
      """
      UPDATE site_bucket s SET identity = $2, original = $2, bound = epoch_micros(b.created),
             names_peers = names_peers OR $3, closed = false, rejoined = false,
             former = nullif($4::text::jsonb, '{}')
        FROM bucket b WHERE s.name = $1 AND b.name = $1
      """;

  private static final String INHERIT =
      """
      INSERT INTO site_bucket (name, identity, names_peers, original, bound)
      SELECT name, NULL, NULL, $3, epoch_micros(created) FROM bucket
       WHERE name = $1 AND site_bucket_identity(name, created) = $2 AND NOT is_replica_bucket(name)
      ON CONFLICT (name) DO UPDATE SET original = excluded.original, bound = excluded.bound, former = NULL
      """;

  /// Finds a version that needs versioning if `$2`, or else one that needs Object Lock.
  private static final String FIND_DEPENDENT =
      """
      SELECT FROM (
        SELECT v.* FROM object o JOIN version v USING (version_id) WHERE o.bucket_id = $1
        UNION ALL SELECT * FROM version WHERE bucket_id = $1 AND noncurrent) v
       WHERE ($2 AND (marker OR NOT null_version))
          OR attributes ?| ARRAY['lock:retention-mode', 'lock:legal-hold'] LIMIT 1
      """;

  private static final String UPDATE =
      """
      UPDATE bucket SET class = $2, versioning = $3, quota_bytes = $4, quota_objects = $5,
             owner = coalesce($6, owner), version = version + 1,
             settings = jsonb_strip_nulls(settings || jsonb_build_object('primary_class', $8::text)),
             soft_delete_seconds = nullif(greatest(soft_delete_seconds, $7::bigint), 0),
             retained_since = coalesce(retained_since, CASE WHEN $7 > 0 THEN clock_timestamp() END)
       WHERE name = $1 RETURNING
      """
          + BucketRepository.COLUMNS;

  private static final String RELEASE_SETTINGS =
      "UPDATE site_bucket SET closed = false, rejoined = false, former = NULL WHERE name = $1";

  /// Spares the claims whose buckets are about to be created.
  private static final String RELEASE_UNUSED =
      """
      DELETE FROM site_bucket s WHERE (identity IS DISTINCT FROM 0 OR name = $1)
         AND NOT EXISTS (SELECT FROM bucket WHERE name = s.name)
         AND NOT EXISTS (SELECT FROM bucket WHERE deleted_name = s.name)
      """;

  /// Lifting a block, or enabling ACLs, puts rules into force that had no effect before.
  private static final List<BucketDocumentKind> ACCESS_RULES =
      List.of(
          POLICY,
          ACL,
          BucketDocumentKind.PUBLIC_ACCESS_BLOCK,
          BucketDocumentKind.OWNERSHIP,
          BucketDocumentKind.ACL_GENERATION,
          BucketDocumentKind.RESTORED);

  private static final String PENDING =
      "The primary's bucket has no versioning or no Object Lock, but versions here still need it.";

  void register() {
    dispatcher.handle(SiteBucketContract.EXPORT_SITE_BUCKETS, CHECK_FENCE, this::export);
    dispatcher.handle(SiteBucketContract.LIST_REPLICA_BUCKETS, CHECK_FENCE, this::list);
    dispatcher.handle(SiteBucketContract.LIST_SITE_NAMES, CHECK_FENCE, this::listNames);
    dispatcher.handle(SiteBucketContract.APPLY_SITE_BUCKET, CHECK_FENCE, this::apply);
    dispatcher.handle(SiteBucketContract.CLOSE_REPLICA_BUCKET, CHECK_FENCE, this::close);
    dispatcher.handle(SiteBucketContract.DELETE_REPLICA_BUCKET, JOURNAL_SYNC, this::delete);
    dispatcher.handle(SiteBucketContract.INHERIT_BUCKET_IDENTITY, JOURNAL_SYNC, this::inherit);
  }

  private Future<SiteBucketPage> export(ExportSiteBuckets request) {
    int max = SiteBucketContract.MAX_PAGE_BUCKETS;
    CatalogErrors.requireAtMost(max, request.names(), "buckets");
    SqlIds.requireText("bucket", request.after() + request.names());
    Object scope = request.scope().toArray(String[]::new);
    var trees = db.query(TREES, scope).map(SqlRows::strings);
    return db.query(EXPORT, scope, request.names().toArray(String[]::new), request.after(), max)
        .compose(rows -> {
          var page = SqlRows.map(rows, SiteBucketRepository::toBucket);
          boolean more = !page.isEmpty() && rows.iterator().next().getLong("total") > page.size();
          var next = more ? page.getLast().name() : null;
          return trees.map(names -> new SiteBucketPage(page, names, next));
        });
  }

  private static SiteBucket toBucket(Row row) {
    var documents = new EnumMap<BucketDocumentKind, String>(BucketDocumentKind.class);
    for (var entry : row.getJsonObject("documents")) {
      documents.put(BucketDocumentKind.ofStoredName(entry.getKey()), (String) entry.getValue());
    }
    return new SiteBucket(
        row.getString("name"),
        row.getLong("identity"),
        row.getString("class"),
        row.getString("versioning"),
        BucketUsageCounters.toQuota(row),
        row.getString("owner"),
        documents,
        row.getString("primary_class"));
  }

  private Future<ReplicaBuckets> list(ListReplicaBuckets request) {
    var condition = request.name() == null ? " AND $1::text IS NULL" : " AND name = $1";
    var select = "SELECT name, identity, site_bucket_fingerprint(name, created)";
    return db.query(select + REPLICAS + condition, request.name())
        .map(rows ->
            new ReplicaBuckets(
                rows.stream().collect(toMap(row -> row.getString(0), row -> row.getLong(1))),
                rows.stream().collect(toMap(row -> row.getString(0), row -> row.getString(2)))));
  }

  private Future<SiteNames> listNames(ListSiteNames request) {
    request.scope().forEach(name -> SqlIds.requireText("bucket", name));
    Object scope = request.scope().toArray(String[]::new);
    return db.query(NAMES, scope)
        .map(rows -> rows.iterator().next())
        .map(row ->
            new SiteNames(
                List.of(row.getArrayOfStrings(0)),
                List.of(row.getArrayOfStrings(1)),
                List.of(row.getArrayOfStrings(2))));
  }

  private Future<AppliedBucket> apply(ApplySiteBucket request) {
    var unowned =
        new ApplySiteBucket(
            request.bucket(), request.softDeleteSeconds(), null, request.sharesVersions());
    return db.query("SELECT WHERE is_local_only_user($1)", request.owner())
        .compose(namesakes -> createOrUpdate(namesakes.size() > 0 ? unowned : request));
  }

  private Future<AppliedBucket> createOrUpdate(ApplySiteBucket request) {
    var wanted = request.bucket();
    var name = wanted.name();
    BucketValidator.requireName(name);
    BucketValidator.requireClass(wanted.bucketClass());
    VersioningMode.requireValidStatus(wanted.versioning());
    return db.query(FIND, name)
        .compose(rows -> {
          var found = rows.size() == 0 ? null : toReplica(rows.iterator().next());
          if (found != null && found.isReplacedBy(request)) {
            var replaced = new AppliedBucket(true, false, found.present().hasObjectLock(), null);
            return close(new CloseReplicaBucket(name)).map(replaced);
          }
          if (found != null && found.isApplied(request)) {
            return Future.succeededFuture(toApplied(found.present().documents(), false));
          }
          Future<?> exists = rows.size() > 0 ? Future.succeededFuture() : create(name);
          var updated = exists.compose(_ -> db.inTransaction(tx -> lockAndUpdate(tx, request)));
          return dispatcher
              .invalidateDocuments(name, updated)
              .compose(dispatcher.changeLog()::awaitJournal);
        });
  }

  private static ReplicaBucketRow toReplica(Row row) {
    var former = new HashMap<String, String>();
    if (row.getValue("former") instanceof JsonObject settings) {
      settings.forEach(entry -> former.put(entry.getKey(), (String) entry.getValue()));
    }
    return new ReplicaBucketRow(
        toBucket(row),
        row.getLong("shared_identity"),
        row.getValue("bound") != null,
        row.getBoolean("used"),
        row.getBoolean("closed"),
        row.getBoolean("rejoined"),
        former);
  }

  private Future<EmptyResponse> close(CloseReplicaBucket request) {
    var name = BucketRepository.requireStorableName(request.name());
    var done = Future.succeededFuture(new EmptyResponse());
    return db.inTransaction(tx ->
            Database.run(tx, CLOSE, name)
                .compose(rows ->
                    rows.rowCount() == 0
                        ? Future.succeededFuture(false)
                        : JournaledTables.append(tx).map(true)))
        .compose(changed ->
            changed
                ? dispatcher
                    .invalidateDocuments(name, done)
                    .compose(dispatcher.changeLog()::awaitJournal)
                : done);
  }

  private Future<EmptyResponse> inherit(InheritIdentity request) {
    var name = BucketRepository.requireStorableName(request.name());
    return db.inTransaction(tx ->
            Database.run(tx, INHERIT, name, request.present(), request.inherited())
                .compose(_ -> JournaledTables.append(tx)))
        .map(new EmptyResponse());
  }

  private static AppliedBucket toApplied(
      Map<BucketDocumentKind, String> documents, boolean pending) {
    boolean encrypts = documents.containsKey(BucketDocumentKind.ENCRYPTION);
    boolean locks = documents.containsKey(OBJECT_LOCK);
    return new AppliedBucket(false, encrypts, locks, pending ? PENDING : null);
  }

  /// Journals the claim first, so that no crash or rebuild leaves the bucket without it.
  private Future<?> create(String name) {
    var request = new CreateBucket(name, null, null, null);
    return dispatcher
        .space()
        .ifRoom(() -> db.inTransaction(tx -> claim(tx, name)))
        .compose(_ -> db.query(FIND, name))
        .compose(
            found -> found.size() > 0 ? Future.succeededFuture() : buckets.create(request, true));
  }

  private static Future<Void> claim(SqlConnection tx, String name) {
    return BucketRepository.lockName(tx, name)
        .compose(_ -> Database.run(tx, "SELECT claim_site_bucket($1)", name))
        .compose(rows -> {
          if (rows.iterator().next().getValue(0) instanceof String obstacle) {
            var problem = "Cannot replicate bucket " + name + ": " + obstacle + ".";
            throw KintsugiException.conflict(problem, FailureReason.BUCKET);
          }
          return Database.run(tx, RELEASE_SETTINGS, name).compose(_ -> JournaledTables.append(tx));
        });
  }

  private Future<AppliedBucket> lockAndUpdate(SqlConnection tx, ApplySiteBucket request) {
    var wanted = request.bucket();
    AdvisoryLocks.lockExclusive(tx, wanted.name());
    return SiteWriteFence.pass(tx, wanted.name(), /* byReplication= */ true)
        .compose(_ -> Database.run(tx, FIND + " FOR UPDATE OF b", wanted.name()))
        .compose(rows -> {
          var row = BucketRepository.requireRow(rows, wanted.name());
          var replica = toReplica(row);
          var present = replica.present();
          boolean losesVersioning = present.versioning() != null && wanted.versioning() == null;
          return losesVersioning || (present.hasObjectLock() && !wanted.hasObjectLock())
              ? Database.run(tx, FIND_DEPENDENT, row.getInteger("bucket_id"), losesVersioning)
                  .compose(found -> update(tx, request, replica, found.size() > 0))
              : update(tx, request, replica, /* pending= */ false);
        });
  }

  /// @param pending whether versioning and Object Lock must stay as they are
  private Future<AppliedBucket> update(
      SqlConnection tx, ApplySiteBucket request, ReplicaBucketRow replica, boolean pending) {
    var wanted = request.bucket();
    var present = replica.present();
    var documents = new HashMap<>(replica.documentsAfter(request));
    if (pending) {
      documents.compute(OBJECT_LOCK, (_, _) -> present.documents().get(OBJECT_LOCK));
    }
    var sequencer = new ChangeSequencer();
    var changed = new ArrayList<>(List.of(BucketDocumentKind.values()));
    changed.removeIf(kind -> Objects.equals(documents.get(kind), present.documents().get(kind)));
    return SequentialFutures.forEach(
            changed, kind -> setDocument(tx, sequencer, present, kind, documents.get(kind)))
        .compose(_ ->
            Database.run(
                tx,
                BIND,
                wanted.name(),
                wanted.identity(),
                changed.stream().anyMatch(ACCESS_RULES::contains),
                ChangeSequencer.toSortedJson(replica.formerAfter(request))))
        .compose(_ ->
            Database.run(
                tx,
                UPDATE,
                wanted.name(),
                wanted.bucketClass(),
                (pending ? present : wanted).versioning(),
                wanted.quota().maxBytes(),
                wanted.quota().maxObjects(),
                request.owner(),
                present.identity() == 0 ? request.softDeleteSeconds() : 0,
                wanted.primaryClass()))
        .map(rows -> rows.iterator().next())
        .compose(row -> BucketRepository.logChange(tx, row, ChangeKind.BUCKET_UPDATED, Map.of()))
        .compose(_ -> sequencer.isEmpty() ? Future.succeededFuture() : sequencer.append(tx))
        .compose(_ -> JournaledTables.append(tx))
        .map(toApplied(documents, pending));
  }

  private Future<?> setDocument(
      SqlConnection tx,
      ChangeSequencer sequencer,
      SiteBucket present,
      BucketDocumentKind kind,
      @Nullable String text) {
    var name = present.name();
    if (kind == LIFECYCLE) {
      return RetentionPolicyRepository.replace(dispatcher.env(), tx, name, text);
    }
    if (text != null) {
      BucketDocumentRepository.requireValid(kind, text);
    }
    return dispatcher
        .env()
        .compute(() ->
            WiderRules.widens(
                name,
                kind,
                present.documents().get(kind),
                text,
                present.documents().get(BucketDocumentKind.PUBLIC_ACCESS_BLOCK)))
        .compose(wider -> {
          var change = new BucketDocumentSet(name, kind.storedName(), text).wideningIf(wider);
          sequencer.addChange(ChangeKind.BUCKET_DOCUMENT_SET, change);
          return BucketDocumentRepository.recordWidening(tx, change, null)
              .compose(_ -> BucketDocumentRepository.apply(tx, change));
        });
  }

  private Future<EmptyResponse> delete(DeleteBucket request) {
    return dispatcher
        .invalidateDocuments(request.name(), buckets.delete(request, /* byReplication= */ true))
        .compose(done -> db.query(RELEASE_SETTINGS, request.name()).map(done))
        .compose(done -> db.query(RELEASE_UNUSED, request.name()).map(done));
  }
}
