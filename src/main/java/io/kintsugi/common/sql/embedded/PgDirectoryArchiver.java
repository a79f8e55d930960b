package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sets the embedded database aside under a dated name, so that the next start creates a new one.
/// Nothing is ever deleted.
///
/// The caller must hold the data directory lock. All methods block.
public final class PgDirectoryArchiver {
  private static final Logger LOG = LoggerFactory.getLogger(PgDirectoryArchiver.class);
  private static final String PREFIX = "set-aside-";
  private static final DateTimeFormatter TIMESTAMP =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final int MAX_EXIT_POLLS = 200;

  private final PgHome home;

  public PgDirectoryArchiver(Path dataDir) throws IOException {
    home = PgHome.open(dataDir);
  }

  /// Returns an unused path for the database, or null if its directory is missing or empty.
  public @Nullable Path chooseTarget(Instant now) throws IOException {
    if (home.isDatabaseDirEmpty()) {
      return null;
    }
    var name = PREFIX + TIMESTAMP.format(now);
    var target = home.root().resolve(name);
    for (int i = 2; Files.exists(target, LinkOption.NOFOLLOW_LINKS); i++) {
      target = home.root().resolve(name + "-" + i);
    }
    return target;
  }

  /// Stops the server and renames its directory in one atomic step.
  public void moveTo(Path target) throws IOException {
    stopServer();
    OwnerOnlyFiles.renameDurably(home.databaseDir(), target);
    LOG.warn("Database set aside directory={}", target);
  }

  /// Returns whether there was a database whose directory is now missing or empty.
  public boolean hasVanished() throws IOException {
    return home.wasUsed() && home.isDatabaseDirEmpty();
  }

  /// Returns the databases that were set aside, oldest first.
  public List<Path> list() throws IOException {
    try (var entries = Files.list(home.root())) {
      return entries
          .filter(path -> path.getFileName().toString().startsWith(PREFIX))
          .sorted()
          .toList();
    }
  }

  /// Signals the processes directly, because `pg_ctl` needs files that may be damaged or gone.
  void stopServer() throws IOException {
    if (!signalAndAwaitExit(false) && !signalAndAwaitExit(true)) {
      throw new IOException("PostgreSQL is still running in " + home.databaseDir());
    }
  }

  private boolean signalAndAwaitExit(boolean kill) throws IOException {
    for (var pid : PostmasterState.findProcesses(home.databaseDir())) {
      ProcessHandle.of(pid)
          .ifPresent(kill ? ProcessHandle::destroyForcibly : ProcessHandle::destroy);
    }
    for (int polls = 0; polls < MAX_EXIT_POLLS; polls++) {
      if (PostmasterState.findProcesses(home.databaseDir()).isEmpty()) {
        return true;
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
    return false;
  }
}
