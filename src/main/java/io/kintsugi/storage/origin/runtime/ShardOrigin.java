package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.health.DeviceMonitor;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.BackgroundIoQueue;
import io.kintsugi.storage.origin.io.DeviceScheduler;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.marker.FirstUseCheck;
import io.kintsugi.storage.origin.marker.OriginInitializer;
import io.kintsugi.storage.origin.marker.OriginInitializer.Ownership;
import io.kintsugi.storage.origin.marker.OriginKeyState;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Observation;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// A running origin that stores shards. It is recognized by its marker file, and rejects requests
/// for any incarnation but the current one.
public final class ShardOrigin extends AbstractOrigin {
  private static final Logger LOG = LoggerFactory.getLogger(ShardOrigin.class);

  /// The part of the reserve that shard writes must leave free. Placement keeps all of it free, but
  /// works from a state that is up to a second old.
  private static final double WRITE_FLOOR = 7.0 / 8;

  /// The part of the reserve that compaction must leave free, for the journal.
  private static final double COMPACTION_FLOOR = 1.0 / 16;

  /// The most space that a write holds for data that has not arrived, whatever size it declares.
  public static final long MAX_CLAIM_BYTES = 16L << 20;

  private static final Duration INSPECTION_WAIT = Duration.ofSeconds(5);

  /// An origin that recovers from a single error within this time keeps its files open.
  private static final Duration RELEASE_DELAY = Duration.ofSeconds(1);

  private final KeyRing keys;
  private final OriginKeyState keyState;
  private final OriginInitializer initializer;
  private final BackgroundThrottle throttle;
  private final ScanStreams scanStreams = new ScanStreams(this::newStream);
  private final BackgroundIoQueue backgroundQueue;
  private final Function<String, DeviceScheduler> schedulers;
  private final @Nullable ListingCache listings;
  private final DeviceMonitor deviceMonitor;
  private final RetentionMonitor retention;
  private ShardFlusher flusher;

  /// Incremented whenever directory entries may have been lost, by a failed directory fsync or a
  /// backend change. The kernel reports an fsync error only once, so a later successful fsync
  /// proves nothing about files created in an earlier epoch.
  private int syncEpoch;

  private Runnable backendChangeListener = () -> {};
  private Runnable releaseListener = () -> {};
  private RuntimeEnvironment.@Nullable Timer releaseTimer;
  private boolean draining;

  /// Whether the origin has been out of service long enough to have closed its files.
  private boolean released;

  private Ownership ownership = Ownership.UNKNOWN;

  /// Unlike `ownership`, this includes inconclusive results.
  private Ownership lastProbeResult = Ownership.UNKNOWN;

  /// The root that a probe last found. A probe without an answer leaves it, so that a recovery can
  /// go on reading the journal of an origin that the catalog does not know yet.
  private StorageDriver.@Nullable Identity rootIdentity;

  /// As of the last probe that reached the backend.
  private boolean canFlush = true;

  /// Shows `kintsugi recover` that the disk is in use. Null while the lock is not wanted.
  private @Nullable Future<Optional<StorageDriver.Handle>> markerLock;

  /// The space that is held for the writes in progress.
  private long claimedBytes;

  private volatile @Nullable String cachedReadIncarnation;

  /// @param schedulers finds the scheduler of a device by its name
  public ShardOrigin(
      Context context,
      RuntimeEnvironment env,
      OriginConfig config,
      OriginConfig.LiveConfig liveConfig,
      StorageDriver driver,
      KeyRing keys,
      FirstUseCheck firstUseCheck,
      Function<String, DeviceScheduler> schedulers,
      Consumer<OriginState> listener) {
    super(context, env, config, liveConfig, driver, listener);
    this.keys = keys;
    this.schedulers = schedulers;
    backgroundQueue = new BackgroundIoQueue(env, ioExecutor);
    keyState = new OriginKeyState(keys, driver, liveConfig.encryptsAtRest());
    initializer =
        new OriginInitializer(
            env, config, liveConfig, keys, keyState, driver, probeExecutor, firstUseCheck);
    flusher = new ShardFlusher(this);
    throttle = new BackgroundThrottle(env, traffic);
    var flatListing = driver.flatListing();
    listings = flatListing == null ? null : new ListingCache(context, this, flatListing);
    throttle.start();
    deviceMonitor = new DeviceMonitor(context, env, healthTracker::recordDeviceHealth);
    retention = new RetentionMonitor(this);
    driver.purgeRemovedFiles(() -> context.runOnContext(_ -> retention.inspect()));
  }

