package io.kintsugi.storage.origin.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.storage.origin.registry.PoolPreview;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TopologyFixture;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Checks placement on random clusters whose origins are divided into storage classes.
class ClassPlacementProperties {
  private static final List<String> CLASSES = List.of("fast", "archive", StorageClass.STANDARD);

  private static List<String> place(List<OriginState> pool, PlacementRequest request) {
    return PlacementPolicy.decide(
            pool, Map.of(), PoolConfig.DEFAULT, request, Objects.requireNonNull(request.strategy()))
        .chosen()
        .stream()
        .map(OriginRef::originId)
        .toList();
  }

  @Test
  void classIsPlacedAsIfItsOriginsWereTheWholePool() {
    int placed = 0;
    for (long seed = 0; seed < 1_000; seed++) {
      var random = new Random(seed);
      var cluster = TopologyFixture.nodes(random.ints(random.nextInt(1, 5), 1, 9).toArray());
      var pool =
          TopologyFixture.down(cluster, cluster.get(random.nextInt(cluster.size())).id()).stream()
              .map(origin -> origin.withStorageClass(CLASSES.get(random.nextInt(CLASSES.size()))))
              .toList();
      var name = CLASSES.get(random.nextInt(CLASSES.size()));
      var strategy =
          List.of(PlacementStrategy.values())
              .get(random.nextInt(PlacementStrategy.values().length));
      int m = random.nextInt(3);
      var request =
          new PlacementRequest(random.nextInt(1, 7) + m, List.of(), strategy, 1, seed)
              .withGroupLimit(GroupLimit.ofNewSegment(m));
      var members = pool.stream().filter(origin -> origin.storageClass().equals(name)).toList();

      var chosen = place(pool, request.withStorageClass(name));

      assertThat(chosen).as("seed %d", seed).isEqualTo(place(members, request));
      placed += chosen.size();
    }
    assertThat(placed).isGreaterThan(1_000);
  }

  private static PoolPreview preview(List<OriginState> origins, StorageClasses classes) {
    var states = new TreeMap<String, OriginState>();
    origins.forEach(origin ->
        states.put(origin.id(), origin.withStorageClass(classes.classOfOrigin(origin.id()))));
    return new PoolPreview(states, Map.of(), PoolConfig.DEFAULT);
  }

  private static @Nullable String findStopped(StorageClass fast, List<Bucket> buckets) {
    var classes = new StorageClasses(List.of(fast));
    var pool = TopologyFixture.nodes(6);
    return WriteStopCheck.findStopped(
        preview(pool, classes),
        preview(TopologyFixture.down(pool, "a1"), classes),
        buckets,
        classes);
  }

  @Test
  void otherClassesKeepWritesGoingOnlyThroughAnOverflow() {
    var fast = StorageClass.of("fast", List.of("a1", "a2"), new ErasureLayout(1, 1));
    var standard = TestPools.bucket("builds", "2+1", LayoutMode.FIXED, 0);
    var inFast = List.of(standard.inClass("fast", standard.layout()));

    assertThat(findStopped(fast, inFast)).contains("bucket builds", "layout 1+1 needs 2");
    assertThat(findStopped(fast, List.of(standard))).contains("storage class fast");
    assertThat(findStopped(fast.withOverflow(new StorageClass.Overflow("standard", 80)), inFast))
        .isNull();
  }
}
