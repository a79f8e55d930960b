package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Context;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Inspects an origin's disk every ten minutes, driven by the origin's probes. At most one
/// inspection runs at a time, so a hung disk occupies one worker thread. Confined to the origin's
/// context.
public final class DeviceMonitor {
  private static final Duration INTERVAL = Duration.ofMinutes(10);

  private final Context context;
  private final RuntimeEnvironment env;
  private final Consumer<DeviceHealth> listener;
  private @Nullable DeviceInspector inspector;
  private @Nullable String incarnation;
  private boolean running;
  private long dueNanos;

  public DeviceMonitor(Context context, RuntimeEnvironment env, Consumer<DeviceHealth> listener) {
    this.context = context;
    this.env = env;
    this.listener = listener;
  }

  /// Starts an inspection if one is due. A replaced disk starts without history.
  public void onProbe(String device, @Nullable String probedIncarnation) {
    if (running) {
      return;
    }
    if (inspector == null
        || !inspector.device().equals(device)
        || !Objects.equals(incarnation, probedIncarnation)) {
      inspector = new DeviceInspector(device);
      incarnation = probedIncarnation;
    } else if (env.nanos() - dueNanos < 0) {
      return;
    }
    running = true;
    dueNanos = env.nanos() + INTERVAL.toNanos();
    var current = inspector;
    var now = env.clock().instant();
    context
        .executeBlocking(() -> current.inspect(now), false)
        .onComplete(_ -> running = false)
        .onSuccess(health -> listener.accept(Objects.requireNonNull(health)));
  }
}
