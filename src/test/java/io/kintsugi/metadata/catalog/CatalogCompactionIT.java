package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogGcContract.CLASSIFY_ORPHANS;
import static io.kintsugi.contract.catalog.CatalogGcContract.CONFIRM_DELETED;
import static io.kintsugi.contract.catalog.CatalogGcContract.FIND_SPARSE_PACKS;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_GARBAGE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.MOVE_RECORDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_PACKS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.FindSparsePacks;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordPacks;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogGcContract.SealedPack;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePack;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;

/// Tests that pack compaction updates only current locations and loses track of no copy (T13).
class CatalogCompactionIT {
  private static final String INCARNATION = CatalogFixture.ORIGIN_INCARNATION;
  private static final long RECORD_BYTES = 1000;
  private static CatalogFixture catalog;
  private static int bucketCounter;
  private String session = "";
  private String compactionSession = "";
  private String bucket = "";
  private String oldPack = "";
  private String newPack = "";
  private long offset;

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
    for (var table : List.of("garbage_shard", "orphan_candidate", "origin", "heal_task")) {
      catalog.sql("DELETE FROM " + table);
    }
    catalog.sql("UPDATE segment SET retired = true WHERE NOT live");
    for (int i = 0; i < 4; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, INCARNATION));
    }
    session = catalog.openSession();
    compactionSession = catalog.openSession();
    bucket = "compact-" + ++bucketCounter;
    catalog.createBucket(bucket);
    oldPack = "packs/" + catalog.openSession() + "-1";
    newPack = "packs/" + catalog.openSession() + "-1";
  }

  private static long acquireLease() {
    return catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
  }

  /// Commits an object whose shard 0 is in the old pack on o0.
  private Segment put(String key) {
    var segment = catalog.segment(session, 0, 0, 100, new ErasureLayout(1, 2));
    var locations = new ArrayList<>(segment.locations());
    var location = locations.getFirst();
    var packLocation = new PackLocation(oldPack, offset, RECORD_BYTES);
    offset += 1024;
    locations.set(
        0, new ShardLocation(0, location.attemptId(), "o0", INCARNATION, true, packLocation));
    var packed = segment.withLocations(locations);
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, bucket, key, WritePrecondition.NONE, List.of(packed)));
    return packed;
  }

  private static Future<?> delete(String bucket, String key) {
    return catalog.bus.request(
        DELETE_OBJECTS,
        new DeleteObjects(bucket, List.of(new DeleteKey(key, null, WritePrecondition.NONE))));
  }

  private MoveRecords moveRequest(Segment... segments) {
    var moves = new ArrayList<RecordMove>();
    for (var segment : segments) {
      var location = segment.locations().getFirst();
      moves.add(
          new RecordMove(
              segment.writeId(),
              0,
              location.attemptId(),
              catalog.nextId(compactionSession),
              new PackLocation(newPack, moves.size() * 1024L, RECORD_BYTES)));
    }
    return new MoveRecords(acquireLease(), compactionSession, "o0", INCARNATION, oldPack, moves);
  }

  private ShardLocation location(String key) {
    return catalog
        .call(FIND_OBJECT, new FindObject(bucket, key, null))
        .segments()
        .getFirst()
        .locations()
        .getFirst();
  }

  private static void advancePastGrace() {
    catalog.sql("UPDATE segment SET deleted_at = deleted_at - interval '2 hours' WHERE NOT live");
    catalog.sql("UPDATE garbage_shard SET since = since - interval '2 hours'");
  }

  private static List<GarbageShard> garbageShards(String origin) {
    return catalog
        .call(
            LIST_GARBAGE_SHARDS,
            new ListGarbageShards(acquireLease(), origin, INCARNATION, 0, 1000, false))
        .shards();
  }

  private static long countRows(String table, String pack) {
    return catalog.sql("SELECT count(*) FROM %s WHERE container = '%s'".formatted(table, pack));
  }

  @Test
  void packIsSparseBelowLiveThreshold() {
    for (int i = 0; i < 10; i++) {
      put("k" + i);
    }
    var request =
        new FindSparsePacks("o0", INCARNATION, List.of(new SealedPack(oldPack, 10 * 1024)), 50);
    assertThat(catalog.call(FIND_SPARSE_PACKS, request).packs()).isEmpty();
    for (int i = 0; i < 6; i++) {
      CatalogFixture.await(delete(bucket, "k" + i));
    }
    assertThat(catalog.call(FIND_SPARSE_PACKS, request).packs())
        .containsExactly(new SparsePack(oldPack, 10 * 1024, 4 * RECORD_BYTES, 4));
    for (int i = 6; i < 10; i++) {
      CatalogFixture.await(delete(bucket, "k" + i));
    }
    assertThat(catalog.call(FIND_SPARSE_PACKS, request).packs())
        .containsExactly(new SparsePack(oldPack, 10 * 1024, 0, 0));
  }

  private static List<SparsePack> findExposed(String pack, int records) {
    var packs = List.of(new SealedPack(pack, records * 1024L));
    return catalog
        .call(FIND_SPARSE_PACKS, new FindSparsePacks("o0", INCARNATION, packs, 1, true))
        .packs();
  }

  @Test
  void packFromBeforeFormat5IsExposedByAnyGarbage() {
    for (int i = 0; i < 3; i++) {
      put("k" + i);
    }
    assertThat(findExposed(oldPack, 3)).isEmpty();
    CatalogFixture.await(delete(bucket, "k0"));
    assertThat(findExposed(oldPack, 3))
        .containsExactly(new SparsePack(oldPack, 3 * 1024, 2 * RECORD_BYTES, 2, true));
  }

  @Test
  void newPackIsExposedOnlyByAnOldEncryptedRecord() {
    var request = moveRequest(put("plain"), put("encrypted"), put("kept"));
    catalog.call(MOVE_RECORDS, request);
    catalog.sql(
        "UPDATE location SET attempt_id = encode(set_byte(uuid_send(attempt_id), 10, 8), 'hex')::uuid"
            + " WHERE container = '%s'".formatted(newPack));
    catalog.sql(
        "UPDATE version SET headers = '{\"x-kintsugi-data-key\": \"c1.A\"}' WHERE key = 'encrypted'");
    for (var key : List.of("plain", "encrypted")) {
      assertThat(findExposed(newPack, 3)).isEmpty();
      CatalogFixture.await(delete(bucket, key));
      advancePastGrace();
      catalog.call(
          CatalogGcContract.RETIRE_SEGMENTS,
          new CatalogGcContract.RetireSegments(acquireLease(), 100, false));
    }
    assertThat(findExposed(newPack, 3)).hasSize(1);
  }

  @Test
  void moveKeepsVerificationOfFullyVerifiedSegmentsOnly() {
    var verified = put("verified");
    // Shard 0 is in the pack, and the others are files.
    catalog.sql(
        "INSERT INTO coverage (partition_id, origin_id, depth, at)"
            + " SELECT partition_id, origin_id, 'deep', now() FROM segment JOIN location USING (write_id)"
            + " WHERE write_id = '%s' AND container IS NULL".formatted(verified.writeId()));
    var partly = put("partly");
    catalog.sql("INSERT INTO pack_coverage VALUES ('o0', '%s', 'deep', now())".formatted(oldPack));

    assertThat(catalog.call(MOVE_RECORDS, moveRequest(verified, partly)).moved()).isEqualTo(2);

    catalog.call(CatalogContract.GET_DURABILITY, new CatalogContract.GetDurability());
    assertThat(
            catalog
                .call(
                    CatalogContract.SAMPLE_VERIFICATION,
                    new CatalogContract.SampleVerification(null))
                .byBucket()
                .get(bucket))
        .isEqualTo(new CatalogContract.VerificationSample(2, 1));
  }

  @Test
  void moveUpdatesLocationsAndLogsChanges() {
    var one = put("one");
    var two = put("two");
    var request = moveRequest(one, two);
    assertThat(catalog.call(MOVE_RECORDS, request).moved()).isEqualTo(2);
    assertThat(catalog.call(MOVE_RECORDS, request).moved()).as("retry").isEqualTo(2);
    assertThat(location("two"))
        .isEqualTo(
            new ShardLocation(
                0,
                request.moves().get(1).attemptId(),
                "o0",
                INCARNATION,
                true,
                new PackLocation(newPack, 1024, RECORD_BYTES)));
    assertThat(countRows("location", oldPack)).isZero();
    assertThat(countRows("garbage_shard", oldPack)).isEqualTo(2);
    var changes =
        catalog.call(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes().stream()
            .filter(change -> change.kind().equals("shards-moved"))
            .filter(change -> change.bodyJson().contains(newPack))
            .toList();
    assertThat(changes).as("once for each segment").hasSize(2);
  }

  @Test
  void moveSkipsHealedAndDeletedSegments() {
    var healed = put("healed");
    var overwritten = put("overwritten");
    var alive = put("alive");
    var request = moveRequest(healed, overwritten, alive);
    var location = healed.locations().getFirst();
    var damage =
        new Damage(
            healed.writeId(), 0, location.attemptId(), "o0", ShardStatus.CORRUPT, false, "flipped");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    var task =
        catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1, 60_000, false, null)).tasks().getFirst();
    var elsewhere = new ShardLocation(0, catalog.nextId(session), "o3", INCARNATION, true);
    catalog.call(
        MOVE_SHARDS,
        new MoveShards(
            session,
            task.taskId(),
            task.attempt(),
            healed.writeId(),
            List.of(new ShardMove(location.attemptId(), elsewhere))));
    put("overwritten");
    assertThat(catalog.call(MOVE_RECORDS, request).moved()).isEqualTo(1);
    assertThat(location("healed")).isEqualTo(elsewhere);
    assertThat(location("overwritten").packed()).extracting(PackLocation::pack).isEqualTo(oldPack);
    assertThat(location("alive").packed()).extracting(PackLocation::pack).isEqualTo(newPack);
    assertThat(countRows("location", newPack)).isEqualTo(1);
  }

  @RepeatedTest(20)
  void deleteRacingWithMoveTracksEveryCopy() {
    var segment = put("k");
    var request = moveRequest(segment);
    var moved = catalog.bus.request(MOVE_RECORDS, request);
    var deleted = delete(bucket, "k");
    CatalogFixture.await(Future.join(moved, deleted).transform(_ -> Future.succeededFuture()));
    assertThat(moved.succeeded() && deleted.succeeded()).isTrue();
    catalog.call(CLOSE_SESSION, new CloseSession(session));
    advancePastGrace();
    catalog.call(RETIRE_SEGMENTS, new RetireSegments(acquireLease(), 100, false));
    assertThat(countRows("garbage_shard", oldPack)).isEqualTo(1);
    assertThat(countRows("garbage_shard", newPack)).isEqualTo(moved.result().moved());
    for (var origin : List.of("o0", "o1", "o2")) {
      catalog.call(
          CONFIRM_DELETED, new ConfirmDeleted(origin, INCARNATION, garbageShards(origin), 1));
    }
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM segment WHERE write_id = '"
                    + SqlIds.uuid(segment.writeId())
                    + "'"))
        .isZero();
  }

  @RepeatedTest(10)
  void overwriteRacingWithMoveKeepsNewVersion() {
    var segment = put("k");
    var request = moveRequest(segment);
    var moved = catalog.bus.request(MOVE_RECORDS, request);
    var second = put("k");
    CatalogFixture.await(moved);
    var current =
        catalog.call(FIND_OBJECT, new FindObject(bucket, "k", null)).segments().getFirst();
    assertThat(current.writeId()).isEqualTo(second.writeId());
    assertThat(current.locations()).isEqualTo(second.locations());
  }

  @Test
  void moveIsRejectedForMarkedPackOrClosedSession() {
    var request = moveRequest(put("k"));
    var packSession = newPack.substring("packs/".length(), newPack.indexOf('-'));
    catalog.call(CLOSE_SESSION, new CloseSession(packSession));
    catalog.call(RECORD_PACKS, new RecordPacks("o0", List.of(new SealedPack(newPack, 4096))));
    catalog.sql("UPDATE orphan_candidate SET first_seen = first_seen - interval '2 hours'");
    assertThat(
            catalog
                .call(CLASSIFY_ORPHANS, new ClassifyOrphans(acquireLease(), "o0", null, 10, false))
                .quarantine())
        .containsExactly(newPack);
    assertThat(catalog.expectFailure(MOVE_RECORDS, request).detail("what")).isEqualTo("session");
    catalog.sql("DELETE FROM orphan_candidate");
    catalog.call(CLOSE_SESSION, new CloseSession(compactionSession));
    assertThat(catalog.expectFailure(MOVE_RECORDS, request).detail("what")).isEqualTo("session");
    assertThat(location("k").packed()).extracting(PackLocation::pack).isEqualTo(oldPack);
  }

  @Test
  void oldPackIsCollectedAfterGrace() {
    var one = put("one");
    var packSession = oldPack.substring("packs/".length(), oldPack.indexOf('-'));
    catalog.call(CLOSE_SESSION, new CloseSession(packSession));
    catalog.call(MOVE_RECORDS, moveRequest(one));
    var recordPacks = new RecordPacks("o0", List.of(new SealedPack(oldPack, 1024)));
    catalog.call(RECORD_PACKS, recordPacks);
    assertThat(garbageShards("o0")).as("readers may still use the old pack").isEmpty();
    assertThat(catalog.sql("SELECT count(*) FROM orphan_candidate")).isZero();
    advancePastGrace();
    catalog.call(CONFIRM_DELETED, new ConfirmDeleted("o0", INCARNATION, garbageShards("o0"), 0));
    catalog.call(RECORD_PACKS, recordPacks);
    assertThat(
            catalog
                .call(CLASSIFY_ORPHANS, new ClassifyOrphans(acquireLease(), "o0", null, 10, false))
                .quarantine())
        .containsExactly(oldPack);
  }
}
