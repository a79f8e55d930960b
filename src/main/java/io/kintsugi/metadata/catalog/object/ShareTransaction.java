package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.common.encryption.EncryptionMetadata.KEY_HEADER;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.VersionShared;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer.NewVersion;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Commits versions that use the segments of earlier versions in their bucket.
///
/// It locks the bucket, the keys of both sides and the versions that own the data, and only then
/// reads the sources. A concurrent delete or purge has thus either ended, or will find the new
/// reference.
public final class ShareTransaction {
  /// A condition on a version `v`: healing has found too few shards of its data.
  static final String IS_UNREADABLE =
      """
      EXISTS (SELECT FROM owned_segments(ARRAY[coalesce(v.data_id, v.version_id)]) w(id), LATERAL (
        SELECT FROM heal_task t JOIN segment s USING (write_id)
         WHERE t.write_id = w.id AND t.state = 'open' AND t.unrecoverable AND s.live OFFSET 0) lost)
      """;

  private static final String FIND_UNREADABLE =
      "SELECT v.version_id FROM unnest($1::uuid[]) u(id),"
          + " LATERAL (SELECT * FROM version WHERE version_id = u.id OFFSET 0) v WHERE "
          + IS_UNREADABLE;

  /// Includes the owners of what the new versions replace, so that all are locked in one order.
  private static final String LOCK_OWNERS =
      """
      SELECT lock_data_owners($1::uuid[] || ARRAY(
        SELECT o.version_id FROM unnest($3::text[]) u(key), LATERAL (
          SELECT version_id FROM object
           WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $2) AND key = u.key OFFSET 0) o))
      """;

  /// Also finds a source that is `gone` while its data is in use, which will do for its own key: a
  /// concurrent copy may have replaced it.
  private static final String FIND_SOURCES =
      """
      SELECT %s, o.version_id AS owner_id, v.layout_id, gone, %s AS unreadable,
             bound_headers(v.headers, v.seq, b.former_names) ->> $4::text AS data_key, (SELECT trusted_now())
        FROM bucket b, version v, LATERAL (
          SELECT * FROM version d
           WHERE d.version_id = coalesce(v.data_id, v.version_id) AND holds_data(d) OFFSET 0) o, LATERAL (
          SELECT (v.deleted_seq IS NULL OR (v.retained AND ($3 OR (v.attributes ->> 'import:kept' IS NOT NULL
                  AND NOT is_of_former_bucket(v.bucket_id, v.created, v.committed))))) IS NOT TRUE AS gone) g
       WHERE b.name = $2 AND v.version_id = ANY($1::uuid[]) AND v.bucket_id = b.bucket_id
         AND (NOT gone OR o.live_references > 0)
      """
          .formatted(ObjectRowMapper.COLUMNS_WITHOUT_PARTS, IS_UNREADABLE);

  private final ShareVersions request;
  private final RuntimeEnvironment env;
  private final RetentionCap retentionCap;
  private final Map<String, Map<String, String>> restoredAccess;
  private final Map<String, Row> sources = new HashMap<>();
  private final Map<String, UUID> currentObjects = new HashMap<>();
  private final Map<String, CommitResult> committedCopies = new HashMap<>();
  private final List<UUID> owners = new ArrayList<>();
  private final Map<UUID, UUID> layouts = new HashMap<>();
  private final Set<String> acceptedKeys = new HashSet<>();
  private boolean stacksVersions;

  public ShareTransaction(
      ShareVersions request, RuntimeEnvironment env, RetentionCap retentionCap) {
    this(request, env, retentionCap, Map.of());
  }

  /// @param restoredAccess the owner, the ACL and the tags for the restored versions, by the id of
  ///   their source. One that is missing keeps the owner and the tags of its source.
  public ShareTransaction(
      ShareVersions request,
      RuntimeEnvironment env,
      RetentionCap retentionCap,
      Map<String, Map<String, String>> restoredAccess) {
    this.restoredAccess = restoredAccess;
    this.request = request;
    this.env = env;
    this.retentionCap = retentionCap;
  }

