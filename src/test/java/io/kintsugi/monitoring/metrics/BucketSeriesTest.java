package io.kintsugi.monitoring.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metrics.MetricsContract.BucketTraffic;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.testing.TestPools;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BucketSeriesTest {
  private static final BucketTraffic REFUSED = new BucketTraffic(1, 1, 0, 0, 200);
  private static final Set<String> MANY =
      IntStream.range(0, 10_000).mapToObj(i -> "b" + i).collect(Collectors.toSet());

  private final BucketTrafficCounters counters = new BucketTrafficCounters();

  private static BucketTraffic served(long requests) {
    return new BucketTraffic(requests, 0, 0, 0, 0);
  }

  @Test
  void inventedNamesGetNoSeriesAndDisplaceNone() {
    counters.select(Set.of("old"));
    MANY.forEach(name -> counters.add(name, REFUSED));
    counters.add("old", REFUSED);
    counters.add("new", served(3));
    assertThat(counters.snapshot()).containsOnlyKeys("old");

    counters.select(Set.of("old", "new"));
    assertThat(counters.snapshot()).isEqualTo(Map.of("old", REFUSED, "new", served(3)));
  }

  @Test
  void countersEndWithTheirBucket() {
    counters.select(Set.of("photos"));
    counters.add("photos", served(3));
    counters.select(Set.of());
    assertThat(counters.snapshot()).isEmpty();

    counters.select(Set.of("photos"));
    assertThat(counters.snapshot()).containsEntry("photos", BucketTraffic.ZERO);
  }

  @Test
  void onlyAMuchBusierBucketTakesThePlaceOfAnother() {
    counters.select(MANY);
    var first = counters.snapshot().keySet();
    MANY.forEach(name -> counters.add(name, served(first.contains(name) ? 100 : 150)));
    counters.select(MANY);
    assertThat(counters.snapshot()).containsOnlyKeys(first);

    var busy = MANY.stream().filter(name -> !first.contains(name)).findAny().orElseThrow();
    counters.decay();
    counters.add(busy, served(30));
    counters.select(MANY);
    assertThat(counters.snapshot())
        .hasSize(SeriesStore.MAX_BUCKETS)
        .containsEntry(busy, served(30));
  }

  @Test
  void exportsTheSizesOfTheLargestBuckets() {
    var buckets =
        IntStream.range(0, 1_000)
            .mapToObj(i -> TestPools.bucket("b" + i, "2+1", LayoutMode.FIXED, i))
            .toList();
    var series = new BucketSeries(buckets, Map.of("b1", REFUSED));

    assertThat(series.sample()).hasSize((2 * SeriesStore.MAX_BUCKETS) + 5);
    assertThat(series.render())
        .contains("kintsugi_bucket_used_objects{bucket=\"b800\"} 800.0")
        .contains("# TYPE kintsugi_bucket_client_errors_total counter")
        .contains("kintsugi_bucket_client_errors_total{bucket=\"b1\"} 1.0")
        .doesNotContain("b799", "quota");
  }
}
