package io.kintsugi.monitoring.metrics.collector;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/// Finds either the physical tape devices in sysfs, or those that mhVTL emulates.
record ScsiDevices(Path root, boolean virtual) {
  private static final String CHANGER_TYPE = "8";

  /// The name of mhVTL's bus has changed between its releases.
  private static final Pattern VIRTUAL_BUS = Pattern.compile("/sys/devices/(mhvtl|pseudo(_?9)?)/");

  /// Ignores the aliases of each drive, such as `nst0` and `st0a`.
  List<Path> drives() throws IOException {
    return find("scsi_tape", "st\\d+");
  }

  /// Returns the generic device names of the medium changers, such as `sg3`.
  List<String> changers() throws IOException {
    var changers = new ArrayList<String>();
    for (var device : find("scsi_generic", "sg\\d+")) {
      if (HostFiles.attribute(device.resolve("device/type")).equals(CHANGER_TYPE)) {
        changers.add(HostFiles.name(device));
      }
    }
    return changers;
  }

  private List<Path> find(String deviceClass, String namePattern) throws IOException {
    var devices = new ArrayList<Path>();
    for (var device : HostFiles.directories(root.resolve("sys/class").resolve(deviceClass))) {
      if (HostFiles.name(device).matches(namePattern)
          && VIRTUAL_BUS.matcher(device.toRealPath().toString()).find() == virtual) {
        devices.add(device);
      }
    }
    return devices;
  }
}
