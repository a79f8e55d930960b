package io.kintsugi.core.bus;

import io.vertx.core.Future;
import java.time.Duration;

/// Asks the target of a request, such as an origin, whether a slow transfer keeps it busy. The
/// [MessageBus] does that before it lets a request time out.
public final class ProgressCheck {
  /// No progress extends a wait beyond this, so that a hostile server cannot hold it for ever.
  public static final Duration MAX_WAIT = Duration.ofMinutes(30);

  /// Addressed with `at(target)`. A target need not handle it.
  public static final RpcMethod<GetProgress, TransferProgress> GET_PROGRESS =
      new RpcMethod<>("bus.call.get-progress.v1", GetProgress.class, TransferProgress.class);

  private static final long TIMEOUT_MILLIS = 1_000;

  public record GetProgress() {}

  /// Reports the time since a slow transfer last made progress.
  public record TransferProgress(long idleMillis) {}

  private ProgressCheck() {}

  /// Never fails: a target that does not respond has been idle for ever.
  public static Future<Long> getIdleMillis(MessageBus bus, String target) {
    return bus.request(GET_PROGRESS.at(target), new GetProgress(), TIMEOUT_MILLIS)
        .map(TransferProgress::idleMillis)
        .otherwise(Long.MAX_VALUE);
  }
}
