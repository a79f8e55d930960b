package io.kintsugi.storage.origin.runtime;

import static io.kintsugi.contract.tree.CatalogTreeContract.GET_FILE_ROOT;
import static io.kintsugi.contract.tree.CatalogTreeContract.SAVE_FILE_ROOT;

import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.CheckLeaseEpoch;
import io.kintsugi.contract.catalog.CatalogLeaseContract.OwnedOrigin;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.GetFileRoot;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.FoldedNames;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.health.FileOriginProbeResult;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.health.RootIdentity;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// A running origin that holds user files.
///
/// A file origin has no marker. It is recognized by the identity of its root directory, which is
/// stored in the catalog.
public final class FileOrigin extends AbstractOrigin {
  private static final Logger LOG = LoggerFactory.getLogger(FileOrigin.class);
  private static final String NOT_PROBED = "not probed yet";

  private final Supplier<Duration> probeTimeout;

  private @Nullable String registeredRoot;

  /// The key that the registered root had when it was last found.
  private @Nullable String rootKey;

  private boolean rootOutdated;
  private FileOriginProbeResult lastProbe = new FileOriginProbeResult.Failed(NOT_PROBED);
  private boolean written;

  /// The disk or server on which the root was last seen. Written by the thread of a probe.
  private volatile @Nullable String hardware;

  private final SyncedDirectoryCache directories;
  private final DirectoryPager pager;
  private final OverwriteLog overwrites;
  private final NestedMounts mounts;
  private final UnfencedRemovalGuard unfencedRemovals;
  private final boolean shared;

  /// Null unless another node can have owned this origin.
  private final @Nullable FormerOwnerFence formerOwnerFence;

  private final ReadWriteLock directoryLock = new ReentrantReadWriteLock();
  private final KeyedSerialExecutor pathQueues = new KeyedSerialExecutor();
  private MarkerState rootState = MarkerState.UNREADABLE;

  /// The path of the last I/O error, or null if an operation has succeeded since.
  private @Nullable String lastFailedPath;

  public FileOrigin(
      Context context,
      RuntimeEnvironment env,
      OriginConfig config,
      OriginConfig.LiveConfig liveConfig,
      StorageDriver driver,
      Consumer<OriginState> listener) {
    super(context, env, config, liveConfig, driver, listener);
    directories = new SyncedDirectoryCache(driver);
    overwrites = new OverwriteLog(driver);
    var kind = liveConfig.kind();
    mounts = new NestedMounts(this, context);
    shared = config.clustered() && kind.isShared();
    formerOwnerFence =
        shared ? new FormerOwnerFence(driver, kind != OriginKind.S3, env::nanos) : null;
    unfencedRemovals = new UnfencedRemovalGuard(this, context);
    pager = new DirectoryPager(driver, env::nanos);
    probeTimeout = () -> liveConfig.probeTimeout(config.checkTimeout());
  }

  public SyncedDirectoryCache directories() {
    return directories;
  }

  public OverwriteLog overwrites() {
    return overwrites;
  }

  public NestedMounts mounts() {
    return mounts;
  }

  public UnfencedRemovalGuard unfencedRemovals() {
    return unfencedRemovals;
  }

  public DirectoryPager pager() {
    return pager;
  }

  /// Runs a task during which no empty directory is removed. Blocks.
  public <T> T withDirectoriesPinned(IoTask<T> task) throws DriverException {
    directoryLock.readLock().lock();
    try {
      return task.call();
    } finally {
      directoryLock.readLock().unlock();
    }
  }

  /// Durably removes a directory. Fails unless it is empty. Blocks.
  public void removeDirectory(String directory) throws DriverException {
    directoryLock.writeLock().lock();
    try {
      driver.removeDirectory(directory);
    } finally {
      directoryLock.writeLock().unlock();
    }
    if (hasDirectories()) {
      driver.flushDirectory(PathValidator.parent(directory));
    }
  }

  /// Returns whether another node can take this origin over while this one is paused.
  public boolean isShared() {
    return shared;
  }

