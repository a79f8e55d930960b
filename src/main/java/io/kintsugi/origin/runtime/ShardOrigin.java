package io.kintsugi.origin.runtime;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.KeyRing;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.health.OriginCapabilities;
import io.kintsugi.origin.health.OriginHealthTracker;
import io.kintsugi.origin.registry.OriginInitializer;
import io.kintsugi.origin.registry.OriginInitializer.Standing;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Seen;
import io.kintsugi.origin.shard.DirectorySyncBatcher;
import io.vertx.core.Future;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A running origin that stores shards. All I/O goes through this class, which checks ownership and
/// records the results for health tracking.
public final class ShardOrigin implements MonitoredOrigin {
  private static final Logger LOG = LoggerFactory.getLogger(ShardOrigin.class);

  private final RuntimeEnvironment env;
  private final OriginConfig.Member member;
  private final KeyRing keys;
  private final StorageDriver driver;
  private final OriginIoExecutor threads;
  private final OriginCapabilities fitness;
  private final OriginInitializer enrolment;
  private final OriginHealthTracker vitals;
  public final VerifyBufferPool windows = new VerifyBufferPool();
  private DirectorySyncBatcher flushes;

  /// Incremented whenever directory entries may have been lost, by a failed directory fsync or a
  /// backend change. The kernel reports an fsync error only once, so a later successful fsync
  /// proves nothing about files created in an earlier epoch.
  private int losses;

  private Runnable whenMoved = () -> {};
  private Standing standing = Standing.UNKNOWN;
  private @Nullable Future<OriginState> checking;

  public ShardOrigin(OriginContext means, KeyRing keys, Consumer<OriginState> listener) {
    this.keys = keys;
    env = means.env();
    member = means.member();
    driver = means.driver();
    threads = means.threads();
    vitals = new OriginHealthTracker(means, this::check, () -> listener.accept(state()));
    fitness = vitals.fitness();
    enrolment = new OriginInitializer(env, means.settings(), member, keys, driver, means.probes());
    flushes = new DirectorySyncBatcher(this, driver);
  }

  /// Sets the callback for a change of root, marker or incarnation, which invalidates all open
  /// files.
  public void whenMoved(Runnable listener) {
    whenMoved = listener;
  }

  public String id() {
    return member.id();
  }

  public RuntimeEnvironment env() {
    return env;
  }

  public StorageDriver driver() {
    return driver;
  }

  public KeyRing keys() {
    return keys;
  }

  /// Runs the first probe. Unlike later probes, it fails if the catalog is unavailable.
  public Future<OriginState> start() {
    long began = env.nanos();
    return enrolment
        .enrol()
        .map(found -> {
          stand(found, env.nanos() - began);
          tellShortcomings();
          return state();
        });
  }

  /// Warns at startup about guarantees that the backend cannot provide.
  private void tellShortcomings() {
    if (standing.isOurs()) {
      run(driver::shortcomings)
          .onSuccess(lacks -> lacks.forEach(lack -> LOG.warn("Backend has a limitation origin={} limitation={}", id(), lack)));
    }
  }

  @Override
  public OriginHealthTracker vitals() {
    return vitals;
  }

  @Override
  public Future<OriginState> check() {
    var running = checking;
    if (running != null) {
      return running;
    }
    long began = env.nanos();
    return alone(
        (standing.isOurs() ? confirm() : enrolment.enrol())
            .otherwise(cause -> standing.unseen(KintsugiException.from(cause).text()))
            .map(found -> {
              stand(found, env.nanos() - began);
              return state();
            }));
  }

  /// Tracks the running probe or replacement, so that they never overlap.
  private Future<OriginState> alone(Future<OriginState> work) {
    var running = work.onComplete(_ -> checking = null);
    checking = running.isComplete() ? null : running;
    return running;
  }

  /// A failed probe affects health but not ownership. A mismatching marker takes effect at once;
  /// the catalog row is then reloaded in case a replacement is in progress.
  private Future<Standing> confirm() {
    return enrolment
        .confirm(standing)
        .compose(found -> {
          if (found.isOurs() || found.starved() != null) {
            return Future.succeededFuture(found);
          }
          if (found.look() != null && found.look().seen() instanceof Seen.Failed failed) {
            return Future.succeededFuture(standing.unseen(failed));
          }
          take(found);
          vitals.tell();
          return enrolment.enrol().otherwise(found);
        });
  }

  /// Initializes a blank origin with a new incarnation. Has no effect on an owned origin.
  @Override
  public Future<OriginState> replace() {
    var running = checking;
    if (running != null) {
      return running.transform(_ -> replace());
    }
    long began = env.nanos();
    return alone(
        enrolment
            .replace()
            .map(found -> {
              stand(found, env.nanos() - began);
              if (!found.isOurs()) {
                throw unavailable("could not be replaced: " + found.reason());
              }
              return state();
            }));
  }

  private void stand(Standing found, long nanos) {
    if (found.starved() != null) {
      vitals.starved(String.valueOf(found.starved()));
      return;
    }
    take(found);
    if (found.waits()) {
      vitals.starved(String.valueOf(found.reason()));
      return;
    }
    vitals.probed(found.fault(), nanos);
  }

  private void take(Standing found) {
    boolean moved =
        found.mark() != standing.mark()
            || !Objects.equals(found.incarnation(), standing.incarnation())
            || !Objects.equals(found.identity(), standing.identity());
    if (moved) {
      LOG.info(
          "Origin ownership changed origin={} marker={} incarnation={} reason={}",
          id(),
          found.mark().word(),
          found.incarnation(),
          found.reason());
      flushes = new DirectorySyncBatcher(this, driver);
      losses++;
      whenMoved.run();
    }
    fitness.look(standing, found, member.reserveBytes());
    standing = found;
    vitals.looked();
    var look = found.look();
    var why = found.reason();
    if (found.isOurs() && why == null && look != null && !look.hasObjects()) {
      // The marker just verified, so this is the correct disk and the directory was deleted.
      flushes.makeRoot().onFailure(cause -> fail(IoOperationType.WRITE, cause));
    }
  }

