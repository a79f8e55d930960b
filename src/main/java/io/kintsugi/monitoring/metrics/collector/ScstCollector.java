package io.kintsugi.monitoring.metrics.collector;

import static io.kintsugi.monitoring.metrics.collector.HostFiles.attribute;
import static io.kintsugi.monitoring.metrics.collector.HostFiles.directories;
import static io.kintsugi.monitoring.metrics.collector.HostFiles.entries;
import static io.kintsugi.monitoring.metrics.collector.HostFiles.name;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;

/// Counts the targets, LUNs and initiators of the SCST SCSI target subsystem in sysfs.
///
/// It opens only `enabled` and `initiator_name`. Other attributes hold CHAP passwords or have side
/// effects.
record ScstCollector(Path root) implements HostCollector {
  /// An internal driver with a LUN for every device, which SCST uses for EXTENDED COPY.
  private static final String COPY_MANAGER = "copy_manager";

  @Override
  public Map<HostMetric, Number> collect() throws IOException {
    var scst = root.resolve("sys/kernel/scst_tgt");
    if (Files.notExists(scst)) {
      return Map.of();
    }
    var targets = targets(scst);
    int active = 0;
    int luns = 0;
    int sessions = 0;
    var initiators = new HashSet<String>();
    for (var target : targets) {
      // Targets of drivers that cannot be disabled have no such attribute.
      active += attribute(target.resolve("enabled")).equals("0") ? 0 : 1;
      luns += directories(target.resolve("luns")).size();
      for (var group : directories(target.resolve("ini_groups"))) {
        luns += directories(group.resolve("luns")).size();
        entries(group.resolve("initiators")).stream()
            .map(HostFiles::name)
            .filter(initiator -> !initiator.equals("mgmt"))
            .forEach(initiators::add);
      }
      for (var session : directories(target.resolve("sessions"))) {
        // The directories of an initiator's further sessions have a numeric suffix.
        var initiator = attribute(session.resolve("initiator_name"));
        initiators.add(initiator.isEmpty() ? name(session) : initiator);
        sessions++;
      }
    }
    return Map.of(
        HostMetric.SCST_TARGETS, targets.size(),
        HostMetric.SCST_ACTIVE_TARGETS, active,
        HostMetric.SCST_LUNS, luns,
        HostMetric.SCST_INITIATORS, initiators.size(),
        HostMetric.SCST_SESSIONS, sessions);
  }

  private static List<Path> targets(Path scst) throws IOException {
    var targets = new ArrayList<Path>();
    for (var driver : directories(scst.resolve("targets"))) {
      if (!name(driver).equals(COPY_MANAGER)) {
        targets.addAll(directories(driver));
      }
    }
    return targets;
  }
}
