package io.kintsugi.storage.origin.config;

import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.storage.driver.local.HardwareProbe;
import java.io.IOException;
import java.nio.file.Path;

/// Finds the [hardware][OriginHardware] of origins that are not open. All methods block.
public final class HardwareLookup {
  private HardwareLookup() {}

  public static String ofDirectory(Path directory) throws IOException {
    return HardwareProbe.ofDirectory(directory, "this node");
  }

  public static String addAddresses(String hardware) {
    return OriginHardware.withAddresses(hardware, HardwareProbe::ofHost);
  }
}
