package io.kintsugi.heal;

import static io.kintsugi.contract.catalog.CatalogRegistryContract.COUNT_USAGE;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.LIST_DRAINS;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.OPEN_MOVES;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.SAVE_DRAIN;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.Relaid;
import io.kintsugi.contract.ObjectContract.RelaySegment;
import io.kintsugi.contract.OutageContract;
import io.kintsugi.contract.OutageContract.AbsenceReport;
import io.kintsugi.contract.OutageContract.AbsentOrigin;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogOutageContract.ListAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.OpenRebuilds;
import io.kintsugi.contract.catalog.CatalogOutageContract.RebuildsOpened;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.MovesOpened;
import io.kintsugi.contract.catalog.CatalogRegistryContract.OriginUsage;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Usages;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginRegistryContract.Usage;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.kintsugi.testing.CatalogTwin;
import io.kintsugi.testing.Neighbours;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests backfill, trim and restripe around origin outages, in simulated time (T9, T10, T14).
class HealAbsenceTest {
  private static final int SIZE = 900_000;
  private static final int STEPS = 400;
  private static final Duration LOOK = Duration.ofSeconds(2);

  private final Vertx vertx = Vertx.vertx();
  private final Neighbours near = new Neighbours(8);
  private final Timed timed = new Timed();
  private final LinkedBlockingQueue<AbsenceReport> told = new LinkedBlockingQueue<>();
  private final LinkedBlockingQueue<RelaySegment> wishes = new LinkedBlockingQueue<>();
  private long tasks = 1_000;

  private static final class Timed extends VerticleBase {
    private @Nullable SimulatedTime time;
    private @Nullable HealScheduler healer;

    @Override
    public Future<?> start() {
      var real = VertxEnvironment.of(vertx, new JsonObject());
      var simulated = new SimulatedTime(real);
      time = simulated;
      var healing = new HealScheduler(simulated, KeyRing.of(StoredSegment.KEY), "life-1");
      healer = healing;
      healing.start();
      return real.bus().registered();
    }

    /// Advances the clock and returns the outage report.
    Future<AbsenceReport> pass(Duration duration) {
      var passed = Promise.<AbsenceReport>promise();
      context.runOnContext(_ -> {
        Objects.requireNonNull(time).pass(duration);
        passed.complete(Objects.requireNonNull(healer).absences().report());
      });
      return passed.future();
    }
  }

  @BeforeEach
  void deploy() throws Exception {
    await(vertx.deployVerticle(near));
    near.env().bus().subscribe(OutageContract.ABSENCES_CHANGED, told::add);
    near.env()
        .bus()
        .handle(
            ObjectContract.RELAY_SEGMENT,
            request -> {
              wishes.add(request);
              return Future.succeededFuture(new Relaid(Relaid.RELAID));
            });
    await(near.env().bus().registered());
    await(vertx.deployVerticle(timed));
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
  }

  /// Advances one check interval at a time, with a bus round trip so that each check can finish.
  private AbsenceReport pass(Duration time) throws Exception {
    var report = await(timed.pass(Duration.ZERO));
    for (var left = time; left.isPositive(); left = left.minus(LOOK)) {
      report = await(timed.pass(LOOK));
      await(near.env().bus().request(CatalogOutageContract.LIST_ABSENCES, new ListAbsences()));
    }
    return report;
  }

  private void passUntil(String origin, String state) throws Exception {
    for (int step = 0; step < STEPS; step++) {
      if (state.equals(stateOf(pass(LOOK), origin))) {
        return;
      }
      told.poll(1, MILLISECONDS);
    }
    throw new AssertionError(origin + " is not " + state + ": " + pass(LOOK));
  }

  private static String stateOf(AbsenceReport report, String origin) {
    return report.origins().stream()
        .filter(away -> away.originId().equals(origin))
        .map(AbsentOrigin::state)
        .findFirst()
        .orElse("here");
  }

