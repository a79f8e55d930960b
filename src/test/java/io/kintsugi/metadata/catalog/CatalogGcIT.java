package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogGcContract.CLASSIFY_ORPHANS;
import static io.kintsugi.contract.catalog.CatalogGcContract.CONFIRM_DELETED;
import static io.kintsugi.contract.catalog.CatalogGcContract.GET_GARBAGE_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.GET_VERIFY_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_GARBAGE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_ORPHAN_RESULTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_PACKS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_QUARANTINE;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_VERIFY_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.SET_SAFE_MODE;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.RELEASE_LEASE;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.ABORT_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogScanContract.RECORD_ORPHAN_CANDIDATES;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.DiscardShards;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.GetVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.QuarantinedFile;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordOrphanResults;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordPacks;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordQuarantine;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogGcContract.SealedPack;
import io.kintsugi.contract.catalog.CatalogGcContract.SetSafeMode;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.pgclient.PgConnection;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;

/// Tests that the catalog never releases data for deletion while it could still be referenced (T5,
/// T12, T13, T18).
class CatalogGcIT {
  private static final String INCARNATION = CatalogFixture.ORIGIN_INCARNATION;
  private static CatalogFixture catalog;
  private static int bucketCounter;
  private String session = "";
  private String bucket = "";

