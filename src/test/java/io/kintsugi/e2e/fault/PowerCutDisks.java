package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/// A data directory and eight origins, each on a loop device of its own, whose power can be cut.
///
/// A cut kills the processes, shuts the file systems down without writing their journals or the
/// page cache, and mounts them again. Separate file systems keep an fsync on one disk from
/// committing the metadata of another. Needs root, and a private mount namespace, with which the
/// mounts and loop devices end.
final class PowerCutDisks implements AutoCloseable {
  static final int ORIGINS = 8;

  /// Sparse, and large enough not to raise `DataDirectoryFilling`.
  private static final long IMAGE_BYTES = 4L << 30;

  enum FileSystem {
    /// Without the flush that ext4 adds to a rename or truncation, and without periodic commits.
    EXT4(List.of("mkfs.ext4", "-q", "-T", "default"), "loop,noauto_da_alloc,commit=600"),
    XFS(List.of("mkfs.xfs", "-q"), "loop");

    @SuppressWarnings("ImmutableEnumChecker")
    private final List<String> mkfs;

    private final String mountOptions;

    FileSystem(List<String> mkfs, String mountOptions) {
      this.mkfs = mkfs;
      this.mountOptions = mountOptions;
    }
  }

  private record Disk(Path image, Path mountPoint, FileSystem type) {}

  private final Path data;
  private final CommandRunner commands;
  private final List<Disk> disks = new ArrayList<>();

  /// Creates the images in `directory`. The origins alternate between the file systems.
  PowerCutDisks(Path directory, FileSystem dataFileSystem) throws Exception {
    assertThat(Boolean.getBoolean("kintsugi.privateMounts"))
        .as("a private mount namespace, see docs/design/fault-testing.md")
        .isTrue();
    data = directory.toRealPath().resolve("data");
    commands = new CommandRunner(directory);
    create(directory.resolve("data.img"), data, dataFileSystem);
    for (int number = 1; number <= ORIGINS; number++) {
      var type = number % 2 == 0 ? FileSystem.XFS : FileSystem.EXT4;
      create(directory.resolve(number + ".img"), origin(number), type);
    }
    syncAll();
  }

  Path data() {
    return data;
  }

  Path origin(int number) {
    return data.resolve("origins/disk-" + number);
  }

  private void create(Path image, Path mountPoint, FileSystem type) throws Exception {
    try (var file = new RandomAccessFile(image.toFile(), "rw")) {
      file.setLength(IMAGE_BYTES);
    }
    var mkfs = new ArrayList<>(type.mkfs);
    mkfs.add(image.toString());
    commands.runChecked(mkfs.toArray(String[]::new));
    var disk = new Disk(image, Files.createDirectories(mountPoint), type);
    mount(disk);
    disks.add(disk);
  }

  private void mount(Disk disk) throws Exception {
    commands.runChecked(
        "mount", "-o", disk.type().mountOptions, "" + disk.image(), "" + disk.mountPoint());
  }

  /// Makes durable what the test itself has written.
  void syncAll() throws Exception {
    for (var disk : disks) {
      sync(disk);
    }
  }

  private void sync(Disk disk) throws Exception {
    commands.runChecked("sync", "--file-system", disk.mountPoint().toString());
  }

  /// Cuts the power and restores it.
  ///
  /// The kernel may write back at any time. So most disks keep only what was flushed, but some also
  /// keep their metadata without the data, and a few keep everything.
  void cut(RunningNode node, Random random) throws Exception {
    node.jvm().destroyForcibly();
    killProcesses();
    node.killJvm();
    for (var disk : disks) {
      int choice = random.nextInt(10);
      if (choice == 0) {
        sync(disk);
      } else if (choice <= 3) {
        Files.setLastModifiedTime(disk.mountPoint(), FileTime.from(Instant.now()));
        OwnerOnlyFiles.fsync(disk.mountPoint());
      }
    }
    // In reverse, because the origins cannot be reached through a data disk that is shut down.
    for (var disk : disks.reversed()) {
      shutDown(disk);
      commands.runChecked("umount", disk.mountPoint().toString());
    }
    for (var disk : disks) {
      mount(disk);
    }
  }

  private void shutDown(Disk disk) throws Exception {
    // On a directory that is no mount point, the command would stop the host's file system.
    var mountPoint = disk.mountPoint();
    assertThat(Files.getAttribute(mountPoint, "unix:dev"))
        .isNotEqualTo(Files.getAttribute(mountPoint.getParent(), "unix:dev"))
        .isNotEqualTo(Files.getAttribute(disk.image(), "unix:dev"));
    // Without -f, this is the ioctl with NOLOGFLUSH, which ext4 implements too.
    commands.runChecked("xfs_io", "-x", "-c", "shutdown", mountPoint.toString());
  }

  /// Kills what works in the data directory: the JVM, PostgreSQL and its tools, of which the server
  /// is no descendant of the JVM.
  private void killProcesses() {
    await("the end of the node's processes")
        .atMost(Duration.ofMinutes(1))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(20))
        .until(() -> {
          var processes = ProcessHandle.allProcesses().filter(this::worksInData).toList();
          processes.forEach(ProcessHandle::destroyForcibly);
          return processes.isEmpty();
        });
  }

  private boolean worksInData(ProcessHandle process) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/" + process.pid() + "/cwd")).startsWith(data);
    } catch (IOException e) {
      return false;
    }
  }

  @Override
  public void close() {
    killProcesses();
    try {
      commands.runChecked("umount", "--recursive", "--lazy", data.toString());
    } catch (Exception e) {
      throw new AssertionError("Cannot unmount " + data, e);
    }
  }
}
