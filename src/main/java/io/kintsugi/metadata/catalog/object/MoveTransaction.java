package io.kintsugi.metadata.catalog.object;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.retention.MoveScope;
import io.kintsugi.contract.retention.ObjectMoveContract.AuthorizedPage;
import io.kintsugi.contract.retention.ObjectMoveContract.LeftObject;
import io.kintsugi.contract.retention.ObjectMoveContract.LeftReason;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCandidate;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Renames one page of objects. One [ShareTransaction] adds the new names and deletes the old ones,
/// so no object is ever without a name, and quotas see only the difference.
///
/// An object moves only if, under the lock of its key, it still has the version and the attributes
/// that were authorized.
public final class MoveTransaction {
  private static final String FIND_VERSIONS =
      """
      SELECT %s, (SELECT trusted_now()), EXISTS (SELECT FROM import_bucket WHERE name = $2) AS importing,
             %s AS unreadable
        FROM unnest($1::uuid[]) AS u(id), LATERAL (SELECT * FROM version WHERE version_id = u.id OFFSET 0) v
      """
          .formatted(ObjectRowMapper.COLUMNS_WITHOUT_PARTS, ShareTransaction.IS_UNREADABLE);

  private static final List<String> KEPT_ATTRIBUTES =
      List.of(
          VersionAttributes.OWNER,
          VersionAttributes.ACL,
          VersionAttributes.TAG_PREFIX,
          VersionAttributes.STORAGE_CLASS,
          ImportAttributes.FORMER);

  private final RuntimeEnvironment env;
  private final RetentionCap retentionCap;
  private final AuthorizedPage authorized;
  private final String bucket;
  private final MoveScope scope;
  private final long startedSeq;

  /// The heads that are objects, and the versions of the candidates, by key.
  private final Map<String, Row> objects = new HashMap<>();

  private final Map<String, Row> versions = new HashMap<>();

  /// Prepares a page. The caller must have locked the bucket.
  ///
  /// @param startedSeq the last change before the move; what was written later stays
  public MoveTransaction(
      RuntimeEnvironment env,
      RetentionCap retentionCap,
      AuthorizedPage authorized,
      long startedSeq) {
    this.env = env;
    this.retentionCap = retentionCap;
    this.authorized = authorized;
    this.startedSeq = startedSeq;
    bucket = authorized.page().id().bucket();
    scope = authorized.page().scope();
  }

  /// Returns the objects that were left. Fails with PRECONDITION_FAILED if a client has created a
  /// target meanwhile, and must then be rolled back.
  public Future<List<LeftObject>> run(SqlConnection tx) {
    var candidates = authorized.page().candidates();
    var keys =
        candidates.stream()
            .flatMap(each -> Stream.of(each.key(), scope.targetOf(each.key())))
            .map(key -> new BucketKey(bucket, key));
    Object ids =
        candidates.stream()
            .flatMap(each -> Stream.ofNullable(each.versionId()))
            .map(SqlIds::uuid)
            .toArray(UUID[]::new);
    var heads = ObjectRowMapper.lockHeads(tx, keys);
    var found = Database.run(tx, FIND_VERSIONS, ids, bucket);
    return Future.all(heads, found)
        .compose(_ -> {
          heads.result().stream()
              .filter(head -> !head.getBoolean("marker"))
              .forEach(head -> objects.put(head.getString("key"), head));
          found.result().forEach(row -> versions.put(row.getString("key"), row));
          var left = new ArrayList<LeftObject>();
          var moving = new ArrayList<MoveCandidate>();
          for (var candidate : candidates) {
            var reason = findObstacle(candidate);
            if (reason == null) {
              moving.add(candidate);
            } else {
              var refusal = authorized.refusals().byKey().get(candidate.key());
              left.add(
                  new LeftObject(
                      candidate.key(), reason, requireNonNullElse(refusal, reason.message())));
            }
          }
          return rename(tx, moving).map(left);
        });
  }

