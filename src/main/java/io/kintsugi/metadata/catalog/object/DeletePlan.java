package io.kintsugi.metadata.catalog.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.DeleteMarkerAdded;
import io.kintsugi.core.changelog.ObjectChanges.VersionDeleted;
import io.kintsugi.core.changelog.ObjectChanges.VersionUndoable;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer.NewVersion;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.object.VersioningMode.VersionTransition;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Computes the effects of a multi-key delete in memory: the versions to delete, the delete markers
/// to add and the keys that need a new current version. Each entry sees the effects of the earlier
/// ones. Completed uploads and shared versions are added in the same way as delete markers.
public final class DeletePlan {
  private static final class KeyState {
    @Nullable VersionRef head;
    @Nullable VersionRef noncurrentNull;
    final Map<UUID, VersionRef> noncurrent = new HashMap<>();
    final Map<String, UUID> importedIds = new HashMap<>();
    @Nullable NewVersion newHead;
    boolean cyclesMarkers;
  }

  private final String bucketName;
  private final LockedBucket bucket;
  private final Instant now;
  private final boolean expiry;
  private final RuntimeEnvironment env;
  private final Map<String, KeyState> keys = new LinkedHashMap<>();
  private final Set<UUID> deleted = new LinkedHashSet<>();
  private final Set<UUID> locked = new HashSet<>();
  private final Set<UUID> lockedDespiteBypass = new HashSet<>();
  private final Map<UUID, String> sourceIds = new HashMap<>();
  private final List<DeletedKey> results = new ArrayList<>();
  private final Predicate<BucketUsage> admitMarker;
  private final ChangeSequencer sequencer;
  private final List<UUID> undoable = new ArrayList<>();
  private final List<UUID> supersededNew = new ArrayList<>();
  private boolean removesUndoably;
  private long deletedBytes;

  /// Starts an empty plan.
  ///
  /// @param expiry whether a lifecycle rule deletes the keys, which their bucket events tell
  /// @param admitMarker decides whether a delete marker that hides nothing fits into the quotas
  DeletePlan(
      String bucketName,
      LockedBucket bucket,
      RuntimeEnvironment env,
      boolean expiry,
      Predicate<BucketUsage> admitMarker) {
    this.admitMarker = admitMarker;
    this.expiry = expiry;
    this.bucketName = bucketName;
    this.bucket = bucket;
    this.env = env;
    sequencer = bucket.newSequencer();
    now = ObjectRowMapper.truncateToMicros(env.clock().instant());
  }

  /// Locks one key and starts a plan for it.
  static Future<DeletePlan> lock(
      SqlConnection tx, LockedBucket bucket, BucketKey key, RuntimeEnvironment env) {
    var plan = new DeletePlan(key.bucket(), bucket, env, /* expiry= */ false, _ -> true);
    var heads = ObjectRowMapper.lockHeads(tx, Stream.of(key));
    var noncurrentNulls = ObjectRowMapper.findNoncurrentNulls(tx, Stream.of(key));
    return Future.all(heads, noncurrentNulls)
        .map(_ -> {
          plan.setVersions(heads.result(), noncurrentNulls.result());
          return plan;
        });
  }

  /// Returns the effect of a write, which may be an import, or throws why it cannot be committed.
  VersionTransition admit(String key, ObjectInfo info, WritePrecondition condition) {
    bucket.fence().require(bucketName, SiteWriteFence.isReplicated(info.attributes()));
    var state = stateOf(key);
    requireCondition(key, condition);
    var failure = ImportedVersionRules.check(bucket, info, state.head, state.noncurrentNull);
    if (failure != null) {
      throw failure;
    }
    return ImportedVersionRules.transition(
        bucket, info.attributes(), state.head, state.noncurrentNull);
  }

  /// A version without segments has no write id, so it gets a random id.
  UUID newVersionId() {
    return new UUID(env.random().nextLong(), env.random().nextLong());
  }

  private KeyState stateOf(String key) {
    return keys.computeIfAbsent(key, _ -> new KeyState());
  }

  void setVersions(RowSet<Row> heads, Map<BucketKey, VersionRef> noncurrentNulls) {
    heads.forEach(row -> stateOf(row.getString("key")).head = ObjectRowMapper.toVersionRef(row));
    noncurrentNulls.forEach((key, version) -> stateOf(key.key()).noncurrentNull = version);
  }

  /// Makes all that the plan removes from now on undoable. See [UndoableVersions].
  void makeRemovalsUndoable() {
    removesUndoably = true;
  }

  /// Must precede the change that removes the versions.
  void prepareRemoval(String key, List<UUID> versionIds) {
    if (removesUndoably) {
      undoable.addAll(versionIds);
      versionIds.forEach(id ->
          sequencer.addChange(
              ChangeKind.VERSION_UNDOABLE, new VersionUndoable(bucketName, key, SqlIds.hex(id))));
    }
  }

  List<UUID> undoableVersions() {
    return undoable;
  }

  void setCyclesMarkers(String key) {
    stateOf(key).cyclesMarkers = true;
  }

