package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.common.health.SharedDevice;
import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.origin.config.HardwareLookup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/// Tells the operator which layout new buckets get, how many losses it survives, and which origins
/// would be lost together.
public final class LayoutReport {
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
  private static final String ONE_DOMAIN = "and count as one failure domain";

  private LayoutReport() {}

  /// Returns the lines of the report for a node that does not run.
  ///
  /// @param offline leaves host names unresolved
  public static List<String> describeConfigured(
      List<OriginDefinition> configured, boolean offline) {
    return describe(configured.size(), locate(configured, LayoutReport::findDevice, offline));
  }

  /// The layout of a cluster depends on the other nodes, so only shared devices are reported.
  public static List<String> describeClusterNode(List<OriginDefinition> configured) {
    var lines = new ArrayList<String>();
    lines.add("layout depends on the whole cluster; see kintsugi durability");
    lines.addAll(describeShared(locate(configured, LayoutReport::findDevice, true), ONE_DOMAIN));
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

  /// Returns the lines of the report.
  ///
  /// @param originCount the size of the pool, which includes origins that are no longer configured
  public static List<String> describe(int originCount, List<OriginState> origins) {
    var topology = PoolTopology.of(origins);
    var layout =
        topology.limitsTolerance()
            ? PoolTopology.defaultLayout(origins)
            : PoolTopology.defaultLayout(originCount);
    int losses = topology.countSurvivedLosses(layout);
    String protection;
    if (layout.m() == 0) {
      protection = "no redundancy; damage is detected but cannot be repaired";
    } else if (losses == 0) {
      protection = "parity repairs damaged files, but a lost disk or server loses the data";
    } else if (topology.hasGroups()) {
      protection =
          "new buckets survive the loss of %d of %d failure domains"
              .formatted(losses, topology.countFailureDomains());
    } else {
      protection = "new buckets survive the loss of " + origins(losses);
    }
    var lines = new ArrayList<String>();
    lines.add("layout %s on %s: %s".formatted(layout, origins(originCount), protection));
    lines.addAll(
        describeShared(
            origins,
            topology.isSinglePointOfFailure() ? "which is a single point of failure" : ONE_DOMAIN));
    return lines;
  }

  private static List<String> describeShared(List<OriginState> origins, String consequence) {
    var lines = new ArrayList<String>();
    for (var shared : SharedDevice.findAll(origins)) {
      var members =
          origins.stream().filter(origin -> shared.origins().contains(origin.id())).toList();
      lines.add(
          "warning: %s are on the same %s, %s"
              .formatted(
                  members.stream().map(OriginState::path).collect(Collectors.joining(", ")),
                  members.getFirst().kind().isShared() ? "server" : "device",
                  consequence));
    }
    return lines;
  }

  /// Returns the states that the origins would have. The hardware of a hung mount stays unknown.
  static List<OriginState> locate(
      List<OriginDefinition> configured, Function<Path, Optional<String>> device, boolean offline) {
    var probes = new HashMap<String, MountProbe<Optional<String>>>();
    for (var origin : configured) {
      var named = Optional.ofNullable(OriginHardware.ofRemote(origin));
      probes.put(
          origin.id(),
          new MountProbe<>(() ->
              (origin.kind() == OriginKind.LOCAL ? device.apply(Path.of(placeOf(origin))) : named)
                  .map(name -> offline ? name : HardwareLookup.addAddresses(name))));
    }
    var states = new ArrayList<OriginState>();
    for (var origin : configured) {
      var hardware =
          Objects.requireNonNull(probes.get(origin.id()))
              .await(PROBE_TIMEOUT)
              .flatMap(found -> found)
              .orElse(OriginHardware.ofRemote(origin));
      states.add(
          OriginState.planned(origin.id(), origin.kind(), placeOf(origin), origin.domain(), 0, 0)
              .withHardware(hardware));
    }
    return states;
  }

  private static String placeOf(OriginDefinition origin) {
    return origin.kind() == OriginKind.LOCAL
        ? origin.settings().getOrDefault("path", "")
        : origin.id();
  }

  private static String origins(int count) {
    return count + (count == 1 ? " origin" : " origins");
  }

  /// Identifies the hardware on which the path is, or would be created.
  private static Optional<String> findDevice(Path path) {
    var existing = path;
    while (existing.getParent() != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    try {
      return Optional.of(HardwareLookup.ofDirectory(existing));
    } catch (IOException _) {
      // The origin's health check reports an unreadable disk.
      return Optional.empty();
    }
  }
}