  @Override
  public OriginState state() {
    return vitals.state(standing.mark().word(), standing.incarnation(), isWritable(), List.of());
  }

  private boolean isWritable() {
    return standing.isOurs()
        && member.writeEnabled()
        && fitness.takesShards()
        && vitals.word().isUsable();
  }

  /// Fails with UNAVAILABLE unless the origin is owned and has this incarnation.
  public void requireOurs(String incarnation) {
    if (!standing.isOurs()) {
      throw unavailable("is " + standing.mark().word() + ": " + standing.reason());
    }
    if (!incarnation.equals(standing.incarnation())) {
      throw unavailable("has a different incarnation than the requested " + incarnation);
    }
  }

  /// Fails fast instead of queuing behind hung operations.
  private void requireAnswering() {
    if (fitness.isHung()) {
      throw unavailable("hangs");
    }
  }

  public void requireReadable(String incarnation) {
    requireOurs(incarnation);
    requireAnswering();
    if (!member.readEnabled()) {
      throw unavailable("is disabled for reading");
    }
  }

  public void requireWritable(String incarnation) {
    requireAppendable(incarnation);
    if (fitness.room().full()) {
      throw KintsugiException.of(
          FailureCode.STORAGE_ERROR, "Origin " + id() + " is full", "what", "origin");
    }
    if (!isWritable()) {
      throw unavailable("cannot be written: " + vitals.reason());
    }
  }

  /// Permits journal writes even on a full origin, because freeing space must be journaled.
  void requireAppendable(String incarnation) {
    requireOurs(incarnation);
    requireAnswering();
    boolean readOnly = fitness.isReadOnly();
    if (!member.writeEnabled() || readOnly) {
      throw unavailable(readOnly ? "is read-only" : "is disabled for writing");
    }
  }

  /// Blocks deletions on an origin where too much damage was found.
  public void requireUnbraked() {
    if (fitness.braked() != null) {
      throw unavailable("is in safe mode: " + fitness.braked());
    }
  }

  /// Enters safe mode, or leaves it if the reason is null.
  public OriginState brake(@Nullable String why) {
    fitness.brake(why);
    vitals.tell();
    return state();
  }

  public KintsugiException unavailable(String why) {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "Origin " + id() + " " + why, "what", "origin");
  }

  /// Runs a blocking task after checking that the root is still the probed directory.
  public <T> Future<T> open(OriginIoExecutor.Work<T> work, Consumer<T> late) {
    var identity = standing.identity();
    return threads.open(
        () -> {
          if (!driver.identity().equals(identity)) {
            throw new DriverException(new DriverError.Io("", "the root directory was replaced"));
          }
          return work.call();
        },
        late);
  }

  public <T> Future<T> run(OriginIoExecutor.Work<T> work) {
    return threads.run(work);
  }

  public void release(StorageDriver.Opened file) {
    threads.release(() -> {
      file.close();
      return true;
    });
  }

  public int losses() {
    return losses;
  }

  /// Starts a new sync epoch, unless the fsync never started.
  public void loseFlush(Throwable cause) {
    if (DriverErrorMapper.fault(cause) instanceof DriverError.Io
        || KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
      losses++;
    }
  }

  /// Makes the directory entries of a partition durable.
  ///
  /// @param creationEpoch the sync epoch before the caller created its file; the sync fails if it
  ///     has changed
  public Future<Void> flushLeaf(String leaf, int lossesBefore) {
    return flushes
        .flush(leaf)
        .compose(_ ->
            losses == lossesBefore
                ? Future.succeededFuture()
                : Future.failedFuture(unavailable("may have lost new files after a failed directory sync or a disk change")));
  }

  public <T> Future<T> guarded(IoOperationType operation, Supplier<Future<T>> work) {
    return vitals.guarded(operation, work);
  }

  /// Records a failed operation and returns the failure for the caller.
  public KintsugiException fail(IoOperationType operation, Throwable cause) {
    var failure = DriverErrorMapper.of(id(), cause);
    var fault = DriverErrorMapper.fault(cause);
    switch (fault) {
      case DriverError.Full _ -> fitness.ranFull();
      case DriverError.ReadOnly _ -> fitness.refusedWrites();
      case DriverError.NotFound _, DriverError.Exists _ -> {}
      case DriverError.TooManyFiles _ -> vitals.starved(failure.text());
      case null -> {
        if (failure.is(FailureCode.TIMEOUT)) {
          vitals.timedOut(operation, failure);
        }
      }
      default -> vitals.suspect(operation, failure);
    }
    vitals.tell();
    return failure;
  }

  /// Like [#recordFailure], for an error that affects only one file.
  public KintsugiException doubt(IoOperationType operation, Throwable cause) {
    var failure = DriverErrorMapper.of(id(), cause);
    vitals.doubt(operation, failure);
    vitals.tell();
    return failure;
  }

  /// Rereads the marker. A file that was not found counts as missing only if this returns true
  /// afterwards.
  public Future<Boolean> isStillOurs() {
    var before = standing;
    return enrolment
        .confirm(before)
        .map(found -> {
          boolean same = found.isOurs() && Objects.equals(found.identity(), before.identity());
          if (!same) {
            check();
          }
          return same && standing.isOurs();
        });
  }

  public void took(IoOperationType operation, long nanos) {
    vitals.took(operation, nanos);
  }

  public void wrote(long bytes) {
    vitals.wrote(bytes);
  }
}
