package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ClaimOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListUnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginReport;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.BackfillsEnqueued;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.MovesEnqueued;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the origin directory and the queries that take nodes into account.
class CatalogTopologyIT {
  private CatalogFixture catalog;

  @BeforeEach
  void setUp() {
    catalog = new CatalogFixture();
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  private static OriginReport report(String id, OriginKind kind) {
    return new OriginReport(
        OriginDefinition.of(id, kind, Map.of()), 0, id, null, null, null, false, null);
  }

  private List<String> claim(
      String node, @Nullable String formerName, long ttlMillis, OriginReport... reports) {
    return catalog
        .call(
            CatalogDirectoryContract.CLAIM_ORIGINS,
            new ClaimOrigins(node, formerName, List.of(reports), ttlMillis))
        .owners()
        .stream()
        .map(owner ->
            owner.originId() + "@" + owner.node() + (owner.validMillis() > 0 ? "" : " expired"))
        .toList();
  }

  @Test
  void newBucketDoesNotCountOnOriginsThatAreDrained() {
    IntStream.range(4, 16).forEach(i -> catalog.drainingOrigins.add("o" + i));

    var request = new CatalogContract.CreateBucket("new", null, null, null);

    assertThat(catalog.call(CatalogContract.CREATE_BUCKET, request).layout())
        .isEqualTo(new ErasureLayout(2, 2));
  }

  @Test
  void onlySharedOriginsChangeOwnerAndOnlyAfterExpiry() {
    var disk = report("disk", OriginKind.LOCAL);
    var share = report("share", OriginKind.SMB);
    claim("a", null, 600_000, disk, share);
    assertThat(claim("b", null, 600_000, disk, share)).containsExactly("disk@a", "share@a");

    claim("a", null, 0, disk, share);
    assertThat(claim("b", null, 600_000, disk, share)).containsExactly("disk@a expired", "share@b");
    assertThat(claim("c", "a", 600_000, disk, share))
        .as("renamed")
        .containsExactly("disk@c", "share@b");
    assertThat(claim("c", null, 600_000)).as("released").containsExactly("share@b");
  }

  private List<String> unconfigured() {
    return catalog
        .call(CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS, new ListUnconfiguredOrigins())
        .origins()
        .stream()
        .map(UnconfiguredOrigin::id)
        .toList();
  }

  @Test
  void releasedOriginIsUnconfiguredUntilItsShardsAreElsewhere() {
    for (int i = 0; i < 4; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, CatalogFixture.ORIGIN_INCARNATION));
    }
    catalog.createBucket("bucket");
    catalog.put(catalog.openSession(), "bucket", "key");
    claim("a", null, 600_000, report("o0", OriginKind.LOCAL), report("o1", OriginKind.LOCAL));
    claim("stopped", null, 0, report("o2", OriginKind.LOCAL));
    assertThat(unconfigured()).isEmpty();

    claim("a", null, 600_000, report("o0", OriginKind.LOCAL));
    assertThat(unconfigured()).containsExactly("o1");

