package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.core.changelog.ObjectChanges.WritesRejected;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.object.CommitBatcher.Outcome;
import io.kintsugi.metadata.catalog.object.CommitDecision.AlreadyCommitted;
import io.kintsugi.metadata.catalog.object.CommitDecision.Create;
import io.kintsugi.metadata.catalog.object.CommitDecision.ExistingVersion;
import io.kintsugi.metadata.catalog.object.CommitDecision.LockedState;
import io.kintsugi.metadata.catalog.object.CommitDecision.Raced;
import io.kintsugi.metadata.catalog.object.CommitDecision.Rejected;
import io.kintsugi.metadata.catalog.object.CommitDecision.Replace;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/// Commits a batch of objects with distinct keys in one transaction.
///
/// Statements are pipelined in three round trips: lock and read (sessions, buckets, then keys, each
/// in sorted order); insert new keys; write everything else, with the change log last. A single
/// commit combines the last two, and starts again if its key was created in the meantime. Quotas
/// are read in a round trip of their own, so that buckets without one do not pay for them.
public final class CommitTransaction {
  private final List<CommitObject> requests;
  private final RetentionCap retentionCap;
  private final Map<String, Long> lowWatermarks = new HashMap<>();
  private final Map<String, LockedBucket> buckets = new HashMap<>();
  private final Map<String, VersionRef> heads = new HashMap<>();
  private final Map<BucketKey, VersionRef> noncurrentNulls = new HashMap<>();
  private final Map<UUID, ExistingVersion> existingVersions = new HashMap<>();
  private final Set<ShardLocation> markedForDeletion = new HashSet<>();
  private final Set<String> refusedWrites = new HashSet<>();
  private final QuotaAdmission quotas = new QuotaAdmission();

  CommitTransaction(List<CommitObject> requests, RetentionCap retentionCap) {
    this.requests = requests;
    this.retentionCap = retentionCap;
  }

  /// Like [#run], for writes of sessions that have expired but are not closed yet.
  Future<List<Outcome>> runForExpiredSessions(SqlConnection tx) {
    requests.forEach(request -> lowWatermarks.put(request.sessionId(), 0L));
    return run(tx);
  }

  /// Returns one outcome per request, in request order.
  Future<List<Outcome>> run(SqlConnection tx) {
    return lock(tx)
        .map(_ -> requests.stream().map(this::decide).toList())
        .compose(decisions -> {
          var inserted = insertNewKeys(tx, decisions);
          if (requests.size() > 1) {
            return inserted.compose(created -> write(tx, created));
          }
          var written = write(tx, decisions);
          return inserted.compose(created ->
              created.equals(decisions)
                  ? written
                  : Future.failedFuture(new TransactionConflictException()));
        });
  }

  private Future<Void> lock(SqlConnection tx) {
    var sessions = requests.stream().map(CommitObject::sessionId).distinct().toArray(String[]::new);
    var sessionRows = Database.run(tx, WriteSessionRepository.LOCK, (Object) sessions);
    var bucketRows = ObjectRowMapper.lockBuckets(tx, requests.stream().map(CommitObject::bucket));
    var headRows = ObjectRowMapper.lockHeads(tx, keys(requests));
    var versionIds = requests.stream().map(m -> SqlIds.uuid(m.versionId())).toArray(UUID[]::new);
    var existingRows = Database.run(tx, ObjectRowMapper.FIND_VERSIONS, (Object) versionIds);
    var markedLocations =
        PackDeletionFence.findMarked(
            tx,
            requests.stream()
                .flatMap(m -> m.segments().stream())
                .flatMap(s -> s.locations().stream()));
    var refused =
        WriteSessionRepository.findRefused(
            tx, requests.stream().flatMap(m -> m.segments().stream()));
    return Future.all(sessionRows, bucketRows, headRows, existingRows, markedLocations)
        .compose(_ -> refused)
        .compose(writeIds -> {
          refusedWrites.addAll(writeIds);
          sessionRows.result().forEach(row -> lowWatermarks.put(row.getString(0), row.getLong(1)));
          buckets.putAll(bucketRows.result());
          headRows.result().forEach(this::readHead);
          existingRows.result().forEach(this::readExistingVersion);
          markedForDeletion.addAll(markedLocations.result());
          return Future.all(loadQuotas(tx), loadNoncurrentNulls(tx)).mapEmpty();
        });
  }

  private Future<?> loadQuotas(SqlConnection tx) {
    return buckets.values().stream().anyMatch(LockedBucket::hasQuota)
        ? quotas.load(tx, requests)
        : Future.succeededFuture();
  }

  private static Stream<BucketKey> keys(List<CommitObject> requests) {
    return requests.stream().map(request -> new BucketKey(request.bucket(), request.key()));
  }