  /// Returns whether the key has this current version, and the plan has not replaced it.
  boolean isUnchanged(String key, @Nullable String headId) {
    var head = unlessDeleted(stateOf(key).head);
    return stateOf(key).newHead == null
        && Objects.equals(headId, head == null ? null : SqlIds.hex(head.versionId()));
  }

  void requireCondition(String key, WritePrecondition condition) {
    var head = stateOf(key).head;
    var etag = head == null ? null : head.etag();
    if (!condition.matchesEtag(etag)) {
      throw WritePrecondition.notMet(key, etag != null);
    }
  }

  VersionTransition transition(String key) {
    var state = stateOf(key);
    return bucket
        .versioning()
        .transition(unlessDeleted(state.head), unlessDeleted(state.noncurrentNull));
  }

  /// Like [#transition(String)] for a version that may be imported. Throws if that cannot be added.
  VersionTransition transition(String key, ObjectInfo info) {
    var state = stateOf(key);
    var head = unlessDeleted(state.head);
    var noncurrentNull = unlessDeleted(state.noncurrentNull);
    var refusal = ImportedVersionRules.check(bucket, info, head, noncurrentNull);
    if (refusal != null) {
      throw refusal;
    }
    return ImportedVersionRules.transition(bucket, info.attributes(), head, noncurrentNull);
  }

  /// Makes a version current, as part of the change that the sequencer got last.
  void addHead(NewVersion version, @Nullable UUID dataId, VersionTransition transition) {
    var state = stateOf(version.key());
    if (state.newHead != null) {
      supersededNew.add(state.newHead.versionId());
    }
    state.newHead = version;
    sequencer.addVersion(version, dataId);
    transition.deleted().forEach(sequencer::deleteVersion);
    deleted.addAll(transition.deleted());
  }

  void addNoncurrent(String key, VersionRef version) {
    stateOf(key).noncurrent.put(version.versionId(), version);
  }

  void addImportedId(String key, String importedId, UUID versionId) {
    stateOf(key).importedIds.put(importedId, versionId);
  }

  /// Records whether Object Lock protects a version at the given time, and its imported id.
  void setAttributes(UUID versionId, Map<String, String> attributes, Instant lockTime) {
    var importedId = attributes.get(ImportAttributes.ID);
    if (importedId != null) {
      sourceIds.put(versionId, importedId);
    }
    if (ObjectLockDecision.preventsDeletion(attributes, lockTime, false)) {
      locked.add(versionId);
    }
    if (ObjectLockDecision.preventsDeletion(attributes, lockTime, true)) {
      lockedDespiteBypass.add(versionId);
    }
  }

  /// Returns the versions that a deletion by id can select.
  UUID[] knownVersions() {
    return keys.values().stream()
        .flatMap(state ->
            Stream.concat(
                Stream.of(state.head, state.noncurrentNull), state.noncurrent.values().stream()))
        .filter(Objects::nonNull)
        .map(VersionRef::versionId)
        .toArray(UUID[]::new);
  }

  /// Plans one deletion. A missing target is not an error, but the precondition is still evaluated.
  void delete(DeleteKey request) {
    var state = stateOf(request.key());
    var target =
        request.versionId() == null
            ? currentVersion(state)
            : findVersion(state, request.versionId());
    if (!isSatisfied(request.condition(), target)) {
      var code = (target == null ? FailureCode.NOT_FOUND : FailureCode.PRECONDITION_FAILED).name();
      boolean existed = target != null && target.etag() != null;
      results.add(new DeletedKey(request.key(), existed, code, request.versionId(), null));
    } else if (request.versionId() == null && bucket.versioning() != VersioningMode.NEVER) {
      addDeleteMarker(request, state, target);
    } else {
      deleteVersion(request, target);
    }
  }

  /// A delete marker is not an object, so the size and time conditions do not apply to it.
  private static boolean isSatisfied(WritePrecondition condition, @Nullable VersionRef target) {
    if (target == null || target.etag() == null) {
      return condition.matchesEtag(null);
    }
    return condition.matchesEtag(target.etag())
        && condition.matchesSizeAndTime(target.sizeBytes(), target.created());
  }

  private @Nullable VersionRef currentVersion(KeyState state) {
    return state.newHead == null ? unlessDeleted(state.head) : null;
  }

  private @Nullable VersionRef unlessDeleted(@Nullable VersionRef version) {
    return version == null || deleted.contains(version.versionId()) ? null : version;
  }

  private @Nullable VersionRef findVersion(KeyState state, String versionId) {
    var head = state.head;
    if (!versionId.equals(VersioningMode.NULL_ID)) {
      var id = state.importedIds.getOrDefault(versionId, SqlIds.uuidOrNull(versionId));
      return unlessDeleted(
          head != null && head.versionId().equals(id) ? head : state.noncurrent.get(id));
    }
    if (head != null && head.nullVersion()) {
      return unlessDeleted(head);
    }
    return unlessDeleted(state.noncurrentNull);
  }

