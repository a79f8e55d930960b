package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Inspects an origin's disk every ten minutes, driven by the origin's probes, and on request. At
/// most one inspection runs at a time, so a hung disk occupies one worker thread. Confined to the
/// origin's context.
public final class DeviceMonitor {
  private final Context context;
  private final RuntimeEnvironment env;
  private final Consumer<DeviceHealth> listener;
  private @Nullable DeviceInspector inspector;
  private @Nullable String incarnation;
  private Future<DeviceHealth> latest = Future.succeededFuture(DeviceHealth.UNKNOWN);
  private long inspectedNanos;

  public DeviceMonitor(Context context, RuntimeEnvironment env, Consumer<DeviceHealth> listener) {
    this.context = context;
    this.env = env;
    this.listener = listener;
  }

  /// Starts an inspection if one is due.
  public void onProbe(String device, @Nullable String probedIncarnation) {
    if (!isInspecting(device, probedIncarnation)
        || env.nanos() - inspectedNanos >= DeviceInspector.INTERVAL.toNanos()) {
      inspect(device, probedIncarnation);
    }
  }

  /// Starts an inspection or joins the running one. A replaced disk starts without history.
  public Future<DeviceHealth> inspect(String device, @Nullable String probedIncarnation) {
    boolean sameDisk = isInspecting(device, probedIncarnation);
    if (!latest.isComplete()) {
      return sameDisk ? latest : Future.failedFuture("the previous disk is still being inspected");
    }
    var current = sameDisk ? Objects.requireNonNull(inspector) : new DeviceInspector(device);
    inspector = current;
    incarnation = probedIncarnation;
    inspectedNanos = env.nanos();
    var now = env.clock().instant();
    latest =
        context.executeBlocking(() -> current.inspect(now), false).map(Objects::requireNonNull);
    return latest.onSuccess(listener::accept);
  }

  private boolean isInspecting(String device, @Nullable String probedIncarnation) {
    return inspector != null
        && inspector.device().equals(device)
        && Objects.equals(incarnation, probedIncarnation);
  }
}
