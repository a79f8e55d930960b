package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.CONFIRM_DELETED;
import static io.kintsugi.contract.catalog.CatalogGcContract.GET_VERIFY_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_GARBAGE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.MOVE_RECORDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RECORD_VERIFY_STATS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.SET_SAFE_MODE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_UNKNOWN_WRITES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.LOAD_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.origin.CatalogOutageContract.LIST_OUTAGES;
import static io.kintsugi.contract.origin.CatalogOutageContract.MARK_LOST;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.GetVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogGcContract.SetSafeMode;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.CatalogOutageContract.ListOutages;
import io.kintsugi.contract.origin.CatalogOutageContract.MarkLost;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests that a rebuilt catalog does not resurrect collected data and collects it again, since
/// garbage collection is not journaled (G1, T12).
class CatalogRebuildAfterGcIT {
  private static final String INCARNATION = CatalogFixture.ORIGIN_INCARNATION;
  private static final List<String> ORIGINS = List.of("o0", "o1", "o2");
  private static final JsonObject ORIGINAL_CONFIG =
      new JsonObject().put("graceMillis", 3_600_000).put("orphanGraceMillis", 3_600_000);
  private static final JsonObject FENCED_CONFIG = ORIGINAL_CONFIG.copy().put("journal", true);
  private static final String PACK = "packs/" + "a".repeat(16) + "-";

  private static Segment packed(CatalogFixture catalog, String session, int number) {
    var segment = catalog.segment(session, 0, 0, 100, new ErasureLayout(1, 2));
    var locations = new ArrayList<ShardLocation>();
    for (var location : segment.locations()) {
      var packLocation = new PackLocation(PACK + 1, 1024L * number, 1000);
      locations.add(
          new ShardLocation(
              location.index(),
              location.attemptId(),
              location.originId(),
              INCARNATION,
              true,
              packLocation));
    }
    return segment.withLocations(locations);
  }

  private static long acquireLease(CatalogFixture catalog) {
    return catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
  }

  private static void advancePastGrace(CatalogFixture catalog) {
    catalog.sql("UPDATE segment SET deleted_at = deleted_at - interval '2 hours' WHERE NOT live");
    catalog.sql("UPDATE garbage_shard SET since = since - interval '2 hours'");
    catalog.sql("UPDATE version_tombstone SET since = since - interval '2 hours'");
  }

  private static void collect(CatalogFixture catalog, List<String> origins) {
    advancePastGrace(catalog);
    catalog.call(RETIRE_SEGMENTS, new RetireSegments(acquireLease(catalog), 1000, false));
    for (var origin : origins) {
      var due =
          catalog.call(
              LIST_GARBAGE_SHARDS,
              new ListGarbageShards(acquireLease(catalog), origin, INCARNATION, 0, 1000, false));
      if (!due.shards().isEmpty()) {
        catalog.call(CONFIRM_DELETED, new ConfirmDeleted(origin, INCARNATION, due.shards(), 1));
      }
    }
  }

  private static void delete(CatalogFixture catalog, String key) {
    catalog.call(
        DELETE_OBJECTS,
        new DeleteObjects("photos", List.of(new DeleteKey(key, null, WritePrecondition.NONE))));
  }

  private static void compact(
      CatalogFixture catalog, Segment segment, String compactionSession, int number) {
    for (var location : segment.locations()) {
      catalog.call(
          MOVE_RECORDS,
          new MoveRecords(
              acquireLease(catalog),
              compactionSession,
              location.originId(),
              INCARNATION,
              PACK + 1,
              List.of(
                  new RecordMove(
                      segment.writeId(),
                      location.index(),
                      location.attemptId(),
                      catalog.nextId(compactionSession),
                      new PackLocation(PACK + 2, 1024L * number, 1000)))));
    }
  }

