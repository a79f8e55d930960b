package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests batching and failure isolation for small objects stored in packs.
class PackedObjectsTest extends ObjectTestBase {
  private static final int MAX_PACKED_BYTES = 131_072;

  private static final long MIN_AVOID_NANOS = 1_800_000_000;

  private List<Segment> putConcurrently(int count, int size) {
    fixture.call(() -> {
      var puts = new ArrayList<Future<?>>();
      for (int i = 0; i < count; i++) {
        puts.add(
            fixture.putAsync(
                "k" + i, ObjectFixture.randomBytes(i, size), size, WritePrecondition.NONE));
      }
      return Future.all(puts);
    });
    var segments = new ArrayList<Segment>();
    for (int i = 0; i < count; i++) {
      segments.add(fixture.segment("k" + i, 0));
    }
    return segments;
  }

  private int batchCount() {
    return fixture.origins.stream().mapToInt(origin -> origin.batchSizes.size()).sum();
  }

  private Set<String> origins(Segment segment) {
    var ids = new HashSet<String>();
    segment.locations().forEach(location -> ids.add(location.originId()));
    return ids;
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 4_096, 131_071, 131_072})
  void storesSmallObjectInPacks(int size) {
    var body = ObjectFixture.randomBytes(size, size);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    assertThat(segment.locations()).hasSize(3);
    for (var location : segment.locations()) {
      var packed = Objects.requireNonNull(location.packed());
      assertThat(packed)
          .isEqualTo(
              fixture
                  .origin(location.originId())
                  .records
                  .get(ObjectFixture.shardName(segment, location)));
      assertThat(packed.sizeBytes()).isEqualTo(segment.shardBytes() - 4096 + 128);
    }
    assertContent("k", body);
    assertNoDamage();
  }

  @Test
  void storesLargerObjectInStandaloneFiles() {
    fixture.put("k", ObjectFixture.randomBytes(1, MAX_PACKED_BYTES + 1));
    assertThat(fixture.segment("k", 0).locations())
        .extracting(ShardLocation::packed)
        .containsOnlyNulls();
    assertThat(batchCount()).isZero();
  }

  @Test
  void packsCanBeDisabled() throws Exception {
    redeploy(TestVerticles.override(CONFIG, JsonObject.of("maxPackedBytes", -1)));
    var body = ObjectFixture.randomBytes(1, 100);
    fixture.put("k", body);
    assertThat(fixture.segment("k", 0).locations())
        .extracting(ShardLocation::packed)
        .containsOnlyNulls();
    assertContent("k", body);
  }

  @Test
  void originWithoutPackSupportStoresFiles() {
    fixture.origins.forEach(origin -> origin.packs = origin.id.endsWith("1"));
    for (int i = 0; i < 3; i++) {
      var body = ObjectFixture.randomBytes(i, 5_000);
      fixture.put("k", body);
      assertThat(fixture.segment("k", 0).locations())
          .allMatch(location ->
              location.durable()
                  && (location.packed() == null) != location.originId().endsWith("1"));
      assertContent("k", body);
    }
  }

  @Test
  void batchesConcurrentWrites() {
    // A slow flush ensures that all other writes queue behind the first, even on a slow machine.
    fixture.origins.forEach(origin -> origin.flushMillis = 1_000);
    var segments = putConcurrently(40, 4_000);
    assertThat(segments)
        .allMatch(segment -> segment.locations().stream().allMatch(ShardLocation::durable));
    assertThat(fixture.origins.stream().flatMap(origin -> origin.batchSizes.stream()))
        .as("records across all batches")
        .satisfies(
            counts -> assertThat(counts.stream().mapToInt(Integer::intValue).sum()).isEqualTo(120));
    assertThat(fixture.origins)
        .as("one initial batch and one for the remaining records")
        .allMatch(origin -> origin.batchSizes.size() <= 2);
    for (int i = 0; i < 40; i++) {
      assertContent("k" + i, ObjectFixture.randomBytes(i, 4_000));
    }
  }

  @Test
  @Tag("slow")
  void limitsBatchToFourMebibytes() throws Exception {
    redeploy(DataPathConfig.DEFAULT);
    fixture.origins.forEach(origin -> origin.flushMillis = 50);
    putConcurrently(100, MAX_PACKED_BYTES);
    assertThat(fixture.origins)
        .allMatch(origin -> origin.batchSizes.stream().allMatch(records -> records <= 31));
    assertContent("k99", ObjectFixture.randomBytes(99, MAX_PACKED_BYTES));
  }

  @Test
  void failedRecordDoesNotFailBatch() {
    fixture.origins.forEach(origin -> origin.flushMillis = 20);
    fixture.origins.getFirst().failsNextRecord = true;
    long lost = 0;
    for (int round = 0; round < 20 && lost == 0; round++) {
      lost =
          putConcurrently(20, 100).stream()
              .flatMap(segment -> segment.locations().stream())
              .filter(location -> !location.durable())
              .count();
      assertThat(fixture.catalog.objects.commits).hasSize(20 * (round + 1));
      for (int i = 0; i < 20; i++) {
        assertContent("k" + i, ObjectFixture.randomBytes(i, 100));
      }
      fixture.call(() -> fixture.delay(100));
    }
    assertThat(lost).isEqualTo(1);
  }

  @Test
  void temporarilyAvoidsFailedOrigin() {
    fixture.put("k", ObjectFixture.randomBytes(1, 10));
    var bad = fixture.segment("k", 0).locations().getFirst().originId();
    fixture.origin(bad).fault = Fault.WRITE_REFUSED;
    boolean hasFailed = false;
    long startNanos = System.nanoTime();
    for (int i = 0; i < 12 && System.nanoTime() - startNanos < MIN_AVOID_NANOS; i++) {
      fixture.put("k", ObjectFixture.randomBytes(i, 10));
      boolean used = origins(fixture.segment("k", 0)).contains(bad);
      assertThat(hasFailed && used).as("used again after it failed").isFalse();
      hasFailed |= used;
    }
  }

  @Test
  void incompleteBodySendsNoRecords() {
    var body = ObjectFixture.randomBytes(4, 5_000);
    var failure = fixture.expectFailure(() -> fixture.putAndAbort("k", body, 9_000));
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    var other =
        fixture.expectFailure(() -> fixture.putAsync("k", body, 4_999, WritePrecondition.NONE));
    assertThat(other.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(
            fixture
                .expectFailure(() -> fixture.putAsync("k", body, 5_001, WritePrecondition.NONE))
                .code())
        .isEqualTo(FailureCode.INVALID_REQUEST);
    fixture.call(() -> fixture.delay(100));
    assertThat(fixture.catalog.objects.commits).isEmpty();
    assertThat(batchCount()).isZero();
  }

  @Test
  void doesNotCommitBeforeFlush() {
    fixture.origins.forEach(origin -> origin.fault = Fault.FLUSH_HANGS);
    fixture.call(() -> {
      fixture.putAsync("k", ObjectFixture.randomBytes(1, 10), 10, WritePrecondition.NONE);
      return fixture.delay(700);
    });
    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  void rejectsWriteWithTooFewOrigins() {
    fixture.origins.subList(2, 7).forEach(origin -> origin.selectable = false);
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.UNAVAILABLE);
    fixture.origins.get(2).selectable = true;
    var body = ObjectFixture.randomBytes(1, 10);
    fixture.put("k", body);
    assertContent("k", body);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 64, 4096 + 10, 4096 + 128, 4096 + 128 + 3_999})
  void doesNotServeCorruptReplica(int offset) {
    var body = ObjectFixture.randomBytes(7, 4_000);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    for (int index = 0; index < 2; index++) {
      fixture.flipBit(segment, index, offset);
    }
    assertContent("k", body);
    if (offset >= 4096) {
      fixture.flipBit(segment, 2, offset);
      assertThat(fixture.expectFailure(() -> fixture.getAsync("k", null, null, null)).code())
          .isEqualTo(FailureCode.CORRUPT);
      fixture.awaitUntil(() -> fixture.catalog.damages().size() >= 3);
    }
  }

  @Test
  void reportsShardsOfMissingPack() {
    var body = ObjectFixture.randomBytes(7, 4_000);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    for (var location : segment.locations().subList(0, 2)) {
      fixture.origin(location.originId()).records.clear();
    }
    assertContent("k", body);
    var last = segment.locations().get(2);
    fixture.origin(last.originId()).records.clear();
    assertThat(fixture.expectFailure(() -> fixture.getAsync("k", null, null, null)).code())
        .isEqualTo(FailureCode.CORRUPT);
    fixture.awaitUntil(() -> fixture.catalog.damages().size() >= 3);
  }
}