  public ScanStreams scanStreams() {
    return scanStreams;
  }

  public BackgroundThrottle throttle() {
    return throttle;
  }

  /// Returns the listings with which scans check names and sizes, or null if requests are free.
  public @Nullable ListingCache listings() {
    return liveConfig.billsRequests() ? listings : null;
  }

  /// Call after files were removed or moved.
  public void invalidateListings() {
    if (listings != null) {
      listings.invalidate();
    }
  }

  /// Sets the callback for a change of root, marker or incarnation, which invalidates all open
  /// files.
  public void setBackendChangeListener(Runnable listener) {
    backendChangeListener = listener;
  }

  /// Sets the callback that closes all files that are only kept open for later use.
  public void setReleaseListener(Runnable listener) {
    releaseListener = listener;
  }

  /// Returns whether files must be closed after each use, so that the disk can be unmounted.
  public boolean isReleased() {
    return released;
  }

  public void setDraining(boolean value) {
    draining = value;
    onStateChanged();
  }

  private boolean isOutOfService() {
    return draining || healthTracker.status() == HealthStatus.UNHEALTHY;
  }

  @Override
  public void onStateChanged() {
    boolean readable =
        ownership.isOwned()
            && liveConfig.readEnabled()
            && !capabilities.isHung()
            && !isOutOfService();
    cachedReadIncarnation = readable ? ownership.incarnation() : null;
    if (!isOutOfService()) {
      cancelRelease();
      if (released) {
        released = false;
        updateMarkerLock(false);
      }
    } else if (!released && releaseTimer == null) {
      releaseTimer = env.after(RELEASE_DELAY, this::release);
    }
  }

  private void release() {
    releaseTimer = null;
    released = true;
    updateMarkerLock(false);
    releaseListener.run();
  }

  private void cancelRelease() {
    if (releaseTimer != null) {
      releaseTimer.cancel();
      releaseTimer = null;
    }
  }

  @Override
  public void close() {
    cancelRelease();
    super.close();
    backgroundQueue.close();
  }

  public KeyRing keys() {
    return keys;
  }

  public OriginKeyState keyState() {
    return keyState;
  }

  @Override
  public StorageDriver driver() {
    return keyState.driver();
  }

  /// Fails with UNAVAILABLE unless the marker has the key generation of this segment.
  public void requireKeyFor(WriteId writeId) {
    if (!keyState.accepts(writeId.generation())) {
      throw unavailable("does not have key generation " + writeId.generation());
    }
  }

  /// Runs the first probe. Unlike later probes, it fails if the catalog is unavailable.
  public Future<OriginState> start() {
    long startNanos = env.nanos();
    return initializer
        .initialize()
        .compose(initializer::updateMarker)
        .map(result -> {
          applyProbe(result, env.nanos() - startNanos);
          logLimitations();
          return state();
        });
  }

  /// Warns at startup about guarantees that the backend cannot provide.
  private void logLimitations() {
    if (ownership.isOwned()) {
      run(driver::limitations)
          .onSuccess(limitations ->
              limitations.forEach(limitation ->
                  LOG.warn("Backend has a limitation origin={} limitation={}", id(), limitation)));
    }
  }

  @Override
  Future<OriginState> runProbe() {
    long startNanos = env.nanos();
    return (ownership.isOwned() ? recheckOwnership() : initializer.initialize())
        .otherwise(cause -> ownership.withFailure(KintsugiException.from(cause).text()))
        .compose(result -> {
          long nanos = env.nanos() - startNanos;
          boolean outdated = keyState.needsNewMarker();
          return initializer
              .updateMarker(result)
              .map(updated -> {
                applyProbe(updated, nanos);
                if (outdated && !keyState.needsNewMarker()) {
                  // The lock was on the file that has been replaced.
                  updateMarkerLock(true);
                }
                return state();
              });
        });
  }

