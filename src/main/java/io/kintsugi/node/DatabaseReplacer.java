package io.kintsugi.node;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import io.kintsugi.common.sql.embedded.PgDirectoryArchiver;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.node.DatabaseContract.CompletedRepair;
import io.kintsugi.contract.node.DatabaseContract.RepairCause;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.diagnostics.CrashPoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides whether the embedded database may be replaced, sets it aside, and records each step in
/// `postgres.state`, so that a start after a crash continues the repair. All methods block.
///
/// The file is created once the database has been journaled. It is outside `postgres`, so that it
/// tells a data directory that has lost its database from a new one.
final class DatabaseReplacer {
  private static final Logger LOG = LoggerFactory.getLogger(DatabaseReplacer.class);

  /// A system disk that keeps damaging databases must not be filled with them.
  private static final int MAX_SET_ASIDE = 3;

  private static final int MAX_COMPLETED = 10;

  /// An empty database and its first WAL segments.
  private static final long NEW_DATABASE_BYTES = 128L << 20;

  static final String NO_JOURNAL =
      "the origins hold no journal to rebuild it from, so it is kept. Restore a copy of its"
          + " directory, or move the directory 'postgres' away to start with an empty database";

  /// A repair whose rebuild has not finished.
  ///
  /// @param directory the new path of the old database, or null if there was none
  /// @param moveDue whether the old database may still be in place. The absence of `directory` does
  ///   not show that, because the operator may have removed it.
  record PendingRepair(
      RepairCause cause, @Nullable String directory, boolean acceptGap, boolean moveDue) {}

  record State(@Nullable PendingRepair pending, List<CompletedRepair> completed) {}

  private final NodeConfig config;
  private final Path file;
  private State state = new State(null, List.of());

  DatabaseReplacer(NodeConfig config) {
    this.config = config;
    file = config.dataDir().resolve("postgres.state");
  }

  /// Completes a replacement that was interrupted, and refuses to replace a vanished database that
  /// has no journal. The server must not have been started yet.
  void prepareStart() {
    try (var _ = DataDirectoryLock.acquire(config.dataDir())) {
      load();
      var archiver = archiver();
      var pending = state.pending();
      if (pending != null && pending.moveDue()) {
        completeMove(pending);
      } else if (archiver.hasVanished() && !isJournaled() && config.shardOrigins().isEmpty()) {
        throw new StartupException(
            "The database in "
                + config.dataDir()
                + " is missing, and there is no journal to rebuild it from. Restore postgres/data, or move the directory 'postgres' away to start with an empty database.");
      }
    } catch (IOException e) {
      throw new StartupException(
          "Cannot prepare the database in " + config.dataDir() + ": " + e, e);
    }
  }

  private void load() throws IOException {
    if (isJournaled()) {
      var content = Files.readAllBytes(file);
      try {
        state = JsonCodec.decode(content, State.class);
      } catch (RuntimeException e) {
        LOG.warn("Ignoring the unreadable record of database repairs file={}", file, e);
      }
    }
  }

  /// Sets aside a database that made the start fail, or rethrows a failure that has another cause.
  ///
  /// @param requested whether the operator has asked for a recovery, which lifts the limits
  void replaceAfterFailedStart(DatabaseSetupException failure, boolean requested) {
    var cause =
        switch (failure.code()) {
          case DAMAGED -> RepairCause.DAMAGED;
          case NOT_A_DATABASE -> isJournaled() ? RepairCause.DAMAGED : null;
          case OLD_VERSION -> RepairCause.INCOMPATIBLE;
          default -> null;
        };
    if (cause == null) {
      throw failure;
    }
    try (var _ = DataDirectoryLock.acquire(config.dataDir())) {
      load();
      var obstacle = requested ? null : hasJournal() ? findLimit() : NO_JOURNAL;
      if (obstacle != null) {
        throw new DatabaseSetupException(
            failure.code(),
            "Cannot use the database in " + config.dataDir() + ": " + failure.problem(),
            "It is not replaced: "
                + obstacle
                + (failure.code() == Code.OLD_VERSION
                    ? ". The previous Kintsugi version can still open it."
                    : "."),
            failure);
      }
      LOG.error("Replacing the database cause={} reason=\"{}\"", cause.label(), failure.problem());
      setAside(cause, false);
    } catch (IOException e) {
      throw new StartupException(
          "Cannot set the database in " + config.dataDir() + " aside: " + e, e);
    }
  }