  /// Returns whether the backend has real directories, and therefore possibly symbolic links.
  public boolean hasDirectories() {
    return liveConfig.kind() != OriginKind.S3;
  }

  @Override
  Future<OriginState> runProbe() {
    long startNanos = env.nanos();
    return loadRegisteredRoot()
        .compose(_ -> probe())
        .compose(this::registerRootIfNeeded)
        .recover(cause ->
            Future.succeededFuture(
                new FileOriginProbeResult.Failed(KintsugiException.from(cause).text())))
        .map(result -> {
          applyProbe(result, env.nanos() - startNanos);
          if (rootState == MarkerState.OURS) {
            mounts.checkAll();
            mounts.searchServer();
          }
          return state();
        });
  }

  /// Registers the directory that is currently at the path as the root, with the disks that are
  /// mounted below it now.
  @Override
  Future<OriginState> runReplacement(AcceptedRisks accepted) {
    long startNanos = env.nanos();
    return createPrefix()
        .compose(_ -> probe())
        .compose(result -> {
          if (!(result instanceof FileOriginProbeResult.RootFound(var identity, _))) {
            throw unavailable("cannot be replaced: " + FileOriginProbeResult.reason(result, null));
          }
          if (registeredRoot == null || !identity.matches(registeredRoot)) {
            healthTracker.forgetHistory();
          }
          return saveRoot(identity.toStored()).map(result);
        })
        .onSuccess(result -> applyProbe(result, env.nanos() - startNanos))
        .compose(_ -> mounts.forgetMissing())
        .map(_ -> state());
  }

  /// An empty S3 prefix has no root, and the operator cannot create one as on a disk.
  private Future<Boolean> createPrefix() {
    if (hasDirectories()) {
      return Future.succeededFuture(false);
    }
    return probeExecutor
        .run(() -> {
          driver.createRoot();
          return true;
        })
        .recover(cause -> Future.failedFuture(DriverErrorMapper.toFailure(id(), cause)));
  }

  /// Reads the registered root again. An empty or outdated catalog may have named another one.
  public void reloadRoot() {
    mounts.recordAgain();
    // A probe that is running may already have read it.
    check()
        .onComplete(_ -> {
          rootOutdated = true;
          check();
        });
  }

  private Future<Void> loadRegisteredRoot() {
    return registeredRoot != null && !rootOutdated
        ? Future.succeededFuture()
        : env.bus()
            .request(GET_FILE_ROOT, new GetFileRoot(id()))
            .compose(stored -> {
              var known = registeredRoot;
              if (stored.identity() == null && known != null) {
                return saveRoot(known);
              }
              registeredRoot = stored.identity();
              return Future.succeededFuture();
            })
            .onSuccess(_ -> rootOutdated = false);
  }

  /// No file is served or changed before the repairs that a crash or error has interrupted are
  /// dealt with.
  private FileOriginProbeResult probeAndRecover(@Nullable String expectedRoot, boolean inService)
      throws DriverException {
    long startNanos = env.nanos();
    var result = FileOriginProbeResult.probe(driver);
    if (result instanceof FileOriginProbeResult.RootFound) {
      liveConfig.recordProbeDuration(env.nanos() - startNanos);
    }
    if (!inService
        && (kind() == OriginKind.LOCAL || kind() == OriginKind.NFS)
        && result instanceof FileOriginProbeResult.RootFound(var identity, _)
        && FileOriginProbeResult.classify(result, expectedRoot) == MarkerState.OURS) {
      // The driver may still expect the device number of an earlier mount.
      driver.expectRoot(new StorageDriver.Identity(identity.key()));
      hardware = driver.hardware(env.node());
      overwrites.recover();
    }
    return result;
  }

  private Future<FileOriginProbeResult> probe() {
    boolean inService = rootState == MarkerState.OURS && !overwrites.needsRecovery();
    var expectedRoot = registeredRoot;
    return probeExecutor
        .<FileOriginProbeResult>run(
            probeTimeout.get(), () -> probeAndRecover(expectedRoot, inService), _ -> {})
        .recover(cause ->
            Future.succeededFuture(
                new FileOriginProbeResult.Failed(DriverErrorMapper.toFailure(id(), cause).text())));
  }

