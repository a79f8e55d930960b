package io.kintsugi.object.write;

import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.object.support.TransferMemoryLimiter;
import io.vertx.core.Future;
import java.time.Duration;

/// The memory reservation of one write.
public final class WriteMemory {
  private static final Duration MAX_WAIT = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private final TransferMemoryLimiter limiter;
  private final long baseBytes;
  private TransferMemoryLimiter.Permit permit;
  private boolean released;

  private WriteMemory(
      RuntimeEnvironment env,
      TransferMemoryLimiter limiter,
      long baseBytes,
      TransferMemoryLimiter.Permit permit) {
    this.env = env;
    this.limiter = limiter;
    this.baseBytes = baseBytes;
    this.permit = permit;
  }

  public static Future<WriteMemory> reserve(
      RuntimeEnvironment env, TransferMemoryLimiter limiter, long bytes) {
    return acquire(limiter, bytes).map(permit -> new WriteMemory(env, limiter, bytes, permit));
  }

  private static Future<TransferMemoryLimiter.Permit> acquire(
      TransferMemoryLimiter limiter, long bytes) {
    return limiter.acquire(limiter.useOfWrite(bytes), bytes, "", MAX_WAIT).permit();
  }

  /// Enlarges the reservation while the write has no data in flight. It is given up first, because
  /// the writes that waited for one origin may hold the whole budget and all need more at once.
  Future<Void> extend(long extraBytes) {
    permit.release();
    return RetryPolicy.run(env, RetryPolicy.DELAYS, () -> acquire(limiter, baseBytes + extraBytes))
        .onSuccess(larger -> {
          permit = larger;
          if (released) {
            larger.release();
          }
        })
        .mapEmpty();
  }

  public void release() {
    released = true;
    permit.release();
  }
}
