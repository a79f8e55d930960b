package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// A server on new emulated disks. The disks have no delays except during a measurement.
final class HddRig {
  record Side(String name, String program, boolean isKintsugi) {}

  private static final int FAST_DISKS = 3;

  private final HddOptions options;
  private final Path root;
  private final List<Path> fastDisks = new ArrayList<>();
  private final List<EmulatedDisk> disks = new ArrayList<>();
  private final HddServer server;

  /// @param model the compiled disk model, whose directory also receives the mount points
  /// @param allFast whether the server gets the fast disks instead of the emulated ones
  HddRig(Side side, Path model, HddOptions options, boolean allFast, CleanupStack cleanup)
      throws Exception {
    this.options = options;
    root = Files.createDirectory(model.resolveSibling("rig"));
    cleanup.push(() -> Files.delete(root));
    cleanup.push(() -> BenchCommands.succeeds("umount", "--lazy", root.toString()));
    BenchCommands.run("mount", "-t", "tmpfs", "-o", "mode=755", "none", root.toString());
    for (int i = 0; i < options.disks; i++) {
      disks.add(new EmulatedDisk(root.resolve("d" + i), options.fileSystem, options.mkfsOptions));
    }
    if (options.data == HddOptions.DataLocation.OWN) {
      disks.add(new EmulatedDisk(root.resolve("system"), EmulatedDisk.FileSystem.EXT4, ""));
    }
    BenchTasks.forEach(disks, disk -> disk.attach(model, options.readAheadKib, cleanup));

    boolean inMemory = options.data == HddOptions.DataLocation.FAST;
    var data = (inMemory ? root : disks.getLast().mountPoint()).resolve("state");
    var logs = options.logs == null ? root : Files.createDirectories(options.logs);
    var log = logs.resolve(side.name() + ".log");
    server =
        side.isKintsugi()
            ? new KintsugiHddServer(
                side.program(),
                dataDisks(),
                allFast ? fastDisks() : dataDisks().stream().map(EmulatedDisk::store).toList(),
                data,
                log,
                options)
            : new MinioHddServer(side.program(), dataDisks(), logs);
    var models = ProcessHandle.current().descendants().toList();
    cleanup.push(server::stopDaemons);
    cleanup.push(() -> killDescendantsExcept(models));
    cleanup.push(this::disableDelays);
    server.start();
  }

  /// Also reaches a server that is still starting. Its data is discarded anyway.
  private static void killDescendantsExcept(List<ProcessHandle> spared) throws Exception {
    var self = ProcessHandle.current();
    self.descendants()
        .filter(process -> !spared.contains(process))
        .forEach(ProcessHandle::destroyForcibly);
    BenchTasks.await("the end of the server", 30, () -> self.children().allMatch(spared::contains));
  }

  HddServer server() {
    return server;
  }

  /// Returns directories in memory, each on a file system of its own. They are unmounted with the
  /// root.
  List<Path> fastDisks() throws Exception {
    while (fastDisks.size() < FAST_DISKS) {
      var mountPoint = Files.createDirectory(root.resolve("f" + fastDisks.size()));
      BenchCommands.run("mount", "-t", "tmpfs", "-o", "mode=755", "none", mountPoint.toString());
      fastDisks.add(Files.createDirectory(mountPoint.resolve("store")));
    }
    return fastDisks;
  }

  List<EmulatedDisk> dataDisks() {
    return disks.subList(0, options.disks);
  }

  /// Writes out what the preparation left in the page cache, and enables the delays.
  DiskWindow beginMeasurement() throws Exception {
    BenchTasks.forEach(disks, EmulatedDisk::sync);
    for (var disk : disks) {
      disk.setDelayFactor(options.delayFactor);
    }
    return openWindow();
  }

  DiskWindow openWindow() throws IOException {
    return new DiskWindow(disks, options.delayFactor);
  }

  void disableDelays() throws IOException {
    for (var disk : disks) {
      disk.setDelayFactor(0);
    }
  }

  void remount() throws Exception {
    BenchTasks.forEach(disks, EmulatedDisk::remount);
  }

  void syncSystemDisk() throws Exception {
    if (options.data == HddOptions.DataLocation.OWN) {
      disks.getLast().sync();
    }
  }

  long freeBytes() {
    return dataDisks().stream().mapToLong(disk -> disk.store().toFile().getFreeSpace()).sum();
  }
}