  private static List<String> liveLocations(CatalogFixture catalog) throws SQLException {
    var rows = new ArrayList<String>();
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var read =
            statement.executeQuery(
                "SELECT to_jsonb(l)::text FROM location l JOIN segment s USING (write_id)"
                    + " WHERE s.live ORDER BY 1")) {
      while (read.next()) {
        rows.add(read.getString(1));
      }
    }
    return rows;
  }

  @Test
  @DisplayName("G1: data collected before, during or after a snapshot stays deleted and is purged")
  void collectedDataStaysDeletedAfterRebuild() throws SQLException {
    try (var original = new CatalogFixture(ORIGINAL_CONFIG);
        var fromChanges = new CatalogFixture(FENCED_CONFIG);
        var fromSnapshot = new CatalogFixture(FENCED_CONFIG)) {
      for (var origin : ORIGINS) {
        original.call(
            SAVE_ORIGIN_ROW,
            new SaveOriginRow(
                origin,
                OriginKind.LOCAL,
                "/" + origin,
                OriginLifecycle.NEW,
                INCARNATION,
                null,
                false));
      }
      original.createBucket("photos");
      var session = original.openSession();
      var compactionSession = original.openSession();
      var segments = new ArrayList<Segment>();
      for (int i = 0; i < 12; i++) {
        var segment = packed(original, session, i);
        segments.add(segment);
        original.call(
            COMMIT_OBJECT,
            CatalogFixture.commitRequest(
                session, "photos", "k" + i, WritePrecondition.NONE, List.of(segment)));
        original.put(session, "photos", "file" + i);
      }
      for (int i = 0; i < 4; i++) {
        delete(original, "k" + i);
        delete(original, "file" + i);
      }
      original.call(CLOSE_SESSION, new CloseSession(session));
      collect(original, ORIGINS);
      compact(original, segments.get(10), compactionSession, 0);
      delete(original, "k4");
      delete(original, "file4");
      collect(original, List.of("o0"));
      var snapshot = CatalogSnapshots.take(original);
      collect(original, ORIGINS);
      delete(original, "k5");
      delete(original, "file5");
      compact(original, segments.get(11), compactionSession, 1);
      collect(original, ORIGINS);
      assertThat(original.sql("SELECT count(*) FROM segment")).isEqualTo(12);
      assertThat(original.sql("SELECT count(*) FROM garbage_shard")).isZero();

      var changes = original.call(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes();
      fromChanges.call(BEGIN_REBUILD, new BeginRebuild(true));
      fromChanges.call(REPLAY_CHANGES, new ReplayChanges(changes, false));
      fromSnapshot.call(BEGIN_REBUILD, new BeginRebuild(true));
      fromSnapshot.call(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
      fromSnapshot.call(
          REPLAY_CHANGES,
          new ReplayChanges(
              changes.stream().filter(c -> c.seq() > snapshot.seq()).toList(), false));
      var deletedIds = segments.subList(0, 6).stream().map(Segment::writeId).toList();
      for (var rebuilt : List.of(fromChanges, fromSnapshot)) {
        // Their shards may still exist in packs.
        assertThat(rebuilt.call(FIND_UNKNOWN_WRITES, new FindUnknownWrites(deletedIds)).writeIds())
            .isEmpty();
        rebuilt.call(FINISH_REBUILD, new FinishRebuild());
        assertThat(liveLocations(rebuilt)).isEqualTo(liveLocations(original));
        unfence(rebuilt);
        // Origins also confirm the deletion of files that no longer exist.
        collect(rebuilt, ORIGINS);
        for (var table : List.of("segment", "version", "location", "garbage_shard")) {
          assertThat(rebuilt.sql("SELECT count(*) FROM " + table))
              .as(table)
              .isEqualTo(original.sql("SELECT count(*) FROM " + table));
        }
        assertThat(liveLocations(rebuilt)).isEqualTo(liveLocations(original));
      }
    }
  }

  private static void unfence(CatalogFixture catalog) {
    catalog.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
    catalog.bus.handle(JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(1)));
  }

  private static VerifyStats verifyStats(CatalogFixture catalog, String origin) {
    return catalog.call(GET_VERIFY_STATS, new GetVerifyStats(origin));
  }

  private static void recordSamples(CatalogFixture catalog, String origin, int count, int damaged) {
    catalog.call(
        RECORD_VERIFY_STATS,
        new RecordVerifyStats(Collections.nCopies(count, new VerifySample(origin, 1, damaged))));
  }

  @Test
  @DisplayName("G1: safe mode survives a rebuild, and later scans count towards leaving it")
  void safeModeSurvivesRebuild() {
    try (var original = new CatalogFixture(ORIGINAL_CONFIG);
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      recordSamples(original, "o0", 1_500, 1);
      original.call(SET_SAFE_MODE, new SetSafeMode("o0", "too much is bad"));
      var snapshot = CatalogSnapshots.take(original);

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());
      unfence(rebuilt);
      assertThat(verifyStats(rebuilt, "o0").safeModeReason()).isEqualTo("too much is bad");
      assertThat(verifyStats(rebuilt, "o0").samplesSinceSafeMode()).isZero();
      recordSamples(rebuilt, "o0", 1_000, 0);
      assertThat(verifyStats(rebuilt, "o0").samplesSinceSafeMode()).isEqualTo(1_000);
    }
  }

  @Test
  @DisplayName("G1: a rebuild does not restore the safe mode of a replaced disk")
  void safeModeOfReplacedDiskIsNotRestored() {
    try (var original = new CatalogFixture(ORIGINAL_CONFIG);
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.call(
          SAVE_ORIGIN_ROW,
          new SaveOriginRow(
              "o0", OriginKind.LOCAL, "/o0", OriginLifecycle.NEW, INCARNATION, null, false));
      original.call(SET_SAFE_MODE, new SetSafeMode("o0", "too much is bad"));
      var snapshot = CatalogSnapshots.take(original);
      var next = "b".repeat(16);
      original.call(
          SAVE_ORIGIN_ROW,
          new SaveOriginRow(
              "o0", OriginKind.LOCAL, "/o0", OriginLifecycle.NEW, next, INCARNATION, false));
      assertThat(verifyStats(original, "o0").safeModeReason()).isNull();

      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
      var changes =
          original.call(READ_CHANGES, new ReadChanges(snapshot.seq(), 10, 1 << 20)).changes();
      rebuilt.call(REPLAY_CHANGES, new ReplayChanges(changes, false));
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());
      unfence(rebuilt);
      assertThat(verifyStats(rebuilt, "o0").safeModeReason()).isNull();
    }
  }

  @Test
  @DisplayName("G1: a snapshot that predates some columns can be loaded")
  void loadsSnapshotWithMissingColumns() {
    try (var original = new CatalogFixture(ORIGINAL_CONFIG);
        var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      original.createBucket("photos");
      original.put(original.openSession(), "photos", "a");
      var snapshot = CatalogSnapshots.take(original);
      var older =
          snapshot.rows().stream()
              .map(row -> {
                var json = new JsonObject(row.rowJson());
                List.of("retired", "restriped", "packed").forEach(json::remove);
                return new SnapshotRow(row.table(), json.encode());
              })
              .toList();
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(LOAD_SNAPSHOT, new LoadSnapshot(older, snapshot.seq()));
      assertThat(rebuilt.sql("SELECT count(*) FROM segment WHERE live AND NOT retired")).isOne();
    }
  }

  @Test
  void snapshotWithUnknownColumnOrTableIsRejected() {
    try (var house = new CatalogFixture(FENCED_CONFIG)) {
      house.call(BEGIN_REBUILD, new BeginRebuild(true));
      var document = JsonObject.of("bucket", "b", "kind", "acl", "content", "", "added_later", 1);
      var column =
          new LoadSnapshot(List.of(new SnapshotRow("bucket_document", document.encode())), 1L);
      var table = new LoadSnapshot(List.of(new SnapshotRow("future_table", "{}")), 1L);

      assertThat(house.expectFailure(LOAD_SNAPSHOT, column).text())
          .contains("bucket_document", "added_later");
      assertThat(house.expectFailure(LOAD_SNAPSHOT, table).text()).contains("future_table");
      assertThat(house.sql("SELECT count(*) FROM bucket_document")).isZero();
      assertThat(house.sql("SELECT seq FROM change_sequence")).isZero();
    }
  }

  @Test
  void rebuildFromEmptyClearsOutagesButKeepsSafeMode() {
    try (var rebuilt = new CatalogFixture(FENCED_CONFIG)) {
      unfence(rebuilt);
      recordSamples(rebuilt, "o0", 1_500, 1);
      rebuilt.call(SET_SAFE_MODE, new SetSafeMode("o0", "too much is bad"));
      rebuilt.call(MARK_LOST, new MarkLost("o1", true, Instant.EPOCH));

      rebuilt.call(SET_FENCE, new SetFence(FenceCode.FORKED, "histories differ", null));
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(FINISH_REBUILD, new FinishRebuild());
      unfence(rebuilt);
      assertThat(rebuilt.call(LIST_OUTAGES, new ListOutages()).outages()).isEmpty();
      assertThat(verifyStats(rebuilt, "o0").safeModeReason()).isEqualTo("too much is bad");
      recordSamples(rebuilt, "o0", 10, 0);
      assertThat(verifyStats(rebuilt, "o0").samplesSinceSafeMode()).isEqualTo(10);
    }
  }
}
