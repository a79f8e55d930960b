package io.kintsugi.common.capacity;

import static io.kintsugi.testing.TestPools.bucket;
import static io.kintsugi.testing.TestPools.disk;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TopologyFixture;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests which layout a bucket gets when the pool changes.
class LayoutAdvisorTest {
  private static String next(PoolCapacity pool, String layout, long size) {
    var bucket = bucket("b", layout, LayoutMode.AUTO, size);
    return Objects.toString(advisor(pool, bucket).findNext(bucket), "keep");
  }

  private static LayoutAdvisor advisor(PoolCapacity pool, Bucket... buckets) {
    return new LayoutAdvisor(pool, List.of(buckets), false);
  }

  @ParameterizedTest
  @CsvSource({
    // More parity.
    "3, -, 1+0, 2+1",
    "4, -, 2+1, 2+2",
    // Less space, but only if it is worth it.
    "3, -, 1+1, 2+1",
    "5, -, 2+2, keep",
    "8, -, 4+2, keep",
    "8, -, 2+2, 6+2",
    // A smaller pool keeps the parity.
    "7, -, 6+2, 4+2",
    "3, -, 2+2, 1+2",
    "2, -, 2+2, keep",
    "4 4 4 4, -, 6+3, keep",
    // A cluster forms.
    "4 4, -, 2+2, 3+3",
    "4 4 4, -, 6+2, 6+3",
    // 6+2 and 4+2 would survive one node instead of two.
    "2 2 2 2, -, 2+2, keep",
    // An outage changes nothing, but does not prevent more parity.
    "8, a8, 6+2, keep",
    "4 4 4 4, d, 6+2, keep",
    "4 4, b, 3+3, keep",
    "4, a4, 2+1, keep",
    "4, a4, 1+0, 2+1"
  })
  void followsThePool(String disksPerNode, String down, String layout, String expected) {
    var origins =
        TopologyFixture.nodes(
            Arrays.stream(disksPerNode.split(" ")).mapToInt(Integer::parseInt).toArray());
    assertThat(next(TestPools.of(TopologyFixture.down(origins, down)), layout, 10))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    // A single disk keeps its parity.
    "4, 2+2, keep, keep",
    "4, 1+0, 2+2, 2+2",
    // Less space, and the data survives a disk.
    "3 1 1, 3+2, 2+1, 2+1",
    // More space needs consent.
    "4 4, 6+2, keep, 1+1",
    "6 1, 4+2, keep, 1+1",
    "2 2 2 2, 6+2, keep, 2+2",
    "3 1 1 1, 4+2, 2+1, 2+2",
    "2 1, 1+0, 1+1, 1+1",
    // Nothing to gain.
    "2 2, 2+2, keep, keep",
    "3 1 1, 1+2, keep, keep"
  })
  void spreadsOverSharedDisksButTakesNoSpaceUnasked(
      String directories, String layout, String automatic, String offered) {
    var pool =
        TestPools.of(
            TopologyFixture.directories(
                Arrays.stream(directories.split(" ")).mapToInt(Integer::parseInt).toArray()));
    var bucket = bucket("b", layout, LayoutMode.AUTO, 10);
    assertThat(Objects.toString(advisor(pool, bucket).findAutomatic(bucket), "keep"))
        .isEqualTo(automatic);
    assertThat(next(pool, layout, 10)).isEqualTo(offered);
  }

  @Test
  void planForMoreSpaceGivesTheNumbersAndTheCommand() {
    var bucket = bucket("b", "6+2", LayoutMode.AUTO, 30);
    assertThat(advisor(TestPools.of(TopologyFixture.directories(4, 4)), bucket).warn(bucket))
        .contains("survives no loss, but could survive 1 as 1+1", "about 60", "instead of 40")
        .endsWith("--layout auto --accept-risk extra-space').");
  }

  @Test
  void originMissingFromTheConfigurationNarrowsNothing() {
    var bucket = bucket("b", "2+1", LayoutMode.AUTO, 10);
    var advisor = new LayoutAdvisor(TestPools.ofSizes(100, 100), List.of(bucket), true);
    assertThat(advisor.findNext(bucket)).isNull();
  }

  @Test
  void dataOfAFullDiskIsMirroredOnTheNewOnes() {
    var pool = TestPools.of(disk("a", 100, 100), disk("b", 200, 0), disk("c", 200, 0));
    assertThat(next(pool, "1+0", 100)).isEqualTo("1+1");
  }

  @Test
  void bucketWithoutRoomKeepsItsLayoutAndIsReported() {
    var pool = TestPools.of(disk("a", 1000, 500), disk("b", 100, 0));
    var bucket = bucket("b", "1+0", LayoutMode.AUTO, 500);
    var advisor = advisor(pool, bucket);
    assertThat(advisor.findNext(bucket)).isNull();
    assertThat(advisor.needsAttention(bucket)).isTrue();
    assertThat(advisor.warn(bucket)).contains("could survive 1 as 1+1", "no room");
  }

  @Test
  void bucketsDoNotCountOnTheSameRoom() {
    var first = bucket("first", "1+0", LayoutMode.AUTO, 48);
    var second = bucket("second", "1+0", LayoutMode.AUTO, 48);
    var advisor = advisor(TestPools.of(disk("a", 100, 48), disk("b", 100, 48)), first, second);
    assertThat(advisor.findNext(second)).hasToString("1+1");
    advisor.assume(first, TestPools.layout("1+1"));
    assertThat(advisor.findNext(second)).isNull();
  }

  @Test
  void chosenAndAutomaticLayoutsAreWarnedAbout() {
    var fixed = bucket("fixed", "1+0", LayoutMode.FIXED, 1);
    var automatic = bucket("automatic", "1+0", LayoutMode.AUTO, 1);
    var advisor = advisor(TestPools.ofSizes(100, 100, 100), fixed, automatic);
    assertThat(advisor.warn(fixed)).contains("buckets set fixed --layout auto");
    assertThat(advisor.needsAttention(fixed)).isFalse();
    assertThat(advisor.warn(automatic)).contains("once the pool has settled", "--layout auto");
    assertThat(advisor.needsAttention(automatic)).isTrue();
    assertThat(advisor.warn(bucket("safe", "1+1", LayoutMode.AUTO, 1))).isNull();
  }

  @Test
  void countsOnlyTheOriginsOfStandard() {
    var pool =
        TestPools.of(
            TopologyFixture.nodes(8).stream()
                .map(origin ->
                    origin.id().matches("a[1-3]") ? origin : origin.withStorageClass("fast"))
                .toList());
    var inFast = bucket("b", "1+0", LayoutMode.AUTO, 10).inClass("fast", new ErasureLayout(1, 0));

    assertThat(next(pool, "1+0", 10)).isEqualTo("2+1");
    assertThat(advisor(pool, inFast).findAutomatic(inFast)).hasToString("2+1");
    assertThat(advisor(pool, inFast).warn(inFast)).as("its data has another layout").isNull();
  }
}
