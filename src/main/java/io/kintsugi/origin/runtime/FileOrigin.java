package io.kintsugi.origin.runtime;

import static io.kintsugi.contract.catalog.CatalogTreeContract.GET_FILE_ROOT;
import static io.kintsugi.contract.catalog.CatalogTreeContract.SAVE_FILE_ROOT;

import io.kintsugi.contract.catalog.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.catalog.CatalogTreeContract.GetFileRoot;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.file.FileStat;
import io.kintsugi.origin.file.SyncedDirectoryCache;
import io.kintsugi.origin.health.FileOriginProbeResult;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.health.OriginHealthTracker;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A running origin that holds user files. All I/O goes through this class, which checks the root
/// and records the results for health tracking.
///
/// A file origin has no marker. It is recognized by the identity of its root directory, which is
/// stored in the catalog.
public final class FileOrigin implements MonitoredOrigin {
  private static final Logger LOG = LoggerFactory.getLogger(FileOrigin.class);
  private static final String NOT_LOOKED = "not probed yet";

  private final RuntimeEnvironment env;
  private final OriginConfig.Member member;
  private final StorageDriver driver;
  private final OriginIoExecutor threads;
  private final OriginIoExecutor probes;
  private final Duration lookTimeout;
  private final OriginHealthTracker vitals;

  private @Nullable String root;
  private FileOriginProbeResult look = new FileOriginProbeResult.Failed(NOT_LOOKED);
  private boolean written;
  private final SyncedDirectoryCache directories;
  private final Map<String, Future<Void>> changing = new HashMap<>();
  private FileOriginProbeResult.Verdict verdict = FileOriginProbeResult.Verdict.UNREADABLE;

  /// The path of the last I/O error, or null if an operation has succeeded since.
  private @Nullable String spoilt;

  private @Nullable Future<OriginState> checking;

  public FileOrigin(OriginContext means, Consumer<OriginState> listener) {
    env = means.env();
    member = means.member();
    driver = means.driver();
    directories = new SyncedDirectoryCache(driver);
    threads = means.threads();
    probes = means.probes();
    lookTimeout = means.settings().checkTimeout();
    vitals = new OriginHealthTracker(means, this::check, () -> listener.accept(state()));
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

  public SyncedDirectoryCache directories() {
    return directories;
  }

  /// Returns whether the backend has real directories, and therefore possibly symbolic links.
  public boolean hasDirectories() {
    return !member.kind().equals("s3");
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
        known()
            .compose(_ -> look())
            .compose(this::learn)
            .recover(cause ->
                Future.succeededFuture(
                    new FileOriginProbeResult.Failed(KintsugiException.from(cause).text())))
            .map(found -> {
              stand(found, env.nanos() - began);
              return state();
            }));
  }

  /// Registers the directory that is currently at the path as the root.
  @Override
  public Future<OriginState> replace() {
    var running = checking;
    if (running != null) {
      return running.transform(_ -> replace());
    }
    long began = env.nanos();
    return alone(
        look()
            .compose(found -> {
              if (!(found instanceof FileOriginProbeResult.Seen(var identity, _, _))) {
                throw unavailable(
                    "cannot be replaced: " + FileOriginProbeResult.reason(found, null));
              }
              return save(identity).map(found);
            })
            .map(found -> {
              stand(found, env.nanos() - began);
              return state();
            }));
  }

  private Future<OriginState> alone(Future<OriginState> work) {
    var running = work.onComplete(_ -> checking = null);
    checking = running.isComplete() ? null : running;
    return running;
  }

  private Future<Void> known() {
    return root != null
        ? Future.succeededFuture()
        : env.bus()
            .request(GET_FILE_ROOT, new GetFileRoot(id()))
            .map(found -> {
              root = found.identity();
              return null;
            });
  }

  private Future<FileOriginProbeResult> look() {
    var meant = root;
    return probes
        .<FileOriginProbeResult>run(
            lookTimeout, () -> FileOriginProbeResult.take(driver, meant), _ -> {})
        .recover(cause ->
            Future.succeededFuture(
                new FileOriginProbeResult.Failed(KintsugiException.from(cause).text())));
  }

