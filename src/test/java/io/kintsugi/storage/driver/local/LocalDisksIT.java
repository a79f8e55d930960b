package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.SmallDisks;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the detection of swapped disks.
class LocalDisksIT {
  private static final int TRIES = 50;

  @TempDir private static Path directory;

  private static String device(Path path) throws Exception {
    return Files.readAttributes(path, BasicFileAttributes.class).fileKey().toString();
  }

  @Test
  @DisplayName("B3: a replacement disk with the same device number has a new identity")
  void replacementDiskHasNewIdentity() throws Exception {
    try (var disks = SmallDisks.mount(directory, 1, 1 << 20);
        var driver = new LocalDriver(disks.hostPath(1))) {
      boolean sameSlot = false;
      for (int i = 0; i < TRIES && !sameSlot; i++) {
        var device = device(disks.hostPath(1));
        var identity = driver.identity();
        assertThat(driver.identity()).isEqualTo(identity);
        disks.swap(1);
        sameSlot = device.equals(device(disks.hostPath(1)));
        assertThat(driver.identity()).isNotEqualTo(identity);
      }
      assertThat(sameSlot).as("device and inode were the same at least once").isTrue();
    }
  }

  @Test
  void usesUuidWhenFileSystemIdIsDeviceNumber() throws Exception {
    var device = (long) Files.getAttribute(Path.of("/dev/null"), "unix:rdev");
    var dangling =
        Files.createSymbolicLink(directory.resolve("pulled-out"), Path.of("/dev/no-such-device"));
    assertThat(FileSystemIdentity.stableId(device, device, directory)).isEmpty();
    var present = Files.createSymbolicLink(directory.resolve("1234-ABCD"), Path.of("/dev/null"));
    assertThat(FileSystemIdentity.stableId(device, device, directory)).contains("1234-ABCD");
    assertThat(FileSystemIdentity.stableId(device, device, directory.resolve("none"))).isEmpty();
    assertThat(FileSystemIdentity.stableId(255, device, directory)).contains("ff");
    assertThat(FileSystemIdentity.stableId(0, device, directory)).isEmpty();
    assertThat(FileSystemIdentity.stableId(StatVfs.UNKNOWN, device, directory)).isEmpty();
    Files.delete(dangling);
    var replacement = Files.move(present, directory.resolve("5678-EF01"));
    assertThat(FileSystemIdentity.stableId(device, device, directory)).contains("5678-EF01");
    Files.delete(replacement);
  }
}
