package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests how the data path applies placement strategies (C1, C3).
class ObjectStrategiesTest extends ObjectTestBase {
  private static final int SMALL = 5_000;
  private static final int LARGE = 900_000;

  private List<ShardLocation> put(String key, int size) {
    var body = ObjectFixture.randomBytes(size, size);
    fixture.put(key, body);
    assertContent(key, body);
    return fixture.segment(key, 0).locations();
  }

  private void fail(ObjectFakeOrigin.Fault fault, int from) {
    fixture.origins.subList(from, fixture.origins.size()).forEach(origin -> origin.fault = fault);
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  void acknowledgesOnlyCopiesOnMoreThanOneNode(int size) {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.requiredAcks = 2;
    for (int i = 0; i < fixture.origins.size(); i++) {
      fixture.origins.get(i).group = i < 3 ? "a" : "b";
    }
    fail(ObjectFakeOrigin.Fault.WRITE_REFUSED, 4);
    assertThat(put("spread", size).stream().filter(ShardLocation::durable)).hasSize(4);

    fail(ObjectFakeOrigin.Fault.WRITE_REFUSED, 3);
    var failure =
        fixture.expectFailure(() ->
            fixture.putAsync(
                "k", ObjectFixture.randomBytes(1, size), size, WritePrecondition.NONE));

    assertThat(failure.text()).contains("would not survive the loss of a node");
    assertThat(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k")).isNull();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, SMALL, LARGE})
  @DisplayName("C1: Replicated stores a replica on every origin regardless of the layout")
  void replicatesToEveryOrigin(int size) {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    var locations = put("k", size);
    assertThat(locations).hasSize(7).allMatch(ShardLocation::durable);
    assertThat(fixture.segment("k", 0).layout()).isEqualTo(new ErasureLayout(1, 6));
    var ids = new HashSet<String>();
    locations.forEach(location -> ids.add(location.originId()));
    assertThat(ids).hasSize(7);
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  @DisplayName("C3: a write is acknowledged at replication_factor replicas")
  void acknowledgesAtReplicationFactor(int size) {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.requiredAcks = 3;
    fail(ObjectFakeOrigin.Fault.WRITE_REFUSED, 3);
    var locations = put("k", size);
    assertThat(locations).hasSize(7);
    assertThat(locations.stream().filter(ShardLocation::durable)).hasSize(3);
    assertThat(fixture.catalog.objects.commits.getLast().segments().getFirst().locations())
        .as("the commit includes the replicas that need healing")
        .hasSize(7);
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  @DisplayName("C3: a write below the quorum is not acknowledged")
  void failsBelowQuorum(int size) {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.requiredAcks = 4;
    fail(ObjectFakeOrigin.Fault.WRITE_REFUSED, 3);
    var failure =
        fixture.expectFailure(() ->
            fixture.putAsync(
                "k", ObjectFixture.randomBytes(1, size), size, WritePrecondition.NONE));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k")).isNull();
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, LARGE})
  @DisplayName("C3: nothing is written if too few origins are writable")
  void rejectsWriteWithTooFewOrigins(int size) {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.requiredAcks = 4;
    fixture.origins.subList(3, 7).forEach(origin -> origin.selectable = false);
    var failure =
        fixture.expectFailure(() ->
            fixture.putAsync(
                "k", ObjectFixture.randomBytes(1, size), size, WritePrecondition.NONE));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text())
        .contains("4 durable replicas are required", "only 3 origins are writable");
    assertThat(fixture.origins).allMatch(origin -> origin.files.isEmpty());
  }

  @Test
  @DisplayName("C1: ConsistentHash places by the key, not by the write")
  void consistentHashPlacesByKey() {
    fixture.catalog.objects.strategy = PlacementStrategy.CONSISTENT_HASH;
    for (int size : new int[] {SMALL, LARGE}) {
      fixture.placementRequests.clear();
      put("a", size);
      put("b", size);
      put("a", size);
      assertThat(fixture.placementRequests).hasSize(3);
      assertThat(fixture.placementRequests)
          .extracting(PlacementRequest::strategy)
          .containsOnly(PlacementStrategy.CONSISTENT_HASH);
      assertThat(spread(0)).isEqualTo(spread(2)).isNotEqualTo(spread(1));
    }
  }

  private long spread(int request) {
    return fixture.placementRequests.get(request).seed();
  }
}