  @BeforeAll
  static void setUp() {
    catalog =
        new CatalogFixture(
            new JsonObject().put("graceMillis", 3_600_000).put("orphanGraceMillis", 3_600_000));
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  @BeforeEach
  void reset() {
    for (var table :
        List.of(
            "garbage_shard",
            "orphan_candidate",
            "origin_verify_stats",
            "origin_safe_mode",
            "origin",
            "gc_stats",
            "heal_task")) {
      catalog.sql("DELETE FROM " + table);
    }
    catalog.sql("UPDATE segment SET retired = true WHERE NOT live");
    for (int i = 0; i < 4; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, INCARNATION));
    }
    session = catalog.openSession();
    bucket = "collect-" + ++bucketCounter;
    catalog.createBucket(bucket);
  }

  private static long acquireLease() {
    return catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
  }

  private static long retire() {
    return catalog.call(RETIRE_SEGMENTS, new RetireSegments(acquireLease(), 500, false)).segments();
  }

  private static List<GarbageShard> garbageShards(String origin) {
    return catalog
        .call(
            LIST_GARBAGE_SHARDS,
            new ListGarbageShards(acquireLease(), origin, INCARNATION, 0, 100, false))
        .shards();
  }

  private static void confirm(String origin) {
    var gone = garbageShards(origin);
    catalog.call(CONFIRM_DELETED, new ConfirmDeleted(origin, INCARNATION, gone, 10L * gone.size()));
  }

  private static void advancePastGrace() {
    catalog.sql("UPDATE segment SET deleted_at = deleted_at - interval '2 hours' WHERE NOT live");
    catalog.sql("UPDATE garbage_shard SET since = since - interval '2 hours'");
    catalog.sql(
        "UPDATE orphan_candidate SET first_seen = first_seen - interval '2 hours',"
            + " marked_at = marked_at - interval '2 hours'");
  }

  private static long count(String table, String id) {
    var column = table.equals("version") ? "version_id" : "write_id";
    return catalog.sql(
        "SELECT count(*) FROM %s WHERE %s = '%s'".formatted(table, column, uuid(id)));
  }

  private static String uuid(String hex) {
    return SqlIds.uuid(hex).toString();
  }

  private void endSession() {
    catalog.call(CLOSE_SESSION, new CloseSession(session));
  }

  private Segment put(String key) {
    catalog.put(session, bucket, key);
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  @Test
  void overwrittenSegmentIsRetiredAfterGrace() {
    var dead = put("k");
    var alive = put("k");
    endSession();
    assertThat(retire()).as("within the grace period").isZero();
    advancePastGrace();
    assertThat(retire()).isEqualTo(1);
    assertThat(garbageShards("o0"))
        .extracting(GarbageShard::writeId)
        .containsExactly(dead.writeId());
    assertThat(count("location", alive.writeId())).isEqualTo(3);
    assertThat(count("location", dead.writeId())).isZero();
  }

  @Test
  void pressureShortensGraceOfDeletedDataButNotOfOrphans() {
    put("k");
    put("k");
    recordCandidate(
        "o0", shardPath(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)), 0));
    catalog.call(
        RECORD_PACKS,
        new RecordPacks("o0", List.of(new SealedPack("packs/" + session + "-7", 4096))));
    endSession();
    catalog.sql("UPDATE segment SET deleted_at = deleted_at - interval '1 minute' WHERE NOT live");
    catalog.sql("UPDATE orphan_candidate SET first_seen = first_seen - interval '1 minute'");

    assertThat(retire()).isZero();
    assertThat(
            catalog.call(RETIRE_SEGMENTS, new RetireSegments(acquireLease(), 9, true)).segments())
        .isEqualTo(1);
    var urgent = new ListGarbageShards(acquireLease(), "o0", INCARNATION, 0, 9, true);
    assertThat(catalog.call(LIST_GARBAGE_SHARDS, urgent).shards()).hasSize(1);
    assertThat(classify("o0").quarantine()).isEmpty();
  }

  @Test
  void collectedWriteCannotBeCommittedAgain() {
    var first = catalog.commitRequest(session, bucket, "k", WritePrecondition.NONE);
    catalog.call(CatalogContract.COMMIT_OBJECT, first);
    var current = put("k");
    advancePastGrace();
    assertThat(retire()).as("a slow upload may hold the low watermark").isEqualTo(1);
    assertThat(catalog.call(CatalogContract.COMMIT_OBJECT, first).versionId())
        .isEqualTo(first.versionId());
    List.of("o0", "o1", "o2").forEach(CatalogGcIT::confirm);
    assertThat(count("version", first.versionId())).isZero();

    assertThat(catalog.expectFailure(CatalogContract.COMMIT_OBJECT, first).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(catalog.call(FIND_OBJECT, new FindObject(bucket, "k", null)).versionId())
        .isEqualTo(current.writeId());
    long counter = WriteId.parse(current.writeId()).counter();
    catalog.call(RENEW_SESSION, new RenewSession(session, counter));
    assertThat(count("refused_write", first.versionId())).isZero();
  }

  private DiscardShards discardRequest(List<Segment> segments) {
    return new DiscardShards(
        session,
        segments.stream()
            .flatMap(segment ->
                segment.locations().stream()
                    .map(location -> new WrittenShard(segment.writeId(), location, 10)))
            .toList());
  }

  @Test
  void discardedWriteIsGarbageAtOnceAndCannotBeCommitted() {
    var commit = catalog.commitRequest(session, bucket, "k", WritePrecondition.NONE);
    catalog.call(CatalogGcContract.DISCARD_SHARDS, discardRequest(commit.segments()));
    catalog.call(CatalogGcContract.DISCARD_SHARDS, discardRequest(commit.segments()));
    assertThat(garbageShards("o0"))
        .extracting(GarbageShard::writeId)
        .containsExactly(commit.versionId());
    List.of("o0", "o1", "o2").forEach(CatalogGcIT::confirm);
    assertThat(catalog.expectFailure(CatalogContract.COMMIT_OBJECT, commit).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void discardSparesCommittedShards() {
    catalog.call(CatalogGcContract.DISCARD_SHARDS, discardRequest(List.of(put("k"))));
    assertThat(catalog.sql("SELECT count(*) FROM garbage_shard")).isZero();
  }

  private CommitPart partRequest() {
    var create = new CreateUpload(bucket, "k", CatalogFixture.info(0, ""));
    var uploadId = catalog.call(CatalogMultipartContract.CREATE_UPLOAD, create).uploadId();
    var segments = List.of(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)));
    return new CommitPart(session, bucket, "k", uploadId, 1, 10, "a".repeat(32), segments, null);
  }

  @Test
  void discardRacingWithPartCommitDecidesEveryShardAlike() {
    for (int round = 0; round < 20; round++) {
      var part = partRequest();
      var discard = discardRequest(part.segments());
      if (round == 0) {
        catalog.call(CatalogGcContract.DISCARD_SHARDS, discard);
      }
      var committed = catalog.bus.request(CatalogMultipartContract.COMMIT_PART, part);
      catalog.call(CatalogGcContract.DISCARD_SHARDS, discard);
      boolean won = CatalogFixture.await(committed.map(true).otherwise(false));
      var writeId = part.segments().getFirst().writeId();
      assertThat(count("location", writeId)).isEqualTo(won ? 3 : 0);
      assertThat(count("garbage_shard", writeId)).isEqualTo(won ? 0 : 3);
    }
  }

  @Test
  void abortedPartHasNoGracePeriod() {
    var part = partRequest();
    catalog.call(CatalogMultipartContract.COMMIT_PART, part);
    catalog.call(
        CatalogMultipartContract.ABORT_UPLOAD, new AbortUpload(bucket, "k", part.uploadId()));
    assertThat(retire()).isEqualTo(1);
    assertThat(garbageShards("o0")).hasSize(1);
  }

  @Test
  void releaseEndsGracePeriodsOnlyOfWritesThatCannotCommit() {
    var layout = new ErasureLayout(2, 1);
    var crashed = shardPath(catalog.segment(session, 0, 0, 10, layout), 0);
    endSession();
    session = catalog.openSession();
    var running = shardPath(catalog.segment(session, 0, 0, 10, layout), 0);
    recordCandidate("o0", crashed);
    recordCandidate("o0", running);
    catalog.call(CLASSIFY_ORPHANS, new ClassifyOrphans(acquireLease(), "o0", null, 10, true));
    endSession();
    assertThat(classify("o0").quarantine()).containsExactly(crashed);
    var moved = List.of(new QuarantinedFile(crashed, 77));
    catalog.call(RECORD_ORPHAN_RESULTS, new RecordOrphanResults("o0", moved, List.of(), 0, 0));
    assertThat(classify("o0").remove()).containsExactly(crashed);
  }

  @Test
  void tombstonesRemainUntilAllOriginsConfirm() {
    var dead = put("k");
    put("k");
    endSession();
    advancePastGrace();
    retire();
    confirm("o0");
    confirm("o1");
    assertThat(garbageShards("o0")).isEmpty();
    assertThat(count("segment", dead.writeId())).as("o2 has not confirmed").isEqualTo(1);
    assertThat(count("version", dead.writeId())).isEqualTo(1);
    assertThat(garbageShards("o2")).as("o2 returns with a stale shard").hasSize(1);
    confirm("o2");
    assertThat(count("segment", dead.writeId())).isZero();
    assertThat(count("version", dead.writeId())).isZero();
    var stats = catalog.call(GET_GARBAGE_STATS, new GetGarbageStats()).origins().getFirst();
    assertThat(stats.collectedFiles()).isEqualTo(1);
    assertThat(stats.collectedBytes()).isEqualTo(10);
  }

  @Test
  void replacedOrRemovedOriginNeedNotConfirm() {
    var dead = put("k");
    put("k");
    endSession();
    advancePastGrace();
    retire();
    confirm("o0");
    catalog.sql("UPDATE origin SET incarnation = '00000000000000bb' WHERE origin_id = 'o1'");
    catalog.sql("UPDATE origin SET state = 'removed' WHERE origin_id = 'o2'");
    retire();
    assertThat(count("segment", dead.writeId())).isZero();
    assertThat(count("version", dead.writeId())).isZero();
  }

  @Test
  void concurrentConfirmationsPurgeAllTombstones() {
    for (int i = 0; i < 30; i++) {
      put("k");
    }
    endSession();
    advancePastGrace();
    retire();
    var responses = new ArrayList<Future<?>>();
    for (var origin : List.of("o0", "o1", "o2")) {
      for (var shard : garbageShards(origin)) {
        var request = new ConfirmDeleted(origin, INCARNATION, List.of(shard), 1);
        responses.add(catalog.bus.request(CONFIRM_DELETED, request));
      }
    }
    CatalogFixture.await(Future.all(responses));
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM segment s JOIN version v ON version_id = owner_id"
                    + " JOIN bucket b USING (bucket_id) WHERE b.name = '"
                    + bucket
                    + "'"))
        .as("only the current version remains")
        .isEqualTo(1);
  }

  @Test
  void healTurnsOldCopyIntoGarbage() {
    var segment = put("k");
    var old = segment.locations().get(1);
    var damage =
        new Damage(
            segment.writeId(), 1, old.attemptId(), "o1", ShardStatus.CORRUPT, false, "flipped");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    var task =
        catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1, 60_000, false, null)).tasks().getFirst();
    var newLocation = new ShardLocation(1, catalog.nextId(session), "o3", INCARNATION, true);
    var move = new ShardMove(old.attemptId(), newLocation);
    catalog.call(
        MOVE_SHARDS,
        new MoveShards(session, task.taskId(), task.attempt(), segment.writeId(), List.of(move)));
    assertThat(garbageShards("o1")).as("within the grace period").isEmpty();
    advancePastGrace();
    assertThat(garbageShards("o1"))
        .extracting(GarbageShard::attemptId)
        .containsExactly(old.attemptId());
    confirm("o1");
    assertThat(garbageShards("o1")).isEmpty();
    assertThat(count("segment", segment.writeId())).isEqualTo(1);
    assertThat(count("location", segment.writeId())).isEqualTo(3);
  }

  @RepeatedTest(20)
  void deleteRacingWithHealTracksEveryCopy() {
    var segment = put("k");
    var old = segment.locations().get(1);
    var damage =
        new Damage(
            segment.writeId(), 1, old.attemptId(), "o1", ShardStatus.CORRUPT, false, "flipped");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    var claim = new ClaimHeals("me", 1, 60_000, false, null);
    var task = catalog.call(CLAIM_HEALS, claim).tasks().getFirst();
    var newLocation = new ShardLocation(1, catalog.nextId(session), "o3", INCARNATION, true);
    var request =
        new MoveShards(
            session,
            task.taskId(),
            task.attempt(),
            segment.writeId(),
            List.of(new ShardMove(old.attemptId(), newLocation)));
    var delete =
        new DeleteObjects(bucket, List.of(new DeleteKey("k", null, WritePrecondition.NONE)));
    var moved = catalog.bus.request(MOVE_SHARDS, request);
    var deleted = catalog.bus.request(DELETE_OBJECTS, delete);
    CatalogFixture.await(Future.join(moved, deleted).transform(_ -> Future.succeededFuture()));
    assertThat(deleted.succeeded()).isTrue();
    endSession();
    advancePastGrace();
    assertThat(retire()).isEqualTo(1);
    boolean healWon = moved.succeeded() && !moved.result().movedIndexes().isEmpty();
    assertThat(garbageShards("o1"))
        .extracting(GarbageShard::attemptId)
        .containsExactly(old.attemptId());
    assertThat(garbageShards("o3")).hasSize(healWon ? 1 : 0);
    for (var origin : List.of("o0", "o1", "o2", "o3")) {
      if (!garbageShards(origin).isEmpty()) {
        confirm(origin);
      }
    }
    assertThat(count("segment", segment.writeId())).isZero();
    assertThat(count("version", segment.writeId())).isZero();
  }

  private static OrphanClassification classify(String origin) {
    return catalog.call(
        CLASSIFY_ORPHANS, new ClassifyOrphans(acquireLease(), origin, null, 1000, false));
  }

  private static String shardPath(Segment segment, int index) {
    return StoragePaths.shardPath(
        WriteId.parse(segment.writeId()),
        index,
        WriteId.parse(segment.locations().get(index).attemptId()));
  }

  private static void recordCandidate(String origin, String name) {
    var partition = name.split("/", -1)[1];
    catalog.call(
        RECORD_ORPHAN_CANDIDATES, new RecordOrphanCandidates(origin, partition, List.of(name)));
  }

  @Test
  void orphanIsQuarantinedThenDeleted() {
    var name = shardPath(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)), 0);
    recordCandidate("o0", name);
    assertThat(classify("o0").quarantine()).isEmpty();
    advancePastGrace();
    assertThat(classify("o0").quarantine()).as("session open").isEmpty();
    endSession();
    assertThat(classify("o0").quarantine()).containsExactly(name);
    assertThat(classify("o0").quarantine())
        .as("repeated after a collector crash")
        .containsExactly(name);
    var moved = List.of(new QuarantinedFile(name, 77));
    catalog.call(RECORD_ORPHAN_RESULTS, new RecordOrphanResults("o0", moved, List.of(), 0, 0));
    assertThat(classify("o0"))
        .isEqualTo(new OrphanClassification(List.of(), List.of(), List.of(), null));
    assertThat(
            catalog
                .call(GET_GARBAGE_STATS, new GetGarbageStats())
                .origins()
                .getFirst()
                .quarantinedBytes())
        .isEqualTo(77);
    advancePastGrace();
    assertThat(classify("o0").remove()).containsExactly(name);
    catalog.call(
        RECORD_ORPHAN_RESULTS, new RecordOrphanResults("o0", List.of(), List.of(name), 1, 77));
    assertThat(catalog.sql("SELECT count(*) FROM orphan_candidate")).isZero();
  }

  @Test
  void referencedFileIsRestoredFromQuarantine() {
    var segment = put("k");
    var name = shardPath(segment, 0);
    catalog.call(RECORD_QUARANTINE, new RecordQuarantine("o0", List.of(name)));
    assertThat(classify("o0").restore()).containsExactly(name);
    advancePastGrace();
    assertThat(classify("o0").restore()).containsExactly(name);
    assertThat(classify("o0").remove()).isEmpty();
  }

  @Test
  void unknownQuarantinedFileGetsFullGracePeriod() {
    var name = shardPath(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)), 0);
    endSession();
    catalog.call(RECORD_QUARANTINE, new RecordQuarantine("o0", List.of(name)));
    assertThat(classify("o0").remove()).isEmpty();
    advancePastGrace();
    assertThat(classify("o0").remove()).containsExactly(name);
  }

  @Test
  void foreignFilesAndUnknownSessionsAreNeverCollected() {
    var unknown =
        shardPath(catalog.segment("00000000000000ff", 0, 0, 10, new ErasureLayout(2, 1)), 0);
    catalog.sql(
        "INSERT INTO orphan_candidate (origin_id, name) VALUES ('o0', 'objects/000/notes.txt'),"
            + " ('o0', '"
            + unknown
            + "')");
    advancePastGrace();
    assertThat(classify("o0"))
        .isEqualTo(new OrphanClassification(List.of(), List.of(), List.of(), null));
  }

  private Segment packedSegment(String pack) {
    var segment = catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1));
    var locations = new ArrayList<ShardLocation>();
    for (var location : segment.locations()) {
      locations.add(
          new ShardLocation(
              location.index(),
              location.attemptId(),
              location.originId(),
              location.incarnation(),
              true,
              new PackLocation(pack, 512, 500)));
    }
    return segment.withLocations(locations);
  }

  private CommitObject commitRequest(Segment segment) {
    return CatalogFixture.commitRequest(
        session, bucket, "k", WritePrecondition.NONE, List.of(segment));
  }

  @Test
  void packIsCollectedOnceUnreferenced() {
    var packSession = catalog.openSession();
    var pack = "packs/" + packSession + "-7";
    catalog.call(COMMIT_OBJECT, commitRequest(packedSegment(pack)));
    var recordPacks = new RecordPacks("o0", List.of(new SealedPack(pack, 4096)));
    catalog.call(CLOSE_SESSION, new CloseSession(packSession));
    catalog.call(RECORD_PACKS, recordPacks);
    assertThat(catalog.sql("SELECT count(*) FROM orphan_candidate")).as("alive").isZero();
    put("k");
    endSession();
    catalog.call(RECORD_PACKS, recordPacks);
    assertThat(catalog.sql("SELECT count(*) FROM orphan_candidate"))
        .as("deleted, within the grace period")
        .isZero();
    advancePastGrace();
    retire();
    assertThat(garbageShards("o0")).extracting(GarbageShard::packed).containsExactly(true);
    catalog.call(RECORD_PACKS, recordPacks);
    assertThat(catalog.sql("SELECT count(*) FROM orphan_candidate"))
        .as("a garbage shard still refers to the pack")
        .isZero();
    confirm("o0");
    catalog.call(RECORD_PACKS, recordPacks);
    assertThat(classify("o0").quarantine())
        .as("an emptied pack skips the orphan grace period")
        .containsExactly(pack);
    catalog.call(
        RECORD_ORPHAN_RESULTS,
        new RecordOrphanResults("o0", List.of(new QuarantinedFile(pack, 4096)), List.of(), 0, 0));
    assertThat(classify("o0").remove()).containsExactly(pack);
  }

  @Test
  void packOfOpenSessionIsRetained() {
    var packSession = catalog.openSession();
    var pack = "packs/" + packSession + "-7";
    catalog.call(RECORD_PACKS, new RecordPacks("o0", List.of(new SealedPack(pack, 4096))));
    advancePastGrace();
    assertThat(classify("o0").quarantine()).isEmpty();
    catalog.call(RENEW_SESSION, new RenewSession(packSession, 8));
    assertThat(classify("o0").quarantine())
        .as("the low watermark has passed the pack")
        .containsExactly(pack);
  }

  @Test
  void commitIntoMarkedPackIsRejected() {
    var packSession = catalog.openSession();
    var pack = "packs/" + packSession + "-7";
    catalog.call(CLOSE_SESSION, new CloseSession(packSession));
    catalog.call(RECORD_PACKS, new RecordPacks("o1", List.of(new SealedPack(pack, 4096))));
    advancePastGrace();
    assertThat(classify("o1").quarantine()).containsExactly(pack);
    assertThat(
            catalog.expectFailure(COMMIT_OBJECT, commitRequest(packedSegment(pack))).detail("what"))
        .isEqualTo("session");
    assertThat(catalog.sql("SELECT count(*) FROM location WHERE container = '" + pack + "'"))
        .isZero();
  }

  @Test
  @DisplayName("Neither a part nor a heal can reference a pack that is marked for deletion")
  void partAndHealIntoMarkedPackAreRejected() {
    var segment = put("whole");
    var lost = segment.locations().get(1);
    var damage =
        new Damage(segment.writeId(), 1, lost.attemptId(), "o1", ShardStatus.MISSING, false, "");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    var task =
        catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1, 60_000, false, null)).tasks().getFirst();
    var upload =
        catalog.call(CREATE_UPLOAD, new CreateUpload(bucket, "u", CatalogFixture.info(0, "")));
    var pack = "packs/" + session + "-7";
    catalog.sql(
        "INSERT INTO orphan_candidate (origin_id, name, state) VALUES ('o1', '%s', 'marked')"
            .formatted(pack));
    var part =
        new CommitPart(
            session,
            bucket,
            "u",
            upload.uploadId(),
            1,
            100,
            "0123456789abcdef0123456789abcdef",
            List.of(packedSegment(pack)),
            null);
    assertThat(catalog.expectFailure(COMMIT_PART, part).detail("what")).isEqualTo("session");
    var location =
        new ShardLocation(
            1, catalog.nextId(session), "o1", INCARNATION, true, new PackLocation(pack, 512, 500));
    var move =
        new MoveShards(
            session,
            task.taskId(),
            task.attempt(),
            segment.writeId(),
            List.of(new ShardMove(lost.attemptId(), location)));
    assertThat(catalog.expectFailure(MOVE_SHARDS, move).detail("what")).isEqualTo("session");
    assertThat(catalog.sql("SELECT count(*) FROM location WHERE container = '" + pack + "'"))
        .isZero();
  }

  @RepeatedTest(20)
  void packRacingWithCommitIsQuarantinedOnlyIfCommitFails() {
    var packSession = catalog.openSession();
    var pack = "packs/" + packSession + "-7";
    catalog.call(CLOSE_SESSION, new CloseSession(packSession));
    catalog.call(RECORD_PACKS, new RecordPacks("o1", List.of(new SealedPack(pack, 4096))));
    advancePastGrace();
    long epoch = acquireLease();
    var commit = catalog.bus.request(COMMIT_OBJECT, commitRequest(packedSegment(pack)));
    var classification =
        catalog.bus.request(CLASSIFY_ORPHANS, new ClassifyOrphans(epoch, "o1", null, 10, false));
    CatalogFixture.await(
        Future.join(commit, classification).transform(_ -> Future.succeededFuture()));
    if (commit.succeeded()) {
      assertThat(classification.result().quarantine()).isEmpty();
      assertThat(classify("o1").quarantine()).isEmpty();
    } else {
      assertThat(classify("o1").quarantine()).containsExactly(pack);
    }
  }

  /// The transaction checks the fence before the pack is marked and commits afterwards.
  @Test
  void quarantineWaitsForOlderTransactions() throws Exception {
    var packSession = catalog.openSession();
    var pack = "packs/" + packSession + "-7";
    catalog.call(CLOSE_SESSION, new CloseSession(packSession));
    catalog.call(RECORD_PACKS, new RecordPacks("o1", List.of(new SealedPack(pack, 4096))));
    advancePastGrace();
    try (var late = catalog.connect();
        var statement = late.createStatement()) {
      late.setAutoCommit(false);
      statement.execute("SELECT FROM write_session WHERE session_id = '" + session + "' FOR SHARE");
      assertThat(classify("o1").quarantine()).isEmpty();
      assertThat(
              catalog
                  .expectFailure(COMMIT_OBJECT, commitRequest(packedSegment(pack)))
                  .detail("what"))
          .as("new commits are fenced")
          .isEqualTo("session");
      statement.execute(
          "INSERT INTO location VALUES ('%s', 0, '%s', 'o1', '%s', '%s', 0, 9, 'durable')"
              .formatted(
                  uuid(catalog.nextId(session)), uuid(catalog.nextId(session)), INCARNATION, pack));
      late.commit();
      assertThat(classify("o1").quarantine()).isEmpty();
      assertThat(classify("o1").restore()).as("the pack is referenced again").containsExactly(pack);
      statement.execute("DELETE FROM location WHERE container = '" + pack + "'");
      late.commit();
      assertThat(classify("o1").quarantine()).containsExactly(pack);
    }
  }

  @RepeatedTest(20)
  void commitRacingWithSessionCloseIsNeverOrphaned() {
    var segment = catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1));
    var name = shardPath(segment, 0);
    recordCandidate("o0", name);
    advancePastGrace();
    var commit = catalog.bus.request(COMMIT_OBJECT, commitRequest(segment));
    var end = catalog.bus.request(CLOSE_SESSION, new CloseSession(session));
    var classification =
        catalog.bus.request(
            CLASSIFY_ORPHANS, new ClassifyOrphans(acquireLease(), "o0", null, 10, false));
    CatalogFixture.await(
        Future.join(commit, end, classification).transform(_ -> Future.succeededFuture()));
    var later = classify("o0").quarantine();
    assertThat(later.isEmpty()).as("committed: " + commit).isEqualTo(commit.succeeded());
    if (commit.succeeded()) {
      assertThat(classification.result().quarantine()).isEmpty();
    }
  }

  /// Simulates a restored backup in which the session is still open and its later commits are
  /// missing. Only the journal can rule that out.
  @Test
  void filesOfLongExpiredSessionAreOrphansOnlyWithJournal() {
    var early = shardPath(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)), 0);
    long lowWatermark = WriteId.parse(early.split("[/.]", -1)[2]).counter() + 1000;
    catalog.call(RENEW_SESSION, new RenewSession(session, lowWatermark));
    var late = shardPathWithCounter(lowWatermark + 5);
    recordCandidate("o0", early);
    recordCandidate("o0", late);
    advancePastGrace();
    catalog.sql(
        "UPDATE write_session SET lease_until = now() - interval '1 day' WHERE session_id = '"
            + session
            + "'");
    assertThat(classify("o0").quarantine()).containsExactly(early);
    assertThat(classify("o0").quarantine()).containsExactly(early);
    try (var withJournal =
        CatalogFixture.onSameDatabase(
            catalog,
            new JsonObject()
                .put("journal", true)
                .put("graceMillis", 3_600_000)
                .put("orphanGraceMillis", 3_600_000))) {
      var request = new ClassifyOrphans(acquireLease(), "o0", null, 1000, false);
      assertThat(withJournal.expectFailure(CLASSIFY_ORPHANS, request).code())
          .as("the catalog is fenced")
          .isEqualTo(FailureCode.UNAVAILABLE);
      withJournal.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
      assertThat(withJournal.expectFailure(CLASSIFY_ORPHANS, request).code())
          .as("the journal does not respond")
          .isEqualTo(FailureCode.TIMEOUT);
      withJournal.bus.handle(
          JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(1)));
      assertThat(withJournal.call(CLASSIFY_ORPHANS, request).quarantine())
          .containsExactlyInAnyOrder(early, late);
    }
  }

  private String shardPathWithCounter(long counter) {
    var id = WriteId.parse(session + "%016x".formatted(counter));
    return StoragePaths.shardPath(id, 0, id);
  }

  @Test
  void filesOfRecentlyExpiredSessionAreOrphans() {
    var name = shardPath(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)), 0);
    recordCandidate("o0", name);
    advancePastGrace();
    catalog.sql(
        "UPDATE write_session SET lease_until = now() - interval '1 minute' WHERE session_id = '"
            + session
            + "'");
    assertThat(classify("o0").quarantine()).containsExactly(name);
  }

  /// The open transaction has a higher id than any transaction completed before the move.
  @Test
  void deletionWaitsForOlderTransactions() {
    var name = shardPath(catalog.segment(session, 0, 0, 10, new ErasureLayout(2, 1)), 0);
    endSession();
    recordCandidate("o0", name);
    advancePastGrace();
    var connection = CatalogFixture.await(PgConnection.connect(catalog.vertx, catalog.uri()));
    try {
      assertThat(classify("o0").quarantine()).containsExactly(name);
      CatalogFixture.await(connection.query("BEGIN").execute());
      CatalogFixture.await(connection.query("SELECT pg_current_xact_id()").execute());
      var moved = List.of(new QuarantinedFile(name, 77));
      catalog.call(RECORD_ORPHAN_RESULTS, new RecordOrphanResults("o0", moved, List.of(), 0, 0));
      catalog.sql("UPDATE orphan_candidate SET marked_at = marked_at - interval '2 hours'");
      assertThat(classify("o0").remove()).isEmpty();
      CatalogFixture.await(connection.query("ROLLBACK").execute());
      assertThat(classify("o0").remove()).containsExactly(name);
    } finally {
      CatalogFixture.await(connection.close());
    }
  }

  @Test
  void verifySamplesAreRetainedUntilSafeModeEnds() {
    catalog.call(
        RECORD_VERIFY_STATS, new RecordVerifyStats(List.of(new VerifySample("o0", 10, 1))));
    catalog.call(
        RECORD_VERIFY_STATS, new RecordVerifyStats(List.of(new VerifySample("o0", 20, 2))));
    catalog.call(SET_SAFE_MODE, new SetSafeMode("o0", "too bad"));
    var stats = catalog.call(GET_VERIFY_STATS, new GetVerifyStats("o0"));
    assertThat(stats.samples())
        .containsExactly(new VerifySample("o0", 20, 2), new VerifySample("o0", 10, 1));
    assertThat(stats.safeModeReason()).isEqualTo("too bad");
    catalog.call(SET_SAFE_MODE, new SetSafeMode("o0", null));
    var released = catalog.call(GET_VERIFY_STATS, new GetVerifyStats("o0"));
    assertThat(released.samples()).isEmpty();
    assertThat(released.safeModeReason()).isNull();
  }

  @Test
  void gcRequestsRequireCurrentLease() {
    long oldEpoch = acquireLease();
    assertThat(catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "you")).acquired()).isFalse();
    catalog.sql("UPDATE lease SET lease_until = now() - interval '1 second'");
    assertThat(
            catalog
                .expectFailure(RETIRE_SEGMENTS, new RetireSegments(oldEpoch, 1, false))
                .detail("what"))
        .isEqualTo("lease");
    var newLease = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "you"));
    assertThat(newLease.acquired()).isTrue();
    assertThat(newLease.epoch()).isGreaterThan(oldEpoch);
    assertThat(
            catalog
                .expectFailure(
                    CLASSIFY_ORPHANS, new ClassifyOrphans(oldEpoch, "o0", null, 1, false))
                .detail("what"))
        .isEqualTo("lease");
    var request = new ListGarbageShards(oldEpoch, "o0", INCARNATION, 0, 1, false);
    assertThat(catalog.expectFailure(LIST_GARBAGE_SHARDS, request).detail("what"))
        .isEqualTo("lease");
    assertThat(catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).holder())
        .isEqualTo("you");
    catalog.call(RELEASE_LEASE, new ReleaseLease(GC_LEASE, "you"));
    assertThat(catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).acquired()).isTrue();
  }

  @Test
  void collectionLeavesNoRowsBehind() {
    catalog.call(UPDATE_BUCKET, new UpdateBucket(bucket, null, null, null, null, null, "Enabled"));
    var writeIds = new ArrayList<String>();
    for (int i = 0; i < 3; i++) {
      writeIds.add(put("k").writeId());
      catalog.call(
          DELETE_OBJECTS,
          new DeleteObjects(bucket, List.of(new DeleteKey("k", null, WritePrecondition.NONE))));
    }
    var upload =
        catalog
            .call(CREATE_UPLOAD, new CreateUpload(bucket, "u", CatalogFixture.info(0, "")))
            .uploadId();
    catalog.call(ABORT_UPLOAD, new AbortUpload(bucket, "u", upload));
    assertThat(countVersions()).as("three objects and three markers").isEqualTo(6);
    for (var id : ids("SELECT replace(version_id::text, '-', '') FROM version")) {
      catalog.call(
          DELETE_OBJECTS,
          new DeleteObjects(bucket, List.of(new DeleteKey("k", id, WritePrecondition.NONE))));
    }
    endSession();
    retire();
    assertThat(countVersions()).as("within the grace period").isEqualTo(6);
    advancePastGrace();
    catalog.sql("UPDATE version_tombstone SET since = since - interval '2 hours'");
    catalog.sql("UPDATE upload SET created = created - interval '2 hours'");
    assertThat(retire()).isEqualTo(3);
    assertThat(countVersions()).as("delete markers need no confirmation").isEqualTo(3);
    for (var origin : List.of("o0", "o1", "o2")) {
      confirm(origin);
    }
    assertThat(countVersions()).isZero();
    for (var table : List.of("segment", "location", "garbage_shard")) {
      assertThat(writeIds).as(table).allSatisfy(id -> assertThat(count(table, id)).isZero());
    }
    assertThat(catalog.sql("SELECT count(*) FROM upload WHERE state = 'aborted'")).isZero();
  }

  private long countVersions() {
    return catalog.sql(
        "SELECT count(*) FROM version JOIN bucket USING (bucket_id) WHERE name = '" + bucket + "'");
  }

  private List<String> ids(String sql) {
    var ids = new ArrayList<String>();
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var rows =
            statement.executeQuery(
                sql + " JOIN bucket USING (bucket_id) WHERE name = '" + bucket + "'")) {
      while (rows.next()) {
        ids.add(rows.getString(1));
      }
    } catch (java.sql.SQLException e) {
      throw new AssertionError(e);
    }
    return ids;
  }

  @Test
  void damageFoundByReadsIsCountedOnce() {
    var segment = put("k");
    var location = segment.locations().get(1);
    var damage =
        new Damage(
            segment.writeId(),
            1,
            location.attemptId(),
            "o1",
            ShardStatus.CORRUPT,
            false,
            "flipped");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.READ, null, null));
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.READ, null, null));
    var missing = segment.locations().get(2);
    var gone =
        new Damage(
            segment.writeId(), 2, missing.attemptId(), "o2", ShardStatus.MISSING, false, "gone");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(gone), HealCause.READ, null, null));
    assertThat(catalog.call(GET_VERIFY_STATS, new GetVerifyStats("o1")).samples())
        .containsExactly(new VerifySample("o1", 1, 1));
    assertThat(catalog.call(GET_VERIFY_STATS, new GetVerifyStats("o2")).samples()).isEmpty();
  }

  @Test
  void safeModeIsListedAndClearedOnReplacement() {
    catalog.call(
        RECORD_VERIFY_STATS, new RecordVerifyStats(List.of(new VerifySample("o0", 10, 9))));
    catalog.call(SET_SAFE_MODE, new SetSafeMode("o0", "rot"));
    catalog.call(RECORD_VERIFY_STATS, new RecordVerifyStats(List.of(new VerifySample("o0", 7, 0))));
    assertThat(catalog.call(GET_VERIFY_STATS, new GetVerifyStats("o0")).samplesSinceSafeMode())
        .isEqualTo(1);
    assertThat(safeModeReason()).isEqualTo("rot");
    catalog.call(
        CatalogOriginContract.SAVE_ORIGIN_ROW,
        new SaveOriginRow(
            "o0",
            OriginKind.LOCAL,
            "/o0",
            OriginLifecycle.NEW,
            "00000000000000bb",
            INCARNATION,
            false));
    assertThat(safeModeReason()).isNull();
    assertThat(catalog.call(GET_VERIFY_STATS, new GetVerifyStats("o0")).samples()).isEmpty();
  }

  private static @Nullable String safeModeReason() {
    return catalog
        .call(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows())
        .rows()
        .stream()
        .filter(row -> row.originId().equals("o0"))
        .findFirst()
        .orElseThrow()
        .safeModeReason();
  }
}