  private void rebuildAfter(Duration time) {
    var heal = near.policy.heal;
    near.policy.heal =
        new HealPolicy(
            heal.version() + 1,
            8,
            300_000,
            true,
            true,
            heal.priorityMapping(),
            8,
            100,
            time.toMillis());
    near.policy.publish(near.env());
  }

  private SettleHeal healed() throws Exception {
    pass(LOOK);
    return Objects.requireNonNull(near.catalog.settled.poll(20, SECONDS), "no heal has ended");
  }

  private void task(StoredSegment stored, String cause, List<Damage> known) {
    near.catalog.due.add(
        new HealTask(
            ++tasks,
            1,
            0,
            "photos",
            "key",
            "version",
            near.catalog.segment(stored),
            known,
            Priority.NORMAL,
            "Background",
            cause,
            null));
  }

  private StoredSegment stored() {
    return near.keep(HealFixture.segment(new ErasureLayout(4, 2), SIZE, 1));
  }

  @Test
  @DisplayName("T10: an origin that flaps for an hour causes one event and no rebuild")
  void whatFlapsStartsNothing() throws Exception {
    stored();
    var random = new Random(1);
    var disk = near.origins.disk("disk-c");
    pass(LOOK);
    near.catalog.absences.rebuilds.clear();
    for (int i = 0; i < 200; i++) {
      disk.down = !disk.down;
      pass(Duration.ofSeconds(4 + random.nextInt(26)));
    }
    assertThat(near.catalog.absences.rebuilds).isEmpty();
    assertThat(near.catalog.absences.relays)
        .as("sweeps in over an hour")
        .hasSizeLessThan(8);
    assertThat(near.catalog.moves).isEmpty();
    assertThat(near.catalog.absences.noted.keySet()).containsExactly("disk-c");
    assertThat(told).as("outage events").hasSize(1);
  }

  @Test
  @DisplayName("an origin missing from the configuration is reported")
  void whoIsMissedIsTold() throws Exception {
    var attic = new OriginRow("attic", "local", "/attic", "ready", "1", Instant.EPOCH);
    near.catalog.absences.rows.add(new OriginRows(List.of(attic)));
    passUntil("attic", "away");
    assertThat(Objects.requireNonNull(timed.healer).subsystem().errorMessage())
        .contains("attic", "configuration");
  }

  @Test
  @DisplayName("a shard on an out origin gets an additional copy on an unused origin")
  void anAbsentShardIsAdded() throws Exception {
    var stored = stored();
    near.origins.disk("disk-c").down = true;
    rebuildAfter(Duration.ofSeconds(10));
    passUntil("disk-c", "absent");
    OpenRebuilds asked = near.catalog.absences.rebuilds.poll(10, SECONDS);
    assertThat(Objects.requireNonNull(asked).absent()).containsExactly("disk-c");
    assertThat(asked.count()).isEqualTo(1);
    task(stored, "absent", HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    var end = healed();
    assertThat(end.outcome()).isEqualTo("healed");
    assertThat(near.catalog.moves).hasSize(1);
    assertThat(near.catalog.moves.getFirst().moves().getFirst().oldAttemptId()).isNull();
    var copies =
        near.catalog.segment(stored).locations().stream().filter(at -> at.index() == 2).toList();
    assertThat(copies).extracting(ShardLocation::originId).containsExactly("disk-c", "disk-g");
  }

  @Test
  @DisplayName("T16: a persistently unreadable shard is rebuilt, on the same disk if necessary")
  void aShardOnABadSectorIsAbsentInTheEnd() throws Exception {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(6, 2), SIZE, 1));
    near.origins.disk("disk-c").onBadSectors.add(stored.name(2));
    pass(LOOK);
    task(stored, "read", HealFixture.damages(stored, ShardStatus.UNREACHABLE, 2));
    assertThat(healed().outcome()).as("the error may be transient").isEqualTo("retry");
    assertThat(near.catalog.moves).isEmpty();
    task(stored, "read", HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    assertThat(healed().outcome()).isEqualTo("healed");
    assertThat(near.catalog.moves.getFirst().moves().getFirst().oldAttemptId()).isNull();
    var copies =
        near.catalog.segment(stored).locations().stream().filter(at -> at.index() == 2).toList();
    assertThat(copies).extracting(ShardLocation::originId).containsExactly("disk-c");
    assertThat(copies).doesNotContain(stored.segment().locations().get(2));
  }

