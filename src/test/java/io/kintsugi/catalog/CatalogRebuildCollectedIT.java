package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.CONFIRM_GONE;
import static io.kintsugi.contract.catalog.CatalogGcContract.HOLD_COLLECTION;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_REMNANTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_VERDICTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.MOVE_RECORDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.NOTE_VERDICTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogGcContract.SET_BRAKE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FIND_UNKNOWN;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.LOAD_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.MAKE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_GUARD;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogOutageContract.DECLARE_LOST;
import static io.kintsugi.contract.catalog.CatalogOutageContract.LIST_ABSENCES;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.JournalContract.Reached;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmGone;
import io.kintsugi.contract.catalog.CatalogGcContract.HoldCollection;
import io.kintsugi.contract.catalog.CatalogGcContract.ListRemnants;
import io.kintsugi.contract.catalog.CatalogGcContract.ListVerdicts;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.NoteVerdicts;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogGcContract.SetBrake;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdicts;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknown;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.MakeSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetGuard;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogOutageContract.DeclareLost;
import io.kintsugi.contract.catalog.CatalogOutageContract.ListAbsences;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.WritePrecondition;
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
class CatalogRebuildCollectedIT {
  private static final String LIFE = House.ORIGIN_INCARNATION;
  private static final List<String> ORIGINS = List.of("o0", "o1", "o2");
  private static final JsonObject LOST = new JsonObject().put("graceMillis", 3_600_000);
  private static final JsonObject HELD = LOST.copy().put("journal", true);
  private static final String PACK = "packs/" + "a".repeat(16) + "-";

  private record Snapshot(long seq, List<SnapshotRow> rows) {}

  private static Segment packed(House house, String session, int number) {
    var segment = house.segment(session, 0, 0, 100, new ErasureLayout(1, 2));
    var locations = new ArrayList<ShardLocation>();
    for (var at : segment.locations()) {
      var place = new PackLocation(PACK + 1, 1024L * number, 1000);
      locations.add(
          new ShardLocation(at.index(), at.attemptId(), at.originId(), LIFE, true, place));
    }
    return segment.withLocations(locations);
  }

  private static long epoch(House house) {
    return house.ask(HOLD_COLLECTION, new HoldCollection("me", false)).epoch();
  }

  private static void age(House house) {
    house.sql("UPDATE segment SET died = died - interval '2 hours' WHERE NOT live");
    house.sql("UPDATE remnant SET since = since - interval '2 hours'");
    house.sql("UPDATE version SET created = created - interval '2 hours' WHERE marker");
  }

  private static void collect(House house, List<String> origins) {
    age(house);
    house.ask(RETIRE_SEGMENTS, new RetireSegments(epoch(house), 1000));
    for (var origin : origins) {
      var due = house.ask(LIST_REMNANTS, new ListRemnants(epoch(house), origin, LIFE, 0, 1000));
      if (!due.remnants().isEmpty()) {
        house.ask(CONFIRM_GONE, new ConfirmGone(origin, LIFE, due.remnants(), 1));
      }
    }
  }

  private static void delete(House house, String key) {
    house.ask(
        DELETE_OBJECTS,
        new DeleteObjects("photos", List.of(new DeleteKey(key, null, WritePrecondition.NONE))));
  }

  private static Snapshot snapshot(House house) {
    long seq = house.ask(MAKE_SNAPSHOT, new MakeSnapshot()).seq();
    var rows = new ArrayList<SnapshotRow>();
    Long next = 0L;
    while (next != null) {
      var page = house.ask(READ_SNAPSHOT, new ReadSnapshot(next, 50, 1 << 20));
      rows.addAll(page.rows());
      next = page.nextAfter();
    }
    return new Snapshot(seq, rows);
  }

  private static void compact(House house, Segment segment, String copier, int number) {
    for (var at : segment.locations()) {
      house.ask(
          MOVE_RECORDS,
          new MoveRecords(
              epoch(house),
              copier,
              at.originId(),
              LIFE,
              PACK + 1,
              List.of(
                  new RecordMove(
                      segment.writeId(),
                      at.index(),
                      at.attemptId(),
                      house.id(copier),
                      new PackLocation(PACK + 2, 1024L * number, 1000)))));
    }
  }

