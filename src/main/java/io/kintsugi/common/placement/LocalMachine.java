package io.kintsugi.common.placement;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/// Identifies the machine on which this process runs.
///
/// Nodes recognize a common machine by the boot id of its kernel. Containers share that, whereas
/// clones of a machine or image, whose machine ids and disk serials may be equal, do not.
public final class LocalMachine {
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

  private LocalMachine() {}

  /// Returns whether a test lets nodes, directories and loopback ports stand in for machines, disks
  /// and servers.
  public static boolean isSimulated() {
    return Boolean.getBoolean("kintsugi.test.simulatedHardware");
  }

  /// Returns the machine's name in [OriginHardware], if the system tells. Blocks.
  public static Optional<String> findName() {
    try {
      return Optional.of(OriginHardware.nameOfMachine(Files.readString(BOOT_ID)));
    } catch (IOException _) {
      return Optional.empty();
    }
  }
}