  private @Nullable LeftReason findObstacle(MoveCandidate candidate) {
    var key = candidate.key();
    if (authorized.refusals().byKey().containsKey(key)) {
      return LeftReason.DENIED;
    }
    var head = objects.get(key);
    var version = versions.get(key);
    if (head == null
        || version == null
        || !head.getUUID("version_id").equals(version.getUUID("version_id"))
        || version.getLong("seq") > startedSeq
        || !candidate
            .attributes()
            .equals(ObjectRowMapper.toStringMap(version.getJsonObject("attributes")))) {
      return LeftReason.CHANGED;
    }
    if (version.getBoolean("importing")
        && (candidate.attributes().containsKey(ImportAttributes.SUPERSEDED)
            || candidate.attributes().containsKey(ImportAttributes.AHEAD))) {
      return LeftReason.IMPORTING;
    }
    if (version.getBoolean("unreadable")) {
      return LeftReason.UNREADABLE;
    }
    var now = TrustedTime.nowOf(version, env.clock().instant());
    if (ObjectLockDecision.preventsDeletion(candidate.attributes(), now, false)) {
      return LeftReason.LOCKED;
    }
    if (candidate.encryption() == EncryptionMode.SSE_C) {
      return LeftReason.CUSTOMER_KEY;
    }
    var target = scope.targetOf(key);
    if (scope.covers(target)) {
      return LeftReason.OVERLAP;
    }
    if (joinsExistingFolder(key)) {
      return null;
    }
    if (target.isEmpty() || !MoveScope.fits(target)) {
      return LeftReason.INVALID_NAME;
    }
    return objects.containsKey(target) && !scope.overwrite() ? LeftReason.EXISTS : null;
  }

  /// An empty folder marker is not needed where the folder has one, or is the top of the bucket.
  private boolean joinsExistingFolder(String key) {
    var target = scope.targetOf(key);
    return key.endsWith("/")
        && requireNonNull(objects.get(key)).getLong("size_bytes") == 0
        && (target.isEmpty() || objects.containsKey(target));
  }

  private Future<?> rename(SqlConnection tx, List<MoveCandidate> moving) {
    if (moving.isEmpty()) {
      return Future.succeededFuture();
    }
    var changes = new ArrayList<SharedVersion>();
    for (var object : moving) {
      if (!joinsExistingFolder(object.key())) {
        changes.add(copyOf(object));
      }
      changes.add(new SharedVersion(object.key(), null, object.versionId(), null));
    }
    var oldKeys = moving.stream().map(MoveCandidate::key).toArray(String[]::new);
    var request = new ShareVersions(bucket, changes, /* restore= */ false);
    return LostCommitRepository.recordDeletions(tx, bucket, oldKeys)
        .compose(_ -> new ShareTransaction(request, env, retentionCap).run(tx))
        .map(shared -> {
          // No deletion may commit without its copy.
          if (shared.results().stream().anyMatch(r -> r.outcome() != ShareOutcome.COMMITTED)) {
            throw KintsugiException.of(
                FailureCode.INTERNAL_ERROR,
                "Cannot move objects in " + bucket + ": the catalog lacks the data of one of them");
          }
          return shared;
        });
  }

  private SharedVersion copyOf(MoveCandidate object) {
    var copy =
        new ClientCopy(
            new WriteId(env.random().nextLong(), env.random().nextLong()).toString(),
            withKeptAttributes(
                ObjectRowMapper.toObjectInfo(requireNonNull(versions.get(object.key())))),
            scope.overwrite() ? WritePrecondition.NONE : new WritePrecondition(null, "*"),
            object.key());
    return new SharedVersion(scope.targetOf(object.key()), object.versionId(), null, copy);
  }

  /// Drops a lock that has ended, and the origin of an import. The ACL of another site stays marked
  /// as such, so that it does not begin to apply to this site's users.
  private static ObjectInfo withKeptAttributes(ObjectInfo info) {
    var kept = new HashMap<>(VersionAttributes.select(info.attributes(), KEPT_ATTRIBUTES));
    if (kept.containsKey(VersionAttributes.ACL)
        && ImportAttributes.hasAclOfPeer(info.attributes())) {
      kept.put(ImportAttributes.PEER_ACL, "true");
    }
    return info.withAttributes(kept);
  }
}
