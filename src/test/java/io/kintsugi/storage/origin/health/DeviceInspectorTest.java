package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.DeviceHealth;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests device health on sysfs and smartctl fixtures (A15).
class DeviceInspectorTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  @TempDir private Path root;

  private DeviceInspector inspector() {
    return new DeviceInspector("sda", root, root.toString());
  }

  private void smartctlPrints(String json) throws IOException {
    Files.writeString(root.resolve("output"), json.replace("'", "\""));
    var script =
        Files.writeString(root.resolve("smartctl"), "#!/bin/sh\ncat " + root + "/output\nexit 8\n");
    assertThat(script.toFile().setExecutable(true)).isTrue();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          PASSED  | {'smart_status':{'passed':true}}
          FAILING | {'smart_status':{'passed':false}}
          FAILING | {'ata_smart_attributes':{'table':[{'id':197,'raw':{'value':8}}]}}
          UNKNOWN | {'ata_smart_attributes':{'table':[{'id':9,'raw':{'value':8}}]}}
          FAILING | {'nvme_smart_health_information_log':{'media_errors':2}}
          FAILING | {'scsi_error_counter_log':{'read':{'total_uncorrected_errors':1}}}
          UNKNOWN | {'smartctl':{'messages':[{'string':'Permission denied'}],'exit_status':2}}
          UNKNOWN | UNRECOGNIZED OPTION: json
          """)
  void classifiesSmartctlOutput(DeviceHealth.SmartStatus expected, String output)
      throws IOException {
    smartctlPrints(output);
    assertThat(inspector().inspect(NOW).smart()).isEqualTo(expected);
  }

  @Test
  void unreadableSourcesAreUnknown() {
    assertThat(inspector().inspect(NOW)).isEqualTo(DeviceHealth.UNKNOWN);
  }

  @Test
  void failingDiskDoesNotRecoverBySleeping() throws IOException {
    var inspector = inspector();
    smartctlPrints("{'smart_status':{'passed':false}}");
    inspector.inspect(NOW);
    smartctlPrints("{'smartctl':{'exit_status':2}}");
    assertThat(inspector.inspect(NOW).problems()).isNotEmpty();
  }

  @Test
  void onlyBurstOfKernelErrorsCountsAndOnlyForOneDay() throws IOException {
    var counter = Files.createDirectories(root.resolve("sda/device")).resolve("ioerr_cnt");
    var inspector = inspector();
    Files.writeString(counter, "0x100\n");
    assertThat(inspector.inspect(NOW).ioErrors()).isEqualTo(256);
    Files.writeString(counter, "0x102\n");
    assertThat(inspector.inspect(NOW).problems()).isEmpty();
    Files.writeString(counter, "0x200\n");
    assertThat(inspector.inspect(NOW).problems()).hasSize(1);
    assertThat(inspector.inspect(NOW.plus(Duration.ofHours(23))).problems()).hasSize(1);
    assertThat(inspector.inspect(NOW.plus(Duration.ofHours(25))).problems()).isEmpty();
  }

  @Test
  void frequentInspectionsDoNotHideBurst() throws IOException {
    var counter = Files.createDirectories(root.resolve("sda/device")).resolve("ioerr_cnt");
    var inspector = inspector();
    for (int minute = 0; minute <= 4; minute++) {
      Files.writeString(counter, Integer.toString(5 * minute));
      assertThat(inspector.inspect(NOW.plus(Duration.ofMinutes(minute))).problems())
          .hasSize(minute < 4 ? 0 : 1);
    }
  }
}
