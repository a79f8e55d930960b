package io.kintsugi.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// A file system on a loop device whose image is served by the hard disk model `hdd.c`.
final class EmulatedDisk {
  static final long CAPACITY_BYTES = 16_000_000_000_000L;
  private static final String SOURCE = "src/jmh/c/hdd.c";
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int FIRST_LOOP_NUMBER = 200;

  enum FileSystem {
    XFS("xfsprogs", CAPACITY_BYTES, "-f"),
    /// Formatting the full size would need too much memory. The model scales its seeks to the size.
    EXT4("e2fsprogs", (CAPACITY_BYTES / 32) & -(1 << 20), "-F -E assume_storage_prezeroed=1");

    private final String debianPackage;
    private final long sizeBytes;
    private final String mkfsOptions;

    FileSystem(String debianPackage, long sizeBytes, String mkfsOptions) {
      this.debianPackage = debianPackage;
      this.sizeBytes = sizeBytes;
      this.mkfsOptions = mkfsOptions;
    }

    private String mkfs() {
      return "mkfs." + name().toLowerCase(Locale.ROOT);
    }
  }

  record Counters(
      double busySeconds, double seeks, double flushes, double readBytes, double writtenBytes) {
    static final Counters ZERO = new Counters(0, 0, 0, 0, 0);

    Counters plus(Counters other, double weight) {
      return new Counters(
          busySeconds + (weight * other.busySeconds),
          seeks + (weight * other.seeks),
          flushes + (weight * other.flushes),
          readBytes + (weight * other.readBytes),
          writtenBytes + (weight * other.writtenBytes));
    }
  }

  private final Path mountPoint;
  private final Path modelDirectory;
  private final FileSystem fileSystem;
  private final String mkfsOptions;
  private String device = "";

  EmulatedDisk(Path mountPoint, FileSystem fileSystem, String mkfsOptions) throws IOException {
    this.mountPoint = Files.createDirectory(mountPoint);
    this.fileSystem = fileSystem;
    this.mkfsOptions = mkfsOptions;
    modelDirectory = Files.createDirectory(Path.of(mountPoint + ".model"));
  }

  /// Returns a message for each requirement that this host does not meet.
  static List<String> findMissingRequirements(FileSystem fileSystem) throws Exception {
    var packagesByCheck =
        Map.ofEntries(
            Map.entry("command -v cc", "gcc"),
            Map.entry("command -v pkg-config", "pkg-config"),
            Map.entry("pkg-config --exists fuse3", "libfuse3-dev"),
            Map.entry("command -v losetup", "mount"),
            Map.entry("command -v blockdev", "util-linux"),
            Map.entry("command -v filefrag", "e2fsprogs"),
            Map.entry("command -v " + fileSystem.mkfs(), fileSystem.debianPackage));
    var messages = new ArrayList<String>();
    for (var check : new TreeMap<>(packagesByCheck).entrySet()) {
      if (!BenchCommands.succeeds("/bin/sh", "-c", check.getKey())) {
        var name = check.getKey().substring(check.getKey().lastIndexOf(' ') + 1);
        messages.add("'" + name + "' is missing; on Debian: apt-get install " + check.getValue());
      }
    }
    if (!Files.isWritable(DiskSyscalls.LOOP_CONTROL) || !Files.isWritable(Path.of("/dev/fuse"))) {
      messages.add("Emulated disks need root, /dev/loop-control and /dev/fuse.");
    }
    return messages;
  }

  static void compileModel(Path program) throws Exception {
    var script = "cc -O2 -Wall -o \"$0\" \"$1\" $(pkg-config --cflags --libs fuse3) -lm";
    BenchCommands.run("sh", "-c", script, program.toString(), SOURCE);
  }

