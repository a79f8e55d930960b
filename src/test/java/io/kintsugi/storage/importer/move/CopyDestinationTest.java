package io.kintsugi.storage.importer.move;

import static io.kintsugi.testing.TestPools.GB;
import static io.kintsugi.testing.TestPools.layout;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.testing.TestPools;
import org.junit.jupiter.api.Test;

class CopyDestinationTest {
  private static Bucket inFastClass(String ownLayout) {
    var bucket = TestPools.bucket("a", ownLayout, LayoutMode.FIXED, 0);
    return bucket.inClass("fast", bucket.layout());
  }

  @Test
  void newBucketHasOnlyTheRoomOfTheDefaultClass() {
    var destination = CopyDestination.of(TestPools.withFastClass(0, true), null);

    assertThat(destination.origins()).hasSize(6);
    assertThat(destination.layout()).isEqualTo(layout("4+2"));
    assertThat(destination.freeBytes()).isCloseTo(6_000 * GB, withinPercentage(1));
  }

  @Test
  void bucketFillsTheOriginsOfItsClassInThatLayout() {
    var destination = CopyDestination.of(TestPools.withFastClass(60, false), inFastClass("4+2"));

    assertThat(destination.origins()).map(each -> each.state().id()).containsOnly("s0", "s1", "s2");
    assertThat(destination.largestShards()).isEqualTo(layout("2+1"));
    assertThat(destination.freeBytes()).isCloseTo(120 * GB, withinPercentage(1));
  }

  @Test
  void overflowAddsItsOriginsAndItsLayout() {
    var destination = CopyDestination.of(TestPools.withFastClass(60, true), inFastClass("1+2"));

    assertThat(destination.origins()).hasSize(9);
    assertThat(destination.layout()).isEqualTo(layout("2+1"));
    assertThat(destination.largestShards()).isEqualTo(layout("1+2"));
  }
}