  /// Registers the first root ever seen, and keeps the stored keys of the registered one current.
  private Future<FileOriginProbeResult> registerRootIfNeeded(FileOriginProbeResult result) {
    if (!(result instanceof FileOriginProbeResult.RootFound(var identity, _))) {
      return Future.succeededFuture(result);
    }
    var stored = identity.toStored();
    if (registeredRoot == null) {
      return saveRoot(stored).map(result);
    }
    // The root stays in service if the catalog is down. The next probe tries again.
    return identity.matches(registeredRoot) && !stored.equals(registeredRoot)
        ? saveRoot(stored).map(result).otherwise(result)
        : Future.succeededFuture(result);
  }

  private Future<Void> saveRoot(String identity) {
    return env.bus()
        .request(SAVE_FILE_ROOT, new FileRoot(id(), identity))
        .map(_ -> {
          registeredRoot = identity;
          return null;
        });
  }

  private void applyProbe(FileOriginProbeResult result, long nanos) {
    if (result instanceof FileOriginProbeResult.OutOfDescriptors(var reason)) {
      healthTracker.recordInconclusive(reason);
      return;
    }
    var newState = FileOriginProbeResult.classify(result, registeredRoot);
    var reason =
        result instanceof FileOriginProbeResult.RootMissing && !hasDirectories()
            ? "the bucket has no objects below the prefix; restore them, or replace"
                + " the origin to start empty ('kintsugi origins replace ID')"
            : FileOriginProbeResult.reason(result, registeredRoot);
    if (newState != rootState) {
      LOG.atLevel(rootState == MarkerState.OURS ? Level.INFO : Level.DEBUG)
          .log("File origin root changed origin={} root={} reason={}", id(), newState, reason);
    }
    if (newState == MarkerState.OURS
        && result instanceof FileOriginProbeResult.RootFound(var identity, _)) {
      rootKey = identity.key();
    }
    if (registeredRoot != null) {
      // The root could otherwise be swapped between its check and the operation.
      driver.expectRoot(new StorageDriver.Identity(rootKey == null ? registeredRoot : rootKey));
    }
    rootState = newState;
    lastProbe = result;
    var space =
        result instanceof FileOriginProbeResult.RootFound(_, var probedSpace) ? probedSpace : null;
    capabilities.update(newState == MarkerState.FOREIGN, space);
    healthTracker.recordMarker(
        newState, result instanceof FileOriginProbeResult.Failed ? null : reason);
    healthTracker.recordProbe(reason, nanos);
  }

  @Override
  public OriginState state() {
    var extraFlags = liveConfig.writeEnabled() ? List.<String>of() : List.of(OriginState.READ_ONLY);
    return healthTracker
        .state(rootState, null, false, extraFlags, null, /* encrypted= */ false)
        .withHardware(hardware);
  }

  private void requireRegisteredRoot(String action) {
    if (rootState != MarkerState.OURS) {
      throw unavailable(
          "cannot be " + action + ": " + FileOriginProbeResult.reason(lastProbe, registeredRoot));
    }
  }

  public void requireReadable() {
    requireRegisteredRoot("read");
    if (!liveConfig.readEnabled()) {
      throw unavailable("is disabled for reading");
    }
    requireResponsive();
  }

  public boolean isWritable() {
    return rootState == MarkerState.OURS && liveConfig.writeEnabled();
  }

  /// Returns whether a file was written since the origin started.
  public boolean isWritten() {
    return written;
  }

  public void markWritten() {
    written = true;
  }

  public void requireWritable() {
    requireRegisteredRoot("written to");
    if (!liveConfig.writeEnabled()) {
      throw unavailable("is disabled for writing");
    }
    requireResponsive();
  }

  @Override
  public <T> Future<T> runChecked(IoTask<T> task, Consumer<T> onLateResult) {
    requireReadable();
    return runWithRootCheck(task, onLateResult);
  }