  private static List<String> alive(House house) throws SQLException {
    var rows = new ArrayList<String>();
    try (var connection = house.connect();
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
  void whatWasCollectedIsNotAliveInARebuiltCatalog() throws SQLException {
    try (var lost = new House(LOST);
        var fromChanges = new House(HELD);
        var fromSnapshot = new House(HELD)) {
      for (var origin : ORIGINS) {
        lost.ask(
            SAVE_ORIGIN_ROW, new SaveOriginRow(origin, "local", "/" + origin, "new", LIFE, null));
      }
      lost.bucket("photos");
      var session = lost.session();
      var copier = lost.session();
      var kept = new ArrayList<Segment>();
      for (int i = 0; i < 12; i++) {
        var segment = packed(lost, session, i);
        kept.add(segment);
        lost.ask(
            COMMIT_OBJECT,
            House.commitment(session, "photos", "k" + i, WritePrecondition.NONE, List.of(segment)));
        lost.put(session, "photos", "file" + i);
      }
      for (int i = 0; i < 4; i++) {
        delete(lost, "k" + i);
        delete(lost, "file" + i);
      }
      lost.ask(CLOSE_SESSION, new CloseSession(session));
      collect(lost, ORIGINS);
      compact(lost, kept.get(10), copier, 0);
      delete(lost, "k4");
      delete(lost, "file4");
      collect(lost, List.of("o0"));
      var snapshot = snapshot(lost);
      collect(lost, ORIGINS);
      delete(lost, "k5");
      delete(lost, "file5");
      compact(lost, kept.get(11), copier, 1);
      collect(lost, ORIGINS);
      assertThat(lost.sql("SELECT count(*) FROM segment")).isEqualTo(12);
      assertThat(lost.sql("SELECT count(*) FROM remnant")).isZero();

      var changes = lost.ask(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes();
      fromChanges.ask(BEGIN_REBUILD, new BeginRebuild(true));
      fromChanges.ask(REPLAY_CHANGES, new ReplayChanges(changes, false));
      fromSnapshot.ask(BEGIN_REBUILD, new BeginRebuild(true));
      fromSnapshot.ask(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
      fromSnapshot.ask(
          REPLAY_CHANGES,
          new ReplayChanges(
              changes.stream().filter(c -> c.seq() > snapshot.seq()).toList(), false));
      var gone = kept.subList(0, 6).stream().map(Segment::writeId).toList();
      for (var found : List.of(fromChanges, fromSnapshot)) {
        // Their shards may still exist in packs.
        assertThat(found.ask(FIND_UNKNOWN, new FindUnknown(gone)).writeIds()).isEmpty();
        found.ask(FINISH_REBUILD, new FinishRebuild());
        assertThat(alive(found)).isEqualTo(alive(lost));
        free(found);
        // Origins also confirm the deletion of files that no longer exist.
        collect(found, ORIGINS);
        for (var table : List.of("segment", "version", "location", "remnant")) {
          assertThat(found.sql("SELECT count(*) FROM " + table))
              .as(table)
              .isEqualTo(lost.sql("SELECT count(*) FROM " + table));
        }
        assertThat(alive(found)).isEqualTo(alive(lost));
      }
    }
  }

  private static void free(House house) {
    house.ask(SET_GUARD, new SetGuard("free", null, null));
    house.bus.handle(JournalContract.REACH, _ -> Future.succeededFuture(new Reached(1)));
  }

  private static Verdicts verdicts(House house, String origin) {
    return house.ask(LIST_VERDICTS, new ListVerdicts(origin));
  }

  private static void note(House house, String origin, int count, int bad) {
    house.ask(
        NOTE_VERDICTS, new NoteVerdicts(Collections.nCopies(count, new Verdict(origin, 1, bad))));
  }

  @Test
  @DisplayName("G1: safe mode survives a rebuild, and later scans count towards leaving it")
  void aBrakeOutlastsTheCatalogAndCanBeLetGo() {
    try (var lost = new House(LOST);
        var found = new House(HELD)) {
      note(lost, "o0", 1_500, 1);
      lost.ask(SET_BRAKE, new SetBrake("o0", "too much is bad"));
      var snapshot = snapshot(lost);

      found.ask(BEGIN_REBUILD, new BeginRebuild(true));
      found.ask(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
      found.ask(FINISH_REBUILD, new FinishRebuild());
      free(found);
      assertThat(verdicts(found, "o0").braked()).isEqualTo("too much is bad");
      assertThat(verdicts(found, "o0").sinceBraked()).isZero();
      note(found, "o0", 1_000, 0);
      assertThat(verdicts(found, "o0").sinceBraked()).isEqualTo(1_000);
    }
  }

  @Test
  @DisplayName("G1: a rebuild does not restore the safe mode of a replaced disk")
  void aBrakeGoesWithItsDisk() {
    try (var lost = new House(LOST);
        var found = new House(HELD)) {
      lost.ask(SAVE_ORIGIN_ROW, new SaveOriginRow("o0", "local", "/o0", "new", LIFE, null));
      lost.ask(SET_BRAKE, new SetBrake("o0", "too much is bad"));
      var snapshot = snapshot(lost);
      var next = "b".repeat(16);
      lost.ask(SAVE_ORIGIN_ROW, new SaveOriginRow("o0", "local", "/o0", "new", next, LIFE));
      assertThat(verdicts(lost, "o0").braked()).isNull();

      found.ask(BEGIN_REBUILD, new BeginRebuild(true));
      found.ask(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
      var changes = lost.ask(READ_CHANGES, new ReadChanges(snapshot.seq(), 10, 1 << 20)).changes();
      found.ask(REPLAY_CHANGES, new ReplayChanges(changes, false));
      found.ask(FINISH_REBUILD, new FinishRebuild());
      free(found);
      assertThat(verdicts(found, "o0").braked()).isNull();
    }
  }

  @Test
  @DisplayName("G1: a snapshot that predates some columns can be loaded")
  void anOlderSnapshotIsLoaded() {
    try (var lost = new House(LOST);
        var found = new House(HELD)) {
      lost.bucket("photos");
      lost.put(lost.session(), "photos", "a");
      var snapshot = snapshot(lost);
      var older =
          snapshot.rows().stream()
              .map(row -> {
                var json = new JsonObject(row.rowJson());
                List.of("retired", "relaid", "packed").forEach(json::remove);
                return new SnapshotRow(row.table(), json.encode());
              })
              .toList();
      found.ask(BEGIN_REBUILD, new BeginRebuild(true));
      found.ask(LOAD_SNAPSHOT, new LoadSnapshot(older, snapshot.seq()));
      assertThat(found.sql("SELECT count(*) FROM segment WHERE live AND NOT retired")).isOne();
    }
  }

  @Test
  void snapshotWithUnknownColumnOrTableIsRejected() {
    try (var house = new House(HELD)) {
      house.ask(BEGIN_REBUILD, new BeginRebuild(true));
      var policy = JsonObject.of("name", "scan", "json", "{}", "version", 1, "added_later", 1);
      var column = new LoadSnapshot(List.of(new SnapshotRow("policy", policy.encode())), 1L);
      var table = new LoadSnapshot(List.of(new SnapshotRow("future_table", "{}")), 1L);

      assertThat(house.refusal(LOAD_SNAPSHOT, column).text()).contains("policy", "added_later");
      assertThat(house.refusal(LOAD_SNAPSHOT, table).text()).contains("future_table");
      assertThat(house.sql("SELECT count(*) FROM policy")).isZero();
      assertThat(house.sql("SELECT seq FROM clock")).isZero();
    }
  }

  @Test
  void whoeverBeginsFromEmptyForgetsAbsencesButNoBrake() {
    try (var found = new House(HELD)) {
      free(found);
      note(found, "o0", 1_500, 1);
      found.ask(SET_BRAKE, new SetBrake("o0", "too much is bad"));
      found.ask(DECLARE_LOST, new DeclareLost("o1", true, Instant.EPOCH));

      found.ask(SET_GUARD, new SetGuard("forked", "histories differ", null));
      found.ask(BEGIN_REBUILD, new BeginRebuild(true));
      found.ask(FINISH_REBUILD, new FinishRebuild());
      free(found);
      assertThat(found.ask(LIST_ABSENCES, new ListAbsences()).absences()).isEmpty();
      assertThat(verdicts(found, "o0").braked()).isEqualTo("too much is bad");
      note(found, "o0", 10, 0);
      assertThat(verdicts(found, "o0").sinceBraked()).isEqualTo(10);
    }
  }
}
