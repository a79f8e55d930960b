package io.kintsugi.maintenance.scan.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DueUnit;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.VerificationAge;
import io.kintsugi.maintenance.scan.plan.VerificationAgePlanner.BucketAge;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class VerificationAgePlannerTest {
  private static BucketAge bucket(long maxAgeMillis, DueUnit... due) {
    return new BucketAge("bucket", maxAgeMillis, new VerificationAge(null, 0, List.of(due)));
  }

  private static DueUnit unit(String name, long verifiedMillis) {
    return new DueUnit("disk", name, Instant.ofEpochMilli(verifiedMillis));
  }

  @Test
  void ordersUnitsByDeadlineAndListsSharedOnesOnce() {
    var due =
        VerificationAgePlanner.dueUnits(
            List.of(
                bucket(100, unit("00c", 0), unit("00a", 50), unit("00b", 60)),
                bucket(10, unit("00b", 60), unit("00d", 110))));
    assertThat(due)
        .map(ScanUnit::id)
        .containsExactly("00b@disk", "00c@disk", "00d@disk", "00a@disk");
  }
}
