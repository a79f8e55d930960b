package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reads with missing, corrupt, unreachable and slow shards (A5, A6, F2; T9, T14, T16).
class ObjectReadFaultsTest extends ObjectTestBase {
  /// A6: any m faults leave the object readable.
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void toleratesAnyTwoFaults(long seed) {
    var random = new Random(seed);
    int size =
        random.nextBoolean() ? 1 + random.nextInt(131_072) : 131_073 + random.nextInt(4 * STRIPE);
    var body = ObjectFixture.randomBytes(seed, size);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    var indexes = new ArrayList<>(segment.locations());
    Collections.shuffle(indexes, random);
    int damaged = 0;
    for (var location : indexes.subList(0, 2)) {
      damaged += injectFault(segment, location, random.nextInt(7)) ? 1 : 0;
    }
    assertContent("k", body);
    assertThat(fixture.catalog.damages()).hasSizeLessThanOrEqualTo(damaged);
    assertContent("k", body);
  }

  /// Returns true if the fault damages the shard instead of making it unreachable.
  private boolean injectFault(Segment segment, ShardLocation location, int kind) {
    var origin = fixture.origin(location.originId());
    switch (kind) {
      case 0 -> origin.fault = Fault.GONE;
      case 1 -> fixture.flipBit(segment, location.index(), 4096 + 128);
      case 2 ->
          origin.files.put(
              ObjectFixture.shardName(segment, location),
              fixture.shardFile(segment, location).getBuffer(0, 4100));
      case 3 -> origin.fault = Fault.UNREACHABLE;
      case 4 -> origin.fault = Fault.READ_HANGS;
      case 5 -> origin.fault = Fault.READ_BREAKS;
      default -> origin.fault = Fault.READ_STALLS;
    }
    return kind < 3;
  }

  @Test
  void replacesShardThatStallsMidStream() {
    var body = ObjectFixture.randomBytes(3, 4 * STRIPE);
    fixture.put("k", body);
    var location = fixture.segment("k", 0).locations().get(1);
    fixture.origin(location.originId()).fault = Fault.READ_STALLS;
    assertContent("k", body);
    assertNoDamage();
  }

  /// One block in a hundred is read from the second replica. The origins are slower than the
  /// reader, so several blocks of one replica are pending at once.
  @Test
  @Tag("slow")
  void switchingReplicasLosesNoData() {
    fixture.catalog.objects.layout = new ErasureLayout(1, 1);
    var body = ObjectFixture.randomBytes(7, 200 * 262_016);
    fixture.put("k", body);
    fixture.origins.forEach(origin -> origin.chunkDelayMillis = 1);
    int rounds = Boolean.getBoolean("kintsugi.long") ? 4 : 1;
    for (int i = 0; i < rounds; i++) {
      assertContent("k", body);
    }
  }

  @Test
  void reportsEachDamagedShardOnce() {
    var body = ObjectFixture.randomBytes(3, 3 * STRIPE);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    fixture.flipBit(segment, 0, 4096 + 200);
    fixture.flipBit(segment, 0, 4096 + 262_144 + 200);
    var missing = segment.locations().get(2);
    fixture.origin(missing.originId()).files.clear();
    assertContent("k", body);
    // A long read reports damage before it ends.
    fixture.awaitUntil(() -> fixture.catalog.damages().size() > 1 && !fixture.healEvents.isEmpty());
    assertThat(fixture.catalog.damages())
        .extracting(Damage::shardIndex, Damage::evidence, Damage::attemptId)
        .containsExactlyInAnyOrder(
            tuple(0, ShardStatus.CORRUPT, segment.locations().get(0).attemptId()),
            tuple(2, ShardStatus.MISSING, missing.attemptId()));
    assertThat(fixture.catalog.reports).allMatch(report -> report.cause() == HealCause.READ);
    assertThat(fixture.healEvents.getFirst().cause()).isEqualTo(HealCause.READ);
  }

  /// Each stripe tolerates two corrupt blocks in any shards.
  @Test
  void toleratesCorruptionInAllShardsAcrossStripes() {
    var body = ObjectFixture.randomBytes(4, 3 * STRIPE);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    int[][] bad = {{0, 0}, {1, 0}, {2, 1}, {3, 1}, {4, 2}, {0, 2}};
    for (int[] block : bad) {
      fixture.flipBit(segment, block[0], 4096 + block[1] * 262_144 + 500);
    }
    assertContent("k", body);
  }

