package io.kintsugi.common.s3client;

import io.kintsugi.common.network.ConnectionProgress;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.concurrent.ExecutionException;

/// Lets a driver thread wait for a Vert.x future. Must not be used on an event loop.
public final class BlockingFutures {
  private BlockingFutures() {}

  public static <T> T await(Future<T> future, Duration timeout) throws Exception {
    return await(future, timeout, new ConnectionProgress());
  }

  /// Waits for as long as the connection makes progress.
  public static <T> T await(Future<T> future, Duration timeout, ConnectionProgress progress)
      throws Exception {
    try {
      return progress.awaitFuture(timeout, future.toCompletionStage().toCompletableFuture());
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    }
  }
}