  /// Runs a blocking task if the origin is writable and its root is the registered one.
  public <T> Future<T> runCheckedWrite(IoTask<T> task, Consumer<T> onLateResult) {
    requireWritable();
    return runWithRootCheck(task, onLateResult);
  }

  private <T> Future<T> runWithRootCheck(IoTask<T> task, Consumer<T> onLateResult) {
    var expectedRoot = registeredRoot;
    return ioExecutor.run(
        () -> {
          requireRoot(expectedRoot);
          return task.call();
        },
        onLateResult);
  }

  private void requireRoot(@Nullable String expectedRoot) throws DriverException {
    try {
      if (expectedRoot == null || !RootIdentity.isRootOf(driver, expectedRoot)) {
        throw new DriverException(
            new DriverError.Disconnected(
                "", "the root is a different directory than the registered one"));
      }
    } catch (DriverException e) {
      if (e.isNotFound()) {
        // A missing root must not be reported as a missing file.
        throw new DriverException(
            new DriverError.Disconnected("", "the root directory does not exist"), e);
      }
      throw e;
    }
  }

  /// Modifies a path for the holder of the tree writer lease. Fails with CONFLICT, without running
  /// the task, unless the catalog confirms the epoch.
  ///
  /// The check and the task share the path's lock. A change that passes the check therefore
  /// precedes every change by a later holder. The origin remembers no epoch, so a restart loses
  /// nothing. Paths that a backend may confuse share a lock, so that only one of them is created.
  public <T> Future<T> runFenced(String path, long epoch, IoTask<T> task) {
    return runFenced(path, epoch, () -> unfencedRemovals.requireNoForeignRemoval(path), task);
  }

  /// Like [#runFenced], for a task that leaves nothing that a late removal could destroy.
  public <T> Future<T> runFencedRemoval(String path, long epoch, IoTask<T> task) {
    return runFenced(path, epoch, Future::succeededFuture, task);
  }

  private <T> Future<T> runFenced(
      String path, long epoch, Supplier<Future<Void>> precondition, IoTask<T> task) {
    return pathQueues.submit(
        FoldedNames.fold(path),
        () ->
            precondition
                .get()
                .compose(_ -> requireEpoch(path, epoch))
                .compose(_ -> runCheckedWrite(() -> change(path, task), _ -> {}))
                .andThen(_ -> pager.recordChange(path)));
  }

  private <T> T change(String path, IoTask<T> task) throws DriverException {
    mounts.confirmMounted(path);
    fenceFormerOwner(path);
    return task.call();
  }

  /// Stops the late changes of a former owner at this path. [#runFenced] does so too. Blocks.
  public void fenceFormerOwner(String path) throws DriverException {
    if (formerOwnerFence != null) {
      formerOwnerFence.protect(path);
    }
  }

  /// Flushes a complete file, so that it can be published with [#runFenced]. Blocks.
  public void prepareToPublish(StorageDriver.ReplaceHandle file) throws DriverException {
    file.flush();
    if (shared) {
      file.makeRevocable();
    }
  }

