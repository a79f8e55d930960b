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

/// One origin of this node: where it stands, how it fares, and the only way to its files.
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

  /// How often names may have been lost. The operating system tells only once of what a flush of a
  /// folder lost, and another place that stands here now may know nothing of them: so no name that
  /// was made before counts as flushed, whatever a later flush says.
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

  /// Calls back when another place, or another life of it, stands behind this origin: what was open
  /// there is no longer ours.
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

  /// The first check, in which a catalog that does not answer is a reason not to start.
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

  /// What a place cannot do of what is promised, people should hear before it matters.
  private void tellShortcomings() {
    if (standing.isOurs()) {
      run(driver::shortcomings)
          .onSuccess(lacks -> lacks.forEach(lack -> LOG.warn("origin={} lacks: {}", id(), lack)));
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

  /// Enrolment, checks and replacements are never under way together.
  private Future<OriginState> alone(Future<OriginState> work) {
    var running = work.onComplete(_ -> checking = null);
    checking = running.isComplete() ? null : running;
    return running;
  }

  /// What did not answer does not become another's: it stands where it stood, but unwell. What is
  /// not ours any more may be on its way to being ours again: the catalog is asked.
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

  /// Makes a blank origin ours under a new incarnation; does nothing to one that is ours.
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

  /// Takes note of where it stands, and of what a look showed.
  private void take(Standing found) {
    boolean moved =
        found.mark() != standing.mark()
            || !Objects.equals(found.incarnation(), standing.incarnation())
            || !Objects.equals(found.identity(), standing.identity());
    if (moved) {
      LOG.info(
          "origin={} marker={} incarnation={} reason={}",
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
      // The marker verified just now: this is the right disk, and somebody took the folder away.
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

  /// Refuses whatever is not asked of this very life of this origin.
  public void requireOurs(String incarnation) {
    if (!standing.isOurs()) {
      throw unavailable("is " + standing.mark().word() + ": " + standing.reason());
    }
    if (!incarnation.equals(standing.incarnation())) {
      throw unavailable("has another incarnation now");
    }
  }

  /// What would wait for its deadline behind others that do is refused at once.
  private void requireAnswering() {
    if (fitness.isHung()) {
      throw unavailable("hangs");
    }
  }

  public void requireReadable(String incarnation) {
    requireOurs(incarnation);
    requireAnswering();
    if (!member.readEnabled()) {
      throw unavailable("is switched off for reading");
    }
  }

  public void requireWritable(String incarnation) {
    requireAppendable(incarnation);
    if (fitness.room().full()) {
      throw KintsugiException.of(
          FailureCode.STORAGE_ERROR, "origin " + id() + " is full", "what", "origin");
    }
    if (!isWritable()) {
      throw unavailable("cannot be written: " + vitals.reason());
    }
  }

  /// Also where there is no room for shards: what frees room needs a little itself.
  void requireAppendable(String incarnation) {
    requireOurs(incarnation);
    requireAnswering();
    boolean readOnly = fitness.isReadOnly();
    if (!member.writeEnabled() || readOnly) {
      throw unavailable("cannot be written: it " + (readOnly ? "takes no writes" : "is off"));
    }
  }

  /// Nothing is taken away where too much was found damaged.
  public void requireUnbraked() {
    if (fitness.braked() != null) {
      throw unavailable("is braked: " + fitness.braked());
    }
  }

  /// Holds the brake, or releases it where there is no reason for it.
  public OriginState brake(@Nullable String why) {
    fitness.brake(why);
    vitals.tell();
    return state();
  }

  public KintsugiException unavailable(String why) {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "origin " + id() + " " + why, "what", "origin");
  }

  /// Opens something under the root that was recognised, and no other.
  public <T> Future<T> open(OriginIoExecutor.Work<T> work, Consumer<T> late) {
    var identity = standing.identity();
    return threads.open(
        () -> {
          if (!driver.identity().equals(identity)) {
            throw new DriverException(new DriverError.Io("", "another folder stands in its place"));
          }
          return work.call();
        },
        late);
  }

  public <T> Future<T> run(OriginIoExecutor.Work<T> work) {
    return threads.run(work);
  }

  /// Closes what nobody needs any more.
  public void release(StorageDriver.Opened file) {
    threads.release(() -> {
      file.close();
      return true;
    });
  }

  public int losses() {
    return losses;
  }

  /// A flush of a folder failed. Where it could not even begin, nothing is lost.
  public void loseFlush(Throwable cause) {
    if (DriverErrorMapper.fault(cause) instanceof DriverError.Io
        || KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
      losses++;
    }
  }

  /// Done when the names in a leaf survive a loss of power.
  ///
  /// @param lossesBefore how many there had been when the asker's name was made
  public Future<Void> flushLeaf(String leaf, int lossesBefore) {
    return flushes
        .flush(leaf)
        .compose(_ ->
            losses == lossesBefore
                ? Future.succeededFuture()
                : Future.failedFuture(unavailable("may have lost names that were just made")));
  }

  /// One operation as the breaker of its kind lets it through.
  public <T> Future<T> guarded(IoOperationType operation, Supplier<Future<T>> work) {
    return vitals.guarded(operation, work);
  }

  /// Takes note of a failed operation; answers what to tell the asker.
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

  /// Takes note of a failure that is of one thing there alone; answers what to tell the asker.
  public KintsugiException doubt(IoOperationType operation, Throwable cause) {
    var failure = DriverErrorMapper.of(id(), cause);
    vitals.doubt(operation, failure);
    vitals.tell();
    return failure;
  }

  /// After a name was not found: whether that says anything, because the origin was ours afterwards
  /// still.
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