    catalog.sql("UPDATE location SET origin_id = 'o0' WHERE origin_id = 'o1'");
    assertThat(unconfigured()).isEmpty();
  }

  /// Returns o0, o1, ... on the nodes that the letters name.
  private List<CandidateOrigin> assign(String nodes, int firstWritable) {
    var candidates = new ArrayList<CandidateOrigin>();
    for (int i = 0; i < nodes.length(); i++) {
      var node = nodes.substring(i, i + 1);
      catalog.nodes.put("o" + i, node);
      candidates.add(new CandidateOrigin("o" + i, "o" + i, i >= firstWritable, 1L << 30, node));
    }
    return candidates;
  }

  /// Stores one 4+2 segment on o0 to o5.
  private void putSegment() {
    for (int i = 0; i < 8; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, CatalogFixture.ORIGIN_INCARNATION));
    }
    var layout = new ErasureLayout(4, 2);
    catalog.call(
        CatalogContract.CREATE_BUCKET, new CatalogContract.CreateBucket("b-1", layout, null, null));
    var session = catalog.openSession();
    var segment = catalog.segment(session, 0, 0, 900_000, layout);
    catalog.call(
        CatalogContract.COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, "b-1", "k", WritePrecondition.NONE, List.of(segment)));
  }

  private BucketDurability durability() {
    return catalog.call(CatalogContract.GET_DURABILITY, new GetDurability()).buckets().getFirst();
  }

  private long enqueueRestripes(String nodes) {
    return catalog
        .call(
            CatalogRestripeContract.ENQUEUE_RESTRIPES,
            new EnqueueRestripes(null, 100, assign(nodes, 0), false))
        .enqueued();
  }

  /// Puts o0, o1, ... on the disks that the letters name, and the other origins on the first.
  private long enqueueRestripesOnDisks(String disks) {
    var candidates = new ArrayList<CandidateOrigin>();
    IntStream.range(0, 16).forEach(i -> catalog.hardware.put("o" + i, "a"));
    for (int i = 0; i < disks.length(); i++) {
      var disk = disks.substring(i, i + 1);
      catalog.hardware.put("o" + i, disk);
      candidates.add(new CandidateOrigin("o" + i, "o" + i, true, 1L << 30, disk, disk, "STANDARD"));
    }
    return catalog
        .call(
            CatalogRestripeContract.ENQUEUE_RESTRIPES,
            new EnqueueRestripes(null, 100, candidates, false))
        .enqueued();
  }

  private void assertTolerance(int losses, long concentrated) {
    assertThat(durability())
        .extracting(
            BucketDurability::spareShards,
            BucketDurability::survivesLosses,
            BucketDurability::concentratedObjects)
        .containsExactly(2, losses, concentrated);
  }

  @Test
  void shardsOnOneDiskCountOnceAndAreSpreadWhenAnotherIsFree() {
    putSegment();

    assertThat(enqueueRestripesOnDisks("aaaaaaaa")).isZero();
    assertTolerance(0, 0);
    assertThat(enqueueRestripesOnDisks("aaabbcab")).as("4+2 does not fit").isZero();
    assertTolerance(0, 1);
    assertThat(enqueueRestripesOnDisks("aabcdeab")).isZero();
    assertTolerance(1, 0);
    assertThat(enqueueRestripesOnDisks("aabcdefa")).isOne();
  }

  @Test
  void originsThatMayShareADiskCountOnce() {
    putSegment();
    IntStream.range(0, 16).forEach(i -> catalog.hardware.put("o" + i, "disk d" + i + " of n"));
    assertTolerance(2, 0);

    catalog.hardware.put("o0", "disk 0:9 of n, unknown disks of n");
    assertTolerance(0, 0);
  }

  @Test
  void labelThatJoinsHealthyDisksConcentratesTheirShards() {
    putSegment();

    List.of("o0", "o1", "o2").forEach(id -> catalog.domains.put(id, "shelf"));

    assertThat(durability().concentratedObjects()).isOne();
  }

  @Test
  void shardsThatWereNotFlushedAreReadableButSurviveNothing() {
    putSegment();

    catalog.unflushedOrigins.add("o0");
    assertTolerance(1, 0);
    catalog.unflushedOrigins.addAll(List.of("o1", "o2"));
    assertTolerance(0, 1);
  }

  @Test
  void concentratedSegmentIsReportedAndRestripedOnceItCanBeSpread() {
    putSegment();
    assertThat(durability().survivesNodeLosses()).isNull();

    assertThat(enqueueRestripes("aabbccab")).isZero();
    assertThat(durability())
        .extracting(BucketDurability::survivesLosses, BucketDurability::survivesNodeLosses)
        .containsExactly(2, 1);

    assertThat(enqueueRestripes("aaabbbab")).as("4+2 needs three nodes").isZero();
    assertThat(durability())
        .extracting(BucketDurability::survivesLosses, BucketDurability::survivesNodeLosses)
        .containsExactly(2, 0);
    assertThat(enqueueRestripes("aaabbbcc")).isEqualTo(1);
  }

  @Test
  void drainDoesNotMoveAShardToANodeThatHasItsShare() {
    putSegment();
    var sources = List.of("o0");
    var blocked = assign("aabbccbc", 1);
    var spare = assign("aabbccba", 1);

    assertThat(
            catalog
                .call(
                    CatalogRegistryContract.FIND_DRAIN_OBSTACLES,
                    new FindDrainObstacles(sources, blocked, 1, false, null))
                .obstacles())
        .hasSize(1);
    assertThat(
            catalog
                .call(
                    CatalogRegistryContract.FIND_DRAIN_OBSTACLES,
                    new FindDrainObstacles(sources, spare, 1, false, null))
                .obstacles())
        .isEmpty();
    assertThat(
            catalog.call(
                CatalogRegistryContract.ENQUEUE_MOVES,
                new EnqueueMoves(HealCause.DRAIN, sources, blocked, 10, null)))
        .isEqualTo(new MovesEnqueued(0, 1));
    assertThat(
            catalog.call(
                CatalogRegistryContract.ENQUEUE_MOVES,
                new EnqueueMoves(HealCause.DRAIN, sources, spare, 10, null)))
        .isEqualTo(new MovesEnqueued(1, 0));
  }

  @Test
  void lossOfANodeIsJudgedPerSegment() {
    putSegment();
    var candidates = assign("aaabbbcc", 3);

    assertThat(
            catalog.call(
                CatalogOutageContract.ENQUEUE_BACKFILLS,
                new EnqueueBackfills(List.of("o0", "o1", "o2"), 1, candidates, null, 100)))
        .as("three shards are lost")
        .isEqualTo(new BackfillsEnqueued(0, 0, 1, null));
    assertThat(
            catalog
                .call(
                    CatalogOutageContract.ENQUEUE_BACKFILLS,
                    new EnqueueBackfills(List.of("o0", "o1", "o8", "o9"), 1, candidates, null, 100))
                .enqueued())
        .isPositive();
  }
}
