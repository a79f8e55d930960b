package io.kintsugi.metadata.catalog.bucket;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.testing.TestPools;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LowerProtectionMessageTest {
  @Test
  void wideLayoutOnOneNodeLosesToleranceForDisks() {
    var origins =
        Stream.of("a1", "a2", "b1", "b2")
            .map(id -> TestPools.state(id, id, 1, 1).withHardware(id.substring(0, 1)))
            .toList();
    var bucket = TestPools.bucket("files", "1+1", LayoutMode.FIXED, 1);
    var update = new UpdateBucket("files", TestPools.layout("3+1"), null, null, null, null, null);

    assertThatThrownBy(
            () -> BucketValidator.requireProtectionKept(bucket, update, PoolTopology.of(origins)))
        .hasMessageContaining("3+1 survives fewer losses of disks than 1+1");
  }
}
