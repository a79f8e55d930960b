package io.kintsugi.common.filesystem;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/// Examines a path that may be on a hung mount. Such a system call cannot be interrupted, so it
/// gets a thread of its own, which is abandoned if it does not return.
public final class MountProbe<T> {
  private final CompletableFuture<T> result;

  /// Starts the probe.
  public MountProbe(Supplier<T> probe) {
    result =
        CompletableFuture.supplyAsync(
            probe, task -> Thread.ofPlatform().daemon().name("mount-probe").start(task));
  }

  /// Returns the result, or empty if there is none within the timeout. Blocks, and may be repeated.
  public Optional<T> await(Duration timeout) {
    return result
        .thenApply(Optional::of)
        .completeOnTimeout(Optional.empty(), timeout.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }
}