  /// Lets a key of a versioned bucket have several entries, oldest first, which all stay. An entry
  /// without a source is then a delete marker.
  public ShareTransaction stackingVersions() {
    stacksVersions = true;
    return this;
  }

  /// Can be called once. It ends with [ChangeSequencer#append].
  public Future<ShareResults> run(SqlConnection tx) {
    return runLogged(tx).map(Logged::result);
  }

  /// Like [#run], as the only work of its transaction.
  Future<Logged<ShareResults>> runLogged(SqlConnection tx) {
    var versions = request.versions();
    var keys =
        versions.stream().map(v -> new BucketKey(request.bucket(), v.key())).distinct().toList();
    CatalogErrors.requireAtMost(ObjectDeleter.MAX_KEYS, keys, "keys");
    Object ids =
        versions.stream()
            .flatMap(v -> Stream.ofNullable(v.sourceId()))
            .map(SqlIds::uuid)
            .toArray(UUID[]::new);
    var existing = ObjectRowMapper.lockExistingBucket(tx, request.bucket());
    var sourceKeys = versions.stream().map(v -> new BucketKey(request.bucket(), v.keyOfSource()));
    var heads = ObjectRowMapper.lockHeads(tx, Stream.concat(keys.stream(), sourceKeys));
    var noncurrentNulls = ObjectRowMapper.findNoncurrentNulls(tx, keys.stream());
    var names = keys.stream().map(BucketKey::key).toArray(String[]::new);
    var locked = Database.run(tx, LOCK_OWNERS, ids, request.bucket(), names);
    var found =
        Database.run(tx, FIND_SOURCES, ids, request.bucket(), request.restore(), KEY_HEADER);
    var copies = versions.stream().flatMap(v -> Stream.ofNullable(v.copy()));
    Object copyIds = copies.map(copy -> SqlIds.uuid(copy.versionId())).toArray(UUID[]::new);
    var repeated = Database.run(tx, ObjectRowMapper.FIND_VERSIONS, copyIds);
    return Future.all(existing, heads, noncurrentNulls, locked, found, repeated)
        .compose(_ -> {
          var bucket = withEffectiveMode(existing.result());
          if (!request.restore() || bucket.fence() != SiteWriteFence.PAUSED) {
            bucket.fence().require(request.bucket(), /* byReplication= */ false);
          }
          found.result().forEach(row -> sources.put(SqlIds.hex(row.getUUID(0)), row));
          for (var head : heads.result()) {
            if (!head.getBoolean("marker")) {
              currentObjects.put(head.getString("key"), head.getUUID("version_id"));
            }
          }
          for (var row : repeated.result()) {
            committedCopies.put(row.getString("key"), ObjectRowMapper.toCommitResult(row));
          }
          var plan = new DeletePlan(request.bucket(), bucket, env, /* expiry= */ false, _ -> true);
          if (request.restore() && !bucket.softDelete()) {
            plan.makeRemovalsUndoable();
          }
          plan.setVersions(heads.result(), noncurrentNulls.result());
          var copied = findCoveringSources(plan, bucket);
          return CoveredVersions.coverOriginals(
                  tx, bucket.id(), request.bucket(), copied, plan.sequencer())
              .compose(_ -> addAndWrite(tx, bucket, plan));
        });
  }

  private Future<Logged<ShareResults>> addAndWrite(
      SqlConnection tx, LockedBucket bucket, DeletePlan plan) {
    var results = new ArrayList<LongFunction<ShareResult>>();
    for (var version : request.versions()) {
      results.add(add(plan, bucket, version));
    }
    return write(tx, bucket, plan)
        .map(seq -> new ShareResults(results.stream().map(r -> r.apply(seq)).toList()))
        .map(plan.sequencer()::attachTo);
  }

  /// Returns the sources that a restore is going to copy on top of the history of their key.
  private List<UUID> findCoveringSources(DeletePlan plan, LockedBucket bucket) {
    if (!request.restore() || stacksVersions || bucket.versioning() == VersioningMode.NEVER) {
      return List.of();
    }
    var ids = new ArrayList<UUID>();
    var seenKeys = new HashSet<String>();
    for (var version : request.versions()) {
      if (seenKeys.add(version.key())
          && version.sourceId() != null
          && plan.isUnchanged(version.key(), version.expectedHeadId())
          && findObstacle(version) == null) {
        ids.add(SqlIds.uuid(version.sourceId()));
      }
    }
    return ids;
  }