  /// A failed probe affects health but not ownership. A mismatching marker takes effect at once;
  /// the catalog row is then reloaded in case a replacement is in progress.
  private Future<Ownership> recheckOwnership() {
    return initializer
        .recheck(ownership)
        .compose(result -> {
          if (result.isOwned() || result.inconclusiveReason() != null) {
            return Future.succeededFuture(result);
          }
          if (result.probe() != null
              && result.probe().observation() instanceof Observation.Failed failed) {
            return Future.succeededFuture(ownership.withFailure(failed));
          }
          updateOwnership(result);
          healthTracker.publishState();
          return initializer.initialize().otherwise(result);
        });
  }

  /// Initializes a blank origin with a new incarnation. Has no effect on an owned origin.
  @Override
  Future<OriginState> runReplacement(AcceptedRisks accepted) {
    long startNanos = env.nanos();
    return initializer
        .replace(accepted)
        .map(result -> {
          applyProbe(result, env.nanos() - startNanos);
          if (!result.isOwned()) {
            throw unavailable("could not be replaced: " + result.reason());
          }
          return state();
        });
  }

  @Override
  public Future<OriginState> inspect() {
    return checkAfresh()
        .compose(_ ->
            retention
                .inspect()
                .timeout(INSPECTION_WAIT.toMillis(), TimeUnit.MILLISECONDS)
                .transform(_ -> Future.succeededFuture(state())));
  }

  /// Probes the origin and inspects its disk.
  public Future<DeviceCheck> checkDevice() {
    return check()
        .compose(_ -> {
          var result = lastProbeResult;
          var report = healthReport();
          var probe = result.probe();
          Future<DeviceHealth> inspection =
              result.failureReason() == null && probe != null && probe.device() != null
                  ? deviceMonitor.inspect(probe.device(), result.incarnation())
                  : Future.succeededFuture(DeviceHealth.UNKNOWN);
          return inspection
              .timeout(INSPECTION_WAIT.toMillis(), TimeUnit.MILLISECONDS)
              .transform(inspected ->
                  Future.succeededFuture(
                      DeviceAssessment.assess(
                          result, report, inspected.result(), env.clock().instant())));
        });
  }

  private void applyProbe(Ownership result, long nanos) {
    lastProbeResult = result;
    if (result.inconclusiveReason() != null) {
      healthTracker.recordInconclusive(String.valueOf(result.inconclusiveReason()));
      return;
    }
    updateOwnership(result);
    if (result.isWaitingForCatalog()) {
      healthTracker.recordInconclusive(String.valueOf(result.reason()));
      return;
    }
    healthTracker.recordProbe(result.failureReason(), nanos);
    retention.inspectIfDue();
  }

  private void updateOwnership(Ownership result) {
    boolean backendChanged =
        result.markerState() != ownership.markerState()
            || !Objects.equals(result.incarnation(), ownership.incarnation())
            || !Objects.equals(result.identity(), ownership.identity());
    if (backendChanged) {
      LOG.atLevel(ownership.markerState() == MarkerState.OURS ? Level.INFO : Level.DEBUG)
          .log(
              "Origin ownership changed origin={} marker={} incarnation={} reason={}",
              id(),
              result.markerState(),
              result.incarnation(),
              Objects.requireNonNullElse(result.reason(), "none"));
      flusher = new ShardFlusher(this);
      syncEpoch++;
      invalidateListings();
      backendChangeListener.run();
    }
    if (ownership.incarnation() != null
        && result.incarnation() != null
        && !result.incarnation().equals(ownership.incarnation())) {
      healthTracker.forgetHistory();
      capabilities.forgetRefusals();
    }
    capabilities.update(ownership, result, liveConfig.reserveBytes());
    ownership = result;
    if (result.probe() != null && result.probe().isAnswered()) {
      rootIdentity = result.identity();
    }
    updateMarkerLock(backendChanged);
    healthTracker.recordMarker(result.markerState(), result.markerProblem());
    var probe = result.probe();
    if (probe != null && probe.identity() != null) {
      canFlush = probe.canFlush();
    }
    if (result.isOwned() && probe != null && probe.device() != null) {
      ioExecutor.setDevice(schedulers.apply(probe.device()));
      deviceMonitor.onProbe(probe.device(), result.incarnation());
    }
    var reason = result.reason();
    if (result.isOwned() && reason == null && probe != null && !probe.hasObjects()) {
      // The marker just verified, so this is the correct disk and the directory was deleted.
      flusher
          .createObjectsDirectory()
          .onFailure(cause -> recordFailure(IoOperationType.WRITE, cause));
    }
  }

