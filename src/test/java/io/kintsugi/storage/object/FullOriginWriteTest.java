package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests writes whose quorum needs an origin that is full although placement has chosen it.
class FullOriginWriteTest extends ObjectTestBase {
  private static final String FULL_ORIGIN = "disk-2";

  private final Buffer body = ObjectFixture.randomBytes(1, 2 * STRIPE);

  /// With up to four origins, the first placement of a large object includes the full one.
  private void usePool(int k, int m, int origins, Fault fault) {
    fixture.catalog.objects.layout = new ErasureLayout(k, m);
    fixture.origins.subList(origins, 7).forEach(origin -> origin.selectable = false);
    fixture.origin(FULL_ORIGIN).fault = fault;
  }

  private static void assertDurableElsewhere(Segment segment, ErasureLayout layout) {
    assertThat(segment.layout()).isEqualTo(layout);
    assertThat(segment.locations())
        .hasSize(layout.shards())
        .allMatch(location -> location.durable() && !location.originId().equals(FULL_ORIGIN));
  }

  @ParameterizedTest
  @CsvSource({"FULL, 2, 3, 1", "FILLS_UP, 2, 4, 2", "FULL_AT_FLUSH, 2, 3, 1", "FILLS_UP, 1, 3, 1"})
  void largeObjectMovesToOriginsWithRoom(Fault fault, int k, int origins, int finalK) {
    usePool(k, 1, origins, fault);

    var stored = fixture.put("k", body);

    assertThat(fixture.segment("k", 0).writeId()).isNotEqualTo(stored.versionId());
    assertDurableElsewhere(fixture.segment("k", 0), new ErasureLayout(finalK, 1));
    assertContent("k", body);
  }

  @Test
  void partsAndCopiesMoveToOriginsWithRoom() {
    usePool(2, 1, 3, Fault.NONE);
    fixture.put("source", body);
    fixture.origin(FULL_ORIGIN).fault = Fault.FILLS_UP;

    fixture.call(() ->
        Future.all(
            fixture.putPartAsync("k", ObjectFixture.UPLOAD, 1, body),
            fixture.copyAsync("source", "copy", null, null)));

    var part = fixture.catalog.uploads.committedParts.getFirst().segments().getFirst();
    assertDurableElsewhere(part, new ErasureLayout(1, 1));
    assertContent("copy", body);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void smallObjectMovesToOriginsWithRoom(int parity) {
    usePool(2, parity, 3, Fault.FULL);
    var small = ObjectFixture.randomBytes(1, 1000);
    // Origins take turns by the clock.
    fixture.origins.getFirst().selectable = parity > 0;

    while (fixture.origin(FULL_ORIGIN).batchSizes.isEmpty()) {
      fixture.put("k", small);
      assertDurableElsewhere(fixture.segment("k", 0), new ErasureLayout(1, parity));
      fixture.call(() -> fixture.delay(50));
    }

    assertContent("k", small);
  }

  @ParameterizedTest
  @ValueSource(ints = {1000, STRIPE})
  void failsForLackOfSpaceIfTooFewOriginsHaveRoom(int size) {
    usePool(1, 1, 3, Fault.FULL);
    fixture.origins.getFirst().selectable = false;

    assertThat(failingPut(size).code()).isEqualTo(FailureCode.STORAGE_ERROR);
    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  void narrowerLayoutNeedsRoomForItsLargerShards() {
    usePool(2, 1, 3, Fault.FULL);
    fixture.origins.forEach(origin -> origin.roomBytes = 3L * STRIPE / 2);

    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.STORAGE_ERROR);
  }

  @Test
  void writeWithoutParityAsksForARetry() {
    usePool(3, 0, 3, Fault.FILLS_UP);

    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  void partThatIsTooLargeToRewriteAsksForARetry() throws Exception {
    redeploy(new DataPathConfig(STRIPE, 1_500, 30_000, 1_000, 200, 131_072, 2_000));
    usePool(2, 1, 3, Fault.FULL);

    var failure =
        fixture.expectFailure(() -> fixture.putPartAsync("k", ObjectFixture.UPLOAD, 1, body));

    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
  }
}
