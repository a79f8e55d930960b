package io.kintsugi.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.Relaid;
import io.kintsugi.contract.ObjectContract.RelaySegment;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.format.WriteId;
import io.kintsugi.object.support.DataPathConfig;
import io.vertx.core.buffer.Buffer;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests restriping of segments that were written with a narrow layout during an outage (T9).
class RelayTest extends InHouse {
  private Buffer putNarrow() {
    house.origins.subList(4, 7).forEach(origin -> origin.placed = false);
    var body = House.random(1, 2 * STRIPE + 5);
    house.put("k", body);
    house.origins.forEach(origin -> origin.placed = true);
    return body;
  }

  private RelaySegment wish(Segment segment) {
    return new RelaySegment(FakeCatalog.BUCKET, "k", segment.writeId(), segment, 7, 1);
  }

  @Test
  @DisplayName("Restriping changes the layout but preserves data and metadata")
  void aNarrowSegmentIsWrittenAnew() {
    var body = putNarrow();
    var old = house.segment("k", 0);
    assertThat(old.layout()).isEqualTo(new ErasureLayout(2, 2));
    var said = manifest(old);
    var response =
        house.on(() -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)));
    assertThat(response.outcome()).isEqualTo(Relaid.RELAID);
    var swap = house.catalog.swaps.getFirst();
    assertThat(swap.oldWriteId()).isEqualTo(old.writeId());
    assertThat(swap.taskId()).isEqualTo(7);
    assertThat(swap.segment().layout()).isEqualTo(new ErasureLayout(3, 2));
    assertThat(house.get("k").bytes()).isEqualTo(body);
    var now = manifest(house.segment("k", 0));
    assertThat(now.etag()).isEqualTo(said.etag());
    assertThat(now.draft().version()).isEqualTo(old.writeId());
    assertThat(now.draft().attributes()).isEqualTo(said.draft().attributes());
    assertThat(now.draft().created()).isEqualTo(said.draft().created());
    assertThat(now.draft().writeId()).isNotEqualTo(said.draft().writeId());
  }

  @ParameterizedTest
  @ValueSource(ints = {5_000, 900_000})
  @DisplayName("T9: every segment of a large object is restriped from its own range")
  void whatFollowsTheFirstSegmentIsWrittenAnewToo(int rest) throws Exception {
    redeploy(new DataPathConfig(1_000_000, 1_500, 3_000, 1_000, 200, 131_072, 2_000));
    house.catalog.strategy = "Replicated";
    house.origins.subList(3, 7).forEach(origin -> origin.placed = false);
    var body = House.random(1, 2_000_000 + rest);
    house.put("k", body);
    house.origins.subList(0, 5).forEach(origin -> origin.placed = true);
    for (int ordinal : new int[] {2, 1, 0}) {
      var old = house.segment("k", ordinal);
      var response =
          house.on(() -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)));
      assertThat(response.outcome()).isEqualTo(Relaid.RELAID);
    }
    assertThat(house.get("k").bytes()).isEqualTo(body);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 5_000, 900_000})
  @DisplayName(
      "C1: replicated segments extend to new origins, and small ones stay packed")
  void whatIsToBeEverywhereIsWrittenToAll(int size) {
    house.catalog.strategy = "Replicated";
    house.acknowledged = 2;
    house.origins.subList(3, 7).forEach(origin -> origin.placed = false);
    var body = House.random(1, size);
    house.put("k", body);
    var old = house.segment("k", 0);
    assertThat(old.layout()).isEqualTo(new ErasureLayout(1, 2));
    var unneeded =
        house.on(() -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)));
    assertThat(unneeded.outcome()).isEqualTo(Relaid.UNNEEDED);
    house.origins.subList(0, 5).forEach(origin -> origin.placed = true);
    var response =
        house.on(() -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)));
    assertThat(response.outcome()).isEqualTo(Relaid.RELAID);
    var now = house.segment("k", 0);
    assertThat(now.layout()).isEqualTo(new ErasureLayout(1, 4));
    assertThat(now.locations()).allMatch(ShardLocation::landed).hasSize(5);
    assertThat(now.locations()).allMatch(at -> (at.packed() == null) == (size > 131_072));
    assertThat(house.get("k").bytes()).isEqualTo(body);
    assertThat(manifest(now).etag()).isEqualTo(manifest(old).etag());
  }

  @Test
  @DisplayName("C1: restriping never reduces the number of durable replicas")
  void theSwapLosesNoCopy() {
    house.catalog.strategy = "Replicated";
    house.origins.subList(3, 7).forEach(origin -> origin.placed = false);
    house.put("k", House.random(1, 5_000));
    var old = house.segment("k", 0);
    assertThat(old.locations()).allMatch(ShardLocation::landed).hasSize(3);
    house.origins.subList(0, 5).forEach(origin -> origin.placed = true);
    house.origins.subList(1, 5).forEach(origin -> origin.flushMillis = 1_500);
    var response =
        house.on(() -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)));
    assertThat(response.outcome()).isEqualTo(Relaid.RELAID);
    assertThat(house.segment("k", 0).locations())
        .filteredOn(ShardLocation::landed)
        .hasSizeGreaterThanOrEqualTo(3);
  }

  @Test
  void withTooFewOriginsItIsForLater() {
    putNarrow();
    house.origins.subList(4, 7).forEach(origin -> origin.placed = false);
    var old = house.segment("k", 0);
    var failure =
        house.failing(
            () -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)).mapEmpty());
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(house.catalog.swaps).isEmpty();
  }

  @Test
  void whatIsAsWideAsItShouldBeIsLeftAlone() {
    house.put("k", House.random(1, 2 * STRIPE));
    var whole = house.segment("k", 0);
    var response =
        house.on(() -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(whole)));
    assertThat(response.outcome()).isEqualTo(Relaid.UNNEEDED);
    assertThat(house.catalog.swaps).isEmpty();
  }

  @Test
  @DisplayName("A shard that fails read-back verification is never referenced")
  void whatReadsBackWrongIsNotSwapped() {
    putNarrow();
    var old = house.segment("k", 0);
    house.origins.get(5).readsBackWrong = true;
    house.origins.get(6).readsBackWrong = true;
    house.origins.get(4).readsBackWrong = true;
    var failure =
        house.failing(
            () -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)).mapEmpty());
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(house.catalog.swaps).isEmpty();
  }

  /// Corrupts a byte and recomputes the block checksum, so that the block still verifies.
  private void forge(Segment segment, int index) {
    var layout = segment.layout();
    var striping =
        new StripeLayout(new ErasureGeometry(layout.k(), layout.m()), segment.sizeBytes());
    house.flip(segment, index, StripeLayout.FILE_HEADER_BYTES + StripeLayout.HEAD_BYTES + 5);
    var file = house.file(segment, segment.locations().get(index));
    var bytes = file.getBytes();
    ShardBlock.encodeHead(
        bytes,
        StripeLayout.FILE_HEADER_BYTES,
        WriteId.parse(segment.writeId()),
        index,
        layout.k(),
        layout.m(),
        0,
        striping.cellBytes(0));
    file.setBytes(0, bytes);
  }

  @Test
  @DisplayName("Data that does not match its MD5 is not restriped")
  void whatWasWrongFromTheStartIsNotSwapped() {
    var body = putNarrow();
    var old = house.segment("k", 0);
    forge(old, 0);
    assertThat(house.get("k").bytes()).as("block checksums do not detect the corruption").isNotEqualTo(body);
    var failure =
        house.failing(
            () -> house.env().bus().request(ObjectContract.RELAY_SEGMENT, wish(old)).mapEmpty());
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    assertThat(house.catalog.swaps).isEmpty();
  }
}
