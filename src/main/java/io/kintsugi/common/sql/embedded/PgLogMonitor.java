package io.kintsugi.common.sql.embedded;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/// Follows the server's log, which shows the damage that any session or background process meets.
final class PgLogMonitor {
  private static final int MAX_READ_BYTES = 256 * 1024;
  private static final int CRASH_LOOP_COUNT = 3;
  private static final Duration CRASH_LOOP_WINDOW = Duration.ofMinutes(10);

  private final Path file;
  private final Deque<Long> crashNanos = new ArrayDeque<>();
  private long position;

  /// Ignores what has been logged so far.
  PgLogMonitor(Path file) {
    this.file = file;
    position = file.toFile().length();
  }

  /// Returns the damage or crash loop that the new lines show, or null.
  @Nullable String poll(long nowNanos) throws IOException {
    var lines = readNewLines();
    if (position > PgHome.MAX_LOG_BYTES) {
      rotate();
    }
    crashNanos.removeIf(nanos -> nowNanos - nanos > CRASH_LOOP_WINDOW.toNanos());
    for (var crash : PgLogDiagnosis.findCrashes(lines)) {
      crashNanos.add(nowNanos);
      if (crashNanos.size() >= CRASH_LOOP_COUNT) {
        return "PostgreSQL keeps crashing: " + crash;
      }
    }
    return PgLogDiagnosis.findDamage(lines);
  }

  /// The server keeps the file open for appending, so it is copied and truncated, the latter also
  /// if the disk is full. Unread lines are skipped; damage is logged whenever it is met again.
  private void rotate() throws IOException {
    try {
      Files.copy(file, Path.of(file + ".1"), StandardCopyOption.REPLACE_EXISTING);
    } finally {
      Files.newOutputStream(file, StandardOpenOption.TRUNCATE_EXISTING).close();
      position = 0;
    }
  }

  private String readNewLines() throws IOException {
    if (Files.notExists(file)) {
      return "";
    }
    try (var log = new RandomAccessFile(file.toFile(), "r")) {
      long length = log.length();
      if (length < position) {
        position = 0;
      }
      var bytes = new byte[(int) Math.min(MAX_READ_BYTES, length - position)];
      log.seek(position);
      log.readFully(bytes);
      var text = new String(bytes, ISO_8859_1);
      int complete = text.lastIndexOf('\n') + 1;
      position += complete == 0 && bytes.length == MAX_READ_BYTES ? bytes.length : complete;
      return text.substring(0, complete);
    }
  }
}
