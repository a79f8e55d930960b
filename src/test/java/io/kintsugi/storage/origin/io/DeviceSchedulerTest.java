package io.kintsugi.storage.origin.io;

import static io.kintsugi.contract.origin.IoClass.CLIENT;
import static io.kintsugi.contract.origin.IoClass.REPAIR;
import static io.kintsugi.contract.origin.IoClass.SCAN;
import static io.kintsugi.contract.origin.IoClass.URGENT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.kintsugi.contract.origin.IoClass;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeviceSchedulerTest {
  private static final long MILLISECOND = 1_000_000;
  private static final int MIB = 1 << 20;

  private long nowNanos;
  private final DeviceScheduler device = new DeviceScheduler(() -> nowNanos);

  private void run(IoClass ioClass, long durationNanos) {
    var operation = device.begin(ioClass);
    nowNanos += durationNanos;
    device.end(operation, MIB);
  }

  private void alternateReads(long serviceNanos) {
    for (int i = 0; i < 64; i++) {
      device.recordRead("stream " + i, MIB, serviceNanos);
    }
  }

  /// Returns how many operations of 1 MiB a class completes per second.
  private double rateOf(IoClass ioClass, long durationNanos) {
    int count = 0;
    for (long end = nowNanos + 100_000 * MILLISECOND; nowNanos < end; ) {
      if (device.admits(ioClass, "stream")) {
        run(ioClass, durationNanos);
        count++;
      } else {
        nowNanos += MILLISECOND;
      }
    }
    return count / 100.0;
  }

  @Test
  void serviceTimesDecideWhetherDeviceSeeks() {
    assertThat(device.isSeekBound()).isFalse();
    alternateReads(14 * MILLISECOND);
    assertThat(device.isSeekBound()).isTrue();
    alternateReads(MILLISECOND);
    assertThat(device.isSeekBound()).isFalse();
  }

  @Test
  void scanGetsAllTimeOfIdleDisk() {
    alternateReads(14 * MILLISECOND);
    assertThat(rateOf(SCAN, 10 * MILLISECOND)).isEqualTo(100);
  }

  /// Beside each client, an operation of 10 ms takes 10 ms longer.
  @ParameterizedTest
  @CsvSource({"REPAIR, 1, 25", "REPAIR, 3, 25", "CLEANUP, 1, 20", "SCAN, 1, 10", "SCAN, 7, 10"})
  void busyClientsLeaveGuaranteedShare(IoClass ioClass, int clients, double percent) {
    alternateReads(14 * MILLISECOND);
    for (int i = 0; i < clients; i++) {
      device.begin(CLIENT);
    }
    assertThat(rateOf(ioClass, (clients + 1) * 10L * MILLISECOND)).isCloseTo(percent, within(0.5));
  }

  @Test
  void repairsOfBusyFastDiskGetFiftyMegabytesPerSecond() {
    device.begin(CLIENT);
    assertThat(rateOf(REPAIR, MILLISECOND) * MIB / 1e6).isCloseTo(50, within(0.5));
    assertThat(rateOf(URGENT, MILLISECOND)).isEqualTo(1000);
  }

  @Test
  void repairWaitsForNextReadOfClientButHardlyForCachedOne() {
    rateOf(REPAIR, 10 * MILLISECOND);
    run(CLIENT, 10 * MILLISECOND);
    nowNanos += 5 * MILLISECOND;
    assertThat(device.admits(REPAIR, "stream")).isFalse();
    nowNanos += 20 * MILLISECOND;
    run(CLIENT, MILLISECOND / 20);
    nowNanos += MILLISECOND;
    assertThat(device.admits(REPAIR, "stream")).isTrue();
  }

  @Test
  void scanYieldsToRepairButRepairNotToScan() {
    alternateReads(14 * MILLISECOND);
    var repair = device.begin(REPAIR);
    assertThat(rateOf(SCAN, 20 * MILLISECOND)).isCloseTo(10, within(0.5));
    device.end(repair, MIB);
    device.begin(SCAN);
    assertThat(rateOf(REPAIR, 20 * MILLISECOND)).isEqualTo(50);
  }

  @Test
  void scanStreamsTakeLongTurnsOnDiskThatSeeks() {
    alternateReads(14 * MILLISECOND);
    int switches = 0;
    int last = 0;
    for (int attempt = 0; nowNanos < 20_000 * MILLISECOND; attempt++) {
      int stream = attempt % 2;
      if (device.admits(SCAN, stream)) {
        run(SCAN, 10 * MILLISECOND);
        switches += stream == last ? 0 : 1;
        last = stream;
      }
      nowNanos++;
    }
    assertThat(switches).isBetween(5, 40);
  }
}