  /// A disk that fails its probe or is out of service is not locked, so that it can be unmounted.
  private void updateMarkerLock(boolean backendChanged) {
    boolean wanted = ownership.failureReason() == null && !released;
    if (markerLock != null && (backendChanged || !wanted || markerLock.failed())) {
      markerLock.onSuccess(lock -> lock.ifPresent(this::closeAsync));
      markerLock = null;
    }
    if (wanted && markerLock == null) {
      markerLock =
          ioExecutor.run(
              () -> Optional.ofNullable(driver.lockShared(OriginMarker.FILE_NAME)),
              lateLock -> lateLock.ifPresent(this::closeAsync));
      markerLock.onFailure(cause -> LOG.debug("Marker not locked origin={}", id(), cause));
    }
  }

  @Override
  public OriginState state() {
    var probe = ownership.probe();
    var flags = new ArrayList<String>();
    if (traffic.isExhausted()) {
      flags.add(OriginState.BUDGET_EXHAUSTED);
    }
    if (ownership.isOwned() && (keyState.isOutdated() || !keyState.acceptsNewData())) {
      flags.add(OriginState.KEYS_OUTDATED);
    }
    if (!canFlush) {
      flags.add(OriginState.CANNOT_FLUSH);
    }
    return healthTracker
        .state(
            ownership.markerState(),
            ownership.incarnation(),
            isWritable(),
            flags,
            probe == null ? null : probe.device(),
            keyState.isEncrypted())
        .withHardware(probe == null ? null : probe.hardware());
  }

  private boolean isWritable() {
    return acceptsShards() && !capabilities.freeSpace().full();
  }

  private boolean acceptsShards() {
    return ownership.isOwned()
        && liveConfig.writeEnabled()
        && capabilities.acceptsShards()
        && keyState.acceptsNewData()
        && healthTracker.status() != HealthStatus.UNHEALTHY;
  }

  /// Fails with UNAVAILABLE unless the origin is owned and has this incarnation.
  public void requireOwned(String incarnation) {
    if (!ownership.isOwned()) {
      throw unavailable("is " + ownership.markerState() + ": " + ownership.reason());
    }
    if (!incarnation.equals(ownership.incarnation())) {
      throw unavailable("has a different incarnation than the requested " + incarnation);
    }
  }

  public void requireReadable(String incarnation) {
    requireOwned(incarnation);
    requireResponsive();
    if (!liveConfig.readEnabled()) {
      throw unavailable("is disabled for reading");
    }
  }

  /// Returns whether shards of this incarnation may be read from the page cache. May be called on
  /// any thread.
  public boolean allowsCachedReads(String incarnation) {
    return incarnation.equals(cachedReadIncarnation);
  }

  /// Fails with UNAVAILABLE if a scan would only wait for another timeout, or exceed the budget.
  /// Other callers may still read, which shows when the origin has recovered.
  ///
  /// @param scanTaskId null if the caller is not a scan
  public void requireScannable(@Nullable Long scanTaskId, VerifyDepth depth) {
    if (scanTaskId == null || depth == VerifyDepth.QUICK) {
      return;
    }
    if (healthTracker.areReadsStalled()) {
      throw unavailable("is skipped because its reads keep timing out");
    }
    traffic.requireBudget();
  }

  public void requireWritable(String incarnation) {
    requireWritable(incarnation, !capabilities.freeSpace().full());
  }

  private void requireWritable(String incarnation, boolean hasSpace) {
    requireAppendable(incarnation);
    if (!hasSpace) {
      throw full();
    }
    if (!acceptsShards()) {
      throw unavailable("cannot be written: " + healthTracker.reason());
    }
  }

