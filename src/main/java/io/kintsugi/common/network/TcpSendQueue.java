package io.kintsugi.common.network;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Reads from Linux how many bytes of a connection its peer has not acknowledged yet. Java has no
/// API for that.
final class TcpSendQueue {
  private static final List<Path> TABLES =
      List.of(Path.of("/proc/net/tcp6"), Path.of("/proc/net/tcp"));

  private TcpSendQueue() {}

  /// Returns 0 if the connection is not listed. Blocks.
  static long readUnsentBytes(int localPort, int remotePort) {
    // The local and remote address, the state "established", and the queue.
    var row =
        Pattern.compile(":%04X \\w+:%04X 01 (\\p{XDigit}{8}):".formatted(localPort, remotePort));
    for (var table : TABLES) {
      try (var lines = Files.lines(table)) {
        var match = lines.map(row::matcher).filter(Matcher::find).findFirst();
        if (match.isPresent()) {
          return Long.parseLong(match.get().group(1), 16);
        }
      } catch (IOException | UncheckedIOException _) {
        // The kernel lacks this protocol, or /proc is not mounted.
      }
    }
    return 0;
  }
}