  /// A commit can overwrite a noncurrent version only while versioning is suspended, or if it
  /// imports a null version.
  private Future<Void> loadNoncurrentNulls(SqlConnection tx) {
    var suspended =
        requests.stream()
            .filter(request -> {
              var bucket = buckets.get(request.bucket());
              return bucket != null
                  && (bucket.versioning() == VersioningMode.SUSPENDED
                      || (bucket.versioning() == VersioningMode.ENABLED
                          && ImportedVersionRules.isNullVersion(request.info().attributes())));
            })
            .toList();
    if (suspended.isEmpty()) {
      return Future.succeededFuture();
    }
    Database.useCustomPlans(tx);
    return ObjectRowMapper.findNoncurrentNulls(tx, keys(suspended))
        .onSuccess(noncurrentNulls::putAll)
        .mapEmpty();
  }

  private void readHead(Row row) {
    heads.put(
        row.getString("name") + "/" + row.getString("key"), ObjectRowMapper.toVersionRef(row));
  }

  private void readExistingVersion(Row row) {
    var committed = ObjectRowMapper.toCommitResult(row);
    existingVersions.put(
        row.getUUID("version_id"),
        new ExistingVersion(row.getString("name") + "/" + row.getString("key"), committed));
  }

  private CommitDecision decide(CommitObject request) {
    var state =
        new LockedState(
            existingVersions.get(SqlIds.uuid(request.versionId())),
            lowWatermarks.get(request.sessionId()),
            buckets.get(request.bucket()),
            heads.get(request.bucket() + "/" + request.key()),
            noncurrentNulls.get(new BucketKey(request.bucket(), request.key())));
    var decision = CommitDecision.decide(request, state);
    if (decision instanceof Create || decision instanceof Replace) {
      var tooLong =
          retentionCap.checkNewVersion(
              Objects.requireNonNull(state.bucket()), request.info().attributes());
      if (tooLong != null) {
        return new Rejected(tooLong);
      }
      if (request.segments().stream().map(Segment::writeId).anyMatch(refusedWrites::contains)) {
        return new Rejected(WriteSessionRepository.writeRefused());
      }
    }
    boolean inMarkedPack =
        request.segments().stream()
            .anyMatch(
                segment -> segment.locations().stream().anyMatch(markedForDeletion::contains));
    return inMarkedPack && !(decision instanceof AlreadyCommitted)
        ? new Rejected(PackDeletionFence.packMarkedForDeletion())
        : quotas.admit(request, state, decision);
  }

  /// A commit whose key was inserted concurrently becomes [Raced].
  private Future<List<CommitDecision>> insertNewKeys(
      SqlConnection tx, List<CommitDecision> decisions) {
    var indexes = new ArrayList<Integer>();
    for (int i = 0; i < requests.size(); i++) {
      if (decisions.get(i) instanceof Create) {
        indexes.add(i);
      }
    }
    List<CommitDecision> updated = new ArrayList<>(decisions);
    if (indexes.isEmpty()) {
      return Future.succeededFuture(updated);
    }
    indexes.sort(
        Comparator.<Integer, String>comparing(i -> requests.get(i).bucket())
            .thenComparing(i -> requests.get(i).key(), Utf8Order.COMPARATOR));
    var keys = ObjectRowMapper.newHeadParameters();
    for (int i : indexes) {
      if (decisions.get(i) instanceof Create(var bucketId, var nullVersion)) {
        ObjectRowMapper.addHead(keys, toNewVersion(requests.get(i), bucketId, nullVersion));
      }
    }
    return Database.run(tx, ObjectRowMapper.CREATE_HEADS, keys.values())
        .map(rows -> {
          var inserted = SqlRows.uuids(rows);
          for (int i : indexes) {
            if (!inserted.contains(SqlIds.uuid(requests.get(i).versionId()))) {
              updated.set(i, new Raced());
            }
          }
          return updated;
        });
  }

  /// Returns the metadata as it is stored. The bucket must exist.
  private ObjectInfo storedInfo(CommitObject request) {
    return ImportedVersionRules.toStored(
        Objects.requireNonNull(buckets.get(request.bucket())),
        ObjectRowMapper.truncateToMicros(request.info()));
  }

  private ChangeSequencer.NewVersion toNewVersion(
      CommitObject request, int bucketId, boolean nullVersion) {
    return new ChangeSequencer.NewVersion(
        SqlIds.uuid(request.versionId()),
        bucketId,
        request.key(),
        storedInfo(request),
        request.segments().size(),
        List.of(),
        false,
        nullVersion);
  }