  @Test
  void rejectsShardsOfAnotherWrite() {
    var body = ObjectFixture.randomBytes(4, 200_000);
    fixture.put("k", body);
    fixture.put("other", ObjectFixture.randomBytes(5, 200_000));
    var segment = fixture.segment("k", 0);
    var other = fixture.segment("other", 0);
    for (int index = 0; index < 2; index++) {
      var location = segment.locations().get(index);
      fixture
          .origin(location.originId())
          .files
          .put(
              ObjectFixture.shardName(segment, location),
              fixture.shardFile(other, other.locations().get(index)));
    }
    assertContent("k", body);
    fixture.awaitUntil(() -> fixture.catalog.damages().size() == 2);
  }

  @Test
  void unrecoverableFirstStripeFailsRequest() {
    fixture.put("k", ObjectFixture.randomBytes(4, 2 * STRIPE));
    var segment = fixture.segment("k", 0);
    for (int index = 0; index < 3; index++) {
      fixture.flipBit(segment, index, 4096 + 77);
    }
    var failure = fixture.expectFailure(() -> fixture.getAsync("k", null, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    fixture.awaitUntil(() -> fixture.catalog.damages().size() == 3);
  }

  @Test
  void unrecoverableLaterStripeAbortsStream() {
    var body = ObjectFixture.randomBytes(4, 6 * STRIPE);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    for (int index = 0; index < 3; index++) {
      fixture.flipBit(segment, index, 4096 + 4 * 262_144 + 77);
    }
    var download = fixture.get("k");
    assertThat(Objects.requireNonNull(download.streamFailure()).code())
        .isEqualTo(FailureCode.CORRUPT);
    assertThat(download.bytes().length()).isLessThanOrEqualTo(4 * STRIPE);
    assertThat(download.bytes().equals(body.getBuffer(0, download.bytes().length()))).isTrue();
  }

  @Test
  void unreachableShardsAreNotReportedAsDamaged() {
    fixture.put("k", ObjectFixture.randomBytes(4, 2 * STRIPE));
    var segment = fixture.segment("k", 0);
    for (int index = 0; index < 3; index++) {
      fixture.origin(segment.locations().get(index).originId()).fault = Fault.UNREACHABLE;
    }
    var failure = fixture.expectFailure(() -> fixture.getAsync("k", null, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertNoDamage();
  }

  @Test
  void followsConcurrentlyMovedShards() {
    var body = ObjectFixture.randomBytes(4, 1000);
    fixture.put("k", body);
    fixture.catalog.objects.resetFindCount();
    var entry = Objects.requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k"));
    fixture.catalog.objects.beforeSecondFind =
        () -> ShardLocationEdits.moveAll(fixture, "k", entry);
    for (var location : entry.segments().getFirst().locations()) {
      fixture.origin(location.originId()).fault = Fault.GONE;
    }
    assertContent("k", body);
    assertNoDamage();
  }

  @Test
  void skipsNonDurableShardsAndReplacedOrigins() {
    var body = ObjectFixture.randomBytes(4, 1000);
    fixture.put("k", body);
    var entry = Objects.requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k"));
    var segment = entry.segments().getFirst();
    var locations = new ArrayList<>(segment.locations());
    var first = locations.get(0);
    locations.set(
        0, new ShardLocation(0, first.attemptId(), first.originId(), first.incarnation(), false));
    var second = locations.get(1);
    locations.set(
        1, new ShardLocation(1, second.attemptId(), second.originId(), "00000000000000ff", true));
    fixture.catalog.objects.replace("k", ShardLocationEdits.withLocations(entry, locations));
    int before = reads(first) + reads(second);
    assertContent("k", body);
    assertThat(reads(first) + reads(second)).isEqualTo(before);
    assertNoDamage();
  }

  private int reads(ShardLocation location) {
    return fixture.origin(location.originId()).reads.get();
  }

  @Test
  void cancellingReadStopsOriginStreams() {
    fixture.put("k", ObjectFixture.randomBytes(4, 24 * STRIPE));
    long before = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum();
    assertThat(fixture.call(() -> fixture.cancelAfterFirstBuffer("k"))).isLessThanOrEqualTo(STRIPE);
    fixture.awaitUntil(
        () -> fixture.origins.stream().allMatch(origin -> origin.openReads.get() == 0));
    long sent = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum() - before;
    assertThat(sent).isLessThan(14L * STRIPE);
  }

  @Test
  void slowReaderAppliesBackpressureToOrigins() {
    fixture.put("k", ObjectFixture.randomBytes(4, 20 * STRIPE));
    long before = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum();
    fixture.call(() -> fixture.pauseAfterFirstBuffer("k"));
    long sent = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum() - before;
    assertThat(sent).isLessThan(12L * STRIPE);
  }
}
