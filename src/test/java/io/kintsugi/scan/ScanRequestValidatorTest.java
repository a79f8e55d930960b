package io.kintsugi.scan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kintsugi.contract.ScanContract.StartScan;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.ScanMode;
import io.kintsugi.contract.model.ScanStrategy;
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