  private Future<List<Outcome>> write(SqlConnection tx, List<CommitDecision> decisions) {
    var replaced = ObjectRowMapper.newHeadParameters();
    var superseded = new ArrayList<UUID>();
    var deleted = new ArrayList<UUID>();
    var segments = new SegmentRowMapper();
    var missed = new MissedShardEnqueuer();
    var sequencer =
        buckets.size() == 1
            ? buckets.values().iterator().next().newSequencer()
            : new ChangeSequencer();
    var positions = new int[requests.size()];
    var rejected = new ArrayList<String>();
    for (int i = 0; i < requests.size(); i++) {
      var request = requests.get(i);
      switch (decisions.get(i)) {
        case Create(var bucketId, var nullVersion) -> {
          var newVersion = toNewVersion(request, bucketId, nullVersion);
          positions[i] = logCommit(request, newVersion, List.of(), sequencer);
          addSegments(request, newVersion, segments, missed);
        }
        case Replace(var bucketId, var transition) -> {
          var newVersion = toNewVersion(request, bucketId, transition.nullVersion());
          positions[i] = logCommit(request, newVersion, transition.deleted(), sequencer);
          addSegments(request, newVersion, segments, missed);
          ObjectRowMapper.addHead(replaced, newVersion);
          if (transition.superseded() != null) {
            superseded.add(transition.superseded());
          }
          deleted.addAll(transition.deleted());
        }
        case Rejected _ -> rejected.addAll(CommitDecision.refusedWrites(request, false));
        case AlreadyCommitted _, Raced _ -> {}
      }
      if (positions[i] > 0) {
        rejected.addAll(CommitDecision.refusedWrites(request, true));
      }
    }
    if (!rejected.isEmpty()) {
      sequencer.addChange(ChangeKind.WRITES_REJECTED, new WritesRejected(rejected));
    }
    if (sequencer.isEmpty()) {
      return Future.succeededFuture(toOutcomes(decisions, positions, 0));
    }
    if (!replaced.isEmpty() || !missed.isEmpty()) {
      Database.usePlansFor(tx, requests.stream().mapToInt(r -> r.segments().size()).sum());
    }
    var heads = ObjectRowMapper.replaceHeads(tx, replaced);
    var oldVersionUpdates =
        Future.all(
            ObjectRowMapper.supersede(tx, superseded, deleted),
            DeadSegmentMarker.releaseVersions(tx, deleted, sequencer));
    var inserts = Future.all(segments.insert(tx), missed.insert(tx), recordRejected(tx, rejected));
    var statements = Future.all(heads, oldVersionUpdates, inserts);
    // Without deletions there are no follow-up statements, so the append can be pipelined.
    var baseSeq =
        deleted.isEmpty() ? sequencer.append(tx) : statements.compose(_ -> sequencer.append(tx));
    return statements.compose(_ -> baseSeq).map(seq -> toOutcomes(decisions, positions, seq));
  }

  public static Future<?> recordRejected(SqlConnection tx, List<String> versionIds) {
    return versionIds.isEmpty()
        ? Future.succeededFuture()
        : Database.run(
            tx,
            "INSERT INTO refused_write SELECT unnest($1::uuid[]) ON CONFLICT DO NOTHING",
            (Object) versionIds.stream().map(SqlIds::uuid).toArray(UUID[]::new));
  }

  /// Returns the 1-based position of the change in this transaction.
  private static int logCommit(
      CommitObject request,
      ChangeSequencer.NewVersion newVersion,
      List<UUID> deleted,
      ChangeSequencer sequencer) {
    int position =
        sequencer.addChange(
            ChangeKind.OBJECT_COMMITTED,
            new ObjectCommitted(
                request.bucket(),
                request.key(),
                request.versionId(),
                StoredObjectMapper.toStored(newVersion.info()),
                StoredObjectMapper.toStored(request.segments()),
                newVersion.nullVersion(),
                deleted.stream().map(SqlIds::hex).toList(),
                request.event() == null || request.event() == BucketEventType.PUT
                    ? null
                    : request.event().label()));
    sequencer.addVersion(newVersion);
    deleted.forEach(sequencer::deleteVersion);
    return position;
  }

  private static void addSegments(
      CommitObject request,
      ChangeSequencer.NewVersion newVersion,
      SegmentRowMapper rows,
      MissedShardEnqueuer missed) {
    rows.add(newVersion.versionId(), request.segments());
    missed.add(newVersion.bucketId(), request.segments());
  }

  private List<Outcome> toOutcomes(List<CommitDecision> decisions, int[] positions, long baseSeq) {
    var outcomes = new ArrayList<Outcome>();
    for (int i = 0; i < requests.size(); i++) {
      var request = requests.get(i);
      outcomes.add(
          switch (decisions.get(i)) {
            case AlreadyCommitted(var committed) -> new Outcome.Success(committed);
            case Rejected(var failure) -> new Outcome.Rejected(failure);
            case Create(_, var nullVersion) ->
                success(request, baseSeq + positions[i], nullVersion);
            case Replace(_, var transition) ->
                success(request, baseSeq + positions[i], transition.nullVersion());
            case Raced _ -> new Outcome.Retry();
          });
    }
    return outcomes;
  }

  private Outcome success(CommitObject request, long seq, boolean nullVersion) {
    var bucket = buckets.get(request.bucket());
    var versioning = bucket == null ? VersioningMode.NEVER : bucket.versioning();
    return new Outcome.Success(
        new CommitResult(
            request.versionId(),
            seq,
            storedInfo(request),
            versioning.publicId(SqlIds.uuid(request.versionId()), nullVersion)));
  }
}
