package io.kintsugi.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.core.FailureCode;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests how the data path applies placement strategies (C1, C3).
class ObjectStrategiesTest extends InHouse {
  private static final int SMALL = 5_000;
  private static final int LARGE = 900_000;

  private List<ShardLocation> put(String key, int size) {
    var body = House.random(size, size);
    house.put(key, body);
    assertWhole(key, body);
    return house.segment(key, 0).locations();
  }

  private void fail(FakeOrigin.Fault fault, int from) {
    house.origins.subList(from, house.origins.size()).forEach(origin -> origin.fault = fault);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, SMALL, LARGE})
  @DisplayName("C1: Replicated stores a replica on every origin regardless of the layout")
  void everyOriginGetsACopy(int size) {
    house.catalog.strategy = "Replicated";
    var locations = put("k", size);
    assertThat(locations).hasSize(7).allMatch(ShardLocation::landed);
    assertThat(house.segment("k", 0).layout()).isEqualTo(new ErasureLayout(1, 6));
    var ids = new HashSet<String>();
    locations.forEach(at -> ids.add(at.originId()));
    assertThat(ids).hasSize(7);
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  @DisplayName("C3: a write is acknowledged at replication_factor replicas")
  void asManyAsWishedSuffice(int size) {
    house.catalog.strategy = "Replicated";
    house.acknowledged = 3;
    fail(FakeOrigin.Fault.WRITE_REFUSED, 3);
    var locations = put("k", size);
    assertThat(locations).hasSize(7);
    assertThat(locations.stream().filter(ShardLocation::landed)).hasSize(3);
    assertThat(house.catalog.commits.getLast().segments().getFirst().locations())
        .as("the commit includes the replicas that need healing")
        .hasSize(7);
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  @DisplayName("C3: a write below the quorum is not acknowledged")
  void oneTooFewFails(int size) {
    house.catalog.strategy = "Replicated";
    house.acknowledged = 4;
    fail(FakeOrigin.Fault.WRITE_REFUSED, 3);
    var failure =
        house.failing(
            () -> house.putting("k", House.random(1, size), size, WritePrecondition.NONE));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(house.catalog.entry("k")).isNull();
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  @DisplayName("C3: nothing is written if too few origins are writable")
  void tooFewOriginsRefuse(int size) {
    house.catalog.strategy = "Replicated";
    house.acknowledged = 4;
    house.origins.subList(3, 7).forEach(origin -> origin.placed = false);
    var failure =
        house.failing(
            () -> house.putting("k", House.random(1, size), size, WritePrecondition.NONE));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text()).contains("4 durable replicas are required", "only 3 origins are writable");
    assertThat(house.origins).allMatch(origin -> origin.files.isEmpty());
  }

  @Test
  @DisplayName("C1: ConsistentHash places by the key, not by the write")
  void theKeySaysWhere() {
    house.catalog.strategy = "ConsistentHash";
    for (int size : new int[] {SMALL, LARGE}) {
      house.asked.clear();
      put("a", size);
      put("b", size);
      put("a", size);
      assertThat(house.asked).hasSize(3);
      assertThat(house.asked).extracting(Place::strategy).containsOnly("ConsistentHash");
      assertThat(spread(0)).isEqualTo(spread(2)).isNotEqualTo(spread(1));
    }
  }

  private long spread(int request) {
    return house.asked.get(request).spread();
  }
}