  /// Starts the model without delays and mounts an empty file system.
  void attach(Path program, int readAheadKib, CleanupStack cleanup) throws Exception {
    var image = startModel(program, cleanup);
    // A new loop device, because queue settings outlast a detach.
    int number =
        IntStream.range(FIRST_LOOP_NUMBER, 2 * FIRST_LOOP_NUMBER)
            .filter(DiskSyscalls::addLoopDevice)
            .findFirst()
            .orElseThrow(() -> new IOException("Cannot create a loop device"));
    device = "/dev/loop" + number;
    cleanup.push(() -> {
      BenchCommands.succeeds("losetup", "--detach", device);
      BenchTasks.await("the removal of " + device, 10, () -> DiskSyscalls.removeLoopDevice(number));
    });
    BenchCommands.run("losetup", "--direct-io=on", "--sector-size=4096", device, image.toString());
    var queue = Path.of("/sys/block/loop" + number, "queue");
    Files.writeString(queue.resolve("scheduler"), "mq-deadline");
    Files.writeString(queue.resolve("rotational"), "1");
    Files.writeString(queue.resolve("max_sectors_kb"), "1280");
    Files.writeString(queue.resolve("read_ahead_kb"), Integer.toString(readAheadKib));
    cleanup.push(this::unmount);
    format();
  }

  private Path startModel(Path program, CleanupStack cleanup) throws Exception {
    var directory = modelDirectory.toString();
    var size = Long.toString(fileSystem.sizeBytes);
    // With setsid, Ctrl-C does not take the disk away from its mounted file system.
    var model =
        new ProcessBuilder("setsid", program.toString(), directory, size).inheritIO().start();
    cleanup.push(() -> {
      model.destroyForcibly().waitFor();
      BenchCommands.succeeds("umount", "--lazy", directory);
    });
    var image = modelDirectory.resolve("disk");
    BenchTasks.await("the start of the disk model", 20, () -> Files.exists(image));
    return image;
  }

  Path mountPoint() {
    return mountPoint;
  }

  /// Returns the directory that a server gets.
  Path store() {
    return mountPoint.resolve("store");
  }

  void format() throws Exception {
    unmount();
    var command =
        String.join(" ", fileSystem.mkfs(), "-q", fileSystem.mkfsOptions, mkfsOptions, device);
    BenchCommands.run(command.split(" +"));
    mount();
    Files.createDirectory(store());
  }

  /// Drops everything that the kernel has cached of this disk.
  void remount() throws Exception {
    unmount();
    BenchCommands.run("blockdev", "--flushbufs", device);
    mount();
  }

  private void mount() throws Exception {
    BenchCommands.run("mount", "-o", "noatime", device, mountPoint.toString());
  }

  private void unmount() throws Exception {
    var path = mountPoint.toString();
    if (BenchCommands.succeeds("mountpoint", path)) {
      BenchTasks.await("the unmount of " + path, 30, () -> BenchCommands.succeeds("umount", path));
    }
  }

  void sync() throws Exception {
    BenchCommands.run("sync", "--file-system", mountPoint.toString());
  }

  /// Drops the contents of files from the page cache, but not inodes and directories.
  void evictContents() {
    listFiles(mountPoint).forEach(DiskSyscalls::evict);
  }

  /// Lists a tree that a server may be changing, without the entries of [DirectoryFiller].
  static Stream<Path> listFiles(Path directory) {
    return Stream.ofNullable(directory.toFile().list((_, name) -> !DirectoryFiller.isFiller(name)))
        .flatMap(Arrays::stream)
        .map(directory::resolve)
        .flatMap(path -> Files.isDirectory(path) ? listFiles(path) : Stream.of(path));
  }

  /// Empties the model's caches and multiplies its delays by the factor. Zero turns them off.
  void setDelayFactor(double factor) throws IOException {
    Files.writeString(
        modelDirectory.resolve("control"), Double.toString(factor), StandardOpenOption.WRITE);
  }

  Counters counters() throws IOException {
    // The model returns its counters only to a single read from the start.
    var text = ByteBuffer.allocate(1024);
    try (var control = FileChannel.open(modelDirectory.resolve("control"))) {
      control.read(text);
    }
    var json = JSON.readTree(text.array(), 0, text.position());
    return new Counters(
        json.get("busy").asDouble(),
        json.get("seeks").asDouble(),
        json.get("flushes").asDouble(),
        json.get("read").asDouble(),
        json.get("written").asDouble());
  }
}