  /// A former owner must fail here too, since it may have staged its change after the new owner
  /// cleared the path.
  private Future<?> requireEpoch(String path, long epoch) {
    var owner = shared ? new OwnedOrigin(id(), env.node()) : null;
    return env.bus()
        .request(
            CatalogLeaseContract.CHECK_LEASE_EPOCH,
            new CheckLeaseEpoch(CatalogLeaseContract.TREE_WRITER_LEASE, epoch, owner))
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.conflict(
                    "Cannot change %s on origin %s: %s"
                        .formatted(path, id(), KintsugiException.from(cause).text()),
                    FailureReason.LEASE)));
  }

  /// Completes after the path's pending modifications. A new lease holder must see their result.
  public Future<Void> awaitPendingChanges(String path) {
    return pathQueues.submit(FoldedNames.fold(path), Future::succeededFuture);
  }

  public <T> Future<T> confirmFailure(IoOperationType operation, Throwable cause) {
    return confirmFailure(operation, cause, "");
  }

  /// Fails with [DriverError.NotFound] unless every parent is a directory, not a link, and with
  /// UNAVAILABLE if the path is on a disk that is no longer mounted. Blocks.
  public void requireParentDirectories(String path) throws DriverException {
    mounts.requireMounted(path);
    for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
      var parent = path.substring(0, slash);
      var entry = IoTask.nullIfMissing(() -> driver.stat(parent));
      if (entry == null || entry.kind() != StorageDriver.Kind.DIRECTORY) {
        mounts.onNotFound(parent);
        mounts.requireMounted(path);
        throw new DriverException(new DriverError.NotFound(entry == null ? parent : path));
      }
      mounts.onDirectorySeen(parent, entry);
    }
  }

  /// The shortcut of [StorageDriver#findPlainFile]. A server's directories must each be seen,
  /// because any of them may be a mount point. Fails like [#requireParentDirectories]. Blocks.
  public StorageDriver.@Nullable PlainFile findPlainFile(String path, int maxContentBytes)
      throws DriverException {
    if (kind() != OriginKind.LOCAL) {
      return null;
    }
    mounts.requireMounted(path);
    try {
      return driver.findPlainFile(path, maxContentBytes);
    } catch (DriverException e) {
      mounts.requireMounted(path);
      throw e;
    }
  }

  /// Returns whether [#findPlainFile] finds a directory. Blocks.
  public boolean isPlainDirectory(String path) throws DriverException {
    return !path.isEmpty()
        && IoTask.unlessMissing(
            () -> {
              var found = findPlainFile(path, 0);
              return found != null && found.entry().kind() == StorageDriver.Kind.DIRECTORY;
            },
            false);
  }

  /// Fails with [DriverError.NotFound] unless the path is a directory reached without links.
  /// Blocks.
  public void requireDirectory(String directory) throws DriverException {
    if (hasDirectories() && !directory.isEmpty()) {
      requireParentDirectories(directory + "/");
    }
  }

  /// Fails with UNAVAILABLE if the directory is missing, since its files may be on an unmounted
  /// disk. Blocks.
  public void requireAvailableDirectory(String directory) throws DriverException {
    try {
      requireDirectory(directory);
    } catch (DriverException e) {
      if (!e.isNotFound()) {
        throw e;
      }
      throw KintsugiException.unavailable(
              "Origin %s has no directory %s. Check that its disk is mounted."
                  .formatted(id(), directory),
              FailureReason.DIRECTORY_MISSING)
          .withCause(e);
    }
  }

  /// Records a failure and returns it as a failed future. NOT_FOUND becomes UNAVAILABLE unless the
  /// registered root and the required directory still exist.
  public <T> Future<T> confirmFailure(
      IoOperationType operation, Throwable cause, String requiredDirectory) {
    var failure = recordFailure(operation, cause);
    if (!failure.is(FailureCode.NOT_FOUND)) {
      return Future.failedFuture(failure);
    }
    var expectedRoot = registeredRoot;
    return ioExecutor
        .run(() -> {
          confirmMissing(cause, expectedRoot, requiredDirectory);
          return true;
        })
        .transform(rootCheck ->
            Future.failedFuture(
                rootCheck.succeeded()
                    ? failure
                    : toUncertainFailure(operation, rootCheck.cause())));
  }

  /// Runs a checked lookup, and handles its failure like [#confirmFailure]. A missing file is
  /// confirmed by the same task.
  public <T> Future<T> runLookup(IoTask<T> lookup, String requiredDirectory) {
    var expectedRoot = registeredRoot;
    var missing = new AtomicReference<@Nullable DriverException>();
    IoTask<T> confirmed =
        () -> {
          try {
            return lookup.call();
          } catch (DriverException e) {
            if (e.isNotFound()) {
              missing.set(e);
              confirmMissing(e, expectedRoot, requiredDirectory);
            }
            throw e;
          }
        };
    return Future.succeededFuture()
        .compose(_ -> runChecked(confirmed))
        .recover(cause -> {
          var notFound = missing.get();
          if (notFound == null) {
            return confirmFailure(IoOperationType.READ, cause, requiredDirectory);
          }
          return Future.failedFuture(
              notFound.equals(cause)
                  ? recordFailure(IoOperationType.READ, cause)
                  : toUncertainFailure(IoOperationType.READ, cause));
        });
  }

  private void confirmMissing(
      Throwable cause, @Nullable String expectedRoot, String requiredDirectory)
      throws DriverException {
    requireRoot(expectedRoot);
    requireAvailableDirectory(requiredDirectory);
    if (DriverErrorMapper.driverError(cause) instanceof DriverError.NotFound(var name)) {
      mounts.confirmMounted(name);
    }
  }

  private KintsugiException toUncertainFailure(IoOperationType operation, Throwable cause) {
    var failure = recordFailure(operation, cause);
    return failure.is(FailureReason.DIRECTORY_MISSING)
        ? failure
        : unavailable("cannot confirm that the file is missing: " + failure.text())
            .withCause(cause);
  }

  @Override
  public KintsugiException recordFailure(IoOperationType operation, Throwable cause) {
    var failure = DriverErrorMapper.toFailure(id(), cause);
    switch (DriverErrorMapper.driverError(cause)) {
      case DriverError.NotFound(var name) -> {
        return KintsugiException.notFound(
                "Origin " + id() + " has no file " + name, FailureReason.FILE)
            .withCause(cause);
      }
      case DriverError.InvalidName _ -> {
        // An unsupported name does not affect health: the file cannot exist here and must be
        // written elsewhere.
        return operation == IoOperationType.WRITE
            ? failure
            : KintsugiException.notFound(failure.text(), FailureReason.FILE).withCause(cause);
      }
      case DriverError.AccessDenied _,
          DriverError.AlreadyExists _,
          DriverError.CaseConflict _,
          DriverError.NoSpace _,
          DriverError.ReadOnly _ -> {}
      case DriverError.TooManyOpenFiles _ -> healthTracker.recordInconclusive(failure.text());
      case DriverError.Io(var name, _) -> recordIoError(operation, name, failure);
      case DriverError.Throttled _,
          DriverError.Timeout _,
          DriverError.Disconnected _,
          DriverError.CredentialRefused _,
          DriverError.Misconfigured _ ->
          healthTracker.recordFailure(operation, failure);
      case null -> {
        if (failure.is(FailureCode.TIMEOUT)) {
          healthTracker.recordTimeout(operation, failure);
        }
      }
    }
    healthTracker.publishState();
    var error = DriverErrorMapper.driverError(cause);
    return operation == IoOperationType.READ && isFileSpecific(error)
        ? KintsugiException.of(failure.code(), failure.text(), FailureReason.FILE_UNREADABLE)
            .withDetails(
                error instanceof DriverError.Io
                    ? Map.of(OriginFileReadContract.IO_ERROR, "true")
                    : failure.details())
            .withCause(cause)
        : failure;
  }

  private static boolean isFileSpecific(@Nullable DriverError error) {
    return (error instanceof DriverError.AccessDenied || error instanceof DriverError.Io)
        && !error.name().isEmpty();
  }

  /// An error on one file only triggers a probe. A consecutive error on a different file counts
  /// against the origin.
  private void recordIoError(IoOperationType operation, String name, KintsugiException failure) {
    boolean differentFile = lastFailedPath != null && !lastFailedPath.equals(name);
    lastFailedPath = name;
    if (differentFile || name.isEmpty()) {
      healthTracker.recordFailure(operation, failure);
    } else {
      healthTracker.recordIsolatedFailure(operation, failure);
    }
  }

  @Override
  public void recordSuccess(IoOperationType operation, long nanos) {
    lastFailedPath = null;
    super.recordSuccess(operation, nanos);
  }

  /// Records that a file was published or removed.
  public void recordChange() {
    lastFailedPath = null;
    healthTracker.recordUntimedSuccess(IoOperationType.WRITE);
  }

  /// Waits one tick of the backend's clock, so that any later write changes modification times.
  public Future<Void> awaitClockTick() {
    var tick = driver.timestampGranularity();
    return tick.isZero() ? Future.succeededFuture() : env.timer(tick);
  }
}
