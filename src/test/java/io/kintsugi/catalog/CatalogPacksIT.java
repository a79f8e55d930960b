package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogPackContract.FIND_SHARDS;
import static io.kintsugi.contract.catalog.CatalogPackContract.LIST_PACKS;
import static io.kintsugi.contract.catalog.CatalogPackContract.LIST_RECORDS;
import static io.kintsugi.contract.catalog.CatalogPackContract.NOTE_PACKS_VERIFIED;
import static io.kintsugi.contract.catalog.CatalogPackContract.SUM_PACKS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_EXTENTS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SHARDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.NotePacksVerified;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSum;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.Scope;
import io.kintsugi.contract.catalog.CatalogPackContract.SumPacks;
import io.kintsugi.contract.catalog.CatalogScanContract.ListExtents;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the pack queries used by scans (A3, A7, G5).
class CatalogPacksIT {
  private static final String PACK = "packs/00000000000000aa-";
  private static final Scope ALL = new Scope(List.of(), false);
  private static final long RECORD_BYTES = 1_500;

  private final House house = new House();
  private String session = "";

  @BeforeEach
  void open() {
    house.bucket("photos");
    house.bucket("other");
    session = house.session();
  }

  @AfterEach
  void close() {
    house.close();
  }

  /// Commits an object with replicas at this offset of pack `number` on o0, o1 and o2.
  private Segment put(String bucket, String key, int number, long offset) {
    var file = house.segment(session, 0, 0, 700, new ErasureLayout(1, 2));
    var places = new ArrayList<ShardLocation>();
    for (var at : file.locations()) {
      places.add(packed(at, PACK + number, offset));
    }
    var segment = file.withLocations(places);
    house.ask(
        COMMIT_OBJECT,
        House.commitment(session, bucket, key, WritePrecondition.NONE, List.of(segment)));
    return segment;
  }

  private static ShardLocation packed(ShardLocation at, String pack, long offset) {
    var place = new PackLocation(pack, offset, RECORD_BYTES);
    return new ShardLocation(
        at.index(), at.attemptId(), at.originId(), at.incarnation(), true, place);
  }

  private void delete(String bucket, String key) {
    house.ask(
        DELETE_OBJECTS,
        new DeleteObjects(bucket, List.of(new DeleteKey(key, null, WritePrecondition.NONE))));
  }

  private List<PackSum> sums(String origin, Scope scope) {
    return house
        .ask(SUM_PACKS, new SumPacks(origin, List.of(PACK + 1, PACK + 2, PACK + 3), scope))
        .packs();
  }

  private static PackSum sum(int pack, long end, long records, long objects, long bytes) {
    return new PackSum(PACK + pack, House.ORIGIN_INCARNATION, end, records, objects, bytes);
  }

  @Test
  void packsAreListedByOriginAndName() {
    put("photos", "a", 1, 0);
    put("photos", "b", 1, 4096);
    put("photos", "c", 2, 0);
    var first = house.ask(LIST_PACKS, new ListPacks(null, null, 4));
    assertThat(first.packs())
        .containsExactly(
            new PackRef("o0", PACK + 1),
            new PackRef("o0", PACK + 2),
            new PackRef("o1", PACK + 1),
            new PackRef("o1", PACK + 2));
    var rest = house.ask(LIST_PACKS, new ListPacks(null, first.nextAfter(), 4));
    assertThat(rest.packs())
        .containsExactly(new PackRef("o2", PACK + 1), new PackRef("o2", PACK + 2));
    assertThat(rest.nextAfter()).isNull();
    assertThat(house.ask(LIST_PACKS, new ListPacks("o1", null, 9)).packs())
        .containsExactly(new PackRef("o1", PACK + 1), new PackRef("o1", PACK + 2));
  }