  /// Permits a write into the reserve, which compaction needs to free space on a full origin.
  public void requireWritableInReserve(String incarnation, long bytes) {
    requireWritable(incarnation, hasSpace(bytes, COMPACTION_FLOOR));
  }

  /// Runs a write if it fits beside those in progress, and fails with STORAGE_ERROR otherwise.
  /// Concurrent writes therefore cannot use up the reserve.
  public <T> Future<T> withClaimedSpace(String incarnation, long bytes, Supplier<Future<T>> write) {
    requireWritable(
        incarnation,
        !capabilities.freeSpace().full() && hasSpace(claimedBytes + bytes, WRITE_FLOOR));
    var written = write.get();
    long claim = Math.min(bytes, MAX_CLAIM_BYTES);
    claimedBytes += claim;
    return written.andThen(_ -> claimedBytes -= claim);
  }

  /// Takes the space for data that has arrived beyond the claim of its write. Fails with
  /// STORAGE_ERROR if other writes have used it meanwhile.
  public void takeUnclaimedSpace(long bytes) {
    if (!hasSpace(claimedBytes - MAX_CLAIM_BYTES + bytes, WRITE_FLOOR)) {
      throw full();
    }
    capabilities.recordBytesWritten(bytes);
  }

  private KintsugiException full() {
    return KintsugiException.of(
        FailureCode.STORAGE_ERROR, "Origin " + id() + " is full", FailureReason.ORIGIN);
  }

  boolean hasSpaceAboveReserve(long bytes) {
    return hasSpace(bytes, 1);
  }

  private boolean hasSpace(long bytes, double reserveFraction) {
    long floorBytes = (long) (liveConfig.reserveBytes() * reserveFraction);
    return capabilities.freeSpace().freeBytes() - bytes >= floorBytes;
  }

  /// Measures the free space without waiting for the next probe. Never fails.
  public Future<Void> refreshFreeSpace(long deletedBytes) {
    capabilities.recordBytesDeleted(deletedBytes);
    return runChecked(driver::space)
        .onSuccess(space -> {
          capabilities.updateFreeSpace(space, liveConfig.reserveBytes());
          healthTracker.publishState();
        })
        .<Void>mapEmpty()
        .otherwiseEmpty();
  }

  /// Permits journal writes even on a full origin, because freeing space must be journaled.
  void requireAppendable(String incarnation) {
    requireOwned(incarnation);
    requireResponsive();
    boolean readOnly = capabilities.isReadOnly();
    if (!liveConfig.writeEnabled() || readOnly) {
      throw unavailable(readOnly ? "is read-only" : "is disabled for writing");
    }
    if (!keyState.acceptsNewData()) {
      throw unavailable("has not received the new key generation yet");
    }
  }

  /// Blocks deletions on an origin where too much damage was found.
  public void requireNotInSafeMode() {
    if (capabilities.safeModeReason() != null) {
      throw unavailable("is in safe mode: " + capabilities.safeModeReason());
    }
  }

  /// Enters safe mode, or leaves it if the reason is null.
  public OriginState setSafeMode(@Nullable String reason) {
    capabilities.setSafeMode(reason);
    healthTracker.publishState();
    return state();
  }

  @Override
  public <T> Future<T> runChecked(IoTask<T> task, Consumer<T> onLateResult) {
    return ioExecutor.run(checked(task), onLateResult);
  }

  /// Returns a task that first checks that the root is still the expected directory.
  public <T> IoTask<T> checked(IoTask<T> task) {
    var identity = rootIdentity;
    var reason = ownership.reason();
    return () -> {
      var current = driver.identity();
      if (identity == null) {
        // The root of a new origin appears before the probe that ends its initialization.
        throw unavailable("has not been probed successfully: " + reason);
      }
      if (!current.equals(identity)) {
        throw DriverException.io("", "the root directory was replaced");
      }
      return task.call();
    };
  }

  /// Starts a sequence of operations.
  public IoStream newStream(IoClass ioClass) {
    var effective =
        ioClass == IoClass.REPAIR && throttle.favorsRepairs() ? IoClass.URGENT : ioClass;
    return new IoStream(ioExecutor, backgroundQueue, effective, !liveConfig.remote());
  }

