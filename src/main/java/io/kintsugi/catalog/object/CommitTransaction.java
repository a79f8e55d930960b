package io.kintsugi.catalog.object;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.SqlKeyOrder;
import io.kintsugi.catalog.gc.PackDeletionFence;
import io.kintsugi.catalog.object.CommitBatcher.Outcome;
import io.kintsugi.catalog.object.CommitDecision.Create;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.catalog.object.CommitDecision.Known;
import io.kintsugi.catalog.object.CommitDecision.KnownVersion;
import io.kintsugi.catalog.object.CommitDecision.Raced;
import io.kintsugi.catalog.object.CommitDecision.Refused;
import io.kintsugi.catalog.object.CommitDecision.Replace;
import io.kintsugi.catalog.object.CommitDecision.Seen;
import io.kintsugi.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Commits a batch of objects with distinct keys in one transaction.
///
/// Statements are pipelined in three round trips: lock and read (sessions, buckets, then keys, each
/// in sorted order); insert new keys; write everything else, with the change log last.
public final class CommitTransaction {
  /// The change log payload for rejected writes, whose shards a rebuild must not import.
  public record RefusedWrites(List<String> versionIds) {}

  private final List<CommitObject> members;
  private final Map<String, Long> lowWaters = new HashMap<>();
  private final Map<String, LockedBucket> buckets = new HashMap<>();
  private final Map<String, Head> heads = new HashMap<>();
  private final Map<BucketKey, Head> pastNulls = new HashMap<>();
  private final Map<UUID, KnownVersion> known = new HashMap<>();
  private final Set<ShardLocation> condemned = new HashSet<>();

  /// The change log payload for a committed object.
  ///
  /// @param nullVersion whether it was written while versioning was off
  /// @param deletedVersionIds the versions it overwrote
  public record Entered(
      String bucket,
      String key,
      String versionId,
      ObjectInfo info,
      List<Segment> segments,
      @Nullable Boolean nullVersion,
      @Nullable List<String> died) {}

  CommitTransaction(List<CommitObject> members) {
    this.members = members;
  }

  /// Returns one outcome per request, in request order.
  Future<List<Outcome>> run(SqlConnection tx) {
    return lock(tx)
        .map(_ -> members.stream().map(this::decide).toList())
        .compose(decisions -> create(tx, decisions).compose(created -> write(tx, created)));
  }

  private Future<Void> lock(SqlConnection tx) {
    var sessions = members.stream().map(CommitObject::sessionId).distinct().toArray(String[]::new);
    var sessionRows = Database.run(tx, WriteSessionRepository.LOCK, (Object) sessions);
    var bucketRows = ObjectRowMapper.lockBuckets(tx, members.stream().map(CommitObject::bucket));
    var headRows =
        Database.run(tx, ObjectRowMapper.LOCK_HEADS, ObjectRowMapper.headsToLock(keys(members)));
    var versionIds = members.stream().map(m -> SqlIds.uuid(m.versionId())).toArray(UUID[]::new);
    var knownRows = Database.run(tx, ObjectRowMapper.FIND_VERSIONS, (Object) versionIds);
    var places =
        PackDeletionFence.among(
            tx,
            members.stream()
                .flatMap(m -> m.segments().stream())
                .flatMap(s -> s.locations().stream()));
    return Future.all(sessionRows, bucketRows, headRows, knownRows, places)
        .compose(_ -> {
          sessionRows.result().forEach(row -> lowWaters.put(row.getString(0), row.getLong(1)));
          buckets.putAll(bucketRows.result());
          headRows.result().forEach(this::readHead);
          knownRows.result().forEach(this::readKnown);
          condemned.addAll(places.result());
          return findPastNulls(tx);
        });
  }

  private static Stream<BucketKey> keys(List<CommitObject> members) {
    return members.stream().map(member -> new BucketKey(member.bucket(), member.key()));
  }

