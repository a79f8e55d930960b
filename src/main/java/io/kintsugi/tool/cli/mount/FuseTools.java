package io.kintsugi.tool.cli.mount;

import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/// Checks the prerequisites for FUSE mounts and runs `fusermount3`.
final class FuseTools {
  private static final Path DEVICE = Path.of("/dev/fuse");
  private static final long UNMOUNT_SECONDS = 20;

  private FuseTools() {}

  static void requireInstalled() {
    var missing =
        List.of("rclone", "fusermount3").stream().filter(program -> !isOnPath(program)).toList();
    if (!missing.isEmpty()) {
      throw new CliException(
          "FAILED",
          String.join(" and ", missing)
              + (missing.size() == 1 ? " is" : " are")
              + " missing; on Debian: apt-get install rclone fuse3");
    }
    if (!Files.isReadable(DEVICE) || !Files.isWritable(DEVICE)) {
      throw new CliException(
          "FAILED",
          "cannot open "
              + DEVICE
              + "; run 'modprobe fuse', or start the container with '--device /dev/fuse --cap-add"
              + " SYS_ADMIN'");
    }
  }

  private static boolean isOnPath(String program) {
    var path = Objects.requireNonNullElse(System.getenv("PATH"), "");
    return Arrays.stream(path.split(":", -1))
        .filter(directory -> !directory.isEmpty())
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }

  /// Unmounts a directory. Returns an error message, or an empty string on success.
  ///
  /// @param lazy detach even if the mount is in use
  static String unmount(Path directory, boolean lazy) {
    var command = List.of("fusermount3", lazy ? "-uz" : "-u", directory.toString());
    try {
      var process = new ProcessBuilder(command).redirectErrorStream(true).start();
      if (!process.waitFor(UNMOUNT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        return "fusermount3 timed out";
      }
      var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return process.exitValue() == 0 ? "" : output.strip();
    } catch (IOException e) {
      return String.valueOf(e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return "interrupted";
    }
  }
}
