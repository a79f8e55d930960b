package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.testing.TopologyFixture;
import java.util.ArrayList;
import java.util.Map;
import org.junit.jupiter.api.Test;

class HardwareTrackerTest {
  private final HardwareTracker tracker = new HardwareTracker();

  /// Reports the origins `a`, `b`, ... on this hardware, where `-` stands for one that is away.
  private Map<String, String> see(String... hardware) {
    var origins = new ArrayList<OriginState>();
    for (var name : hardware) {
      var origin = TopologyFixture.disk(Character.toString('a' + origins.size()), "n");
      origins.add(origin.withHardware(name.equals("-") ? null : name));
    }
    return tracker.update(origins);
  }

  @Test
  void absentDiskKeepsItsOrigins() {
    var before = see("sda", "sda", "sdb", "sdc");
    assertThat(see("-", "-", "sdb", "sdc")).isEqualTo(before);
  }

  @Test
  void absentOriginFollowsItsRenamedDiskAndAvoidsTheOneThatTookItsName() {
    Map.of("a", "sda", "b", "sda", "c", "sdb", "d", "sdb", "e", "sdc").forEach(tracker::restore);

    see("sdb", "-", "-", "-", "-");

    assertThat(see("sdb", "-", "-", "-", "sda"))
        .isEqualTo(
            Map.of("a", "sdb", "b", "sdb", "c", "former sdb", "d", "former sdb", "e", "sda"));
  }

  @Test
  void originThatMovesTakesNoOtherAlong() {
    see("sda", "sda", "sda");
    assertThat(see("sdb", "sda", "-")).containsEntry("c", "sda");
  }

  @Test
  void originThatWasNeverSeenJoinsOnlyASingleSharedDisk() {
    assertThat(see("sda", "-", "-")).containsOnlyKeys("a");
    assertThat(see("sda", "sda", "-")).containsEntry("c", "sda");
    assertThat(see("sda", "sda", "-", "sdb")).doesNotContainKey("c");
  }

  @Test
  void absentVolumeKeepsOnlyTheDisksWhoseNamesWereNotTaken() {
    see("md0, sda, sdb", "sda", "sdc");
    assertThat(see("-", "sda", "sdb")).containsEntry("a", "md0, sda, former sdb");
  }

  @Test
  void absentOriginFollowsItsDiskIntoAnotherBoot() {
    see("sda, sda@1", "sda, sda@1", "sdb, sdb@1");
    assertThat(see("sda, sda@2", "-", "sdb, sdb@2")).containsEntry("b", "sda, sda@2");
  }
}
