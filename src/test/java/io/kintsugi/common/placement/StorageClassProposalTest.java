package io.kintsugi.common.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.DeviceKind;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.testing.TopologyFixture;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class StorageClassProposalTest {
  private static final DeviceKind SSD = new DeviceKind(false, 0.1);
  private static final List<OriginState> DISKS = TopologyFixture.directories(1, 1, 1, 1);

  @Test
  void disksThatDoNotSeekAreSetApartFromTheRest() {
    var cloud = TopologyFixture.origin("s3", OriginKind.S3, HealthStatus.HEALTHY);
    var pool = Stream.concat(DISKS.stream(), Stream.of(cloud)).toList();
    var devices =
        Map.of(
            "a1",
            SSD,
            "b1",
            SSD,
            "c1",
            new DeviceKind(true, 0.5),
            "d1",
            new DeviceKind(false, 4.0));

    assertThat(StorageClassProposal.of(StorageClasses.NONE, pool, devices).classes())
        .containsExactly(
            StorageClass.of("fast", List.of("a1", "b1"), new ErasureLayout(1, 1)),
            StorageClass.of("archive", List.of("c1", "d1", "s3"), new ErasureLayout(2, 1))
                .withS3Names(List.of(StorageClass.STANDARD)));
  }

  @Test
  void unmeasuredDiskIsNeitherFastNorSlow() {
    var devices = Map.of("a1", SSD, "b1", SSD, "c1", new DeviceKind(false));

    assertThat(StorageClassProposal.of(StorageClasses.NONE, DISKS, devices))
        .isEqualTo(new StorageClassProposal(List.of(), List.of("c1", "d1")));
  }
}
