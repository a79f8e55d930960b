package io.kintsugi.monitoring.metrics.collector;

import static io.kintsugi.monitoring.metrics.collector.HostMetric.CPU_USAGE;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.DISK_TOTAL;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.MEMORY_TOTAL;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.MEMORY_USED;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.SCST_ACTIVE_TARGETS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.SCST_INITIATORS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.SCST_LUNS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.SCST_SESSIONS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.SCST_TARGETS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.TAPE_DRIVES;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.TAPE_LIBRARIES;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.TAPE_OCCUPIED_SLOTS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.TAPE_SLOTS;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.UPTIME;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.VTL_ACTIVE_DRIVES;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.VTL_DRIVES;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.VTL_LIBRARIES;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.VTL_LOADED_TAPES;
import static io.kintsugi.monitoring.metrics.collector.HostMetric.VTL_TAPES;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the host collectors on fixture trees (D3).
class HostCollectorTest {
  @TempDir private Path root;

  @Test
  void absentHardwareHasNoValues() throws Exception {
    assertThat(new ScstCollector(root).collect()).isEmpty();
    assertThat(new TapeCollector(root, "/no/mtx").collect()).isEmpty();
    assertThat(new VtlCollector(root, "/no/mtx").collect()).isEmpty();
  }

  @Test
  void scstWithoutTargetsIsPresent() throws Exception {
    new HostTree(root).write("sys/kernel/scst_tgt/version", "SCST version: 3.9\n");
    assertThat(new ScstCollector(root).collect()).containsEntry(SCST_TARGETS, 0);
  }

  @Test
  void countsScstTargetsLunsAndDistinctInitiators() throws Exception {
    new HostTree(root).withScst();
    assertThat(new ScstCollector(root).collect())
        .isEqualTo(
            Map.of(
                SCST_TARGETS,
                2,
                SCST_ACTIVE_TARGETS,
                1,
                SCST_LUNS,
                3,
                SCST_INITIATORS,
                2,
                SCST_SESSIONS,
                2));
  }

  @Test
  void unreadableAttributeIsAnError() throws Exception {
    new HostTree(root).withScst();
    var enabled = root.resolve(HostTree.TARGET + "enabled");
    Files.delete(enabled);
    Files.createSymbolicLink(enabled, enabled);
    assertThatIOException().isThrownBy(new ScstCollector(root)::collect);
  }

  @Test
  void countsPhysicalDevicesOnceAndSlotsOnlyWithMtx() throws Exception {
    var tree = new HostTree(root).withVtl();
    assertThat(new TapeCollector(root, null).collect()).isEmpty();
    tree.withTapeLibrary();
    assertThat(new TapeCollector(root, null).collect())
        .isEqualTo(Map.of(TAPE_LIBRARIES, 1, TAPE_DRIVES, 2));
    assertThat(new TapeCollector(root, tree.mtx()).collect())
        .containsEntry(TAPE_SLOTS, 4L)
        .containsEntry(TAPE_OCCUPIED_SLOTS, 2L);
  }

  @Test
  void failingMtxIsAnErrorInsteadOfAnEmptyLibrary() throws Exception {
    var tree = new HostTree(root).withTapeLibrary();
    Files.delete(root.resolve("dev/sg1"));
    assertThatIOException()
        .isThrownBy(new TapeCollector(root, tree.mtx())::collect)
        .withMessageContaining("sg1");
  }

  @Test
  void countsVirtualLibrariesTapesAndRunningDrives() throws Exception {
    var tree = new HostTree(root).withVtl().withTapeLibrary();
    assertThat(new VtlCollector(root, tree.mtx()).collect())
        .isEqualTo(
            Map.of(
                VTL_LIBRARIES,
                1,
                VTL_DRIVES,
                2,
                VTL_TAPES,
                3L,
                VTL_ACTIVE_DRIVES,
                1L,
                VTL_LOADED_TAPES,
                1L));
  }

  @Test
  void vtlPrefersNewerSavedContentsAndOmitsWhatItCannotSee() throws Exception {
    var tree = new HostTree(root).withVtl();
    Files.setLastModifiedTime(
        root.resolve("etc/mhvtl/library_contents.10"), FileTime.fromMillis(1000));
    tree.write("etc/mhvtl/library_contents.10.persist", "MAP 1: L10001S3\n");
    Files.delete(root.resolve("proc/1/cmdline"));
    assertThat(new VtlCollector(root, null).collect())
        .containsEntry(VTL_TAPES, 1L)
        .doesNotContainKeys(VTL_ACTIVE_DRIVES, VTL_LOADED_TAPES);
  }

  @Test
  void systemValuesMatchTheKernel() throws Exception {
    var values = new SystemCollector(root).collect();
    long memoryKib =
        Long.parseLong(
            Files.readAllLines(Path.of("/proc/meminfo")).getFirst().replaceAll("\\D", ""));
    long uptime = Long.parseLong(Files.readString(Path.of("/proc/uptime")).split("\\.", -1)[0]);
    assertThat(values)
        .containsEntry(MEMORY_TOTAL, memoryKib * 1024)
        .containsEntry(DISK_TOTAL, root.toFile().getTotalSpace());
    assertThat(requireNonNull(values.get(MEMORY_USED)).longValue()).isBetween(1L, memoryKib * 1024);
    assertThat(requireNonNull(values.get(UPTIME)).longValue()).isBetween(uptime - 60, uptime + 1);
    assertThat(requireNonNull(values.get(CPU_USAGE)).doubleValue()).isBetween(0.0, 1.0);
  }
}
