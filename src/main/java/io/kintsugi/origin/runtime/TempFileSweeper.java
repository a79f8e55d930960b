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

/// Takes away, now and then, what writings that never ended left on one origin.
public final class TempFileSweeper {
  private static final Logger LOG = LoggerFactory.getLogger(TempFileSweeper.class);
  private static final Duration FIRST = Duration.ofMinutes(5);
  private static final Duration EVERY = Duration.ofDays(1);

  /// Longer than any writing lasts, and than clocks of servers go wrong.
  private static final Duration GRACE = Duration.ofDays(2);

  /// What there is no time for is come to another day.
  private static final Duration LIMIT = Duration.ofMinutes(30);

  /// Nothing in it takes so long, unless it hangs.
  private static final Duration LONGEST = Duration.ofHours(1);

  /// Nothing in them is ever published, and they may be large.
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

  /// All folders of people's are gone through only where the store ever wrote. Uploads to a bucket
  /// under names of people's may be their own.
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
                "origin={} leftovers={} swept, unread={} whole={}",
                originId,
                swept.count(),
                swept.unread(),
                swept.whole());
          }
        })
        .onFailure(cause ->
            LOG.info(
                "origin={} leftovers not swept: {}",
                originId,
                KintsugiException.from(cause).text()));
  }

  /// @param surely something may have been left there; else it is looked for the store's own
  ///   folders
  private Swept swept(boolean surely, SplittableRandom random) throws DriverException {
    if (!surely && driver.list("").stream().noneMatch(UserFilePaths::isOwn)) {
      return new Swept(0, 0, true);
    }
    return new TempFileCleanup(driver, env.clock().instant().minus(GRACE), apart, own)
        .sweep(LIMIT, random);
  }
}