  private void deleteVersion(DeleteKey request, @Nullable VersionRef target) {
    var protectedIds = request.bypassGovernance() ? lockedDespiteBypass : locked;
    if (target != null && protectedIds.contains(target.versionId())) {
      results.add(
          new DeletedKey(
              request.key(), true, FailureCode.FORBIDDEN.name(), request.versionId(), null));
      return;
    }
    String markerId = null;
    if (target != null) {
      var id = target.versionId();
      prepareRemoval(request.key(), List.of(id));
      sequencer.addChange(
          ChangeKind.OBJECT_DELETED,
          new VersionDeleted(
              bucketName,
              request.key(),
              SqlIds.hex(id),
              target.nullVersion(),
              expiry ? BucketEventType.EXPIRY.label() : null,
              sourceIds.get(id)));
      sequencer.deleteVersion(id);
      deleted.add(id);
      deletedBytes += target.sizeBytes();
      if (target.etag() == null) {
        markerId =
            VersioningMode.formatId(
                id, target.nullVersion(), target.nullVersion() ? null : request.versionId());
      }
    }
    results.add(new DeletedKey(request.key(), target != null, null, request.versionId(), markerId));
  }

  /// Duplicate entries for a key share one delete marker. One that hides an object or replaces a
  /// version always fits into the quotas, because deleting is how clients and lifecycle rules free
  /// space. There is at most one such marker per admitted write, and ten retained ones.
  private void addDeleteMarker(DeleteKey request, KeyState state, @Nullable VersionRef target) {
    boolean existed = target != null && target.etag() != null;
    var marker = state.newHead;
    if (marker == null) {
      var transition = transition(request.key());
      marker = newDeleteMarker(request.key(), transition.nullVersion());
      if ((existed || !transition.deleted().isEmpty()) && !state.cyclesMarkers) {
        sequencer.exempt(marker.usage());
      } else if (!admitMarker.test(marker.usage())) {
        results.add(
            new DeletedKey(request.key(), false, FailureCode.QUOTA_EXCEEDED.name(), null, null));
        return;
      }
      addMarker(marker, transition);
    }
    var markerId = VersioningMode.formatId(marker.versionId(), marker.nullVersion());
    results.add(new DeletedKey(request.key(), existed, null, null, markerId));
  }

  /// Adds a delete marker whatever the key's state and the quotas.
  void addRestoredMarker(String key) {
    var transition = transition(key);
    var marker = newDeleteMarker(key, transition.nullVersion());
    sequencer.exempt(marker.usage());
    addMarker(marker, transition);
  }

  void addMarker(NewVersion marker, VersionTransition transition) {
    var info = marker.info();
    prepareRemoval(marker.key(), transition.deleted());
    sequencer.addChange(
        ChangeKind.DELETE_MARKER_ADDED,
        new DeleteMarkerAdded(
            bucketName,
            marker.key(),
            SqlIds.hex(marker.versionId()),
            info.created(),
            transition.nullVersion(),
            transition.deleted().stream().map(SqlIds::hex).toList(),
            expiry ? BucketEventType.EXPIRY_MARKER.label() : null,
            info.attributes().isEmpty() ? null : info.attributes()));
    addHead(marker, null, transition);
  }

  private NewVersion newDeleteMarker(String key, boolean nullVersion) {
    var info = new ObjectInfo(0, "", null, Map.of(), Map.of(), now);
    return new NewVersion(newVersionId(), bucket.id(), key, info, 0, List.of(), true, nullVersion);
  }

  List<DeletedKey> results() {
    return results;
  }

  ChangeSequencer sequencer() {
    return sequencer;
  }

  long deletedBytes() {
    return deletedBytes;
  }

  List<UUID> deletedVersions() {
    return List.copyOf(deleted);
  }

  /// Returns the keys whose current version is deleted without a replacement.
  List<String> keysToPromote() {
    var result = new ArrayList<String>();
    keys.forEach((key, state) -> {
      if (state.newHead == null && state.head != null && unlessDeleted(state.head) == null) {
        result.add(key);
      }
    });
    return result;
  }

  /// Returns the versions that a new head makes noncurrent.
  List<UUID> supersededVersions() {
    var superseded = new ArrayList<UUID>();
    for (var state : keys.values()) {
      var head = unlessDeleted(state.head);
      if (state.newHead != null && head != null) {
        superseded.add(head.versionId());
      }
    }
    return superseded;
  }

  /// Returns the versions that the plan both adds and makes noncurrent.
  List<UUID> supersededNewVersions() {
    return supersededNew;
  }

  /// Returns the new heads of the keys that had a current version, or of those that had none.
  UnnestParameters newHeads(boolean hadHead) {
    var params = ObjectRowMapper.newHeadParameters();
    keys.entrySet().stream()
        .filter(entry -> entry.getValue().newHead != null)
        .filter(entry -> (entry.getValue().head != null) == hadHead)
        .sorted(Map.Entry.comparingByKey(Utf8Order.COMPARATOR))
        .forEach(
            entry -> ObjectRowMapper.addHead(params, requireNonNull(entry.getValue().newHead)));
    return params;
  }
}