  /// Registers the first root ever seen, and upgrades a legacy identity.
  private Future<FileOriginProbeResult> learn(FileOriginProbeResult found) {
    return found instanceof FileOriginProbeResult.Seen(var identity, _, var renamed)
            && (root == null || renamed)
        ? save(identity).map(found)
        : Future.succeededFuture(found);
  }

  private Future<Void> save(String identity) {
    return env.bus()
        .request(SAVE_FILE_ROOT, new FileRoot(id(), identity))
        .map(_ -> {
          root = identity;
          return null;
        });
  }

  private void stand(FileOriginProbeResult found, long nanos) {
    if (found instanceof FileOriginProbeResult.Starved(var why)) {
      vitals.starved(why);
      return;
    }
    var now = FileOriginProbeResult.judge(found, root);
    var why = FileOriginProbeResult.reason(found, root);
    if (now != verdict) {
      LOG.info("File origin root changed origin={} root={} reason={}", id(), now, why);
    }
    verdict = now;
    look = found;
    vitals.looked();
    var space = found instanceof FileOriginProbeResult.Seen(_, var seen, _) ? seen : null;
    vitals.fitness().look(now == FileOriginProbeResult.Verdict.FOREIGN, space);
    vitals.probed(why, nanos);
  }

  @Override
  public OriginState state() {
    var word = verdict.name().toLowerCase(Locale.ROOT);
    var more = member.writeEnabled() ? List.<String>of() : List.of(OriginState.READ_ONLY);
    return vitals.state(word, null, false, more);
  }

  private void requireOurs(String done) {
    if (verdict != FileOriginProbeResult.Verdict.OURS) {
      throw unavailable("cannot be " + done + ": " + FileOriginProbeResult.reason(look, root));
    }
  }

  public void requireReadable() {
    requireOurs("read");
    if (!member.readEnabled()) {
      throw unavailable("is disabled for reading");
    }
    requireAnswering();
  }

  /// Fails fast instead of queuing behind hung operations.
  private void requireAnswering() {
    if (vitals.fitness().isHung()) {
      throw unavailable("hangs");
    }
  }

  public boolean isWritable() {
    return verdict == FileOriginProbeResult.Verdict.OURS && member.writeEnabled();
  }

  /// Returns whether a file was written since the origin started.
  boolean isWritten() {
    return written;
  }

  public void noteWritten() {
    written = true;
  }

  public void requireWritable() {
    requireOurs("written to");
    if (!member.writeEnabled()) {
      throw unavailable("is disabled for writing");
    }
    requireAnswering();
  }

