package io.kintsugi.storage.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.object.CacheContract.AdmissionDecision;
import io.kintsugi.storage.cache.CacheSettings.Mode;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/// Tests cache admission (B7).
class CacheAdmissionPolicyTest {
  private static final long PLENTY = 1L << 40;

  private static CacheSettings config(Mode mode, long limitBytes) {
    return new CacheSettings(Path.of("cache"), mode, limitBytes);
  }

  @Test
  void admitsNothingWhenDisabled() {
    assertThat(CacheAdmissionPolicy.decide(config(Mode.ALL, 0), 0, true, false, false, PLENTY))
        .isEqualTo(AdmissionDecision.DISABLED);
  }

  @Test
  void admitsLocalObjectsOnlyInModeAll() {
    assertThat(
            CacheAdmissionPolicy.decide(
                config(Mode.REMOTE, 1 << 20), 1, false, false, false, PLENTY))
        .isEqualTo(AdmissionDecision.NOT_REMOTE);
    assertThat(
            CacheAdmissionPolicy.decide(
                config(Mode.REMOTE, 1 << 20), 1, true, false, false, PLENTY))
        .isEqualTo(AdmissionDecision.ADMITTED);
    assertThat(
            CacheAdmissionPolicy.decide(config(Mode.ALL, 1 << 20), 1, false, false, false, PLENTY))
        .isEqualTo(AdmissionDecision.ADMITTED);
  }

  @Test
  void rejectsOversizedEntry() {
    var config = config(Mode.ALL, 1 << 20);
    long largest = (1 << 20) / CacheAdmissionPolicy.MAX_ENTRY_DIVISOR;
    assertThat(CacheAdmissionPolicy.decide(config, largest, true, false, false, PLENTY))
        .isEqualTo(AdmissionDecision.TOO_LARGE);
    assertThat(CacheAdmissionPolicy.decide(config, largest - 100, true, false, false, PLENTY))
        .isEqualTo(AdmissionDecision.ADMITTED);
  }

  @Test
  void rejectsWhenCachedBusyOrDiskFull() {
    var config = config(Mode.ALL, 1 << 20);
    assertThat(CacheAdmissionPolicy.decide(config, 1, true, true, false, PLENTY))
        .isEqualTo(AdmissionDecision.ALREADY_CACHED);
    assertThat(CacheAdmissionPolicy.decide(config, 1, true, false, true, PLENTY))
        .isEqualTo(AdmissionDecision.TOO_MANY_WRITES);
    assertThat(
            CacheAdmissionPolicy.decide(
                config, 1, true, false, false, CacheAdmissionPolicy.MIN_FREE_BYTES))
        .isEqualTo(AdmissionDecision.DISK_FULL);
  }
}
