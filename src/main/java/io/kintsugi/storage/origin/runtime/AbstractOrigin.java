package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.health.CircuitBreakerGroup;
import io.kintsugi.storage.origin.health.HealthMonitor;
import io.kintsugi.storage.origin.health.HealthThresholds;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.health.OriginCapabilities;
import io.kintsugi.storage.origin.health.OriginHealthTracker;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoAction;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A running origin: its driver, I/O threads and health. All I/O goes through this class, so that
/// it is checked against the expected root and counts towards health. Subclasses define how the
/// root is recognized. Created on, and confined to, the context of the origin's host.
public abstract sealed class AbstractOrigin permits FileOrigin, ShardOrigin {
  final RuntimeEnvironment env;
  final OriginConfig.LiveConfig liveConfig;
  final StorageDriver driver;
  final OriginIoExecutor ioExecutor;

  /// Separate from [#ioExecutor], so that a busy origin does not fail its probes.
  final OriginIoExecutor probeExecutor;

  final OriginHealthTracker healthTracker;
  final OriginCapabilities capabilities;
  final TrafficMeter traffic;
  private @Nullable Future<OriginState> pendingCheck;

  AbstractOrigin(
      Context context,
      RuntimeEnvironment env,
      OriginConfig config,
      OriginConfig.LiveConfig liveConfig,
      StorageDriver driver,
      Consumer<OriginState> listener) {
    this.liveConfig = liveConfig;
    this.driver = driver;
    this.env = env;
    var id = liveConfig.id();
    var timeout = config.operationTimeout();
    var thresholds = HealthThresholds.of(config, liveConfig.kind());
    var breakers = new CircuitBreakerGroup(context.owner(), env, id, thresholds.slowThreshold());
    ioExecutor = new OriginIoExecutor(env, context, id, "io", timeout, config.tuning().threads());
    probeExecutor = new OriginIoExecutor(env, context, id, "probe", timeout, 1);
    probeExecutor.shareLineWith(ioExecutor);
    capabilities = new OriginCapabilities(env, ioExecutor, probeExecutor, breakers);
    capabilities.setLoginGate(driver.loginGate());
    var monitor =
        new HealthMonitor(
            env,
            thresholds,
            () -> liveConfig.probeInterval(config.checkInterval()),
            liveConfig::billsRequests,
            this::check);
    healthTracker =
        new OriginHealthTracker(
            env,
            liveConfig,
            ioExecutor,
            breakers,
            capabilities,
            monitor,
            () -> {
              onStateChanged();
              listener.accept(state());
            });
    traffic = new TrafficMeter(env, liveConfig, healthTracker::publishState);
  }

  /// Starts counting. Call before the first operation.
  public void startMeter() {
    traffic.start(driver);
  }

  public TrafficMeter traffic() {
    return traffic;
  }

  public abstract OriginState state();

  /// Runs before a state that may have changed is published.
  public void onStateChanged() {}

  abstract Future<OriginState> runProbe();

  abstract Future<OriginState> runReplacement(AcceptedRisks accepted);

  /// Runs a blocking task after checking that the root is still the expected directory.
  ///
  /// @param onLateResult releases a result that arrives after the timeout
  public abstract <T> Future<T> runChecked(IoTask<T> task, Consumer<T> onLateResult);

  /// Runs a checked task whose result needs no cleanup.
  public <T> Future<T> runChecked(IoTask<T> task) {
    return runChecked(task, _ -> {});
  }

  /// Records a failed operation and returns the failure for the caller.
  public abstract KintsugiException recordFailure(IoOperationType operation, Throwable cause);

  public String id() {
    return liveConfig.id();
  }

  public OriginKind kind() {
    return liveConfig.kind();
  }

  public RuntimeEnvironment env() {
    return env;
  }

  public StorageDriver driver() {
    return driver;
  }

  public OriginHealthTracker healthTracker() {
    return healthTracker;
  }

  public OriginIoExecutor ioExecutor() {
    return ioExecutor;
  }

  public OriginHealth healthReport() {
    return healthTracker.report(state());
  }

  /// Probes the origin. Concurrent callers share one probe.
  public Future<OriginState> check() {
    return pendingCheck != null ? pendingCheck : trackCheck(runProbe());
  }

  /// Like [#checkAfresh], but also looks at the server's settings where they matter.
  public Future<OriginState> inspect() {
    return checkAfresh();
  }

  /// Probes the origin on request, for example after its quota has been raised.
  public Future<OriginState> checkAfresh() {
    capabilities.forgetRefusals();
    return check();
  }

  /// Adopts the storage that is currently at the origin's location.
  public Future<OriginState> replace(AcceptedRisks accepted) {
    return pendingCheck != null
        ? pendingCheck.transform(_ -> replace(accepted))
        : trackCheck(runReplacement(accepted));
  }

  /// Tracks the running probe or replacement, so that they never overlap.
  private Future<OriginState> trackCheck(Future<OriginState> task) {
    var running = task.onComplete(_ -> pendingCheck = null);
    pendingCheck = running.isComplete() ? null : running;
    return running;
  }

  /// Fails fast instead of queuing behind hung operations.
  void requireResponsive() {
    if (capabilities.isHung()) {
      throw unavailable("is not responding");
    }
  }

  public KintsugiException unavailable(String reason) {
    return KintsugiException.unavailable("Origin " + id() + " " + reason, FailureReason.ORIGIN);
  }

  public <T> Future<T> withCircuitBreaker(IoOperationType operation, Supplier<Future<T>> task) {
    return healthTracker.withCircuitBreaker(operation, task);
  }

  /// Runs a blocking task on a file that is already open, without checking the root.
  public <T> Future<T> run(IoTask<T> task) {
    return ioExecutor.run(task);
  }

  /// Like [#run], without a result.
  public Future<Void> execute(IoAction action) {
    return run(
            () -> {
              action.call();
              return true;
            })
        .mapEmpty();
  }

  public void closeAsync(StorageDriver.Handle file) {
    ioExecutor.runCleanup(file::close);
  }

  /// Like [#recordFailure], for an error that affects only one file.
  public KintsugiException recordIsolatedFailure(IoOperationType operation, Throwable cause) {
    var failure = DriverErrorMapper.toFailure(id(), cause);
    healthTracker.recordIsolatedFailure(operation, failure);
    healthTracker.publishState();
    return failure;
  }

  public void recordSuccess(IoOperationType operation, long nanos) {
    healthTracker.recordSuccess(operation, nanos);
  }

  /// Stops probing, closes the driver asynchronously and stops the threads once they are idle.
  public void close() {
    healthTracker.close();
    ioExecutor.runCleanup(driver::close);
    ioExecutor.close();
    probeExecutor.close();
  }
}
