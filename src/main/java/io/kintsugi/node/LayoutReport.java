package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/// Tells the operator which layout new buckets get, how many lost origins it survives, and which
/// origins would be lost together because they are on the same device.
public final class LayoutReport {
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  private LayoutReport() {}

  /// Returns the lines of the report.
  ///
  /// @param originCount the size of the pool, which includes origins added at run time
  public static List<String> describe(int originCount, List<OriginDefinition> configured) {
    return describe(originCount, configured, LayoutReport::findDevice);
  }

  /// The layout of a cluster depends on the other nodes, so only shared devices are reported.
  public static List<String> describeClusterNode(List<OriginDefinition> configured) {
    var lines = new ArrayList<String>();
    lines.add("layout depends on the whole cluster; see kintsugi durability");
    findSharedDevices(configured, LayoutReport::findDevice)
        .forEach(paths -> lines.add(sharedDeviceWarning(paths)));
    return lines;
  }

  /// Warns about disks that seem not to be mounted.
  public static List<String> describeMounts(NodeConfig config) {
    return MountCheck.findWarnings(config.shardOrigins(), config.dataDir()).values().stream()
        .map(warning -> "warning: " + warning)
        .toList();
  }

  /// Warns about the origins of a node that it has probed and cannot use.
  public static List<String> describeUnused(List<OriginState> origins, String node) {
    return origins.stream()
        .filter(origin -> node.equals(origin.node()) && !origin.owned())
        .filter(origin -> origin.health() == HealthStatus.UNHEALTHY)
        .map(origin ->
            "warning: origin %s at %s is not in use: %s"
                .formatted(origin.id(), origin.path(), origin.reason()))
        .toList();
  }

  public static List<String> describe(
      int originCount, List<OriginDefinition> configured, Function<Path, Optional<String>> device) {
    var layout = PoolTopology.defaultLayout(originCount);
    var lines = new ArrayList<String>();
    lines.add(
        "layout %s on %s: %s"
            .formatted(
                layout,
                origins(originCount),
                layout.m() == 0
                    ? "no redundancy; damage is detected but cannot be repaired"
                    : "new buckets survive the loss of " + origins(layout.m())));
    for (var paths : findSharedDevices(configured, device)) {
      lines.add(
          sharedDeviceWarning(paths)
              + (paths.size() > layout.m() ? ", which is more than the layout survives" : ""));
    }
    return lines;
  }

  private static String sharedDeviceWarning(List<String> paths) {
    return "warning: %s are on the same device; its failure loses %s at once"
        .formatted(String.join(", ", paths), origins(paths.size()));
  }

  /// Returns the groups of local origin paths that are on one device. Omits hung mounts.
  private static List<List<String>> findSharedDevices(
      List<OriginDefinition> configured, Function<Path, Optional<String>> device) {
    var probes = new LinkedHashMap<String, MountProbe<Optional<String>>>();
    for (var origin : configured) {
      if (origin.kind() == OriginKind.LOCAL) {
        var path = origin.settings().getOrDefault("path", "");
        probes.put(path, new MountProbe<>(() -> device.apply(Path.of(path))));
      }
    }
    var pathsByDevice = new LinkedHashMap<String, List<String>>();
    probes.forEach((path, probe) ->
        probe
            .await(PROBE_TIMEOUT)
            .orElse(Optional.empty())
            .ifPresent(
                name -> pathsByDevice.computeIfAbsent(name, _ -> new ArrayList<>()).add(path)));
    return pathsByDevice.values().stream().filter(paths -> paths.size() > 1).toList();
  }

  private static String origins(int count) {
    return count + (count == 1 ? " origin" : " origins");
  }

  /// Identifies the device on which the path is, or would be created. Partitions of one disk count
  /// as the same device.
  private static Optional<String> findDevice(Path path) {
    var existing = path;
    while (existing.getParent() != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    try {
      // The bit layout of Linux's dev_t; see makedev(3).
      long id = (Long) Files.getAttribute(existing, "unix:dev");
      long major = ((id >>> 8) & 0xfff) | ((id >>> 32) & 0xfffff000L);
      long minor = (id & 0xff) | ((id >>> 12) & 0xffffff00L);
      var number = major + ":" + minor;
      var sysfs = Path.of("/sys/dev/block", number);
      return Optional.of(
          Files.exists(sysfs.resolve("partition"))
              ? Files.readString(sysfs.toRealPath().resolveSibling("dev")).strip()
              : number);
    } catch (IOException _) {
      // The origin's health check reports an unreadable disk.
      return Optional.empty();
    }
  }
}
