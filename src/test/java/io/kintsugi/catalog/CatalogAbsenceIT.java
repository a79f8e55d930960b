package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CHANGE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogHealContract.SETTLE_HEAL;
import static io.kintsugi.contract.catalog.CatalogOutageContract.DECLARE_LOST;
import static io.kintsugi.contract.catalog.CatalogOutageContract.FIND_NEEDED;
import static io.kintsugi.contract.catalog.CatalogOutageContract.LIST_ABSENCES;
import static io.kintsugi.contract.catalog.CatalogOutageContract.NOTE_ABSENCES;
import static io.kintsugi.contract.catalog.CatalogOutageContract.OPEN_REBUILDS;
import static io.kintsugi.contract.catalog.CatalogOutageContract.OPEN_TRIMS;
import static io.kintsugi.contract.catalog.CatalogOutageContract.TRIM_SHARDS;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.OPEN_RELAYS;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.SWAP_SEGMENT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.ChangeBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absence;
import io.kintsugi.contract.catalog.CatalogOutageContract.DeclareLost;
import io.kintsugi.contract.catalog.CatalogOutageContract.FindNeeded;
import io.kintsugi.contract.catalog.CatalogOutageContract.ListAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.NoteAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.OpenRebuilds;
import io.kintsugi.contract.catalog.CatalogOutageContract.OpenTrims;
import io.kintsugi.contract.catalog.CatalogOutageContract.RebuildsOpened;
import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.catalog.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.catalog.CatalogRestripeContract.OpenRelays;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests backfilling, trimming and restriping after origin outages.
class CatalogAbsenceIT {
  private static final Instant SINCE = Instant.parse("2026-01-01T00:00:00Z");
  private static final long LEASE_MILLIS = 3_600_000;

  private static final int LANES = 8;

  private static House house;
  private static String session;
  private static int buckets;
  private String bucket = "";

