package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.ENQUEUE_RESTRIPES;
import static io.kintsugi.contract.origin.CatalogOutageContract.TRIM_SHARDS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.COUNT_USAGE;
import static io.kintsugi.contract.origin.CatalogRegistryContract.DROP_ORIGIN;
import static io.kintsugi.contract.origin.CatalogRegistryContract.ENQUEUE_MOVES;
import static io.kintsugi.contract.origin.CatalogRegistryContract.ENQUEUE_REMOVED_SHARDS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.GET_HEALTH_OVERRIDE;
import static io.kintsugi.contract.origin.CatalogRegistryContract.LIST_DEFINITIONS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.LIST_DRAINS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DEFINITION;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DRAIN;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_HEALTH_OVERRIDE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacle;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueRemovedShards;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.GetHealthOverride;
import io.kintsugi.contract.origin.CatalogRegistryContract.HealthOverrideRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.changelog.ChangeKind;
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
  private CatalogFixture catalog;
  private String session;

  @BeforeEach
  void setUp() {
    catalog = new CatalogFixture(new JsonObject().put("leaseMillis", 3_600_000L));
    session = catalog.openSession();
    for (int i = 0; i < 8; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, CatalogFixture.ORIGIN_INCARNATION));
    }
    catalog.createBucket("b-1");
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  private Segment put(String key) {
    catalog.put(session, "b-1", key);
    return catalog.call(FIND_OBJECT, new FindObject("b-1", key, null)).segments().getFirst();
  }

  @Test
  void healthOverridePersistsUntilClearedOrOriginRemoved() {
    assertThat(catalog.call(GET_HEALTH_OVERRIDE, new GetHealthOverride("o1")).state()).isNull();
    var until = Instant.parse("2026-02-03T04:05:06.789Z");
    catalog.call(SAVE_HEALTH_OVERRIDE, new HealthOverrideRow("o1", HealthStatus.HEALTHY, until));
    var override = new HealthOverrideRow("o1", HealthStatus.UNHEALTHY, until.plusSeconds(1));
    catalog.call(SAVE_HEALTH_OVERRIDE, override);
    assertThat(catalog.call(GET_HEALTH_OVERRIDE, new GetHealthOverride("o1"))).isEqualTo(override);
    assertThat(catalog.call(GET_HEALTH_OVERRIDE, new GetHealthOverride("o2")).state()).isNull();
    catalog.call(SAVE_HEALTH_OVERRIDE, new HealthOverrideRow("o1", null, null));
    assertThat(catalog.call(GET_HEALTH_OVERRIDE, new GetHealthOverride("o1")).state()).isNull();
    catalog.call(SAVE_HEALTH_OVERRIDE, override);
    catalog.call(DROP_ORIGIN, new DropOrigin("o1", AcceptedRisks.FORCED_REMOVAL));
    assertThat(catalog.call(GET_HEALTH_OVERRIDE, new GetHealthOverride("o1")).state()).isNull();
  }

  private static List<CandidateOrigin> candidates(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> new CandidateOrigin("o" + i, "o" + i, i > 0, null, null))
        .toList();
  }

  private long enqueueDrain(int candidates) {
    return catalog
        .call(
            ENQUEUE_MOVES,
            new EnqueueMoves(HealCause.DRAIN, List.of("o0"), candidates(candidates), 100, null))
        .enqueued();
  }

  @Test
  void definitionIsVersionedAndSecretsAreJournaledAsConfidentialRows() {
    var first = OriginDefinition.of("nas", OriginKind.SFTP, Map.of("host", "h"));
    var saved = catalog.call(SAVE_DEFINITION, new SaveDefinition(first, "w1.sealed", 0));
    assertThat(saved.version()).isEqualTo(1);
    assertThat(catalog.call(SAVE_DEFINITION, new SaveDefinition(first, "w1.sealed", 0)).version())
        .isEqualTo(1);
    var other = OriginDefinition.of("nas", OriginKind.SFTP, Map.of("host", "other"));
    var invalid = first.toBuilder().domain("a\u0000").build();
    assertThat(catalog.expectFailure(SAVE_DEFINITION, new SaveDefinition(invalid, null, 1)).code())
        .isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(catalog.expectFailure(SAVE_DEFINITION, new SaveDefinition(other, null, 0)).code())
        .isEqualTo(FailureCode.CONFLICT);
    var row = catalog.call(LIST_DEFINITIONS, new ListDefinitions()).rows().getFirst();
    assertThat(row.wrappedSecrets()).isEqualTo("w1.sealed");
    assertThat(row.definition()).isEqualTo(first);
    assertThat(catalog.call(SAVE_DEFINITION, new SaveDefinition(other, null, 1)).version())
        .isEqualTo(2);
    assertThat(
            catalog
                .call(LIST_DEFINITIONS, new ListDefinitions())
                .rows()
                .getFirst()
                .wrappedSecrets())
        .isNull();
    var changes =
        catalog.call(CatalogJournalContract.READ_CHANGES, new ReadChanges(0, 100, 1_000_000));
    assertThat(changes.changes())
        .anyMatch(change -> change.bodyJson().contains("origin_definition"));
    assertThat(changes.changes())
        .filteredOn(change -> change.bodyJson().contains("sealed"))
        .singleElement()
        .matches(change -> change.kind().equals(ChangeKind.ROW_CHANGED.storedName()));
  }

  @Test
  void drainEnqueuesMovesAndAllowsRemoval() {
    var segment = put("k");
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    var before = catalog.call(LIST_DRAINS, new ListDrains(true)).drains().getFirst();
    assertThat(before.segmentsLeft()).isEqualTo(1);
    assertThat(before.bytesLeft()).isEqualTo(segment.shardBytes());
    assertThat(
            catalog
                .expectFailure(DROP_ORIGIN, new DropOrigin("o0", AcceptedRisks.NONE))
                .detail("segments"))
        .isEqualTo("1");
    assertThat(enqueueDrain(4)).isEqualTo(1);
    assertThat(enqueueDrain(4)).isZero();
    var task =
        catalog
            .call(CLAIM_HEALS, new ClaimHeals(session, 1, 60_000, false, null))
            .tasks()
            .getFirst();
    assertThat(task.cause()).isEqualTo(HealCause.DRAIN);
    assertThat(task.knownDamage()).isEmpty();
    var old = segment.locations().getFirst();
    var copy =
        new ShardLocation(
            0, catalog.nextId(session), "o3", CatalogFixture.ORIGIN_INCARNATION, true);
    catalog.call(
        MOVE_SHARDS,
        new MoveShards(
            session,
            task.taskId(),
            task.attempt(),
            segment.writeId(),
            List.of(new ShardMove(old.attemptId(), copy))));
    var after = catalog.call(LIST_DRAINS, new ListDrains(true)).drains().getFirst();
    assertThat(after.segmentsLeft()).isZero();
    assertThat(after.movedSegments()).isEqualTo(1);
    assertThat(after.movedBytes()).isEqualTo(segment.shardBytes());
    var usage = catalog.call(COUNT_USAGE, new CountUsage()).origins();
    assertThat(usage).anyMatch(o -> o.originId().equals("o0") && o.usage().liveBytes() == 0);
    assertThat(usage).anyMatch(o -> o.originId().equals("o3") && o.usage().segments() == 1);
    assertThat(catalog.call(DROP_ORIGIN, new DropOrigin("o0", AcceptedRisks.NONE)).segments())
        .isZero();
    assertThat(catalog.call(LIST_DRAINS, new ListDrains(true)).drains()).isEmpty();
    var again = OriginDefinition.of("o0", OriginKind.LOCAL, Map.of("path", "/x"));
    assertThat(catalog.expectFailure(SAVE_DEFINITION, new SaveDefinition(again, null, 0)).text())
        .contains("removed");
  }

  @Test
  void drainWaitsForFreeDomainAndPauseDequeues() {
    put("k");
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    var none =
        catalog.call(
            ENQUEUE_MOVES,
            new EnqueueMoves(HealCause.DRAIN, List.of("o0"), candidates(3), 100, null));
    assertThat(none.enqueued()).isZero();
    assertThat(none.waiting()).isEqualTo(1);
    assertThat(enqueueDrain(4)).isEqualTo(1);
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.PAUSED, null));
    assertThat(catalog.call(CLAIM_HEALS, new ClaimHeals(session, 9, 60_000, false, null)).tasks())
        .isEmpty();
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    assertThat(enqueueDrain(4)).isEqualTo(1);
  }

  @Test
  @DisplayName("C6: a drain resumes from its cursor and revisits skipped segments")
  void drainResumesFromCursorAndRevisitsSkippedSegments() {
    for (int i = 0; i < 25; i++) {
      put("k" + i);
    }
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    var page = new EnqueueMoves(HealCause.DRAIN, List.of("o0"), candidates(4), 10, null);
    var enqueued = new ArrayList<Long>();
    for (int i = 0; i < 5; i++) {
      enqueued.add(catalog.call(ENQUEUE_MOVES, page).enqueued());
      if (i == 1) {
        // Close the first three tasks without moving their shards.
        catalog.sql(
            "UPDATE heal_task SET state = 'done', outcome = 'gone', completed = now()"
                + " WHERE task_id IN (SELECT task_id FROM heal_task ORDER BY write_id LIMIT 3)");
      }
    }
    assertThat(enqueued).containsExactly(10L, 10L, 5L, 3L, 0L);
  }

  private List<Long> segmentsLeft() {
    var drains = catalog.call(LIST_DRAINS, new ListDrains(true)).drains();
    return drains.stream().map(drain -> drain.segmentsLeft()).toList();
  }

  @Test
  @DisplayName("C6: a drain does not rely on copies that are draining or damaged")
  void drainIgnoresCopiesThatAreDownDrainingOrDamaged() {
    var segment = put("k");
    var copy =
        new ShardLocation(
            0, catalog.nextId(session), "o3", CatalogFixture.ORIGIN_INCARNATION, true);
    catalog.sql(
        "INSERT INTO location (write_id, shard_index, attempt_id, origin_id, origin_incarnation,"
            + " length, state) SELECT write_id, 0, '%s', 'o3', origin_incarnation, length, state"
                .formatted(copy.attemptId())
            + " FROM location WHERE shard_index = 0");
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    assertThat(segmentsLeft()).as("another copy exists").containsExactly(0L);
    catalog.sql("INSERT INTO origin_outage (origin_id, since) VALUES ('o3', now())");
    assertThat(segmentsLeft()).as("the other copy's origin is down").containsExactly(1L);
    catalog.sql("DELETE FROM origin_outage");
    catalog.call(SAVE_DRAIN, new SaveDrain("o3", DrainState.RUNNING, null));
    assertThat(segmentsLeft()).containsExactly(1L, 1L);
    catalog.call(SAVE_DRAIN, new SaveDrain("o3", null, null));
    var damage =
        new Damage(segment.writeId(), 0, copy.attemptId(), "o3", ShardStatus.CORRUPT, false, "");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    assertThat(segmentsLeft()).containsExactly(1L);
    assertThat(
            catalog
                .expectFailure(DROP_ORIGIN, new DropOrigin("o0", AcceptedRisks.NONE))
                .detail("segments"))
        .isEqualTo("1");
  }

  private long enqueueDrainWithMinReplicas(int copies) {
    var request = new EnqueueMoves(HealCause.DRAIN, List.of("o0"), candidates(3), 100, copies);
    return catalog.call(ENQUEUE_MOVES, request).enqueued();
  }

  private Segment putReplicated() {
    catalog.call(
        UPDATE_BUCKET,
        new UpdateBucket("b-1", null, null, PlacementStrategy.REPLICATED, null, null, null));
    var segment = catalog.segment(session, 0, 0, 9_000, new ErasureLayout(1, 2));
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, "b-1", "all", WritePrecondition.NONE, List.of(segment)));
    return segment;
  }

  private List<String> trimReplica(
      HealTask task, ShardLocation excess, ShardLocation kept, int copies) {
    var trim = new ShardTrim(excess.index(), excess.attemptId(), kept.attemptId(), copies);
    var request =
        new TrimShards(
            session, task.taskId(), task.attempt(), task.segment().writeId(), List.of(trim));
    return catalog.call(TRIM_SHARDS, request).attemptIds();
  }

  @Test
  @DisplayName("C6: a drain trims a replica only if enough replicas remain")
  void drainTrimsExcessReplica() {
    put("k");
    var replicas = putReplicated().locations();
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    assertThat(enqueueDrain(3)).as("the minimum replica count is unknown").isZero();
    assertThat(enqueueDrainWithMinReplicas(3)).as("only two other replicas exist").isZero();
    assertThat(enqueueDrainWithMinReplicas(2))
        .as("the erasure-coded segment still waits")
        .isEqualTo(1);
    var task =
        catalog
            .call(CLAIM_HEALS, new ClaimHeals(session, 1, 60_000, false, null))
            .tasks()
            .getFirst();
    assertThat(task.key()).isEqualTo("all");
    assertThat(task.strategy()).isEqualTo(PlacementStrategy.REPLICATED);
    assertThat(trimReplica(task, replicas.get(0), replicas.get(1), 3))
        .as("too few replicas would remain")
        .isEmpty();
    catalog.sql("INSERT INTO origin_outage (origin_id, since) VALUES ('o2', now())");
    assertThat(trimReplica(task, replicas.get(0), replicas.get(1), 2))
        .as("one remaining replica is down")
        .isEmpty();
    catalog.sql("DELETE FROM origin_outage");
    assertThat(trimReplica(task, replicas.get(0), replicas.get(1), 2))
        .containsExactly(replicas.get(0).attemptId());
    assertThat(trimReplica(task, replicas.get(1), replicas.get(2), 2))
        .as("the minimum has been reached")
        .isEmpty();
    var drain = catalog.call(LIST_DRAINS, new ListDrains(true)).drains().getFirst();
    assertThat(drain.segmentsLeft()).as("the other object").isEqualTo(1);
    assertThat(drain.movedSegments()).isEqualTo(1);
    var damage =
        new Damage(
            task.segment().writeId(),
            1,
            replicas.get(1).attemptId(),
            "o1",
            ShardStatus.CORRUPT,
            false,
            "");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    assertThat(catalog.sql("SELECT redundancy FROM heal_task WHERE task_id = " + task.taskId()))
        .as("one intact replica remains")
        .isZero();
  }

  @Test
  @DisplayName("C6: fully replicated segments are not rebalanced")
  void replicatedSegmentsAreNotRebalanced() {
    putReplicated();
    var request = new EnqueueMoves(HealCause.REBALANCE, List.of("o0"), candidates(4), 100, null);
    assertThat(catalog.call(ENQUEUE_MOVES, request).enqueued()).isZero();
    put("k");
    assertThat(catalog.call(ENQUEUE_MOVES, request).enqueued()).isEqualTo(1);
  }

  private long enqueueRestripes(List<CandidateOrigin> candidates) {
    return catalog
        .call(ENQUEUE_RESTRIPES, new EnqueueRestripes(null, 1_000, candidates, false))
        .enqueued();
  }

  @Test
  @DisplayName("C1: replicated data is extended to a new origin once all its origins are writable")
  void newOriginTriggersRestripeOfReplicatedSegments() {
    put("k");
    putReplicated();
    var four =
        IntStream.range(0, 4)
            .mapToObj(i -> new CandidateOrigin("o" + i, "o" + i, true, null, null))
            .toList();
    assertThat(enqueueRestripes(four.subList(0, 3))).as("every origin has a replica").isZero();
    assertThat(enqueueRestripes(List.of(four.get(0), four.get(1), four.get(3))))
        .as("a rewrite would lose a replica")
        .isZero();
    var sameDomain = new CandidateOrigin("o3", "o1", true, null, null);
    assertThat(enqueueRestripes(List.of(four.get(0), four.get(1), four.get(2), sameDomain)))
        .as("no further failure domain")
        .isZero();
    var full = new CandidateOrigin("o3", "o3", false, null, null);
    assertThat(enqueueRestripes(List.of(four.get(0), four.get(1), four.get(2), full))).isZero();
    var small = new CandidateOrigin("o3", "o3", true, 9_000L, null);
    assertThat(enqueueRestripes(List.of(four.get(0), four.get(1), four.get(2), small)))
        .as("insufficient capacity")
        .isZero();
    assertThat(enqueueRestripes(four)).isEqualTo(1);
    assertThat(enqueueRestripes(four)).isZero();
    var task =
        catalog
            .call(CLAIM_HEALS, new ClaimHeals(session, 9, 60_000, false, null))
            .tasks()
            .getFirst();
    assertThat(task.cause()).isEqualTo(HealCause.RESTRIPE);
    assertThat(task.key()).isEqualTo("all");
  }

  private void setLayout(int k, int m) {
    catalog.call(
        UPDATE_BUCKET,
        new UpdateBucket(
            "b-1",
            new ErasureLayout(k, m),
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            true,
            null));
  }

  private Segment putSegment(long sizeBytes, int k, int m) {
    var segment = catalog.segment(session, 0, 0, sizeBytes, new ErasureLayout(k, m));
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, "b-1", "k" + sizeBytes, WritePrecondition.NONE, List.of(segment)));
    return segment;
  }

  private long openTasks(HealCause cause) {
    return catalog.sql(
        "SELECT count(*) FROM heal_task WHERE state = 'open' AND due <= now() AND cause = '%s'"
            .formatted(cause));
  }

  @Test
  void layoutChangeRestripesInEitherDirection() {
    putSegment(900_000, 4, 2);
    putSegment(9_000, 1, 2);
    for (var row : new int[][] {{4, 2, 0}, {2, 2, 1}, {5, 2, 1}, {4, 3, 2}, {4, 1, 2}, {6, 2, 0}}) {
      setLayout(row[0], row[1]);
      assertThat(enqueueRestripes(candidates(8)))
          .as("%d+%d on seven origins", row[0], row[1])
          .isEqualTo(row[2]);
      catalog.sql("DELETE FROM heal_task");
    }
  }

  @Test
  void stalledMoveAndStalledRestripeGiveWayToEachOther() {
    putSegment(900_000, 4, 2);
    catalog.call(SAVE_DRAIN, new SaveDrain("o0", DrainState.RUNNING, null));
    assertThat(enqueueDrain(8)).isEqualTo(1);
    var backOff = "UPDATE heal_task SET failures = 9, due = now() + interval '1 hour'";
    catalog.sql(backOff);
    setLayout(2, 2);
    enqueueRestripes(candidates(8));
    assertThat(openTasks(HealCause.RESTRIPE)).isEqualTo(1);
    catalog.sql(backOff);
    enqueueRestripes(candidates(8));
    assertThat(openTasks(HealCause.RESTRIPE)).as("a restripe keeps its backoff").isZero();
    setLayout(6, 2);
    enqueueRestripes(candidates(8));
    assertThat(openTasks(HealCause.DRAIN)).isEqualTo(1);
  }

  private DrainObstacles findObstacles(int origins, long availableBytes, int minReplicas) {
    var pool =
        IntStream.range(0, origins)
            .mapToObj(i -> new CandidateOrigin("o" + i, "o" + i, i > 0, availableBytes, null))
            .toList();
    return catalog.call(
        CatalogRegistryContract.FIND_DRAIN_OBSTACLES,
        new FindDrainObstacles(List.of("o0"), pool, minReplicas, true, null));
  }

  @Test
  void obstaclesAreFoundPageByPage() {
    setLayout(4, 2);
    var segment = putSegment(900_000, 4, 2);
    var addEarlierSegments =
        """
        INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m,
                             footer_bytes, footer_sha256, shard_sha256, shard_bytes)
        SELECT id, id, 0, 0, 0, 1, 1, 1, 0, '', '', 1
          FROM generate_series(%d, %d) n, CAST(lpad(n::text, 32, '0') AS uuid) id
        """;
    var request = new FindDrainObstacles(List.of("o0"), candidates(6), 1, true, null);
    catalog.sql(addEarlierSegments.formatted(1, 1_999));
    assertThat(obstacleBytesByPage(request)).containsExactly(segment.shardBytes(), 0L);
    catalog.sql(addEarlierSegments.formatted(2_000, 2_000));
    assertThat(obstacleBytesByPage(request)).containsExactly(0L, segment.shardBytes());
  }

  private List<Long> obstacleBytesByPage(FindDrainObstacles request) {
    var bytes = new ArrayList<Long>();
    String after = null;
    do {
      var page =
          catalog.call(CatalogRegistryContract.FIND_DRAIN_OBSTACLES, request.withAfter(after));
      assertThat(page.obstacles()).hasSize(page.requiredBytes() > 0 ? 1 : 0);
      bytes.add(page.requiredBytes());
      after = page.nextAfter();
    } while (after != null);
    return bytes;
  }

  @Test
  void drainIsObstructedUnlessSegmentCanMoveOrBeRestriped() {
    setLayout(4, 2);
    var segment = putSegment(900_000, 4, 2);
    var obstacle =
        new DrainObstacle(DrainObstacle.Kind.LAYOUT, "b-1", segment.layout(), List.of("o0"));
    assertThat(findObstacles(7, 1 << 30, 1))
        .isEqualTo(new DrainObstacles(List.of(), segment.shardBytes(), null));
    assertThat(findObstacles(7, 1, 1).obstacles()).as("no room").containsExactly(obstacle);
    assertThat(findObstacles(6, 1 << 30, 1).obstacles()).containsExactly(obstacle);
    setLayout(3, 2);
    assertThat(findObstacles(6, 1 << 30, 1).obstacles()).isEmpty();
    putReplicated();
    assertThat(findObstacles(3, 1 << 30, 2).obstacles())
        .extracting(DrainObstacle::kind)
        .containsExactly(DrainObstacle.Kind.STRATEGY);
    assertThat(findObstacles(3, 1 << 30, 3).obstacles())
        .extracting(DrainObstacle::kind)
        .contains(DrainObstacle.Kind.REPLICA_COUNT);
  }

  @Test
  void definitionsAreSavedTogetherOrNotAtAll() {
    var valid =
        new SaveDefinition(
            OriginDefinition.of("o0", OriginKind.LOCAL, Map.of("path", "/o1")), null, 0);
    var outdated =
        new SaveDefinition(
            OriginDefinition.of("o1", OriginKind.LOCAL, Map.of("path", "/o0")), null, 7);
    catalog.expectFailure(
        CatalogRegistryContract.SAVE_DEFINITIONS, new SaveDefinitions(List.of(valid, outdated)));
    assertThat(catalog.call(LIST_DEFINITIONS, new ListDefinitions()).rows()).isEmpty();
  }

  private static SaveOriginRow replaceRequest(String origin) {
    var incarnation = "00000000000000bb";
    return new SaveOriginRow(
        origin,
        OriginKind.LOCAL,
        "/" + origin,
        OriginLifecycle.NEW,
        incarnation,
        CatalogFixture.ORIGIN_INCARNATION,
        false);
  }

  @Test
  @DisplayName("An origin cannot be replaced if objects would become unreadable")
  void replacementIsRejectedIfDataWouldBeLost() {
    put("k");
    catalog.sql("INSERT INTO origin_outage (origin_id, since) VALUES ('o1', now()), ('o2', now())");
    assertThat(catalog.call(SAVE_ORIGIN_ROW, replaceRequest("o1")).state())
        .isEqualTo(OriginLifecycle.NEW);
    var failure = catalog.expectFailure(SAVE_ORIGIN_ROW, replaceRequest("o2"));
    assertThat(failure.code()).isEqualTo(FailureCode.CONFLICT);
    assertThat(failure.detail("segments")).isEqualTo("1");
    assertThat(catalog.call(SAVE_ORIGIN_ROW, replaceRequest("o7")).state())
        .isEqualTo(OriginLifecycle.NEW);
  }

  @Test
  void replacementIsRejectedWithoutParityOrAnyKnownFault() {
    put("k");
    catalog.sql(
        "DELETE FROM location WHERE shard_index >= (SELECT max(k) FROM segment); UPDATE segment SET m = 0");
    var failure = catalog.expectFailure(SAVE_ORIGIN_ROW, replaceRequest("o0"));
    assertThat(Risk.refusedBy(failure)).isEqualTo(Risk.DATA_LOSS);
    var undrained = new DropOrigin("o0", AcceptedRisks.of(Risk.LOWER_PROTECTION));
    assertThat(Risk.refusedBy(catalog.expectFailure(DROP_ORIGIN, undrained)))
        .isEqualTo(Risk.DATA_LOSS);
  }

  @Test
  @DisplayName("T11: a corrupt shard does not count as redundancy for a replacement")
  void replacementDoesNotRelyOnCorruptShard() {
    var segment = put("k");
    var location = segment.locations().get(1);
    var damage =
        new Damage(
            segment.writeId(), 1, location.attemptId(), "o1", ShardStatus.CORRUPT, false, "rot");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
    assertThat(catalog.expectFailure(SAVE_ORIGIN_ROW, replaceRequest("o2")).detail("segments"))
        .isEqualTo("1");
    assertThat(catalog.call(SAVE_ORIGIN_ROW, replaceRequest("o1")).state())
        .isEqualTo(OriginLifecycle.NEW);
  }

  @Test
  @DisplayName("T11: a shard on a lost origin does not count as redundancy for a replacement")
  void replacementDoesNotRelyOnLostOrigin() {
    put("k");
    catalog.sql(
        "INSERT INTO origin_outage (origin_id, since, marked_lost) VALUES ('o1', now(), true)");
    assertThat(catalog.expectFailure(SAVE_ORIGIN_ROW, replaceRequest("o2")).detail("segments"))
        .isEqualTo("1");
    assertThat(catalog.call(SAVE_ORIGIN_ROW, replaceRequest("o1")).state())
        .isEqualTo(OriginLifecycle.NEW);
  }

  @Test
  @DisplayName("T11: a replacement preserves data that is recoverable if a lost origin returns")
  void replacementPreservesDataRecoverableFromLostOrigin() {
    put("k");
    catalog.sql("UPDATE location SET state = 'missed' WHERE origin_id = 'o0'");
    catalog.sql(
        "INSERT INTO origin_outage (origin_id, since, marked_lost) VALUES ('o1', now(), true)");
    assertThat(catalog.expectFailure(SAVE_ORIGIN_ROW, replaceRequest("o2")).detail("segments"))
        .isEqualTo("1");
  }

  @Test
  void forcedRemovalReportsShardsMissing() {
    put("k");
    assertThat(
            catalog
                .call(DROP_ORIGIN, new DropOrigin("o1", AcceptedRisks.FORCED_REMOVAL))
                .segments())
        .isEqualTo(1);
    assertThat(catalog.call(ENQUEUE_REMOVED_SHARDS, new EnqueueRemovedShards(null, 100)).enqueued())
        .isEqualTo(1);
    assertThat(catalog.call(ENQUEUE_REMOVED_SHARDS, new EnqueueRemovedShards(null, 100)).enqueued())
        .isZero();
    var task =
        catalog
            .call(CLAIM_HEALS, new ClaimHeals(session, 1, 60_000, false, null))
            .tasks()
            .getFirst();
    assertThat(task.knownDamage()).hasSize(1);
    assertThat(task.knownDamage().getFirst().shardIndex()).isEqualTo(1);
  }
}