  /// A commit can overwrite a noncurrent version only while versioning is suspended.
  private Future<Void> findPastNulls(SqlConnection tx) {
    var suspended =
        members.stream()
            .filter(member -> {
              var bucket = buckets.get(member.bucket());
              return bucket != null && bucket.versioning() == VersioningMode.SUSPENDED;
            })
            .toList();
    if (suspended.isEmpty()) {
      return Future.succeededFuture();
    }
    Database.planAnew(tx);
    return ObjectRowMapper.pastNulls(tx, keys(suspended)).onSuccess(pastNulls::putAll).mapEmpty();
  }

  private void readHead(Row row) {
    heads.put(row.getString("name") + "/" + row.getString("key"), ObjectRowMapper.head(row));
  }

  private void readKnown(Row row) {
    var versionId = row.getUUID("version_id");
    var committed =
        new Committed(
            SqlIds.hex(versionId),
            row.getLong("seq"),
            ObjectRowMapper.info(row),
            ObjectRowMapper.publicId(row));
    known.put(
        versionId, new KnownVersion(row.getString("name") + "/" + row.getString("key"), committed));
  }

  private CommitDecision decide(CommitObject member) {
    var seen =
        new Seen(
            known.get(SqlIds.uuid(member.versionId())),
            lowWaters.get(member.sessionId()),
            buckets.get(member.bucket()),
            heads.get(member.bucket() + "/" + member.key()),
            pastNulls.get(new BucketKey(member.bucket(), member.key())));
    var decision = CommitDecision.decide(member, seen);
    boolean late =
        member.segments().stream()
            .anyMatch(segment -> segment.locations().stream().anyMatch(condemned::contains));
    return late && !(decision instanceof Known)
        ? new Refused(PackDeletionFence.refusal())
        : decision;
  }

  /// A commit whose key was inserted concurrently becomes [Raced].
  private Future<List<CommitDecision>> create(SqlConnection tx, List<CommitDecision> decisions) {
    var indexes = new ArrayList<Integer>();
    for (int i = 0; i < members.size(); i++) {
      if (decisions.get(i) instanceof Create) {
        indexes.add(i);
      }
    }
    List<CommitDecision> left = new ArrayList<>(decisions);
    if (indexes.isEmpty()) {
      return Future.succeededFuture(left);
    }
    indexes.sort(
        Comparator.<Integer, String>comparing(i -> members.get(i).bucket())
            .thenComparing(i -> members.get(i).key(), SqlKeyOrder.BY_CODE_POINT));
    var keys = ObjectRowMapper.headGrid();
    for (int i : indexes) {
      if (decisions.get(i) instanceof Create(var bucketId, var nullVersion)) {
        ObjectRowMapper.addHead(keys, birth(members.get(i), bucketId, nullVersion));
      }
    }
    return Database.run(tx, ObjectRowMapper.CREATE_HEADS, keys.values())
        .map(rows -> {
          var inserted = inserted(rows);
          for (int i : indexes) {
            if (!inserted.contains(SqlIds.uuid(members.get(i).versionId()))) {
              left.set(i, new Raced());
            }
          }
          return left;
        });
  }

  private static List<UUID> inserted(RowSet<Row> rows) {
    var ids = new ArrayList<UUID>();
    rows.forEach(row -> ids.add(row.getUUID(0)));
    return ids;
  }

  private static ChangeSequencer.Birth birth(
      CommitObject member, int bucketId, boolean nullVersion) {
    return new ChangeSequencer.Birth(
        SqlIds.uuid(member.versionId()),
        bucketId,
        member.key(),
        ObjectRowMapper.kept(member.info()),
        member.segments().size(),
        List.of(),
        false,
        nullVersion);
  }

