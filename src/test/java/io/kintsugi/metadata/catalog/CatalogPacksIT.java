package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogPackContract.FIND_SHARDS;
import static io.kintsugi.contract.catalog.CatalogPackContract.LIST_PACKS;
import static io.kintsugi.contract.catalog.CatalogPackContract.LIST_RECORDS;
import static io.kintsugi.contract.catalog.CatalogPackContract.RECORD_PACKS_VERIFIED;
import static io.kintsugi.contract.catalog.CatalogPackContract.SUMMARIZE_PACKS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_PARTITIONS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SHARDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSummary;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordPacksVerified;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.SummarizePacks;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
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
  private static final BucketScope ALL = new BucketScope(List.of(), false);
  private static final long RECORD_BYTES = 1_500;

  private final CatalogFixture catalog = new CatalogFixture();
  private String session = "";

  @BeforeEach
  void setUp() {
    catalog.createBucket("photos");
    catalog.createBucket("other");
    session = catalog.openSession();
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  /// Commits an object with replicas at this offset of pack `number` on o0, o1 and o2.
  private Segment put(String bucket, String key, int number, long offset) {
    var file = catalog.segment(session, 0, 0, 700, new ErasureLayout(1, 2));
    var locations = new ArrayList<ShardLocation>();
    for (var location : file.locations()) {
      locations.add(packed(location, PACK + number, offset));
    }
    var segment = file.withLocations(locations);
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, bucket, key, WritePrecondition.NONE, List.of(segment)));
    return segment;
  }

  private static ShardLocation packed(ShardLocation location, String pack, long offset) {
    var packLocation = new PackLocation(pack, offset, RECORD_BYTES);
    return new ShardLocation(
        location.index(),
        location.attemptId(),
        location.originId(),
        location.incarnation(),
        true,
        packLocation);
  }

  private void delete(String bucket, String key) {
    catalog.call(
        DELETE_OBJECTS,
        new DeleteObjects(bucket, List.of(new DeleteKey(key, null, WritePrecondition.NONE))));
  }

  private List<PackSummary> summarize(String origin, BucketScope scope) {
    return catalog
        .call(
            SUMMARIZE_PACKS,
            new SummarizePacks(origin, List.of(PACK + 1, PACK + 2, PACK + 3), scope))
        .packs();
  }

  private static PackSummary summary(int pack, long end, long records, long objects, long bytes) {
    return new PackSummary(
        PACK + pack, CatalogFixture.ORIGIN_INCARNATION, end, records, objects, bytes);
  }

  @Test
  void listsPacksByOriginAndName() {
    put("photos", "a", 1, 0);
    put("photos", "b", 1, 4096);
    put("photos", "c", 2, 0);
    var first = catalog.call(LIST_PACKS, new ListPacks(null, null, 4));
    assertThat(first.packs())
        .containsExactly(
            new PackRef("o0", PACK + 1),
            new PackRef("o0", PACK + 2),
            new PackRef("o1", PACK + 1),
            new PackRef("o1", PACK + 2));
    var rest = catalog.call(LIST_PACKS, new ListPacks(null, first.nextAfter(), 4));
    assertThat(rest.packs())
        .containsExactly(new PackRef("o2", PACK + 1), new PackRef("o2", PACK + 2));
    assertThat(rest.nextAfter()).isNull();
    assertThat(catalog.call(LIST_PACKS, new ListPacks("o1", null, 9)).packs())
        .containsExactly(new PackRef("o1", PACK + 1), new PackRef("o1", PACK + 2));
  }

  @Test
  void summaryReportsExpectedLengthAndLiveData() {
    put("photos", "a", 1, 0);
    put("other", "b", 1, 4096);
    put("photos", "c", 2, 64);
    put("photos", "gone", 2, 8192);
    delete("photos", "gone");
    put("photos", "alone", 3, 0);
    delete("photos", "alone");
    long first = 4096 + RECORD_BYTES;
    long second = 8192 + RECORD_BYTES;
    assertThat(summarize("o0", ALL))
        .containsExactlyInAnyOrder(
            summary(1, first, 2, 2, 1400),
            summary(2, second, 2, 1, 700),
            summary(3, RECORD_BYTES, 1, 0, 0));
    assertThat(summarize("o1", ALL))
        .containsExactlyInAnyOrder(
            summary(1, first, 2, 0, 0),
            summary(2, second, 2, 0, 0),
            summary(3, RECORD_BYTES, 1, 0, 0));
    assertThat(summarize("o0", new BucketScope(List.of("other"), false)))
        .containsExactly(summary(1, 4096 + RECORD_BYTES, 1, 1, 700));
    assertThat(
            catalog
                .call(SUMMARIZE_PACKS, new SummarizePacks("o0", List.of(PACK + 1), ALL))
                .allInScope())
        .isTrue();
    catalog.sql("UPDATE bucket SET name = '.system' WHERE name = 'other'");
    assertThat(summarize("o0", ALL).stream().mapToLong(PackSummary::records).sum()).isEqualTo(2);
    assertThat(
            summarize("o0", new BucketScope(List.of(), true)).stream()
                .mapToLong(PackSummary::records)
                .sum())
        .isEqualTo(5);
    assertThat(
            catalog
                .call(SUMMARIZE_PACKS, new SummarizePacks("o0", List.of(PACK + 1), ALL))
                .allInScope())
        .isFalse();
    catalog.sql("UPDATE location SET origin_incarnation = 'ff' WHERE at_offset = 0");
    assertThat(summarize("o0", new BucketScope(List.of(), true)))
        .filteredOn(summary -> summary.pack().equals(PACK + 1))
        .allMatch(summary -> summary.incarnation() == null)
        .hasSize(1);
  }

  @Test
  @DisplayName(
      "C4, G5: a scan that excludes system objects still covers blocks and records coverage")
  void defaultScopeExcludesOnlyInternalBuckets() {
    put("photos", "a", 1, 0);
    catalog.createBucket(".blocks");
    put(".blocks", "block", 1, 4096);
    catalog.createBucket(".trees");
    var both = new SummarizePacks("o0", List.of(PACK + 1), ALL);
    assertThat(catalog.call(SUMMARIZE_PACKS, both).allInScope()).isTrue();
    put(".trees", "part", 1, 8192);
    assertThat(catalog.call(SUMMARIZE_PACKS, both).allInScope()).isFalse();
    assertThat(summarize("o0", ALL)).containsExactly(summary(1, 4096 + RECORD_BYTES, 2, 2, 1400));
    delete(".trees", "part");
    assertThat(catalog.call(SUMMARIZE_PACKS, both).allInScope()).isTrue();
  }

  @Test
  void listsRecordsByOffset() {
    var second = put("photos", "b", 1, 4096);
    var first = put("photos", "a", 1, 0);
    put("photos", "gone", 1, 8192);
    delete("photos", "gone");
    var third = put("other", "c", 1, 12288);
    var page = catalog.call(LIST_RECORDS, new ListRecords("o0", PACK + 1, -1, 2, ALL));
    assertThat(page.records()).containsExactly(row(first, 0, 0), row(second, 0, 4096));
    assertThat(page.nextAfter()).isEqualTo(4096);
    assertThat(page.allInScope()).isTrue();
    var rest = catalog.call(LIST_RECORDS, new ListRecords("o0", PACK + 1, 4096, 2, ALL));
    assertThat(rest.records()).containsExactly(row(third, 0, 12288));
    assertThat(rest.nextAfter()).isNull();
    var copies = catalog.call(LIST_RECORDS, new ListRecords("o2", PACK + 1, -1, 9, ALL));
    assertThat(copies.records()).contains(row(first, 2, 0)).hasSize(3);
    var photos = new BucketScope(List.of("photos"), false);
    var some = catalog.call(LIST_RECORDS, new ListRecords("o0", PACK + 1, -1, 9, photos));
    assertThat(some.records()).hasSize(2);
    assertThat(some.allInScope()).isFalse();
  }

  private static RecordRow row(Segment segment, int index, long offset) {
    return new RecordRow(
        segment.writeId(),
        index,
        segment.locations().get(index).attemptId(),
        CatalogFixture.ORIGIN_INCARNATION,
        offset,
        RECORD_BYTES,
        segment.footerSha256(),
        index == 0,
        index == 0 ? segment.sizeBytes() : 0);
  }

  @Test
  void findsOnlyLiveSegments() {
    var alive = put("photos", "a", 1, 0);
    var dead = put("photos", "b", 1, 4096);
    delete("photos", "b");
    var found =
        catalog
            .call(FIND_SHARDS, new FindShards(List.of(alive.writeId(), dead.writeId())))
            .segments();
    assertThat(found).hasSize(1);
    assertThat(found.getFirst().segment()).isEqualTo(alive);
    assertThat(found.getFirst().key()).isEqualTo("a");
  }

  @Test
  void segmentIsListedInPartitionUntilFullyPacked() {
    var fullyPacked = put("photos", "a", 1, 0);
    assertThat(listPartitionOf(fullyPacked)).isEmpty();
    var file = catalog.segment(session, 0, 0, 700, new ErasureLayout(1, 2));
    var locations = new ArrayList<>(file.locations());
    locations.set(0, packed(locations.get(0), PACK + 1, 4096));
    locations.set(2, packed(locations.get(2), PACK + 1, 4096));
    var mixed = CatalogFixture.withMissedShard(file.withLocations(locations), 1);
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, "photos", "m", WritePrecondition.NONE, List.of(mixed)));
    assertThat(listPartitionOf(mixed)).containsExactly(mixed.writeId());

    var lost = mixed.locations().get(1);
    var damage =
        new Damage(
            mixed.writeId(), 1, lost.attemptId(), lost.originId(), ShardStatus.MISSING, false, "");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    var task =
        catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1, 60_000, false, null)).tasks().getFirst();
    var location =
        new ShardLocation(
            1, catalog.nextId(session), "o1", CatalogFixture.ORIGIN_INCARNATION, true);
    var move = new ShardMove(lost.attemptId(), packed(location, PACK + 2, 0));
    catalog.call(
        MOVE_SHARDS,
        new MoveShards(session, task.taskId(), task.attempt(), mixed.writeId(), List.of(move)));
    assertThat(listPartitionOf(mixed)).isEmpty();
    var back =
        new ShardLocation(
            1, catalog.nextId(session), "o1", CatalogFixture.ORIGIN_INCARNATION, true);
    var again = new ShardMove(location.attemptId(), back);
    catalog.call(
        MOVE_SHARDS,
        new MoveShards(session, task.taskId(), task.attempt(), mixed.writeId(), List.of(again)));
    assertThat(listPartitionOf(mixed)).containsExactly(mixed.writeId());
  }

  private List<String> listPartitionOf(Segment segment) {
    var partition = StoragePaths.partition(WriteId.parse(segment.writeId()));
    var listed =
        catalog.call(LIST_SHARDS, new ListShards(partition, null, 100)).segments().stream()
            .map(row -> row.segment().writeId())
            .toList();
    assertThat(catalog.call(LIST_PARTITIONS, new ListPartitions()).partitions().contains(partition))
        .isEqualTo(!listed.isEmpty());
    return listed;
  }

  @Test
  void objectIsVerifiedAfterDeepScanOfAllItsPacks() {
    for (int i = 0; i < 3; i++) {
      var incarnation = CatalogFixture.ORIGIN_INCARNATION;
      catalog.call(
          SAVE_ORIGIN_ROW,
          new SaveOriginRow(
              "o" + i, OriginKind.LOCAL, "/o" + i, OriginLifecycle.NEW, incarnation, null, false));
      catalog.call(
          SAVE_ORIGIN_ROW,
          new SaveOriginRow(
              "o" + i,
              OriginKind.LOCAL,
              "/o" + i,
              OriginLifecycle.READY,
              incarnation,
              incarnation,
              false));
    }
    put("photos", "a", 1, 0);
    var verifiedAt = Instant.now().plusSeconds(60).truncatedTo(ChronoUnit.MICROS);
    recordVerified("o0", "deep", verifiedAt);
    recordVerified("o1", "deep", verifiedAt.plusSeconds(5));
    recordVerified("o2", "quick", verifiedAt);
    assertThat(oldestVerified()).as("the time of the write").isBefore(verifiedAt);
    recordVerified("o2", "deep", verifiedAt);
    recordVerified("o0", "deep", verifiedAt.minusSeconds(30));
    assertThat(oldestVerified()).isEqualTo(verifiedAt);
  }

  private void recordVerified(String origin, String depth, Instant verifiedAt) {
    catalog.call(
        RECORD_PACKS_VERIFIED,
        new RecordPacksVerified(origin, List.of(PACK + 1, PACK + 2), depth, verifiedAt));
  }

  private @org.jspecify.annotations.Nullable Instant oldestVerified() {
    return catalog.freshDurability().buckets().stream()
        .filter(bucket -> bucket.bucket().equals("photos"))
        .findFirst()
        .orElseThrow()
        .oldestVerified();
  }
}