  boolean isJournaled() {
    return Files.exists(file);
  }

  /// Returns the states in which [DatabaseSupervisor] rebuilds the catalog without being asked.
  List<FenceCode> repairedStates() {
    if (state().pending() != null) {
      return List.of(FenceCode.LOST, FenceCode.BEHIND, FenceCode.REBUILDING);
    }
    return isJournaled() ? List.of(FenceCode.LOST, FenceCode.BEHIND) : List.of();
  }

  /// Local origins show the journal even if the state file is missing.
  boolean hasJournal() {
    return isJournaled()
        || config.shardOrigins().stream()
            .filter(origin -> origin.kind() == OriginKind.LOCAL)
            .map(origin ->
                Path.of(origin.settings().getOrDefault("path", ""), "journal").toFile().list())
            .anyMatch(names -> names != null && names.length > 0);
  }

  /// Returns why another database must not be created now, or null.
  @Nullable String findLimit() throws IOException {
    var setAside = archiver().list();
    var home = config.dataDir().resolve("postgres");
    if (setAside.size() >= MAX_SET_ASIDE) {
      return "%d databases have been set aside already, so the disk or the memory may be failing. Check them, then remove %s/set-aside-*"
          .formatted(setAside.size(), home);
    }
    long neededBytes = NEW_DATABASE_BYTES + sizeOf(home.resolve("data/base"));
    return Files.getFileStore(home).getUsableSpace() < neededBytes
        ? "a new database needs %d MiB in %s. Free that much space"
            .formatted(neededBytes >> 20, home)
        : null;
  }

  private static long sizeOf(Path directory) {
    try (var files = Files.walk(directory)) {
      return files.mapToLong(path -> path.toFile().length()).sum();
    } catch (IOException | UncheckedIOException _) {
      return 0;
    }
  }

  /// The server must be stopped, or is stopped by force.
  void setAside(RepairCause cause, boolean acceptGap) throws IOException {
    var target = archiver().chooseTarget(Instant.now());
    var repair =
        new PendingRepair(
            target == null ? RepairCause.MISSING : cause,
            target == null ? null : target.toString(),
            acceptGap,
            /* moveDue= */ target != null);
    begin(repair);
    CrashPoint.REPAIR_RECORDED.hit();
    if (repair.moveDue()) {
      completeMove(repair);
    }
  }

  private void completeMove(PendingRepair repair) throws IOException {
    var archiver = archiver();
    var target = Path.of(requireNonNull(repair.directory()));
    if (Files.notExists(target) && archiver.chooseTarget(Instant.now()) != null) {
      archiver.moveTo(target);
    }
    CrashPoint.REPAIR_MOVED.hit();
    begin(
        new PendingRepair(
            repair.cause(), repair.directory(), repair.acceptGap(), /* moveDue= */ false));
  }

  void begin(PendingRepair repair) throws IOException {
    save(new State(repair, state.completed()));
  }

  /// Records that the catalog is in service and journaled, which ends a pending repair.
  void recordInService() throws IOException {
    var pending = state.pending();
    if (pending != null) {
      CrashPoint.REPAIR_REBUILT.hit();
      var completed = new CompletedRepair(pending.cause(), pending.directory(), Instant.now());
      var earlier = state.completed().stream().limit(MAX_COMPLETED - 1);
      save(new State(null, Stream.concat(Stream.of(completed), earlier).toList()));
      LOG.warn(
          "Database rebuilt from the journal cause={} oldDirectory={}",
          pending.cause().label(),
          Objects.toString(pending.directory(), "none"));
    } else if (!isJournaled()) {
      save(state);
    }
  }

  State state() {
    return state;
  }

  private void save(State next) throws IOException {
    OwnerOnlyFiles.write(file, JsonCodec.encodeToString(next) + "\n");
    state = next;
  }

  private PgDirectoryArchiver archiver() throws IOException {
    return new PgDirectoryArchiver(config.dataDir());
  }
}