  public KintsugiException unavailable(String why) {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "Origin " + id() + " " + why, "what", "origin");
  }

  public <T> Future<T> guarded(IoOperationType operation, Supplier<Future<T>> work) {
    return vitals.guarded(operation, work);
  }

  /// Runs a blocking task if the origin is readable and its root is the registered one.
  public <T> Future<T> open(OriginIoExecutor.Work<T> work, Consumer<T> late) {
    requireReadable();
    return meant(work, late);
  }

  /// Runs a blocking task if the origin is writable and its root is the registered one.
  public <T> Future<T> change(OriginIoExecutor.Work<T> work, Consumer<T> late) {
    requireWritable();
    return meant(work, late);
  }

  private <T> Future<T> meant(OriginIoExecutor.Work<T> work, Consumer<T> late) {
    var meant = root;
    return threads.open(
        () -> {
          requireRoot(meant);
          return work.call();
        },
        late);
  }

  private void requireRoot(@Nullable String meant) throws DriverException {
    try {
      if (!driver.identity().key().equals(meant)) {
        throw new DriverException(
            new DriverError.Disconnected("", "the root is a different directory than the registered one"));
      }
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        // A missing root must not be reported as a missing file.
        throw new DriverException(new DriverError.Disconnected("", "the root directory does not exist"), e);
      }
      throw e;
    }
  }

  /// Serializes modifications of one path.
  public <T> Future<T> alone(String path, Supplier<Future<T>> work) {
    var before = changing.getOrDefault(path, Future.succeededFuture());
    var mine = before.compose(_ -> work.get());
    Future<Void> over = mine.<Void>mapEmpty().otherwiseEmpty();
    changing.put(path, over);
    over.onComplete(_ -> changing.remove(path, over));
    return mine;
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

  public <T> Future<T> failed(IoOperationType operation, Throwable cause) {
    return failed(operation, cause, "");
  }

  /// Records a failure and returns it as a failed future. NOT_FOUND becomes UNAVAILABLE unless the
  /// registered root and the required directory still exist.
  public <T> Future<T> failed(IoOperationType operation, Throwable cause, String within) {
    var failure = fail(operation, cause);
    if (!failure.is(FailureCode.NOT_FOUND)) {
      return Future.failedFuture(failure);
    }
    var meant = root;
    return threads
        .run(() -> {
          requireRoot(meant);
          FileStat.requireStanding(this, within);
          return true;
        })
        .transform(still ->
            Future.failedFuture(still.succeeded() ? failure : untold(operation, still.cause())));
  }

  private KintsugiException untold(IoOperationType operation, Throwable cause) {
    var why = fail(operation, cause);
    return OriginFileReadContract.NO_DIRECTORY.equals(why.detail("what"))
        ? why
        : unavailable("cannot confirm that the file is missing: " + why.text());
  }

  /// Records a failed operation and returns the failure for the caller.
  public KintsugiException fail(IoOperationType operation, Throwable cause) {
    var told = DriverErrorMapper.of(id(), cause);
    switch (DriverErrorMapper.fault(cause)) {
      case DriverError.NotFound(var name) -> {
        return KintsugiException.of(
            FailureCode.NOT_FOUND, "Origin " + id() + " has no file " + name, "what", "file");
      }
      case DriverError.Unsayable _ -> {
        // An unsupported name does not affect health: the file cannot exist here and must be
        // written elsewhere.
        return operation == IoOperationType.WRITE
            ? told
            : KintsugiException.of(FailureCode.NOT_FOUND, told.text(), "what", "file");
      }
      case DriverError.Denied _,
          DriverError.Exists _,
          DriverError.Alike _,
          DriverError.Full _,
          DriverError.ReadOnly _ -> {}
      case DriverError.TooManyFiles _ -> vitals.starved(told.text());
      case DriverError.Io(var name, _) -> spoil(operation, name, told);
      case DriverError.Throttled _,
          DriverError.Timeout _,
          DriverError.Disconnected _,
          DriverError.Misconfigured _ ->
          vitals.suspect(operation, told);
      case null -> {
        if (told.is(FailureCode.TIMEOUT)) {
          vitals.timedOut(operation, told);
        }
      }
    }
    vitals.tell();
    return operation == IoOperationType.READ && isOfOne(DriverErrorMapper.fault(cause))
        ? KintsugiException.of(told.code(), told.text(), "what", OriginFileReadContract.UNREAD)
        : told;
  }

  private static boolean isOfOne(@Nullable DriverError fault) {
    return (fault instanceof DriverError.Denied || fault instanceof DriverError.Io)
        && !fault.name().isEmpty();
  }

  /// Records an error that may affect only one path.
  public void doubt(IoOperationType operation, DriverError fault) {
    vitals.doubt(operation, DriverErrorMapper.of(id(), new DriverException(fault)));
    vitals.tell();
  }

  /// An error on one file only triggers a probe. A consecutive error on a different file counts
  /// against the origin.
  private void spoil(IoOperationType operation, String name, KintsugiException told) {
    boolean another = spoilt != null && !spoilt.equals(name);
    spoilt = name;
    if (another || name.isEmpty()) {
      vitals.suspect(operation, told);
    } else {
      vitals.doubt(operation, told);
    }
  }

  public void took(IoOperationType operation, long nanos) {
    spoilt = null;
    vitals.took(operation, nanos);
  }
}