  /// Returns why the source of a version cannot be shared, or null if it can.
  private @Nullable ShareOutcome findObstacle(SharedVersion version) {
    var source = sources.get(version.sourceId());
    if (source == null
        || !source.getString("key").equals(version.keyOfSource())
        || (source.getBoolean("gone") && !version.key().equals(version.keyOfSource()))) {
      return ShareOutcome.SOURCE_GONE;
    }
    return source.getBoolean("unreadable") && !mayShareUnreadable(version, source)
        ? ShareOutcome.SOURCE_UNREADABLE
        : null;
  }

  /// A restore must not destroy what it replaces, so it ignores that versioning is suspended.
  private LockedBucket withEffectiveMode(LockedBucket bucket) {
    boolean mustKeep = stacksVersions || (request.restore() && !bucket.softDelete());
    if (!mustKeep || bucket.versioning() == VersioningMode.NEVER) {
      return bucket;
    }
    return new LockedBucket(
        bucket.id(),
        VersioningMode.ENABLED,
        bucket.objectLock(),
        bucket.databaseTime(),
        bucket.created(),
        bucket.softDelete(),
        bucket.fence(),
        bucket.hasQuota());
  }

  private static LongFunction<ShareResult> only(ShareOutcome outcome) {
    return _ -> new ShareResult(outcome, null);
  }

  /// Returns the result as a function of the sequence number that precedes the transaction.
  private LongFunction<ShareResult> add(
      DeletePlan plan, LockedBucket bucket, SharedVersion version) {
    var key = version.key();
    var copy = version.copy();
    if (committedCopies.containsKey(key)) {
      return _ -> new ShareResult(ShareOutcome.COMMITTED, committedCopies.get(key));
    }
    if (copy != null) {
      plan.requireCondition(key, copy.condition());
    } else if (!acceptedKeys.contains(key) && !plan.isUnchanged(key, version.expectedHeadId())) {
      return only(ShareOutcome.KEY_CHANGED);
    }
    if (stacksVersions) {
      acceptedKeys.add(key);
    }
    if (stacksVersions && version.sourceId() == null) {
      plan.addRestoredMarker(key);
      return only(ShareOutcome.COMMITTED);
    }
    if (version.sourceId() == null) {
      plan.delete(new DeleteKey(key, null, WritePrecondition.NONE));
      return only(ShareOutcome.COMMITTED);
    }
    var obstacle = findObstacle(version);
    if (obstacle != null) {
      return only(obstacle);
    }
    var source = requireNonNull(sources.get(version.sourceId()));
    var offered = toInfo(bucket, key, source, copy == null ? null : copy.info());
    var transition = plan.transition(key, offered);
    // A restore ignores the default retention, with which an attacker could lock the data for good.
    var info = copy == null ? offered : ImportedVersionRules.toStored(bucket, offered);
    boolean nullVersion = transition.nullVersion();
    var id = copy == null ? plan.newVersionId() : SqlIds.uuid(copy.versionId());
    var dataId = source.getUUID("owner_id");
    var layoutId = source.getUUID("layout_id");
    if (layoutId != null) {
      layouts.put(id, layoutId);
    }
    var change =
        new VersionShared(
            request.bucket(),
            key,
            SqlIds.hex(id),
            SqlIds.hex(dataId),
            StoredObjectMapper.toStored(info),
            nullVersion,
            transition.deleted().stream().map(SqlIds::hex).toList(),
            layoutId == null ? null : SqlIds.hex(layoutId));
    plan.prepareRemoval(key, transition.deleted());
    int position = plan.sequencer().addChange(ChangeKind.VERSION_SHARED, change);
    var added = new NewVersion(id, bucket.id(), key, info, 0, List.of(), false, nullVersion);
    plan.addHead(added, dataId, transition);
    owners.add(dataId);
    if (request.restore()) {
      plan.sequencer().exempt(added.usage());
    }
    var publicId = bucket.versioning().publicId(id, nullVersion);
    return seq ->
        new ShareResult(
            ShareOutcome.COMMITTED,
            new CommitResult(SqlIds.hex(id), seq + position, info, publicId));
  }