  @Test
  void aSumSaysHowLongAPackMustBeAndWhatLivesThere() {
    put("photos", "a", 1, 0);
    put("other", "b", 1, 4096);
    put("photos", "c", 2, 64);
    put("photos", "gone", 2, 8192);
    delete("photos", "gone");
    put("photos", "alone", 3, 0);
    delete("photos", "alone");
    long first = 4096 + RECORD_BYTES;
    long second = 8192 + RECORD_BYTES;
    assertThat(sums("o0", ALL))
        .containsExactlyInAnyOrder(
            sum(1, first, 2, 2, 1400), sum(2, second, 2, 1, 700), sum(3, RECORD_BYTES, 1, 0, 0));
    assertThat(sums("o1", ALL))
        .containsExactlyInAnyOrder(
            sum(1, first, 2, 0, 0), sum(2, second, 2, 0, 0), sum(3, RECORD_BYTES, 1, 0, 0));
    assertThat(sums("o0", new Scope(List.of("other"), false)))
        .containsExactly(sum(1, 4096 + RECORD_BYTES, 1, 1, 700));
    assertThat(house.ask(SUM_PACKS, new SumPacks("o0", List.of(PACK + 1), ALL)).whole()).isTrue();
    house.sql("UPDATE bucket SET name = '.system' WHERE name = 'other'");
    assertThat(sums("o0", ALL).stream().mapToLong(PackSum::records).sum()).isEqualTo(2);
    assertThat(sums("o0", new Scope(List.of(), true)).stream().mapToLong(PackSum::records).sum())
        .isEqualTo(5);
    assertThat(house.ask(SUM_PACKS, new SumPacks("o0", List.of(PACK + 1), ALL)).whole()).isFalse();
    house.sql("UPDATE location SET origin_incarnation = 'ff' WHERE at_offset = 0");
    assertThat(sums("o0", new Scope(List.of(), true)))
        .filteredOn(sum -> sum.pack().equals(PACK + 1))
        .allMatch(sum -> sum.incarnation() == null)
        .hasSize(1);
  }

  @Test
  @DisplayName("C4, G5: a scan that excludes system objects still covers blocks and records coverage")
  void onlyWhatTheSystemKeepsForItselfIsOutOfScope() {
    put("photos", "a", 1, 0);
    house.bucket(".blocks");
    put(".blocks", "block", 1, 4096);
    house.bucket(".trees");
    var both = new SumPacks("o0", List.of(PACK + 1), ALL);
    assertThat(house.ask(SUM_PACKS, both).whole()).isTrue();
    put(".trees", "part", 1, 8192);
    assertThat(house.ask(SUM_PACKS, both).whole()).isFalse();
    assertThat(sums("o0", ALL)).containsExactly(sum(1, 4096 + RECORD_BYTES, 2, 2, 1400));
    delete(".trees", "part");
    assertThat(house.ask(SUM_PACKS, both).whole()).isTrue();
  }

  @Test
  void recordsComeInTheOrderInWhichTheyLie() {
    var second = put("photos", "b", 1, 4096);
    var first = put("photos", "a", 1, 0);
    put("photos", "gone", 1, 8192);
    delete("photos", "gone");
    var third = put("other", "c", 1, 12288);
    var page = house.ask(LIST_RECORDS, new ListRecords("o0", PACK + 1, -1, 2, ALL));
    assertThat(page.records()).containsExactly(row(first, 0, 0), row(second, 0, 4096));
    assertThat(page.nextAfter()).isEqualTo(4096);
    assertThat(page.whole()).isTrue();
    var rest = house.ask(LIST_RECORDS, new ListRecords("o0", PACK + 1, 4096, 2, ALL));
    assertThat(rest.records()).containsExactly(row(third, 0, 12288));
    assertThat(rest.nextAfter()).isNull();
    var copies = house.ask(LIST_RECORDS, new ListRecords("o2", PACK + 1, -1, 9, ALL));
    assertThat(copies.records()).contains(row(first, 2, 0)).hasSize(3);
    var photos = new Scope(List.of("photos"), false);
    var some = house.ask(LIST_RECORDS, new ListRecords("o0", PACK + 1, -1, 9, photos));
    assertThat(some.records()).hasSize(2);
    assertThat(some.whole()).isFalse();
  }

  private static RecordRow row(Segment segment, int index, long offset) {
    return new RecordRow(
        segment.writeId(),
        index,
        segment.locations().get(index).attemptId(),
        House.ORIGIN_INCARNATION,
        offset,
        RECORD_BYTES,
        segment.footerSha256(),
        index == 0,
        index == 0 ? segment.sizeBytes() : 0);
  }

