package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CHANGE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogOutageContract.TRIM_SHARDS;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.COUNT_USAGE;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.DROP_ORIGIN;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.GET_FORCED_HEALTH;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.LIST_DEFINITIONS;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.LIST_DRAINS;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.OPEN_DEPARTED;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.OPEN_MOVES;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.SAVE_DEFINITION;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.SAVE_DRAIN;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.SAVE_FORCED_HEALTH;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.OPEN_RELAYS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.ChangeBucket;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.catalog.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.catalog.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.catalog.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ForcedWord;
import io.kintsugi.contract.catalog.CatalogRegistryContract.GetForcedHealth;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.OpenDeparted;
import io.kintsugi.contract.catalog.CatalogRegistryContract.OpenMoves;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.catalog.CatalogRestripeContract.OpenRelays;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.FailureCode;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests origin definitions, drains, replacement and removal (B1, C6).
class CatalogRegistryIT {
  private House house;
  private String session;

  @BeforeEach
  void open() {
    house = new House(new JsonObject().put("leaseMillis", 3_600_000L));
    session = house.session();
    for (int i = 0; i < 8; i++) {
      house.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, House.ORIGIN_INCARNATION));
    }
    house.bucket("b-1");
  }

  @AfterEach
  void close() {
    house.close();
  }

  private Segment put(String key) {
    house.put(session, "b-1", key);
    return house.ask(FIND_OBJECT, new FindObject("b-1", key, null)).segments().getFirst();
  }

  @Test
  void anOperatorsWordIsKeptUntilItIsTakenBackOrTheOriginGoes() {
    assertThat(house.ask(GET_FORCED_HEALTH, new GetForcedHealth("o1")).state()).isNull();
    var until = Instant.parse("2026-02-03T04:05:06.789Z");
    house.ask(SAVE_FORCED_HEALTH, new ForcedWord("o1", "healthy", until));
    var word = new ForcedWord("o1", "unhealthy", until.plusSeconds(1));
    house.ask(SAVE_FORCED_HEALTH, word);
    assertThat(house.ask(GET_FORCED_HEALTH, new GetForcedHealth("o1"))).isEqualTo(word);
    assertThat(house.ask(GET_FORCED_HEALTH, new GetForcedHealth("o2")).state()).isNull();
    house.ask(SAVE_FORCED_HEALTH, new ForcedWord("o1", null, null));
    assertThat(house.ask(GET_FORCED_HEALTH, new GetForcedHealth("o1")).state()).isNull();
    house.ask(SAVE_FORCED_HEALTH, word);
    house.ask(DROP_ORIGIN, new DropOrigin("o1", true));
    assertThat(house.ask(GET_FORCED_HEALTH, new GetForcedHealth("o1")).state()).isNull();
  }

  private static List<Spot> spots(int count) {
    return IntStream.range(0, count).mapToObj(i -> new Spot("o" + i, "o" + i, i > 0)).toList();
  }

  private long opened(int spots) {
    return house.ask(OPEN_MOVES, new OpenMoves("drain", List.of("o0"), spots(spots), 100)).opened();
  }

  @Test
  void aDefinitionIsReplacedByItsVersionAndItsSecretsStayOutOfTheJournal() {
    var first = OriginDefinition.of("nas", "sftp", Map.of("host", "h"));
    var saved = house.ask(SAVE_DEFINITION, new SaveDefinition(first, "w1.sealed", 0));
    assertThat(saved.version()).isEqualTo(1);
    assertThat(house.ask(SAVE_DEFINITION, new SaveDefinition(first, "w1.sealed", 0)).version())
        .isEqualTo(1);
    var other = OriginDefinition.of("nas", "sftp", Map.of("host", "other"));
    var odd = first.draft().domain("a\u0000").done();
    assertThat(house.refusal(SAVE_DEFINITION, new SaveDefinition(odd, null, 1)).code())
        .isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(house.refusal(SAVE_DEFINITION, new SaveDefinition(other, null, 0)).code())
        .isEqualTo(FailureCode.CONFLICT);
    var row = house.ask(LIST_DEFINITIONS, new ListDefinitions()).rows().getFirst();
    assertThat(row.wrappedSecrets()).isEqualTo("w1.sealed");
    assertThat(row.definition()).isEqualTo(first);
    assertThat(house.ask(SAVE_DEFINITION, new SaveDefinition(other, null, 1)).version())
        .isEqualTo(2);
    assertThat(
            house.ask(LIST_DEFINITIONS, new ListDefinitions()).rows().getFirst().wrappedSecrets())
        .isNull();
    var changes =
        house.ask(CatalogJournalContract.READ_CHANGES, new ReadChanges(0, 100, 1_000_000));
    assertThat(changes.changes()).anyMatch(change -> change.kind().equals("origin-defined"));
    assertThat(changes.toString()).doesNotContain("sealed");
  }

  @Test
  void aDrainOpensRowsCountsMovesAndEndsWithARemoval() {
    var segment = put("k");
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "running", null));
    var before = house.ask(LIST_DRAINS, new ListDrains(true)).drains().getFirst();
    assertThat(before.segmentsLeft()).isEqualTo(1);
    assertThat(before.bytesLeft()).isEqualTo(segment.shardBytes());
    assertThat(house.refusal(DROP_ORIGIN, new DropOrigin("o0", false)).detail("segments"))
        .isEqualTo("1");
    assertThat(opened(4)).isEqualTo(1);
    assertThat(opened(4)).isZero();
    var task =
        house.ask(CLAIM_HEALS, new ClaimHeals(session, 1, 60_000, false, null)).tasks().getFirst();
    assertThat(task.cause()).isEqualTo("drain");
    assertThat(task.known()).isEmpty();
    var old = segment.locations().getFirst();
    var copy = new ShardLocation(0, house.id(session), "o3", House.ORIGIN_INCARNATION, true);
    house.ask(
        MOVE_SHARDS,
        new MoveShards(
            session,
            task.taskId(),
            task.attempt(),
            segment.writeId(),
            List.of(new Move(old.attemptId(), copy))));
    var after = house.ask(LIST_DRAINS, new ListDrains(true)).drains().getFirst();
    assertThat(after.segmentsLeft()).isZero();
    assertThat(after.movedSegments()).isEqualTo(1);
    assertThat(after.movedBytes()).isEqualTo(segment.shardBytes());
    var usage = house.ask(COUNT_USAGE, new CountUsage()).origins();
    assertThat(usage).anyMatch(o -> o.originId().equals("o0") && o.usage().liveBytes() == 0);
    assertThat(usage).anyMatch(o -> o.originId().equals("o3") && o.usage().segments() == 1);
    assertThat(house.ask(DROP_ORIGIN, new DropOrigin("o0", false)).segments()).isZero();
    assertThat(house.ask(LIST_DRAINS, new ListDrains(true)).drains()).isEmpty();
    var again = OriginDefinition.of("o0", "local", Map.of("path", "/x"));
    assertThat(house.refusal(SAVE_DEFINITION, new SaveDefinition(again, null, 0)).text())
        .contains("removed");
  }

  @Test
  void whereNoDomainIsFreeItWaitsAndAPauseTakesRowsBack() {
    put("k");
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "running", null));
    var none = house.ask(OPEN_MOVES, new OpenMoves("drain", List.of("o0"), spots(3), 100));
    assertThat(none.opened()).isZero();
    assertThat(none.waiting()).isEqualTo(1);
    assertThat(opened(4)).isEqualTo(1);
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "paused", null));
    assertThat(house.ask(CLAIM_HEALS, new ClaimHeals(session, 9, 60_000, false, null)).tasks())
        .isEmpty();
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "running", null));
    assertThat(opened(4)).isEqualTo(1);
  }

  @Test
  @DisplayName("C6: a drain resumes from its cursor and revisits skipped segments")
  void aDrainGoesOnWhereItStopped() {
    for (int i = 0; i < 25; i++) {
      put("k" + i);
    }
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "running", null));
    var page = new OpenMoves("drain", List.of("o0"), spots(4), 10);
    var opened = new ArrayList<Long>();
    for (int i = 0; i < 5; i++) {
      opened.add(house.ask(OPEN_MOVES, page).opened());
      if (i == 1) {
        // Close the first three tasks without moving their shards.
        house.sql(
            "UPDATE heal_task SET state = 'done', outcome = 'gone', completed = now()"
                + " WHERE task_id IN (SELECT task_id FROM heal_task ORDER BY write_id LIMIT 3)");
      }
    }
    assertThat(opened).containsExactly(10L, 10L, 5L, 3L, 0L);
  }

  private List<Long> left() {
    var drains = house.ask(LIST_DRAINS, new ListDrains(true)).drains();
    return drains.stream().map(drain -> drain.segmentsLeft()).toList();
  }

  @Test
  @DisplayName("C6: a drain does not rely on copies that are draining or damaged")
  void theOnlyGoodCopyThatStaysIsNeeded() {
    var segment = put("k");
    var copy = new ShardLocation(0, house.id(session), "o3", House.ORIGIN_INCARNATION, true);
    house.sql(
        "INSERT INTO location (write_id, shard_index, attempt_id, origin_id, origin_incarnation,"
            + " length, state) SELECT write_id, 0, '%s', 'o3', origin_incarnation, length, state"
                .formatted(copy.attemptId())
            + " FROM location WHERE shard_index = 0");
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "running", null));
    assertThat(left()).as("another copy exists").containsExactly(0L);
    house.sql("INSERT INTO origin_absence (origin_id, since) VALUES ('o3', now())");
    assertThat(left()).as("the other copy's origin is down").containsExactly(1L);
    house.sql("DELETE FROM origin_absence");
    house.ask(SAVE_DRAIN, new SaveDrain("o3", "running", null));
    assertThat(left()).containsExactly(1L, 1L);
    house.ask(SAVE_DRAIN, new SaveDrain("o3", null, null));
    var damage =
        new Damage(segment.writeId(), 0, copy.attemptId(), "o3", ShardStatus.CORRUPT, false, "");
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", null, null));
    assertThat(left()).containsExactly(1L);
    assertThat(house.refusal(DROP_ORIGIN, new DropOrigin("o0", false)).detail("segments"))
        .isEqualTo("1");
  }

  private long drained(int copies) {
    var request = new OpenMoves("drain", List.of("o0"), spots(3), 100, copies);
    return house.ask(OPEN_MOVES, request).opened();
  }

  private Segment everywhere() {
    house.ask(CHANGE_BUCKET, new ChangeBucket("b-1", null, null, "Replicated", null, null));
    var segment = house.segment(session, 0, 0, 9_000, new ErasureLayout(1, 2));
    house.ask(
        COMMIT_OBJECT,
        House.commitment(session, "b-1", "all", WritePrecondition.NONE, List.of(segment)));
    return segment;
  }

  private List<String> giveUp(HealTask task, ShardLocation gone, ShardLocation kept, int copies) {
    var trim = new Trim(gone.index(), gone.attemptId(), kept.attemptId(), copies);
    var request =
        new TrimShards(
            session, task.taskId(), task.attempt(), task.segment().writeId(), List.of(trim));
    return house.ask(TRIM_SHARDS, request).attemptIds();
  }

  @Test
  @DisplayName("C6: a drain trims a replica only if enough replicas remain")
  void aCopyTooManyIsGivenUp() {
    put("k");
    var all = everywhere().locations();
    house.ask(SAVE_DRAIN, new SaveDrain("o0", "running", null));
    assertThat(opened(3)).as("the minimum replica count is unknown").isZero();
    assertThat(drained(3)).as("only two other replicas exist").isZero();
    assertThat(drained(2)).as("the erasure-coded segment still waits").isEqualTo(1);
    var task =
        house.ask(CLAIM_HEALS, new ClaimHeals(session, 1, 60_000, false, null)).tasks().getFirst();
    assertThat(task.key()).isEqualTo("all");
    assertThat(task.strategy()).isEqualTo("Replicated");
    assertThat(giveUp(task, all.get(0), all.get(1), 3)).as("too few replicas would remain").isEmpty();
    house.sql("INSERT INTO origin_absence (origin_id, since) VALUES ('o2', now())");
    assertThat(giveUp(task, all.get(0), all.get(1), 2)).as("one remaining replica is down").isEmpty();
    house.sql("DELETE FROM origin_absence");
    assertThat(giveUp(task, all.get(0), all.get(1), 2)).containsExactly(all.get(0).attemptId());
    assertThat(giveUp(task, all.get(1), all.get(2), 2)).as("the minimum has been reached").isEmpty();
    var left = house.ask(LIST_DRAINS, new ListDrains(true)).drains().getFirst();
    assertThat(left.segmentsLeft()).as("the other object").isEqualTo(1);
    assertThat(left.movedSegments()).isEqualTo(1);
    var damage =
        new Damage(
            task.segment().writeId(),
            1,
            all.get(1).attemptId(),
            "o1",
            ShardStatus.CORRUPT,
            false,
            "");
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", null, null));
    assertThat(house.sql("SELECT redundancy FROM heal_task WHERE task_id = " + task.taskId()))
        .as("one intact replica remains")
        .isZero();
  }

  @Test
  @DisplayName("C6: fully replicated segments are not rebalanced")
  void aCopyOnEveryOriginIsNotEvenedOut() {
    everywhere();
    var request = new OpenMoves("rebalance", List.of("o0"), spots(4), 100);
    assertThat(house.ask(OPEN_MOVES, request).opened()).isZero();
    put("k");
    assertThat(house.ask(OPEN_MOVES, request).opened()).isEqualTo(1);
  }

  private long relays(List<Spot> spots) {
    return house.ask(OPEN_RELAYS, new OpenRelays(spots.size(), null, 1_000, spots)).opened();
  }

  @Test
  @DisplayName(
      "C1: replicated data is extended to a new origin once all its origins are writable")
  void whatAnOriginHasNoCopyOfIsFound() {
    put("k");
    everywhere();
    var four = IntStream.range(0, 4).mapToObj(i -> new Spot("o" + i, "o" + i, true)).toList();
    assertThat(relays(four.subList(0, 3))).as("every origin has a replica").isZero();
    assertThat(relays(List.of(four.get(0), four.get(1), four.get(3))))
        .as("a rewrite would lose a replica")
        .isZero();
    var beside = new Spot("o3", "o1", true);
    assertThat(relays(List.of(four.get(0), four.get(1), four.get(2), beside)))
        .as("no further failure domain")
        .isZero();
    var full = new Spot("o3", "o3", false);
    assertThat(relays(List.of(four.get(0), four.get(1), four.get(2), full))).isZero();
    var small = new Spot("o3", "o3", true, 9_000L);
    assertThat(relays(List.of(four.get(0), four.get(1), four.get(2), small)))
        .as("insufficient capacity")
        .isZero();
    assertThat(relays(four)).isEqualTo(1);
    assertThat(relays(four)).isZero();
    var task =
        house.ask(CLAIM_HEALS, new ClaimHeals(session, 9, 60_000, false, null)).tasks().getFirst();
    assertThat(task.cause()).isEqualTo("relay");
    assertThat(task.key()).isEqualTo("all");
  }

  private static SaveOriginRow replaced(String origin) {
    var incarnation = "00000000000000bb";
    return new SaveOriginRow(
        origin, "local", "/" + origin, "new", incarnation, House.ORIGIN_INCARNATION);
  }

  @Test
  @DisplayName("An origin cannot be replaced if objects would become unreadable")
  void theLastThatObjectsNeedIsNotReplaced() {
    put("k");
    house.sql("INSERT INTO origin_absence (origin_id, since) VALUES ('o1', now()), ('o2', now())");
    assertThat(house.ask(SAVE_ORIGIN_ROW, replaced("o1")).state()).isEqualTo("new");
    var refusal = house.refusal(SAVE_ORIGIN_ROW, replaced("o2"));
    assertThat(refusal.code()).isEqualTo(FailureCode.CONFLICT);
    assertThat(refusal.detail("segments")).isEqualTo("1");
    assertThat(house.ask(SAVE_ORIGIN_ROW, replaced("o7")).state()).isEqualTo("new");
  }

  @Test
  @DisplayName("T11: a corrupt shard does not count as redundancy for a replacement")
  void noOriginIsReplacedForTheSakeOfARottenShard() {
    var segment = put("k");
    var at = segment.locations().get(1);
    var damage =
        new Damage(segment.writeId(), 1, at.attemptId(), "o1", ShardStatus.CORRUPT, false, "rot");
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", null, null));
    assertThat(house.refusal(SAVE_ORIGIN_ROW, replaced("o2")).detail("segments")).isEqualTo("1");
    assertThat(house.ask(SAVE_ORIGIN_ROW, replaced("o1")).state()).isEqualTo("new");
  }

  @Test
  @DisplayName("T11: a shard on a lost origin does not count as redundancy for a replacement")
  void noOriginIsReplacedForTheSakeOfALostOne() {
    put("k");
    house.sql("INSERT INTO origin_absence (origin_id, since, declared) VALUES ('o1', now(), true)");
    assertThat(house.refusal(SAVE_ORIGIN_ROW, replaced("o2")).detail("segments")).isEqualTo("1");
    assertThat(house.ask(SAVE_ORIGIN_ROW, replaced("o1")).state()).isEqualTo("new");
  }

  @Test
  @DisplayName("T11: a replacement preserves data that is recoverable if a lost origin returns")
  void whatWasDeclaredLostMayYetBeFound() {
    put("k");
    house.sql("UPDATE location SET state = 'missed' WHERE origin_id = 'o0'");
    house.sql("INSERT INTO origin_absence (origin_id, since, declared) VALUES ('o1', now(), true)");
    assertThat(house.refusal(SAVE_ORIGIN_ROW, replaced("o2")).detail("segments")).isEqualTo("1");
  }

  @Test
  void whatLayOnAnOriginThatWasRemovedByForceIsReportedMissing() {
    put("k");
    assertThat(house.ask(DROP_ORIGIN, new DropOrigin("o1", true)).segments()).isEqualTo(1);
    assertThat(house.ask(OPEN_DEPARTED, new OpenDeparted(null, 100)).opened()).isEqualTo(1);
    assertThat(house.ask(OPEN_DEPARTED, new OpenDeparted(null, 100)).opened()).isZero();
    var task =
        house.ask(CLAIM_HEALS, new ClaimHeals(session, 1, 60_000, false, null)).tasks().getFirst();
    assertThat(task.known()).hasSize(1);
    assertThat(task.known().getFirst().shardIndex()).isEqualTo(1);
  }
}
