package io.kintsugi.storage.tree.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class VerificationScheduleTest {
  @Test
  void treeThatWasCreatedWhileTheClockWasAheadIsVerifiedOncePerInterval() {
    var now = Instant.EPOCH;
    var ahead = now.plus(Duration.ofDays(3650));
    var policy = new MaintenancePolicy(MirrorMode.OFF, 3_600_000, 0);
    var tree =
        new Tree(
            "t", List.of(), ConflictPolicy.NEWEST, ahead, 1, false, 1, policy, false, List.of());
    assertThat(VerificationSchedule.nextVerification(tree, null, now)).isEqualTo(now);
    assertThat(
            VerificationSchedule.nextVerification(
                tree, new Verification("t", ahead, ahead, List.of(), null), now))
        .isEqualTo(now);
    var last = new Verification("t", now, now, List.of(), null);
    assertThat(VerificationSchedule.belongsTo(tree, last, now)).isTrue();
    assertThat(VerificationSchedule.nextVerification(tree, last, now))
        .isEqualTo(now.plusSeconds(3_600));
  }
}
