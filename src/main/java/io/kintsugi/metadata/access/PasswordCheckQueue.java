package io.kintsugi.metadata.access;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract.CountTokenRequest;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;

/// Runs the password checks of a node one at a time, and refuses those that would wait too long.
///
/// A flood therefore takes the memory of one hash and one database connection, and the pause after
/// each failure leaves most of a core to other work. One client can fill only a part of the queue,
/// and its attempts at one name only a part of that. No limit applies to a name alone, because
/// anybody could then lock its user out. Confined to one event loop.

final class PasswordCheckQueue {
  static final int MAX_QUEUED = 32;
  static final int MAX_QUEUED_PER_CLIENT = 8;
  static final int MAX_QUEUED_PER_CLIENT_AND_USER = 3;
  static final int ATTEMPTS_PER_MINUTE = 20;
  static final Duration FAILURE_PAUSE = Duration.ofMillis(200);

  private static final int MAX_COUNTED_NAMES = 1_000;

  private record Attempt(String client, String user) {}

  private final RuntimeEnvironment env;
  private final TokenRateLimiter limiter;
  private final KeyedSerialExecutor serial = new KeyedSerialExecutor();
  private final List<Attempt> queued = new ArrayList<>();

  PasswordCheckQueue(RuntimeEnvironment env) {
    this.env = env;
    limiter = new TokenRateLimiter(env.clock(), env::nanos, MAX_COUNTED_NAMES);
  }

  /// Returns the result of the check, or fails with RATE_LIMIT_EXCEEDED without running it.
  <T> Future<T> submit(String client, String user, Supplier<Future<T>> check) {
    var attempt = new Attempt(client, Digests.sha256Hex(user));
    if (!hasRoomFor(attempt)) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.RATE_LIMIT_EXCEEDED,
              "Too many passwords are waiting to be checked. Try again shortly."));
    }
    return countAttempt(client, attempt.user())
        .compose(_ -> {
          queued.add(attempt);
          return serial
              .submit(() -> Future.succeededFuture().compose(_ -> check.get()).recover(this::pause))
              .andThen(_ -> queued.remove(attempt));
        });
  }

  /// Fails with RATE_LIMIT_EXCEEDED if the client has tried this subject too often.
  Future<?> countAttempt(String client, String subject) {
    return limiter.count(new CountTokenRequest(env.node(), client, subject, ATTEMPTS_PER_MINUTE));
  }

  private boolean hasRoomFor(Attempt attempt) {
    return queued.size() < MAX_QUEUED
        && Collections.frequency(queued, attempt) < MAX_QUEUED_PER_CLIENT_AND_USER
        && queued.stream().filter(other -> other.client().equals(attempt.client())).count()
            < MAX_QUEUED_PER_CLIENT;
  }

  private <T> Future<T> pause(Throwable cause) {
    return env.timer(FAILURE_PAUSE).compose(_ -> Future.failedFuture(cause));
  }
}
