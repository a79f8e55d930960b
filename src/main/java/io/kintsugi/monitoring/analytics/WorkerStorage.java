package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.monitoring.analytics.raft.BusRaftRpcType;
import io.kintsugi.monitoring.analytics.raft.ReplicaSet;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Owns a worker's directory and keeps its [ReplicaSet] running. After a storage failure, such as a
/// full disk, it closes the replicas and opens them again, which replays their logs. Files that
/// keep failing are set aside: first the database, which the logs restore, and then, if no other
/// worker depends on them, the logs.
///
/// The synchronized methods block and are called off the event loop.
final class WorkerStorage {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerStorage.class);
  private static final int FAILURES_BEFORE_REPAIR = 3;

  /// Replicas that run this long have recovered from earlier failures.
  private static final long RECOVERY_NANOS = Duration.ofMinutes(10).toNanos();

  private static final long SIZE_INTERVAL_NANOS = Duration.ofSeconds(10).toNanos();

  /// What [#inspect] found.
  record Inspection(
      @Nullable String problem,
      boolean leaving,
      long sizeBytes,
      long freeBytes,
      List<ReplicaStatus> replicas) {}

  private final RuntimeEnvironment env;
  private final Path directory;
  private final ReplicaSet.Settings settings;
  private final long reserveBytes;
  private final long reopenDelayNanos;
  private final BusRaftRpcType.Sender sender;
  private final Runnable onLeaderChanged;
  private final MarkerFile founded;
  private final MarkerFile removed;
  private final String member;
  private volatile @Nullable ReplicaSet replicas;
  private volatile String closedReason = "the worker is starting";
  private long nextOpenNanos;
  private long nextSizeNanos;
  private long raftBytes;
  private int consecutiveFailures;
  private boolean stopped;

  /// Blocks while it reads or creates the worker's identity. The replicas are opened later.
  WorkerStorage(
      RuntimeEnvironment env,
      AnalyticsWorkerVerticle.Settings config,
      BusRaftRpcType.Sender sender,
      Runnable onLeaderChanged)
      throws IOException {
    this.env = env;
    this.sender = sender;
    this.onLeaderChanged = onLeaderChanged;
    directory = config.directory().toAbsolutePath();
    reserveBytes = config.tuning().reserveBytes();
    reopenDelayNanos = Duration.ofMillis(config.tuning().reopenDelayMillis()).toNanos();
    settings =
        new ReplicaSet.Settings(
            directory.resolve("raft"),
            directory.resolve(requireNonNullElse(config.databaseFile(), Path.of("samples.duckdb"))),
            config.tuning().memoryBytes(),
            config.snapshotEntries(),
            reserveBytes);
    founded = new MarkerFile(directory.resolve("founded"));
    removed = new MarkerFile(directory.resolve("removed"));
    var id = env.node().replaceFirst("^(node|worker)-", "");
    member =
        new MarkerFile(directory.resolve("member"))
            .writeOnce(id + "." + UUID.randomUUID().toString().substring(0, 8));
    nextOpenNanos = env.nanos();
    nextSizeNanos = nextOpenNanos;
  }

  String member() {
    return member;
  }

  /// Returns the running replicas, or throws UNAVAILABLE. Does not block.
  ReplicaSet replicas() {
    var open = replicas;
    if (open == null) {
      throw KintsugiException.unavailable("The analytics storage is not open: " + closedReason);
    }
    return open;
  }

  /// Throws STORAGE_ERROR if the disk is down to the reserve, which is left for the writes in
  /// progress and for whatever else uses the disk.
  void requireSpace() {
    long freeBytes = directory.toFile().getUsableSpace();
    if (freeBytes < reserveBytes) {
      throw diskFull(WorkerStatus.idOf(member), freeBytes);
    }
  }

  static KintsugiException diskFull(String workerId, long freeBytes) {
    return new KintsugiException(
        FailureCode.STORAGE_ERROR,
        "Failed to write data",
        Map.of(
            "storage_type",
            "duckdb",
            "operation",
            "insert",
            "reason",
            "disk_full",
            "available_space",
            freeBytes / 1_000_000 + "MB",
            "hint",
            "The disk of worker-" + workerId + " is full. Free some space on it."));
  }

  /// Opens, checks and if necessary closes the replicas.
  synchronized Inspection inspect() {
    List<ReplicaStatus> status = List.of();
    try {
      if (replicas == null && !stopped && env.nanos() - nextOpenNanos >= 0) {
        replicas = new ReplicaSet(member, settings, env.clock().instant(), sender, onLeaderChanged);
        LOG.debug("Analytics storage opened member={} directory={}", member, directory);
      }
      var open = replicas;
      var failure = open == null ? null : open.findFailure();
      if (failure != null) {
        fail(failure);
        repairIfPersistent();
      } else if (open != null) {
        if (env.nanos() - nextOpenNanos > RECOVERY_NANOS) {
          consecutiveFailures = 0;
        }
        status = open.status(env.clock().instant());
      }
    } catch (IOException | SQLException | RuntimeException | LinkageError e) {
      LOG.debug("Analytics storage failed", e);
      fail(e.toString());
      if (mayBeDamage(e)) {
        repairIfPersistent();
      }
    }
    long freeBytes = directory.toFile().getUsableSpace();
    var problem = replicas == null ? closedReason : null;
    return new Inspection(
        freeBytes < reserveBytes ? AnalyticsWorkerVerticle.DISK_FULL : problem,
        removed.exists(),
        sizeBytes(),
        freeBytes,
        status);
  }

  private long sizeBytes() {
    if (env.nanos() - nextSizeNanos >= 0) {
      raftBytes = sizeOf(settings.raftDirectory().toFile());
      nextSizeNanos = env.nanos() + SIZE_INTERVAL_NANOS;
    }
    var database = settings.databaseFile();
    return raftBytes + database.toFile().length() + new File(database + ".wal").length();
  }

  private static long sizeOf(File file) {
    var children = file.listFiles();
    return children == null
        ? file.length()
        : Arrays.stream(children).mapToLong(WorkerStorage::sizeOf).sum();
  }

  private void fail(String reason) {
    if (!reason.equals(closedReason)) {
      LOG.error("Analytics storage failed and will be reopened cause=\"{}\"", reason);
    }
    close(reason);
    nextOpenNanos = env.nanos() + reopenDelayNanos;
  }

  /// Excludes failures that new files would have too: those of permissions, descriptors, locks,
  /// memory and DuckDB's library.
  private static boolean mayBeDamage(Throwable failure) {
    for (var cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof FileSystemException
          || cause instanceof FileNotFoundException
          || cause instanceof OverlappingFileLockException
          || cause instanceof Error) {
        return false;
      }
    }
    return true;
  }

  private void repairIfPersistent() {
    if (directory.toFile().getUsableSpace() < reserveBytes) {
      return;
    }
    consecutiveFailures++;
    try {
      if (consecutiveFailures == FAILURES_BEFORE_REPAIR) {
        // The write-ahead log goes first, so that a crash cannot pair it with a new database.
        setAside(Path.of(settings.databaseFile() + ".wal"));
        setAside(settings.databaseFile());
      } else if (consecutiveFailures == 2 * FAILURES_BEFORE_REPAIR && !env.bus().isClustered()) {
        Files.deleteIfExists(founded.path());
        setAside(settings.raftDirectory());
      }
    } catch (IOException e) {
      LOG.error("Cannot set damaged analytics files aside cause=\"{}\"", e.toString());
    }
  }

  private static void setAside(Path path) throws IOException {
    if (Files.exists(path)) {
      var target = Path.of(path + ".damaged");
      OwnerOnlyFiles.deleteRecursively(target);
      OwnerOnlyFiles.renameDurably(path, target);
      LOG.error("Set damaged analytics files aside path={}", target);
    }
  }

  private void close(String reason) {
    var open = replicas;
    closedReason = reason;
    replicas = null;
    try {
      if (open != null) {
        open.close();
      }
    } catch (IOException | SQLException | RuntimeException e) {
      LOG.warn("Analytics storage did not close cleanly cause=\"{}\"", e.toString());
    }
  }

  /// Creates all partitions with this worker as their only member, once.
  synchronized void createPartitions() throws IOException, SQLException {
    for (int partition = 0; partition < AnalyticsContract.PARTITIONS; partition++) {
      if (!founded.exists() && !replicas().holds(partition)) {
        replicas().create(partition, List.of(member));
      }
    }
    founded.writeOnce(member);
  }

  synchronized void join(int partition) throws IOException, SQLException {
    if (!replicas().holds(partition)) {
      replicas().create(partition, List.of());
    }
    // A group's only member hears from no other leader, unless two groups were founded separately.
    // Their logs must never be mixed.
    if (replicas().status(env.clock().instant()).stream()
        .anyMatch(one -> one.partition() == partition && one.members().equals(List.of(member)))) {
      throw KintsugiException.conflict(
          "Worker "
              + member
              + " has partitions from before it joined this cluster. Stop one of the two workers and delete its analytics directory.");
    }
  }

  synchronized void delete(int partition) throws IOException, SQLException {
    replicas().delete(partition);
    LOG.info("Replica deleted after it moved to another worker partition={}", partition);
  }

  synchronized void markRemoved() throws IOException {
    removed.writeOnce(member);
  }

  synchronized void stop() {
    stopped = true;
    close("the worker has stopped");
  }
}