  private Future<List<Outcome>> write(SqlConnection tx, List<CommitDecision> decisions) {
    var replaced = ObjectRowMapper.headGrid();
    var past = new ArrayList<UUID>();
    var dead = new ArrayList<UUID>();
    var segments = new SegmentRowMapper();
    var missed = new MissedShardEnqueuer();
    var tick = new ChangeSequencer();
    var places = new int[members.size()];
    var refused = new ArrayList<String>();
    for (int i = 0; i < members.size(); i++) {
      var member = members.get(i);
      switch (decisions.get(i)) {
        case Create(var bucketId, var nullVersion) -> {
          var birth = birth(member, bucketId, nullVersion);
          places[i] = enter(member, birth, List.of(), tick);
          keep(member, birth, segments, missed);
        }
        case Replace(var bucketId, var succession) -> {
          var birth = birth(member, bucketId, succession.nullVersion());
          places[i] = enter(member, birth, succession.dead(), tick);
          keep(member, birth, segments, missed);
          ObjectRowMapper.addHead(replaced, birth);
          if (succession.past() != null) {
            past.add(succession.past());
          }
          dead.addAll(succession.dead());
        }
        case Refused _ -> refused.add(member.versionId());
        case Known _, Raced _ -> {}
      }
    }
    if (!refused.isEmpty()) {
      tick.change("writes-refused", new RefusedWrites(refused));
    }
    if (tick.isEmpty()) {
      return Future.succeededFuture(outcomes(decisions, places, 0));
    }
    if (!replaced.isEmpty() || !missed.isEmpty()) {
      Database.planAnew(tx);
    }
    var heads =
        replaced.isEmpty()
            ? Future.succeededFuture()
            : Database.run(tx, ObjectRowMapper.REPLACE_HEADS, replaced.values());
    var gone = Future.all(ObjectRowMapper.supersede(tx, past), DeadSegmentMarker.bury(tx, dead));
    var kept = Future.all(segments.insert(tx), missed.insert(tx), refuse(tx, refused));
    var rest = Future.all(heads, gone, kept);
    // Without deletions there are no follow-up statements, so the append can be pipelined.
    var base = dead.isEmpty() ? tick.take(tx) : rest.compose(_ -> tick.take(tx));
    return rest.compose(_ -> base).map(before -> outcomes(decisions, places, before));
  }

  public static Future<?> refuse(SqlConnection tx, List<String> versionIds) {
    return versionIds.isEmpty()
        ? Future.succeededFuture()
        : Database.run(
            tx,
            "INSERT INTO refused_write SELECT unnest($1::uuid[]) ON CONFLICT DO NOTHING",
            (Object) versionIds.stream().map(SqlIds::uuid).toArray(UUID[]::new));
  }

  /// Returns the 1-based position of the change in this transaction.
  private static int enter(
      CommitObject member, ChangeSequencer.Birth birth, List<UUID> dead, ChangeSequencer tick) {
    int place =
        tick.change(
            "object-committed",
            new Entered(
                member.bucket(),
                member.key(),
                member.versionId(),
                birth.info(),
                member.segments(),
                birth.nullVersion(),
                dead.stream().map(SqlIds::hex).toList()));
    tick.birth(birth);
    dead.forEach(tick::death);
    return place;
  }

  private static void keep(
      CommitObject member,
      ChangeSequencer.Birth birth,
      SegmentRowMapper rows,
      MissedShardEnqueuer missed) {
    rows.add(birth.versionId(), member.segments());
    missed.add(birth.bucketId(), member.segments());
  }

  private List<Outcome> outcomes(List<CommitDecision> decisions, int[] places, long base) {
    var outcomes = new ArrayList<Outcome>();
    for (int i = 0; i < members.size(); i++) {
      var member = members.get(i);
      outcomes.add(
          switch (decisions.get(i)) {
            case Known(var committed) -> new Outcome.Done(committed);
            case Refused(var failure) -> new Outcome.Refused(failure);
            case Create(_, var nullVersion) -> done(member, base + places[i], nullVersion);
            case Replace(_, var succession) ->
                done(member, base + places[i], succession.nullVersion());
            case Raced _ -> new Outcome.Again();
          });
    }
    return outcomes;
  }

  private Outcome done(CommitObject member, long seq, boolean nullVersion) {
    var bucket = buckets.get(member.bucket());
    var versioning = bucket == null ? VersioningMode.NEVER : bucket.versioning();
    return new Outcome.Done(
        new Committed(
            member.versionId(),
            seq,
            ObjectRowMapper.kept(member.info()),
            versioning.publicId(SqlIds.uuid(member.versionId()), nullVersion)));
  }
}