  @Test
  @DisplayName("T16: an unreadable shard stays queued while no origin has space")
  void aShardOnABadSectorWaitsForRoomInTheQueue() throws Exception {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(6, 2), SIZE, 1));
    near.origins.disk("disk-c").onBadSectors.add(stored.name(2));
    near.origins.disk("disk-c").full = true;
    pass(LOOK);
    task(stored, "read", HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    assertThat(healed().outcome()).isEqualTo("retry");
    assertThat(near.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName(
      "T9: an origin that is already backfilled stays out but is not counted as needed")
  void whatWasRebuiltDoesNotCount() throws Exception {
    near.catalog.absences.spared.add("disk-c");
    near.origins.disk("disk-c").down = true;
    near.origins.disk("disk-d").down = true;
    rebuildAfter(Duration.ofSeconds(10));
    passUntil("disk-d", "absent");
    var asked = Objects.requireNonNull(near.catalog.absences.rebuilds.poll(10, SECONDS));
    assertThat(asked.absent()).containsExactly("disk-c", "disk-d");
    assertThat(asked.count()).isEqualTo(1);
  }

  @Test
  @DisplayName("T9: backfill is blocked and reported when outages exceed parity")
  void tooManyAtOnceAreLeftAlone() throws Exception {
    var stored = stored();
    near.catalog.absences.opened = new RebuildsOpened(0, 0, 1, null);
    for (var id : List.of("disk-a", "disk-b", "disk-c")) {
      near.origins.disk(id).down = true;
    }
    rebuildAfter(Duration.ofSeconds(10));
    passUntil("disk-b", "absent");
    Objects.requireNonNull(near.catalog.absences.rebuilds.poll(10, SECONDS));
    var report = pass(Duration.ofSeconds(10));
    assertThat(report.code()).isEqualTo("TOO_MANY_ABSENT");
    task(stored, "absent", HealFixture.damages(stored, ShardStatus.ABSENT, 0, 1, 2));
    var end = healed();
    assertThat(end.outcome()).as("the origins may return").isEqualTo("retry");
    assertThat(near.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("T14: corruption up to parity plus an outage is not unrecoverable")
  void rotAndAnAbsentOriginTogether() throws Exception {
    var stored = stored();
    near.origins.disk("disk-c").down = true;
    rebuildAfter(Duration.ofSeconds(10));
    passUntil("disk-c", "absent");
    Objects.requireNonNull(near.catalog.absences.rebuilds.poll(10, SECONDS));
    for (int index : new int[] {0, 5}) {
      near.origins.disk("disk-" + (char) ('a' + index)).flip(stored.name(index), 100_000);
    }
    task(stored, "scan", HealFixture.damages(stored, ShardStatus.CORRUPT, 0, 5));
    assertThat(healed().outcome()).isEqualTo("retry");
    near.origins.disk("disk-d").flip(stored.name(3), 100_000);
    near.origins.disk("disk-c").down = false;
    passUntil("disk-c", "here");
    task(stored, "scan", HealFixture.damages(stored, ShardStatus.CORRUPT, 0, 3, 5));
    assertThat(healed().outcome()).as("corruption exceeds parity").isEqualTo("unrecoverable");
    assertThat(near.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("without a spare failure domain the heal writes nothing and reports the block")
  void withoutASpareDomainItWaits() throws Exception {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(6, 2), SIZE, 1));
    near.catalog.absences.opened = new RebuildsOpened(0, 1, 0, null);
    near.origins.disk("disk-c").down = true;
    rebuildAfter(Duration.ofSeconds(10));
    passUntil("disk-c", "absent");
    Objects.requireNonNull(near.catalog.absences.rebuilds.poll(10, SECONDS));
    var report = pass(Duration.ofSeconds(10));
    assertThat(report.code()).isEqualTo("NO_SPARE_DOMAIN");
    assertThat(report.segments()).isEqualTo(1);
    task(stored, "absent", HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    var end = healed();
    assertThat(end.outcome()).isEqualTo("healthy");
    assertThat(end.reason()).startsWith("NO_SPARE_DOMAIN");
    assertThat(near.catalog.moves).isEmpty();
    var codes = new ArrayList<@Nullable String>();
    while (!codes.contains("NO_SPARE_DOMAIN")) {
      codes.add(Objects.requireNonNull(told.poll(20, SECONDS), "no outage event").code());
    }
  }

  @Test
  @DisplayName("C6: a rebalance completes when no move improves the balance")
  void eveningOutEnds() throws Exception {
    var saved = new LinkedBlockingQueue<SaveDrain>();
    var evening = new Drain("*", "running", null, Instant.EPOCH, 0, 0, 0, 0);
    var full = new OriginUsage("disk-a", new Usage(1L << 38, 0, 1));
    var bus = near.env().bus();
    bus.handle(LIST_DRAINS, _ -> Future.succeededFuture(new Drains(List.of(evening))));
    bus.handle(COUNT_USAGE, _ -> Future.succeededFuture(new Usages(List.of(full))));
    bus.handle(OPEN_MOVES, _ -> Future.succeededFuture(new MovesOpened(1, 0)));
    bus.handle(
        SAVE_DRAIN,
        request -> {
          saved.add(request);
          return Future.succeededFuture(new Drains(List.of()));
        });
    await(bus.registered());
    for (int step = 0; step < STEPS && saved.isEmpty(); step++) {
      pass(LOOK);
    }
    assertThat(saved).isNotEmpty();
    assertThat(saved.element().state()).isEqualTo("done");
  }

  /// Adds a second copy of shard 2 on `disk-h`.
  private ShardLocation addCopy(StoredSegment stored) {
    var row = Objects.requireNonNull(near.catalog.rows.get(stored.writeId()));
    var locations = new ArrayList<>(row.segment().locations());
    var added =
        new ShardLocation(2, "00000000000000bb0000000000000001", "disk-h", "1".repeat(16), true);
    locations.add(added);
    near.catalog.rows.put(stored.writeId(), CatalogTwin.with(row, locations));
    var name =
        StoragePaths.shard(WriteId.parse(stored.writeId()), 2, WriteId.parse(added.attemptId()));
    near.origins.disk("disk-h").files.put(name, stored.files().get(2));
    return added;
  }

  @Test
  @DisplayName("a duplicated shard is verified and its backfilled copy is dropped")
  void aSurplusCopyIsTrimmed() throws Exception {
    var stored = stored();
    addCopy(stored);
    pass(LOOK);
    task(stored, "surplus", List.of());
    assertThat(healed().outcome()).isEqualTo("healthy");
    assertThat(near.catalog.segment(stored).locations())
        .containsExactlyElementsOf(stored.segment().locations());
    assertThat(near.origins.disk("disk-h").files).as("the file is left for GC").hasSize(1);
  }

  @Test
  @DisplayName("an excess copy is dropped to free a domain for a missing shard")
  void aSurplusCopyMakesRoom() throws Exception {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(5, 2), SIZE, 1));
    addCopy(stored);
    near.origins.disk("disk-d").down = true;
    rebuildAfter(Duration.ofSeconds(10));
    passUntil("disk-d", "absent");
    Objects.requireNonNull(near.catalog.absences.rebuilds.poll(10, SECONDS));
    task(stored, "absent", HealFixture.damages(stored, ShardStatus.ABSENT, 3));
    var end = healed();
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healed");
    assertThat(near.catalog.segment(stored).locations())
        .filteredOn(at -> at.originId().equals("disk-h"))
        .extracting(ShardLocation::index)
        .containsExactly(3);
  }

  @Test
  @DisplayName("T9: an incorrectly written shard is healed before restriping")
  void onlyProvenShardsAreWrittenAnew() throws Exception {
    var stored = stored();
    near.origins.disk("disk-b").files.put(stored.name(1), HealFixture.forge(stored, 1));
    task(stored, "relay", List.of());
    assertThat(healed().outcome()).isEqualTo("healed");
    var segment = Objects.requireNonNull(wishes.poll()).segment();
    assertThat(segment).isEqualTo(near.catalog.segment(stored));
    for (var at : segment.locations()) {
      assertThat(near.origins.disk(at.originId()).bytes(StoredSegment.name(segment, at)))
          .as("shard %s", at.index())
          .isEqualTo(stored.files().get(at.index()));
    }
  }

  @Test
  @DisplayName("T9: a segment that does not match its manifest is not restriped")
  void whatIsWrongBeyondParityIsNotWrittenAnew() throws Exception {
    var stored = stored();
    for (int index = 0; index < 3; index++) {
      near.origins
          .disk("disk-" + (char) ('a' + index))
          .files
          .put(stored.name(index), HealFixture.forge(stored, index));
    }
    task(stored, "relay", List.of());
    assertThat(healed().outcome()).isEqualTo("unrecoverable");
    assertThat(wishes).isEmpty();
  }

  @Test
  @DisplayName("T9: an intact segment is restriped without a repair")
  void aSoundSegmentIsWrittenAnew() throws Exception {
    var stored = stored();
    task(stored, "relay", List.of());
    assertThat(healed().outcome()).isEqualTo("healthy");
    assertThat(Objects.requireNonNull(wishes.poll()).segment()).isEqualTo(stored.segment());
    assertThat(near.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("damage stays queued while the intact copy's origin is unstable")
  void damageBesideACopyThatHasJustReturnedStaysKnown() throws Exception {
    var stored = stored();
    var added = addCopy(stored);
    near.origins.disk("disk-h").down = true;
    passUntil("disk-h", "away");
    near.origins.disk("disk-h").down = false;
    passUntil("disk-h", "returning");
    near.origins.disk("disk-c").flip(stored.name(2), 100_000);
    var damage = HealFixture.damages(stored, ShardStatus.CORRUPT, 2);
    task(stored, "scan", damage);
    assertThat(healed().outcome()).as("the intact copy's origin may fail again").isEqualTo("retry");
    assertThat(near.catalog.absences.trims).isEmpty();
    passUntil("disk-h", "here");
    task(stored, "scan", damage);
    assertThat(healed().outcome()).isEqualTo("healthy");
    assertThat(near.catalog.segment(stored).locations())
        .filteredOn(at -> at.index() == 2)
        .containsExactly(added);
    assertThat(near.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("damage stays queued if the catalog refuses to drop the copy")
  void damageThatTheCatalogKeepsStaysKnown() throws Exception {
    var stored = stored();
    addCopy(stored);
    near.catalog.absences.keepsAll = true;
    near.origins.disk("disk-c").flip(stored.name(2), 100_000);
    near.origins.disk("disk-f").down = true;
    passUntil("disk-f", "away");
    task(stored, "scan", HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(healed().outcome()).as("one shard unreachable").isEqualTo("retry");
    near.origins.disk("disk-f").down = false;
    passUntil("disk-f", "here");
    task(stored, "scan", HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(healed().outcome()).as("all shards reachable").isEqualTo("retry");
    assertThat(near.catalog.absences.trims).hasSize(2);
  }

  @Test
  @DisplayName("damage stays queued while the reported copy is unreachable")
  void damageThatCannotBeLookedAtStaysKnown() throws Exception {
    var stored = stored();
    addCopy(stored);
    near.origins.disk("disk-c").flip(stored.name(2), 100_000);
    near.origins.disk("disk-c").down = true;
    passUntil("disk-c", "away");
    task(stored, "scan", HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(healed().outcome()).isEqualTo("retry");
  }
}
