package io.kintsugi.monitoring.metrics.collector;

import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Counts physical tape libraries, drives and slots.
///
/// @param mtx the command that queries a changer; without it, slots are not reported
record TapeCollector(Path root, @Nullable String mtx) implements HostCollector {
  @Override
  public Map<HostMetric, Number> collect() throws IOException, InterruptedException {
    var devices = new ScsiDevices(root, false);
    var changers = devices.changers();
    var drives = devices.drives();
    var values = new EnumMap<HostMetric, Number>(HostMetric.class);
    if (changers.isEmpty() && drives.isEmpty()) {
      return values;
    }
    values.put(HostMetric.TAPE_LIBRARIES, changers.size());
    values.put(HostMetric.TAPE_DRIVES, drives.size());
    if (mtx != null) {
      var inventory = ChangerInventory.query(mtx, root, changers);
      values.put(HostMetric.TAPE_SLOTS, inventory.slots());
      values.put(HostMetric.TAPE_OCCUPIED_SLOTS, inventory.occupiedSlots());
    }
    return values;
  }
}
