package io.kintsugi.common.config;

import io.kintsugi.core.RetryPolicy;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Waits for something that a node needs and that may come up later than the node, as after a power
/// cut. There is no timeout, because nobody may be there to start the node again.
public final class StartupWait {
  private static final Logger LOG = LoggerFactory.getLogger(StartupWait.class);
  private static final Duration FIRST_DELAY = Duration.ofMillis(250);
  private static final Duration MAX_DELAY = Duration.ofSeconds(5);

  /// A problem that stays the same is logged about once a minute.
  private static final int ATTEMPTS_PER_LOG = 12;

  private final CountDownLatch cancellation = new CountDownLatch(1);

  /// @param cancelled makes waiting fail with a [StartupException] when it completes
  public StartupWait(Future<Void> cancelled) {
    cancelled.onComplete(_ -> cancellation.countDown());
  }

  /// Repeats the check with backoff until it finds no problem. Blocks.
  ///
  /// @param check returns a problem that may pass, or null, and throws one that is permanent
  public void until(String subject, Supplier<@Nullable String> check) {
    String previous = null;
    for (int attempt = 0; ; attempt++) {
      var problem = check.get();
      if (problem == null) {
        return;
      }
      if (!problem.equals(previous) || attempt % ATTEMPTS_PER_LOG == 0) {
        LOG.warn("Waiting for {} attempt={} cause=\"{}\"", subject, attempt + 1, problem);
      }
      previous = problem;
      pause(subject, RetryPolicy.exponentialDelay(FIRST_DELAY, attempt, MAX_DELAY));
    }
  }

  private void pause(String subject, Duration delay) {
    try {
      if (cancellation.await(delay.toMillis(), TimeUnit.MILLISECONDS)) {
        throw new StartupException("Stopped while waiting for " + subject);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("Interrupted while waiting for " + subject, e);
    }
  }
}
