package io.kintsugi.maintenance.scan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class ScanRequestValidatorTest {
  @Test
  void reportsEveryInvalidField() {
    var request =
        new StartScan(ScanStrategy.SMART, ScanMode.QUICK, List.of("a"), false, null, Priority.LOW);

    var failure =
        catchThrowableOfType(
            KintsugiException.class, () -> ScanRequestValidator.validate(request, Instant.EPOCH));

    assertThat(failure.details()).containsOnlyKeys("strategy.sample_rate", "strategy.scope");
  }
}
