package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/// Measures what a node with three disks costs while nothing happens.
///
/// The data directory and each disk get an ext4 file system on a loop device, whose counters show
/// exactly what would reach a real disk. That needs root.
public final class IdleBenchmark {
  private static final String SYSTEM_DISK = "system";
  private static final List<String> DATA_DISKS = List.of("a", "b", "c");
  private static final int OBJECTS = 200;

  /// Covers the last update of the membership files, and the kernel's writeback.
  private static final int SETTLING_MINUTES = 7;

  private record DeviceCounters(long reads, long writes, long writtenBytes, long flushes) {
    static DeviceCounters of(Path mountPoint) throws Exception {
      var device = BenchCommands.run("mountpoint", "-d", mountPoint.toString()).strip();
      var fields =
          Files.readString(Path.of("/sys/dev/block", device, "stat")).strip().split(" +", -1);
      return new DeviceCounters(
          Long.parseLong(fields[0]),
          Long.parseLong(fields[4]),
          Long.parseLong(fields[6]) * 512,
          Long.parseLong(fields[15]));
    }
  }

  private record Reading(
      long nanos,
      long jvmMicros,
      long compilerMicros,
      long postgresMicros,
      Map<String, DeviceCounters> devices) {}

  private IdleBenchmark() {}

  /// The arguments are the minutes to measure and the minutes to wait before.
  public static void main(String[] args) throws Exception {
    int minutes = args.length > 0 ? Integer.parseInt(args[0]) : 60;
    int settlingMinutes = args.length > 1 ? Integer.parseInt(args[1]) : SETTLING_MINUTES;
    var root = Files.createTempDirectory("kintsugi-idle");
    var mounted = new ArrayList<Path>();
    try {
      mounted.add(mount(root, SYSTEM_DISK));
      for (var disk : DATA_DISKS) {
        mounted.add(mount(root, disk));
      }
      run(root, mounted, settlingMinutes, minutes);
    } finally {
      for (var mountPoint : mounted) {
        BenchCommands.run("umount", "--lazy", mountPoint.toString());
      }
      BenchNode.remove(root);
    }
  }

  /// Initializes the inode tables at once, because the kernel would do so during the measurement.
  private static Path mount(Path root, String name) throws Exception {
    var image = root.resolve(name + ".img").toString();
    var mountPoint = Files.createDirectory(root.resolve(name));
    BenchCommands.run("truncate", "--size=20G", image);
    BenchCommands.run(
        "mkfs.ext4", "-q", "-N", "100000", "-E", "lazy_itable_init=0,lazy_journal_init=1", image);
    BenchCommands.run("mount", "-o", "loop,noatime", image, mountPoint.toString());
    return mountPoint;
  }

  private static void run(Path root, List<Path> mounted, int settlingMinutes, int minutes)
      throws Exception {
    var data = root.resolve(SYSTEM_DISK);
    var disks = DATA_DISKS.stream().map(disk -> disk + "=" + root.resolve(disk));
    try (var node = BenchNode.serve(data, disks.toList())) {
      storeObjects(node);
      TimeUnit.MINUTES.sleep(settlingMinutes);
      var before = read(node, mounted, data);
      TimeUnit.MINUTES.sleep(minutes);
      print(before, read(node, mounted, data));
    }
  }

  private static void storeObjects(BenchNode node) throws Exception {
    node.s3().put("/idle", new byte[0]);
    var random = new Random(1);
    for (int i = 0; i < OBJECTS; i++) {
      var body = new byte[i % 10 == 0 ? 1 << 20 : 4096];
      random.nextBytes(body);
      node.s3().put("/idle/object-" + i, body);
    }
  }

  private static ProcessHandle postmaster(Path data) throws IOException {
    var pid = Files.readAllLines(data.resolve("postgres/data/postmaster.pid")).getFirst();
    return ProcessHandle.of(Long.parseLong(pid)).orElseThrow();
  }

  private static Reading read(BenchNode node, List<Path> mounted, Path data) throws Exception {
    var devices = new HashMap<String, DeviceCounters>();
    for (var mountPoint : mounted) {
      devices.put(mountPoint.getFileName().toString(), DeviceCounters.of(mountPoint));
    }
    return new Reading(
        System.nanoTime(),
        node.cpuMicros(),
        ProcessUsage.compilerMicros(node.process()),
        ProcessUsage.cpuMicros(List.of(postmaster(data))),
        devices);
  }

  private static void print(Reading before, Reading after) {
    double seconds = Duration.ofNanos(after.nanos() - before.nanos()).toMillis() / 1e3;
    double jvm = (after.jvmMicros() - before.jvmMicros()) / seconds / 1e4;
    double compiler = (after.compilerMicros() - before.compilerMicros()) / seconds / 1e4;
    double postgres = (after.postgresMicros() - before.postgresMicros()) / seconds / 1e4;
    System.out.printf(
        Locale.ROOT,
        "CPU: %.2f %% of a core (target 1); JVM %.2f, of which JIT %.2f; PostgreSQL %.2f%n",
        jvm + postgres,
        jvm,
        compiler,
        postgres);
    var first = before.devices().get(SYSTEM_DISK);
    var last = after.devices().get(SYSTEM_DISK);
    System.out.printf(
        Locale.ROOT,
        "system disk: %.0f MB a day (target 200), %.1f flushes a minute%n",
        (last.writtenBytes() - first.writtenBytes()) / seconds * 86_400 / 1e6,
        (last.flushes() - first.flushes()) / seconds * 60);
    for (var disk : DATA_DISKS) {
      first = before.devices().get(disk);
      last = after.devices().get(disk);
      System.out.printf(
          Locale.ROOT,
          "disk %s: %d reads, %d writes, %d flushes (target 0)%n",
          disk,
          last.reads() - first.reads(),
          last.writes() - first.writes(),
          last.flushes() - first.flushes());
    }
  }
}