  @Test
  void segmentsAreFoundByTheirIdsWhileTheyLive() {
    var alive = put("photos", "a", 1, 0);
    var dead = put("photos", "b", 1, 4096);
    delete("photos", "b");
    var found =
        house.ask(FIND_SHARDS, new FindShards(List.of(alive.writeId(), dead.writeId()))).segments();
    assertThat(found).hasSize(1);
    assertThat(found.getFirst().segment()).isEqualTo(alive);
    assertThat(found.getFirst().key()).isEqualTo("a");
  }

  @Test
  void aSegmentIsInItsLeafUntilAllOfItLiesInPacks() {
    var whole = put("photos", "a", 1, 0);
    assertThat(leafOf(whole)).isEmpty();
    var file = house.segment(session, 0, 0, 700, new ErasureLayout(1, 2));
    var places = new ArrayList<>(file.locations());
    places.set(0, packed(places.get(0), PACK + 1, 4096));
    places.set(2, packed(places.get(2), PACK + 1, 4096));
    var mixed = House.missing(file.withLocations(places), 1);
    house.ask(
        COMMIT_OBJECT,
        House.commitment(session, "photos", "m", WritePrecondition.NONE, List.of(mixed)));
    assertThat(leafOf(mixed)).containsExactly(mixed.writeId());

    var lost = mixed.locations().get(1);
    var damage =
        new Damage(
            mixed.writeId(), 1, lost.attemptId(), lost.originId(), ShardStatus.MISSING, false, "");
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", null, null));
    var task =
        house.ask(CLAIM_HEALS, new ClaimHeals("me", 1, 60_000, false, null)).tasks().getFirst();
    var place = new ShardLocation(1, house.id(session), "o1", House.ORIGIN_INCARNATION, true);
    var move = new Move(lost.attemptId(), packed(place, PACK + 2, 0));
    house.ask(
        MOVE_SHARDS,
        new MoveShards(session, task.taskId(), task.attempt(), mixed.writeId(), List.of(move)));
    assertThat(leafOf(mixed)).isEmpty();
    var back = new ShardLocation(1, house.id(session), "o1", House.ORIGIN_INCARNATION, true);
    var again = new Move(place.attemptId(), back);
    house.ask(
        MOVE_SHARDS,
        new MoveShards(session, task.taskId(), task.attempt(), mixed.writeId(), List.of(again)));
    assertThat(leafOf(mixed)).containsExactly(mixed.writeId());
  }

  private List<String> leafOf(Segment segment) {
    var leaf = StoragePaths.leaf(WriteId.parse(segment.writeId()));
    var listed =
        house.ask(LIST_SHARDS, new ListShards(leaf, null, 100)).segments().stream()
            .map(row -> row.segment().writeId())
            .toList();
    assertThat(house.ask(LIST_EXTENTS, new ListExtents()).leaves().contains(leaf))
        .isEqualTo(!listed.isEmpty());
    return listed;
  }

  @Test
  void anObjectIsVerifiedOnceEveryPackOfItWasLookedAtDeeply() {
    for (int i = 0; i < 3; i++) {
      var incarnation = House.ORIGIN_INCARNATION;
      house.ask(
          SAVE_ORIGIN_ROW, new SaveOriginRow("o" + i, "local", "/o" + i, "new", incarnation, null));
      house.ask(
          SAVE_ORIGIN_ROW,
          new SaveOriginRow("o" + i, "local", "/o" + i, "ready", incarnation, incarnation));
    }
    put("photos", "a", 1, 0);
    var at = Instant.now().plusSeconds(60).truncatedTo(ChronoUnit.MICROS);
    note("o0", "deep", at);
    note("o1", "deep", at.plusSeconds(5));
    note("o2", "quick", at);
    assertThat(verified()).isNull();
    note("o2", "deep", at);
    note("o0", "deep", at.minusSeconds(30));
    assertThat(verified()).isEqualTo(at);
  }

  private void note(String origin, String depth, Instant at) {
    house.ask(
        NOTE_PACKS_VERIFIED, new NotePacksVerified(origin, List.of(PACK + 1, PACK + 2), depth, at));
  }

  private @org.jspecify.annotations.Nullable Instant verified() {
    return house.standing().buckets().stream()
        .filter(bucket -> bucket.bucket().equals("photos"))
        .findFirst()
        .orElseThrow()
        .oldestVerified();
  }
}
