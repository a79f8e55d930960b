package io.kintsugi.e2e.support;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// Small tmpfs file systems for disk-full tests. They exist in a private mount namespace that ends
/// with its holder process, so mounts never leak. Other processes enter it with [#commandPrefix].
public final class SmallDisks implements AutoCloseable {
  private static final String FILLER = "filler";
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int PAGE_BYTES = 4096;

  private static final String MOUNT =
      "for disk; do mount -t tmpfs -o size=\"$0\" tmpfs \"$disk\" || exit 1; done;"
          + " echo mounted; exec cat";

  /// Users other than root also need a user namespace.
  private static final List<List<String>> UNSHARE_OPTIONS =
      List.of(List.of("-m"), List.of("-r", "-m"));

  private final Path directory;
  private final Process holder;
  private final boolean inUserNamespace;

  private SmallDisks(Path directory, Process holder, boolean inUserNamespace) {
    this.directory = directory;
    this.holder = holder;
    this.inUserNamespace = inUserNamespace;
  }

  /// Mounts `disk-1` to `disk-<count>` in a directory.
  public static SmallDisks mount(Path directory, int count, long bytesEach) throws IOException {
    var mountPoints = new ArrayList<String>();
    for (int disk = 1; disk <= count; disk++) {
      mountPoints.add(Files.createDirectories(directory.resolve("disk-" + disk)).toString());
    }
    var errors = new ArrayList<String>();
    for (var options : UNSHARE_OPTIONS) {
      var command = new ArrayList<>(List.of("unshare"));
      command.addAll(options);
      command.addAll(List.of("--propagation", "private", "sh", "-c", MOUNT, "" + bytesEach));
      command.addAll(mountPoints);
      var holder = new ProcessBuilder(command).redirectErrorStream(true).start();
      var output = holder.inputReader(StandardCharsets.UTF_8).readLine();
      if ("mounted".equals(output)) {
        return new SmallDisks(directory, holder, options.contains("-r"));
      }
      holder.destroyForcibly();
      errors.add(String.join(" ", command.subList(0, 3)) + ": " + output);
    }
    throw new AssertionError(
        "Cannot mount tmpfs; run as root or enable user namespaces: " + errors);
  }

  /// Returns the arguments that run a command inside the namespace.
  public List<String> commandPrefix(Path workDirectory) {
    var args = new ArrayList<>(List.of("nsenter", "-t", "" + holder.pid(), "-m"));
    if (inUserNamespace) {
      args.addAll(List.of("-U", "--preserve-credentials"));
    }
    args.addAll(List.of("sh", "-c", "cd \"$0\" && exec \"$@\"", workDirectory.toString()));
    return args;
  }

  /// Replaces a disk with a new, empty file system.
  public void swap(int disk) throws IOException, InterruptedException {
    var args = commandPrefix(directory);
    args.addAll(
        List.of("sh", "-c", "umount \"$0\" && mount -t tmpfs tmpfs \"$0\"", "" + mountPoint(disk)));
    var process = new ProcessBuilder(args).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.waitFor() != 0) {
      throw new AssertionError("Cannot replace the disk: " + output);
    }
  }

  /// Starts a node with the first `count` disks as its origins.
  public RunningNode startNode(Path data, int count, long reserveBytes, String... flags)
      throws IOException {
    var toml = new StringBuilder();
    for (int disk = 1; disk <= count; disk++) {
      toml.append(
          "[[origins]]\nid = \"disk-%d\"\npath = \"%s\"\nreserve_bytes = %d\n"
              .formatted(disk, mountPoint(disk), reserveBytes));
    }
    Files.writeString(data.resolve("kintsugi.toml"), toml);
    return RunningNode.start(data, commandPrefix(data), flags);
  }

  /// Returns a disk's path inside the namespace.
  public Path mountPoint(int disk) {
    return directory.resolve("disk-" + disk);
  }

  /// Translates a path inside the namespace to one that this process can access.
  public Path hostPath(Path path) {
    return Path.of("/proc/" + holder.pid() + "/root" + path);
  }

  public Path hostPath(int disk) {
    return hostPath(mountPoint(disk));
  }

  /// Fills a disk until only `leaveBytes` are free.
  public void fill(int disk, long leaveBytes) throws IOException {
    var filler = hostPath(disk).resolve(FILLER);
    try (var file =
        FileChannel.open(filler, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      for (int bytes = CHUNK_BYTES; bytes >= PAGE_BYTES; bytes /= 2) {
        appendUntilFull(file, bytes);
      }
    }
    try (var file = FileChannel.open(filler, StandardOpenOption.WRITE)) {
      file.truncate(Math.max(0, file.size() - leaveBytes));
    }
  }

  private static void appendUntilFull(FileChannel file, int bytes) throws IOException {
    try {
      while (file.write(ByteBuffer.allocate(bytes)) > 0) {}
    } catch (IOException e) {
      if (!String.valueOf(e.getMessage()).contains("No space left")) {
        throw e;
      }
    }
  }

  /// Undoes [#fill].
  public void free(int disk) throws IOException {
    Files.deleteIfExists(hostPath(disk).resolve(FILLER));
  }

  /// Returns the total size of a disk's shard files, including partial ones.
  public long shardBytes(int disk) throws IOException {
    try (var paths = Files.walk(hostPath(disk).resolve("objects"))) {
      long bytes = 0;
      for (var path : paths.filter(Files::isRegularFile).toList()) {
        bytes += Files.size(path);
      }
      return bytes;
    }
  }

  public void awaitShardBytesAbove(int disk, long bytes) {
    await("shards on disk-" + disk)
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofMillis(10))
        .until(() -> shardBytes(disk) > bytes);
  }

  @Override
  public void close() {
    holder.destroyForcibly();
  }
}