  /// Such data must not take the place of another object. A restore may still give it back its
  /// name, since its disks can return, and a copy onto itself may change its metadata.
  private boolean mayShareUnreadable(SharedVersion version, Row source) {
    var current = currentObjects.get(version.key());
    return stacksVersions
        || (current == null ? request.restore() : current.equals(source.getUUID(0)));
  }

  private ObjectInfo toInfo(
      LockedBucket bucket, String key, Row source, @Nullable ObjectInfo given) {
    var stored = ObjectRowMapper.toObjectInfo(source);
    if (given != null) {
      CommitDecision.requireInfo(given);
      ObjectLockDecision.requireSupported(bucket, given.attributes());
      retentionCap.requireNewVersion(bucket, given.attributes());
    }
    var info = given == null ? stored : given;
    var headers = new HashMap<>(info.headers());
    headers.compute(
        KEY_HEADER, (_, offered) -> SharedDataKeys.wrapFor(request.bucket(), key, source, offered));
    return new ObjectInfo(
        stored.sizeBytes(),
        stored.etag(),
        info.contentType(),
        headers,
        info.metadata(),
        ObjectRowMapper.truncateToMicros(env.clock().instant()),
        given == null
            ? restoredAttributes(bucket, source, stored.attributes())
            : given.attributes());
  }

  /// Omits a retention that has ended.
  private Map<String, String> restoredAttributes(
      LockedBucket bucket, Row source, Map<String, String> stored) {
    var access = restoredAccess.get(SqlIds.hex(source.getUUID(0)));
    var kept = new ArrayList<>(List.of(ImportAttributes.PRIMARY_CLASS));
    if (access == null) {
      kept.addAll(List.of(VersionAttributes.OWNER, VersionAttributes.TAG_PREFIX));
    }
    if (bucket.objectLock() != null) {
      var retention = ObjectRetention.fromAttributes(stored);
      var now = TrustedTime.nowOf(source, env.clock().instant());
      boolean binding = retention != null && retention.until().isAfter(now);
      kept.add(binding ? VersionAttributes.LOCK_PREFIX : VersionAttributes.LEGAL_HOLD);
    }
    var attributes = new HashMap<>(VersionAttributes.select(stored, kept));
    attributes.putAll(access == null ? Map.of() : access);
    return attributes;
  }

  /// Adds the references first, because a new version can overwrite its own source.
  private Future<Long> write(SqlConnection tx, LockedBucket bucket, DeletePlan plan) {
    return addReferences(tx, owners)
        .compose(freed -> {
          plan.sequencer().subtractUsage(bucket.id(), freed);
          return ObjectDeleter.write(tx, bucket, plan, CrashPoint.SHARE_COMMITTING);
        })
        .compose(seq -> SharedCompletion.assignLayouts(tx, layouts).map(seq))
        .compose(
            seq -> ObjectRowMapper.supersede(tx, plan.supersededNewVersions(), List.of()).map(seq));
  }

  /// Returns the ids of those of the versions whose data is known to be unreadable.
  public static Future<Set<String>> findUnreadable(SqlConnection tx, List<UUID> versionIds) {
    return Database.run(tx, FIND_UNREADABLE, (Object) versionIds.toArray(UUID[]::new))
        .map(rows -> Set.copyOf(SqlRows.map(rows, row -> SqlIds.hex(row.getUUID(0)))));
  }

  /// Returns what the bucket's usage loses, because live versions now count the same data.
  public static Future<BucketUsage> addReferences(SqlConnection tx, List<UUID> owners) {
    return owners.isEmpty()
        ? Future.succeededFuture(BucketUsage.ZERO)
        : Database.run(
                tx, "SELECT * FROM share_data($1::uuid[])", (Object) owners.toArray(UUID[]::new))
            .map(rows -> rows.iterator().next())
            .map(row -> BucketUsage.ofRetained(0, row.getLong(0), -row.getLong(1)));
  }
}
