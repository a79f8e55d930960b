package io.kintsugi.origin.runtime;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileCleanup;
import io.kintsugi.driver.TempFileCleanup.Swept;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.PackName;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.shard.ShardRemover;
import java.time.Duration;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Removes the temporary files and uploads that interrupted writes left on an origin, once a day.
public final class TempFileSweeper {
  private static final Logger LOG = LoggerFactory.getLogger(TempFileSweeper.class);
  private static final Duration FIRST = Duration.ofMinutes(5);
  private static final Duration EVERY = Duration.ofDays(1);

  /// Exceeds the longest write plus any plausible clock skew.
  private static final Duration GRACE = Duration.ofDays(2);

  /// Remaining work is left for the next sweep.
  private static final Duration LIMIT = Duration.ofMinutes(30);

  /// Reached only if the backend hangs.
  private static final Duration LONGEST = Duration.ofHours(1);

  /// These can be large and never contain temporary files.
  private static final Set<String> APART =
      Set.of(
          StoragePaths.OBJECTS,
          PackName.DIRECTORY,
          JournalFileName.DIRECTORY,
          ShardRemover.QUARANTINE);

  private final RuntimeEnvironment env;
  private final String originId;
  private final StorageDriver driver;
  private final OriginIoExecutor threads;

  private final Set<String> apart;
  private final Predicate<String> own;
  private final BooleanSupplier writable;
  private final BooleanSupplier written;

  private TempFileSweeper(
      RuntimeEnvironment env,
      String originId,
      StorageDriver driver,
      OriginIoExecutor threads,
      Set<String> apart,
      Predicate<String> own,
      BooleanSupplier writable,
      BooleanSupplier written) {
    this.env = env;
    this.originId = originId;
    this.driver = driver;
    this.threads = threads;
    this.apart = apart;
    this.own = own;
    this.writable = writable;
    this.written = written;
  }

  public static TempFileSweeper ofShards(
      RuntimeEnvironment env, ShardOrigin origin, OriginIoExecutor threads) {
    return new TempFileSweeper(
        env,
        origin.id(),
        origin.driver(),
        threads,
        APART,
        path -> StoragePaths.parse(path).isPresent(),
        () -> origin.state().writable(),
        () -> true);
  }

  /// Sweeps only origins that Kintsugi has written to. Incomplete S3 uploads under user names are
  /// kept, since they may belong to other clients.
  public static TempFileSweeper ofFiles(
      RuntimeEnvironment env, FileOrigin place, OriginIoExecutor threads) {
    return new TempFileSweeper(
        env,
        place.id(),
        place.driver(),
        threads,
        Set.of(),
        _ -> false,
        place::isWritable,
        place::isWritten);
  }

  public void start() {
    env.after(FIRST, this::sweep);
    env.every(EVERY, this::sweep);
  }

  private void sweep() {
    if (!writable.getAsBoolean()) {
      return;
    }
    boolean surely = written.getAsBoolean();
    var random = new SplittableRandom(env.random().nextLong());
    threads
        .run(LONGEST, () -> swept(surely, random), _ -> {})
        .onSuccess(swept -> {
          if (swept.count() > 0 || swept.unread() > 0 || !swept.whole()) {
            LOG.info(
                "Temporary files swept origin={} removed={} unreadable={} complete={}",
                originId,
                swept.count(),
                swept.unread(),
                swept.whole());
          }
        })
        .onFailure(cause ->
            LOG.info(
                "Failed to sweep temporary files origin={} error={}",
                originId,
                KintsugiException.from(cause).text()));
  }

  /// @param knownWritten if false, sweeps only if a reserved directory shows earlier writes
  private Swept swept(boolean surely, SplittableRandom random) throws DriverException {
    if (!surely && driver.list("").stream().noneMatch(UserFilePaths::isOwn)) {
      return new Swept(0, 0, true);
    }
    return new TempFileCleanup(driver, env.clock().instant().minus(GRACE), apart, own)
        .sweep(LIMIT, random);
  }
}
