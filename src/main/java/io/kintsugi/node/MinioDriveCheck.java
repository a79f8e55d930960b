package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.filesystem.MinioDrives;
import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.OriginMarker;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Refuses a new data directory or configured disk inside a MinIO drive, unless that risk is
/// accepted. Those of an existing store are never refused. All methods block.
public final class MinioDriveCheck {
  private static final Duration DISK_TIMEOUT = Duration.ofSeconds(2);

  /// A configured disk.
  ///
  /// @param drive null outside MinIO's drives
  private record Disk(String id, Path path, boolean hasMarker, @Nullable Path drive) {}

  private MinioDriveCheck() {}

  /// Runs before anything is created in the data directory.
  public static void checkFirstStart(NodeConfig config) {
    if (isAccepted(config) || DataDirectoryLock.hasBeenUsed(config.dataDir())) {
      return;
    }
    var disks = probeDisks(config);
    // A store that already lives in such a drive must be able to replace its data directory.
    if (disks.stream().noneMatch(disk -> disk.hasMarker() && disk.drive() != null)) {
      refuseIfInside(config.dataDir(), MinioDrives.findEnclosing(config.dataDir()).orElse(null));
    }
    if (disks.stream().noneMatch(Disk::hasMarker)) {
      disks.forEach(disk -> refuseIfInside(disk.path(), disk.drive()));
    }
  }

  /// Checks the disks that the configuration adds. Only the catalog tells them from the empty
  /// replacement of a known disk.
  static void checkAddedDisks(NodeConfig config, MessageBus bus) {
    var disks = isAccepted(config) ? List.<Disk>of() : probeDisks(config);
    var exposed = disks.stream().filter(disk -> !disk.hasMarker() && disk.drive() != null).toList();
    if (exposed.isEmpty()) {
      return;
    }
    var rows = NodeStatusReader.listOriginRows(bus);
    if (rows.isEmpty() && disks.stream().anyMatch(Disk::hasMarker)) {
      return; // The database is lost, and the store must start to rebuild it.
    }
    for (var disk : exposed) {
      if (rows.stream()
          .noneMatch(row ->
              row.originId().equals(disk.id()) || row.path().equals(disk.path().toString()))) {
        refuseIfInside(disk.path(), disk.drive());
      }
    }
  }

  private static boolean isAccepted(NodeConfig config) {
    return config.acceptedRisks().contains(Risk.INSIDE_MINIO_DRIVE);
  }

  private static void refuseIfInside(Path directory, @Nullable Path drive) {
    if (drive != null) {
      var risk = Risk.INSIDE_MINIO_DRIVE.label();
      throw new StartupException(
          "%s To accept this risk, start with --accept-risk %s or KINTSUGI_ACCEPT_RISK=%s."
              .formatted(MinioDrives.describeRisk(directory, drive), risk, risk));
    }
  }

  /// Omits the disks that hang.
  private static List<Disk> probeDisks(NodeConfig config) {
    var probes =
        config.shardOrigins().stream()
            .filter(origin -> origin.kind() == OriginKind.LOCAL && origin.enabled())
            .map(origin -> new MountProbe<>(() -> examine(origin)))
            .toList();
    long deadlineNanos = System.nanoTime() + DISK_TIMEOUT.toNanos();
    return probes.stream()
        .map(probe -> probe.await(Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime()))))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Disk examine(OriginDefinition origin) {
    var path = Path.of(origin.settings().getOrDefault("path", "")).toAbsolutePath().normalize();
    return new Disk(
        origin.id(),
        path,
        Files.exists(path.resolve(OriginMarker.FILE_NAME)),
        MinioDrives.findEnclosing(path).orElse(null));
  }
}