  @BeforeAll
  static void open() {
    house = new House(new JsonObject().put("leaseMillis", LEASE_MILLIS));
    session = house.session();
    for (int i = 0; i < 8; i++) {
      house.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, House.ORIGIN_INCARNATION));
    }
  }

  @AfterAll
  static void close() {
    house.close();
  }

  @BeforeEach
  void empty() {
    house.sql("DELETE FROM heal_damage");
    house.sql("DELETE FROM heal_task");
    house.sql("DELETE FROM origin_absence");
    house.sql("UPDATE segment SET live = false");
    bucket = "absence-" + ++buckets;
    house.bucket(bucket);
  }

  private Segment put(String key) {
    house.put(session, bucket, key);
    return segment(key);
  }

  private Segment segment(String key) {
    return house.ask(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  private static void absent(String... origins) {
    house.ask(
        NOTE_ABSENCES,
        new NoteAbsences(
            List.of(origins).stream().map(id -> new Absence(id, SINCE, false, true)).toList(),
            List.of()));
  }

  /// Returns writable origins, each in its own failure domain.
  private static List<Spot> spots(int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> new Spot("o" + i, "d" + i, true)).toList();
  }

  private static RebuildsOpened rebuild(List<String> absent, int count, List<Spot> spots) {
    return house.ask(OPEN_REBUILDS, new OpenRebuilds(absent, count, spots, null, 1_000));
  }

  private static HealTask claim() {
    return house.ask(CLAIM_HEALS, new ClaimHeals("me", 10, 60_000, false, null)).tasks().getFirst();
  }

  private static ShardLocation fresh(int index, String origin) {
    return new ShardLocation(index, house.id(session), origin, House.ORIGIN_INCARNATION, true);
  }

  private static MoveShards add(HealTask task, ShardLocation... copies) {
    return new MoveShards(
        session,
        task.taskId(),
        task.attempt(),
        task.segment().writeId(),
        List.of(copies).stream().map(copy -> new Move(null, copy)).toList());
  }

  private static void settle(HealTask task) {
    house.ask(
        SETTLE_HEAL,
        new SettleHeal(task.taskId(), task.attempt(), "me", "healed", null, null, 0, false));
  }

  @Test
  void whatLacksAShardAndHasADomainFreeIsOpenedOnce() {
    put("k");
    absent("o1");
    var opened = rebuild(List.of("o1"), 1, spots(2, 8));
    assertThat(opened).isEqualTo(new RebuildsOpened(1, 0, 0, null));
    assertThat(house.sql("SELECT redundancy FROM heal_task")).isZero();
    var task = claim();
    assertThat(task.cause()).isEqualTo("absent");
    assertThat(task.known()).extracting(Damage::evidence).containsExactly(ShardStatus.ABSENT);
    var copy = fresh(1, "o5");
    assertThat(house.ask(MOVE_SHARDS, add(task, copy)).movedIndexes()).containsExactly(1);
    assertThat(house.ask(MOVE_SHARDS, add(task, copy)).movedIndexes())
        .as("retry")
        .containsExactly(1);
    assertThat(segment("k").locations()).hasSize(4).contains(copy);
    settle(task);
    assertThat(rebuild(List.of("o1"), 1, spots(2, 8)).opened()).isZero();
    assertThat(house.ask(FIND_NEEDED, new FindNeeded(List.of("o1", "o2"))).originIds())
        .containsExactly("o2");
  }

  @Test
  @DisplayName("T9: successive origin failures do not count as simultaneous")
  void whatWasRebuiltIsMissedWhereItsCopyWas() {
    put("k");
    absent("o1");
    rebuild(List.of("o1"), 1, spots(2, 8));
    var task = claim();
    house.ask(MOVE_SHARDS, add(task, fresh(1, "o5")));
    settle(task);
    var later = new Absence("o5", SINCE.plusSeconds(9), false, true);
    house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(later), List.of()));
    var both = List.of("o1", "o5");
    assertThat(house.ask(FIND_NEEDED, new FindNeeded(both)).originIds()).containsExactly("o5");
    assertThat(rebuild(both, 1, spots(6, 8)).opened()).isEqualTo(1);
  }

  @Test
  void withoutAFreeDomainOrWithTooManyAbsentNothingIsOpened() {
    put("k");
    absent("o1");
    var twins =
        List.of(
            new Spot("o0", "d0", true),
            new Spot("o2", "d2", true),
            new Spot("o6", "d2", true),
            new Spot("o7", "d7", false));
    assertThat(rebuild(List.of("o1"), 1, twins)).isEqualTo(new RebuildsOpened(0, 1, 0, null));
    assertThat(rebuild(List.of("o1", "o4"), 2, spots(0, 8)))
        .as("only one parity shard")
        .isEqualTo(new RebuildsOpened(0, 0, 1, null));
    assertThat(house.sql("SELECT count(*) FROM heal_task")).isZero();
  }

  @Test
  @DisplayName("A failure domain that has only duplicate shards can receive a missing shard")
  void whatIsThereTwiceKeepsNoDomainTaken() {
    put("k");
    absent("o1");
    rebuild(List.of("o1"), 1, spots(2, 8));
    var task = claim();
    house.ask(MOVE_SHARDS, add(task, fresh(1, "o5")));
    settle(task);
    house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(), List.of("o1")));
    absent("o2");
    var here =
        List.of(new Spot("o0", "d0", true), new Spot("o1", "d1", true), new Spot("o5", "d5", true));
    assertThat(rebuild(List.of("o2"), 1, here)).isEqualTo(new RebuildsOpened(1, 0, 0, null));
  }

  @Test
  void aCopyIsAddedOnlyBesideWhatCannotBeCountedOn() {
    put("k");
    absent("o1");
    rebuild(List.of("o1"), 1, spots(2, 8));
    var task = claim();
    assertThat(house.ask(MOVE_SHARDS, add(task, fresh(2, "o5"))).movedIndexes())
        .as("shard 2 is still available")
        .isEmpty();
    house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(), List.of("o1")));
    assertThat(house.ask(MOVE_SHARDS, add(task, fresh(1, "o5"))).movedIndexes())
        .as("the origin has recovered")
        .isEmpty();
    absent("o1");
    var first = house.bus.request(MOVE_SHARDS, add(task, fresh(1, "o5")));
    var second = house.bus.request(MOVE_SHARDS, add(task, fresh(1, "o6")));
    int added =
        House.await(first).movedIndexes().size() + House.await(second).movedIndexes().size();
    assertThat(added).as("copies added by two concurrent requests").isEqualTo(1);
    assertThat(segment("k").locations()).hasSize(4);
  }

  @Test
  void aCopyIsDroppedOnlyForOneThatCanBeCountedOn() {
    var original = put("k").locations().get(1);
    absent("o1");
    rebuild(List.of("o1"), 1, spots(2, 8));
    var task = claim();
    var added = fresh(1, "o5");
    house.ask(MOVE_SHARDS, add(task, added));
    settle(task);
    house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(), List.of("o1")));
    assertThat(house.ask(OPEN_TRIMS, new OpenTrims(null, 1_000)).opened()).isEqualTo(1);
    assertThat(house.ask(OPEN_TRIMS, new OpenTrims(null, 1_000)).opened()).isZero();
    var trim = claim();
    assertThat(trim.cause()).isEqualTo("surplus");
    absent("o1");
    assertThat(trim(trim, added, original)).as("the kept copy's origin is out").isEmpty();
    house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(), List.of("o1")));
    assertThat(trim(trim, added, fresh(1, "o4"))).as("the kept copy is unknown").isEmpty();
    damaged(trim, original);
    assertThat(trim(trim, added, original)).as("the kept copy is damaged").isEmpty();
    house.sql("DELETE FROM heal_damage");
    assertThat(trim(trim, added, original)).containsExactly(added.attemptId());
    assertThat(trim(trim, original, original)).as("itself").isEmpty();
    assertThat(segment("k").locations()).hasSize(3).contains(original);
    assertThat(house.sql("SELECT count(*) FROM change WHERE kind = 'shards-trimmed'")).isPositive();
  }

  @Test
  void damageOfOneCopyIsNotForgottenForThatOfTheOther() {
    var original = put("k").locations().get(1);
    absent("o1");
    rebuild(List.of("o1"), 1, spots(2, 8));
    var task = claim();
    var added = fresh(1, "o5");
    house.ask(MOVE_SHARDS, add(task, added));
    settle(task);
    house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(), List.of("o1")));
    house.ask(OPEN_TRIMS, new OpenTrims(null, 1_000));
    var trim = claim();
    damaged(trim, original);
    damaged(trim, added);
    damaged(trim, original);
    assertThat(trim(trim, added, original)).as("the kept copy is damaged").isEmpty();
    assertThat(trim(trim, original, added)).as("the other copy is damaged too").isEmpty();
    assertThat(
            house.sql(
                "SELECT count(*) FROM lost_shard WHERE shard_index = 1"
                    + " AND replace(write_id::text, '-', '') = '"
                    + trim.segment().writeId()
                    + "'"))
        .isEqualTo(1);
    assertThat(house.sql("SELECT redundancy FROM heal_task WHERE state = 'open'")).isZero();
    settle(trim);
    assertThat(claim().known())
        .extracting(Damage::attemptId)
        .containsExactlyInAnyOrder(original.attemptId(), added.attemptId());
  }

  private static void damaged(HealTask task, ShardLocation copy) {
    var damage =
        new Damage(
            task.segment().writeId(),
            copy.index(),
            copy.attemptId(),
            copy.originId(),
            ShardStatus.CORRUPT,
            false,
            "");
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", null, null));
  }

  private static List<String> trim(HealTask task, ShardLocation drop, ShardLocation keep) {
    var request =
        new TrimShards(
            session,
            task.taskId(),
            task.attempt(),
            task.segment().writeId(),
            List.of(new Trim(1, drop.attemptId(), keep.attemptId())));
    return house.ask(TRIM_SHARDS, request).attemptIds();
  }

  @Test
  void whatWasDeclaredLastsUntilItIsTakenBackOrTheOriginIsBack() {
    house.ask(DECLARE_LOST, new DeclareLost("o3", true, SINCE));
    absent("o3");
    assertThat(house.ask(LIST_ABSENCES, new ListAbsences()).absences())
        .containsExactly(new Absence("o3", SINCE, true, true));
    house.ask(DECLARE_LOST, new DeclareLost("o3", false, SINCE.plusSeconds(9)));
    assertThat(house.ask(LIST_ABSENCES, new ListAbsences()).absences())
        .containsExactly(new Absence("o3", SINCE, false, true));
    assertThat(house.ask(NOTE_ABSENCES, new NoteAbsences(List.of(), List.of("o3"))).absences())
        .isEmpty();
  }

  private Segment narrow(String key) {
    house.ask(
        CHANGE_BUCKET, new ChangeBucket(bucket, new ErasureLayout(4, 1), null, null, null, null));
    var segment = house.segment(session, 0, 0, 200_000, new ErasureLayout(2, 1));
    house.ask(
        COMMIT_OBJECT,
        House.commitment(session, bucket, key, WritePrecondition.NONE, List.of(segment)));
    return segment(key);
  }

  @Test
  void aNarrowSegmentIsSwappedForAWideOneOfTheSameObject() {
    var old = narrow("k");
    put("small");
    assertThat(house.ask(OPEN_RELAYS, new OpenRelays(4, null, 1_000)).opened()).isZero();
    assertThat(house.ask(OPEN_RELAYS, new OpenRelays(5, null, 1_000)).opened()).isEqualTo(1);
    var task = claim();
    assertThat(task.cause()).isEqualTo("relay");
    var wide = house.segment(session, 0, 0, 200_000, new ErasureLayout(4, 1));
    var swap = new SwapSegment(session, task.taskId(), task.attempt(), old.writeId(), wide);
    assertThat(house.ask(SWAP_SEGMENT, swap).swapped()).isTrue();
    assertThat(house.ask(SWAP_SEGMENT, swap).swapped()).as("retry").isTrue();
    settle(task);
    var entry = house.ask(FIND_OBJECT, new FindObject(bucket, "k", null));
    assertThat(entry.versionId()).isEqualTo(old.writeId());
    assertThat(entry.segments()).containsExactly(wide);
    house.put(session, bucket, "k");
    assertThat(house.sql("SELECT count(*) FROM segment WHERE live AND k = 4")).isZero();
  }

  @Test
  void aSwapOfWhatHasDiedOrIsNotClaimedChangesNothing() {
    var old = narrow("k");
    house.ask(OPEN_RELAYS, new OpenRelays(5, null, 1_000));
    var task = claim();
    var wide = house.segment(session, 0, 0, 200_000, new ErasureLayout(4, 1));
    var stranger = new SwapSegment(session, task.taskId(), task.attempt() + 1, old.writeId(), wide);
    assertThat(house.refusal(SWAP_SEGMENT, stranger).detail("what")).isEqualTo("claim");
    house.put(session, bucket, "k");
    var late = new SwapSegment(session, task.taskId(), task.attempt(), old.writeId(), wide);
    assertThat(house.ask(SWAP_SEGMENT, late).swapped()).isFalse();
    assertThat(house.sql("SELECT count(*) FROM segment WHERE live AND k = 4")).isZero();
  }

  @Test
  void aSwapPointsIntoNoPackThatIsBeingCollected() {
    var old = narrow("k");
    house.ask(OPEN_RELAYS, new OpenRelays(5, null, 1_000));
    var task = claim();
    var pack = "packs/" + session + "-7";
    house.sql(
        "INSERT INTO unreferenced (origin_id, name, state) VALUES ('o0', '%s', 'condemned')"
            .formatted(pack));
    var wide = house.segment(session, 0, 0, 200_000, new ErasureLayout(4, 1));
    var places = new ArrayList<>(wide.locations());
    var first = places.getFirst();
    places.set(
        0,
        new ShardLocation(
            0,
            first.attemptId(),
            "o0",
            first.incarnation(),
            true,
            new PackLocation(pack, 0, wide.shardBytes())));
    var swap =
        new SwapSegment(
            session, task.taskId(), task.attempt(), old.writeId(), wide.withLocations(places));
    assertThat(house.refusal(SWAP_SEGMENT, swap).detail("what")).isEqualTo("session");
    assertThat(house.sql("SELECT count(*) FROM segment WHERE live AND k = 4")).isZero();
  }

  /// The delete waits for the old segment's lock, so its snapshot predates the new segment.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void whatIsPutInTheLastPlaceOfADyingVersionDiesWithIt(boolean delete) throws SQLException {
    var old = narrow("k");
    house.ask(OPEN_RELAYS, new OpenRelays(5, null, 1_000));
    var task = claim();
    var wide = house.segment(session, 0, 0, 200_000, new ErasureLayout(4, 1));
    var swap = new SwapSegment(session, task.taskId(), task.attempt(), old.writeId(), wide);
    try (var connection = house.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute(
          "SELECT 1 FROM segment WHERE write_id = '%s' FOR UPDATE".formatted(old.writeId()));
      var swapped = house.bus.request(SWAP_SEGMENT, swap);
      house.awaitWaiting(1);
      var change =
          delete
              ? house.bus.request(
                  DELETE_OBJECTS,
                  new DeleteObjects(
                      bucket, List.of(new DeleteKey("k", null, WritePrecondition.NONE))))
              : house.bus.request(
                  COMMIT_OBJECT, house.commitment(session, bucket, "k", WritePrecondition.NONE));
      house.awaitWaiting(2);
      connection.rollback();
      assertThat(House.await(swapped).swapped()).isTrue();
      House.await(change);
    }
    assertThat(
            house.sql(
                "SELECT count(*) FROM segment s JOIN version v ON v.version_id = s.owner_id"
                    + " WHERE s.live AND v.died_at IS NOT NULL"))
        .isZero();
    assertThat(house.sql("SELECT count(*) FROM heal_task WHERE state = 'open'")).isZero();
  }

  @Test
  @DisplayName("T13: an overwrite or delete takes effect in each of 1000 races with a heal")
  void overwritesAndDeletesRaceWithHeals() throws Exception {
    var random = new Random(13);
    int moved = 0;
    try (var lanes = Executors.newFixedThreadPool(LANES)) {
      for (int round = 0; round < 1_000 / LANES; round++) {
        var puts = new ArrayList<Callable<Damage>>();
        for (int lane = 0; lane < LANES; lane++) {
          var key = "k" + lane;
          puts.add(() -> missing(put(key)));
        }
        house.ask(REPORT_DAMAGE, new ReportDamage(all(lanes, puts), "scan", null, null));
        var claim = new ClaimHeals("me", LANES, 60_000, false, null);
        var races = new ArrayList<Callable<Integer>>();
        for (var task : house.ask(CLAIM_HEALS, claim).tasks()) {
          boolean delete = random.nextBoolean();
          boolean healFirst = random.nextBoolean();
          races.add(() -> race(task, delete, healFirst));
        }
        assertThat(races).hasSize(LANES);
        moved += all(lanes, races).stream().mapToInt(Integer::intValue).sum();
      }
    }
    assertThat(moved).as("both orderings occurred").isBetween(1, 999);
    assertThat(house.sql("SELECT count(*) FROM heal_task WHERE state = 'open'")).isZero();
  }

  private static <T> List<T> all(ExecutorService lanes, List<Callable<T>> works) throws Exception {
    var done = new ArrayList<T>();
    for (var work : lanes.invokeAll(works)) {
      done.add(work.get());
    }
    return done;
  }

  private static Damage missing(Segment segment) {
    var lost = segment.locations().get(1);
    return new Damage(
        segment.writeId(), 1, lost.attemptId(), lost.originId(), ShardStatus.MISSING, false, "");
  }

  /// Races a heal against an overwrite or delete and returns the number of shards it moved.
  private int race(HealTask task, boolean delete, boolean healFirst) {
    var key = task.key();
    var move =
        new MoveShards(
            session,
            task.taskId(),
            task.attempt(),
            task.segment().writeId(),
            List.of(new Move(task.known().getFirst().attemptId(), fresh(1, "o5"))));
    var heal = healFirst ? house.bus.request(MOVE_SHARDS, move) : null;
    var next = house.commitment(session, bucket, key, WritePrecondition.NONE);
    var change =
        delete
            ? house.bus.request(
                DELETE_OBJECTS,
                new DeleteObjects(
                    bucket, List.of(new DeleteKey(key, null, WritePrecondition.NONE))))
            : house.bus.request(COMMIT_OBJECT, next);
    int moved = moved(heal == null ? house.bus.request(MOVE_SHARDS, move) : heal);
    House.await(change);
    if (delete) {
      assertThat(house.refusal(FIND_OBJECT, new FindObject(bucket, key, null)).code())
          .isEqualTo(FailureCode.NOT_FOUND);
    } else {
      assertThat(segment(key)).isEqualTo(next.segments().getFirst());
    }
    return moved;
  }

  /// A heal of a deleted segment either moves nothing or has lost its claim.
  private static int moved(Future<ShardsMoved> heal) {
    try {
      return House.await(heal).movedIndexes().size();
    } catch (KintsugiException lost) {
      assertThat(lost.code()).isEqualTo(FailureCode.CONFLICT);
      return 0;
    }
  }

  @Test
  @DisplayName("T15: 200,000 damaged segments are claimed lowest redundancy first, across restarts")
  void aFloodIsOrderedAndNothingIsDropped() {
    house.sql(
        "INSERT INTO segment (write_id, owner_id, leaf, ordinal, at_offset, size_bytes, k, m,"
            + " footer_bytes, footer_sha256, shard_sha256, shard_bytes, created)"
            + " SELECT i, v, 0, 0, 0, 100, 1, 2, 1, '', '', 1, now() FROM (SELECT"
            + " ('00000000-0000-00ff-0000-' || lpad(to_hex(n), 12, '0'))::uuid AS i, version_id AS v"
            + " FROM generate_series(1, 200000) n, (SELECT version_id FROM version LIMIT 1) x) y");
    house.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)"
            + " SELECT write_id, 'scan', 1, 'Background', abs(hashtext(write_id::text)) % 3"
            + " FROM segment WHERE write_id::text LIKE '00000000-0000-00ff-%'");
    house.sql(
        "INSERT INTO location SELECT write_id, 0, write_id, 'o0', 'x', null, 0, 1, 'landed'"
            + " FROM segment WHERE write_id::text LIKE '00000000-0000-00ff-%'");
    house.sql("ANALYZE");
    long endangered = house.sql("SELECT count(*) FROM heal_task WHERE redundancy = 0");
    for (int life = 0; life < 5; life++) {
      var claimed =
          house.ask(CLAIM_HEALS, new ClaimHeals("life-" + life, 100, 60_000, false, null)).tasks();
      assertThat(claimed).hasSize(100);
      assertThat(
              house.sql(
                  "SELECT count(*) FROM heal_task WHERE owner = 'life-%d' AND redundancy = 0"
                      .formatted(life)))
          .isEqualTo(100);
      house.sql("UPDATE heal_task SET owner = NULL, lease_until = NULL WHERE owner IS NOT NULL");
    }
    for (int i = 0; i < 20; i++) {
      house.ask(CLAIM_HEALS, new ClaimHeals("last", 100, 60_000, false, List.of()));
      house.sql("UPDATE heal_task SET state = 'done' WHERE owner = 'last'");
    }
    assertThat(house.sql("SELECT count(*) FROM heal_task WHERE state = 'open'"))
        .isEqualTo(200_000 - 2_000);
    assertThat(house.sql("SELECT count(*) FROM heal_task WHERE state = 'open' AND redundancy = 0"))
        .isEqualTo(endangered - 2_000);
    house.sql("DELETE FROM heal_damage");
    house.sql("DELETE FROM heal_task");
    house.sql("DELETE FROM location WHERE write_id::text LIKE '00000000-0000-00ff-%'");
    house.sql("DELETE FROM segment WHERE write_id::text LIKE '00000000-0000-00ff-%'");
  }
}
