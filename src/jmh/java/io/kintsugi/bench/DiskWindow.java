package io.kintsugi.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/// Measures what emulated disks have done since its creation.
final class DiskWindow {
  /// @param cpuShare the busy share of the host's CPUs
  record Usage(double seconds, List<EmulatedDisk.Counters> disks, double cpuShare) {
    Usage plus(Usage other, double weight) {
      var sums =
          IntStream.range(0, disks.size())
              .mapToObj(i -> disks.get(i).plus(other.disks.get(i), weight));
      return new Usage(seconds + (weight * other.seconds), sums.toList(), cpuShare);
    }

    double busiestSeconds() {
      return disks.stream().mapToDouble(EmulatedDisk.Counters::busySeconds).max().orElseThrow();
    }
  }

  private final List<EmulatedDisk> disks;
  private final double delayFactor;
  private final List<EmulatedDisk.Counters> before = new ArrayList<>();
  private final long startCpuMicros;
  private final long startNanos;

  DiskWindow(List<EmulatedDisk> disks, double delayFactor) throws IOException {
    this.disks = disks;
    this.delayFactor = delayFactor;
    for (var disk : disks) {
      before.add(disk.counters());
    }
    startCpuMicros = HostCpu.busyMicros();
    startNanos = System.nanoTime();
  }

  long startNanos() {
    return startNanos;
  }

  Usage usage() throws IOException {
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    double busyCpus = (HostCpu.busyMicros() - startCpuMicros) / 1e6 / seconds;
    var changes = new ArrayList<EmulatedDisk.Counters>();
    for (int i = 0; i < disks.size(); i++) {
      changes.add(disks.get(i).counters().plus(before.get(i), -1));
    }
    return new Usage(
        seconds / delayFactor, changes, busyCpus / Runtime.getRuntime().availableProcessors());
  }
}