  public int syncEpoch() {
    return syncEpoch;
  }

  /// Starts a new sync epoch, unless the fsync never started.
  public void onDirectorySyncFailed(Throwable cause) {
    if (DriverErrorMapper.driverError(cause) instanceof DriverError.Io
        || KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
      syncEpoch++;
    }
  }

  /// Makes files and their names durable, in a flush that they share with other writes.
  public Future<Void> makeDurable(List<ShardFlusher.NewFile> files, IoStream stream) {
    var used = flusher;
    return used.flush(files, stream)
        // A failure of the previous disk must not count against this one. Its epoch has ended.
        .recover(cause -> used == flusher ? Future.failedFuture(cause) : Future.succeededFuture())
        .compose(_ ->
            files.stream().allMatch(file -> file.syncEpoch() == syncEpoch)
                ? Future.succeededFuture()
                : Future.failedFuture(
                    unavailable(
                        "may have lost new files after a failed directory sync or a disk change")));
  }

  @Override
  public KintsugiException recordFailure(IoOperationType operation, Throwable cause) {
    var failure = DriverErrorMapper.toFailure(id(), cause);
    var error = DriverErrorMapper.driverError(cause);
    // A local disk that denies a write is more likely damaged than configured to do so.
    boolean refusedByServer =
        operation == IoOperationType.WRITE
            && driver.loginGate() != null
            && OriginRefusal.clientCode(failure) != FailureCode.UNAVAILABLE;
    if (refusedByServer && error != null) {
      capabilities.recordWriteRefusal(error);
    }
    if (operation == IoOperationType.READ && failure.is(FailureCode.TIMEOUT)) {
      healthTracker.recordReadTimeout();
    }
    switch (error) {
      case DriverError.NoSpace _ -> {
        if (capabilities.markFull()) {
          refreshFreeSpace(0);
        }
      }
      case DriverError.ReadOnly _ -> capabilities.markReadOnly();
      case DriverError.AccessDenied _ when refusedByServer -> capabilities.markReadOnly();
      case DriverError.NotFound _, DriverError.AlreadyExists _ -> {}
      case DriverError.TooManyOpenFiles _ -> healthTracker.recordInconclusive(failure.text());
      case null -> {
        if (failure.is(FailureCode.TIMEOUT)) {
          healthTracker.recordTimeout(operation, failure);
        }
      }
      default -> healthTracker.recordFailure(operation, failure);
    }
    healthTracker.publishState();
    return failure;
  }

  /// A denied deletion, as under Object Lock, says nothing about reads or writes.
  public KintsugiException recordRemovalFailure(Throwable cause) {
    return DriverErrorMapper.driverError(cause) instanceof DriverError.AccessDenied
            && driver.loginGate() != null
        ? recordIsolatedFailure(IoOperationType.WRITE, cause)
        : recordFailure(IoOperationType.WRITE, cause);
  }

  /// Records a failure to create a shard file. A missing parent directory suggests an unmounted
  /// disk, so it triggers a probe and is reported as UNAVAILABLE.
  public KintsugiException recordCreateFailure(Throwable cause) {
    var failure = recordFailure(IoOperationType.WRITE, cause);
    if (!failure.is(FailureCode.NOT_FOUND)) {
      return failure;
    }
    check();
    return unavailable("has no shard directory; check that it is mounted").withCause(cause);
  }

  /// Rereads the marker. A file that was not found counts as missing only if this returns true
  /// afterwards.
  public Future<Boolean> verifyOwnership() {
    var previous = ownership;
    return initializer
        .recheck(previous)
        .map(result -> {
          boolean unchanged =
              result.isOwned() && Objects.equals(result.identity(), previous.identity());
          if (!unchanged) {
            check();
          }
          return unchanged && ownership.isOwned();
        });
  }

  public void recordBytesWritten(long bytes) {
    healthTracker.recordBytesWritten(bytes);
    if (!hasSpaceAboveReserve(bytes)) {
      // Another write of this size would not fit, so placement must know at once.
      healthTracker.publishState();
    }
  }
}
