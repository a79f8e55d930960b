package io.kintsugi.common.capacity;

import static io.kintsugi.testing.TestPools.GB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.kintsugi.common.capacity.BucketLayout.Kind;
import io.kintsugi.common.capacity.CapacityModel.Estimate;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.Volume;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TopologyFixture;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests how much data fits under the placement rules.
class PoolCapacityTest {
  private static Estimate free(PoolCapacity pool, String layout, Kind kind) {
    return pool.free(new BucketLayout(TestPools.layout(layout), kind));
  }

  private static long usable(PoolCapacity pool, String layout) {
    return Math.round(free(pool, layout, Kind.DEGRADE).usableBytes() / GB);
  }

  @ParameterizedTest
  @CsvSource({
    "100 100 200 400, 1+0, DEGRADE, 800, 800",
    "100 100 200 400, 1+1, DEGRADE, 400, 400",
    "100 100 200 400, 2+1, DEGRADE, 400, 400",
    "100 100 200 400, 2+2, DEGRADE, 200, 200",
    "100 1000 1000, 2+1, DEGRADE, 1100, 200",
    "100 1000 1000, 2+1, REFUSE, 200, 200",
    "100 200 400, 1+0, REPLICATED, 400, 100",
    "100 100, 2+2, DEGRADE, 0, 0"
  })
  void unequalDisks(String sizes, String layout, Kind kind, long usable, long fullWidth) {
    var pool =
        TestPools.ofSizes(Arrays.stream(sizes.split(" ")).mapToLong(Long::parseLong).toArray());
    var estimate = free(pool, layout, kind);
    assertThat(Math.round(estimate.usableBytes() / GB)).isEqualTo(usable);
    assertThat(Math.round(estimate.fullWidthBytes() / GB)).isEqualTo(fullWidth);
  }

  @Test
  void poolIsFullOnceTheSmallDisksAre() {
    var pool =
        TestPools.of(
            TestPools.disk("a", 90, 90),
            TestPools.disk("b", 110, 110),
            TestPools.disk("c", 2000, 110));
    var room = TestPools.withoutClasses(pool).rooms(List.of()).getFirst().capacity();
    assertThat(room.usedRatio()).isEqualTo(1);
    assertThat(room.free().limitingOrigins()).containsExactly("a", "b");
    assertThat(room.free().unusableBytes()).isCloseTo(1890.0 * GB, within(1e3));
  }

  @Test
  void volumeCountsOnceAndRespectsCapacityLimits() {
    var volume = new Volume("sda", 100 * GB, 100 * GB);
    var whole = new OriginSpace(TestPools.disk("a", 100, 0).state(), true, 0, 0, volume);
    var limited = new OriginSpace(TestPools.disk("b", 10, 0).state(), true, 0, 0, volume);
    var pool = TestPools.of(whole, limited);
    assertThat(usable(pool, "1+0")).isEqualTo(100);
    assertThat(usable(pool, "1+1")).isEqualTo(10);
    assertThat(pool.rawSpace().freeBytes()).isEqualTo(100 * GB);
  }

  @Test
  void reservesDomainsAndOutagesReduceTheRoom() {
    var pool =
        TestPools.of(
            new OriginSpace(TestPools.state("a", "shelf", 100 * GB, 100 * GB), true, 0, 0, null),
            new OriginSpace(TestPools.state("b", "shelf", 100 * GB, 100 * GB), true, 0, 0, null),
            new OriginSpace(TestPools.disk("c", 100, 0).state(), true, 30 * GB, 0, null),
            new OriginSpace(TestPools.disk("d", 100, 0).state(), false, 0, 0, null));
    assertThat(usable(pool, "1+1")).isEqualTo(70);
  }

  @Test
  void originOfUnknownCapacityHoldsOnlyOneShard() {
    var state = TestPools.state("s3", "s3", Long.MAX_VALUE, Long.MAX_VALUE);
    var pool =
        TestPools.of(
            TestPools.disk("a", 100, 0),
            TestPools.disk("b", 300, 0),
            new OriginSpace(state, true, 0, 0, null));
    assertThat(usable(pool, "2+1")).isEqualTo(400);
    assertThat(free(pool, "1+0", Kind.DEGRADE).usableBytes()).isInfinite();
    assertThat(pool.rawSpace().unknownOrigins()).containsExactly("s3");
  }

  @Test
  void nodeHoldsAtMostTheParity() {
    var pool = TestPools.of(TopologyFixture.nodes(4, 1, 1));
    assertThat(free(pool, "2+1", Kind.DEGRADE).usableBytes()).isCloseTo(0x2p40, within(1e4));
  }
}
