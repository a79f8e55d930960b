package io.kintsugi.storage.origin;

import io.kintsugi.common.filesystem.HousekeepingNames;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ShardOriginFiles;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.TempFileCleanup.SweepResult;
import io.kintsugi.storage.origin.runtime.AbstractOrigin;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.kintsugi.storage.origin.shard.ShardRemover;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Removes the temporary files and uploads that interrupted writes left on an origin, once a day.
public final class TempFileSweeper {
  private static final Logger LOG = LoggerFactory.getLogger(TempFileSweeper.class);
  private static final Duration INITIAL_DELAY = Duration.ofMinutes(5);
  private static final Duration INTERVAL = Duration.ofDays(1);

  /// An idle node waits for the next scan or client, so that the sweep wakes no disk.
  private static final Duration IDLE_INTERVAL = Duration.ofDays(7);

  /// Exceeds the longest write plus any plausible clock skew.
  private static final Duration MIN_AGE = Duration.ofDays(2);

  /// Remaining work is left for the next sweep.
  private static final Duration TIME_BUDGET = Duration.ofMinutes(30);

  /// Reached only if the backend hangs.
  private static final Duration TIMEOUT = Duration.ofHours(1);

  /// These can be large and never contain temporary files.
  private static final Set<String> EXCLUDED_DIRECTORIES =
      Set.of(
          StoragePaths.OBJECTS,
          PackName.DIRECTORY,
          JournalFileName.DIRECTORY,
          ShardRemover.QUARANTINE);

  private final AbstractOrigin origin;

  private final Set<String> excludedDirectories;
  private final Predicate<String> isOwnUpload;
  private final BooleanSupplier writable;
  private final BooleanSupplier written;

  private TempFileSweeper(
      AbstractOrigin origin,
      Set<String> excludedDirectories,
      Predicate<String> isOwnUpload,
      BooleanSupplier writable,
      BooleanSupplier written) {
    this.origin = origin;
    this.excludedDirectories = excludedDirectories;
    this.isOwnUpload = isOwnUpload;
    this.writable = writable;
    this.written = written;
  }

  public static TempFileSweeper forShardOrigin(ShardOrigin origin) {
    return new TempFileSweeper(
        origin,
        EXCLUDED_DIRECTORIES,
        ShardOriginFiles::matches,
        () -> origin.state().writable(),
        () -> true);
  }

  /// Sweeps only origins that Kintsugi has written to. Incomplete S3 uploads under user names are
  /// kept, since they may belong to other clients.
  public static TempFileSweeper forFileOrigin(FileOrigin origin) {
    return new TempFileSweeper(origin, Set.of(), _ -> false, origin::isWritable, origin::isWritten);
  }

  public void start() {
    new PeriodicJob(origin.env(), TaskKind.TEMP_FILE_SWEEP, origin.id(), this::sweep)
        .firstAfter(INITIAL_DELAY)
        .every(INTERVAL)
        .whenIdle(IDLE_INTERVAL)
        .withBackoff()
        .stalledAfter(TIMEOUT.multipliedBy(2))
        .start();
  }

  private Future<?> sweep() {
    boolean knownWritten = written.getAsBoolean();
    if (!writable.getAsBoolean()) {
      return knownWritten
          ? PeriodicJob.defer("the origin is not writable")
          : Future.succeededFuture();
    }
    var random = new SplittableRandom(origin.env().random().nextLong());
    return origin
        .ioExecutor()
        .run(TIMEOUT, () -> removeTempFiles(knownWritten, random), _ -> {})
        .onSuccess(result -> {
          if (result.removed() > 0 || result.unreadable() > 0 || !result.complete()) {
            LOG.info(
                "Temporary files swept origin={} removed={} unreadable={} complete={}",
                origin.id(),
                result.removed(),
                result.unreadable(),
                result.complete());
          }
        });
  }

  /// @param knownWritten if false, sweeps only if a reserved directory shows earlier writes
  private SweepResult removeTempFiles(boolean knownWritten, SplittableRandom random)
      throws DriverException {
    if (!knownWritten && origin.driver().list("", UserFilePaths::isReserved).isEmpty()) {
      return new SweepResult(0, 0, true);
    }
    var excluded = new HashSet<>(excludedDirectories);
    // Snapshots and recycle bins are not ours, and can be far larger than the origin.
    excluded.addAll(origin.driver().list("", HousekeepingNames::matches));
    return new TempFileCleanup(
            origin.driver(), origin.env().clock().instant().minus(MIN_AGE), excluded, isOwnUpload)
        .sweep(TIME_BUDGET, random);
  }
}
