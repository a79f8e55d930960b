package io.kintsugi.storage.object;

import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CopyRunning;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Knows which callers still wait for their copies, and tells them of those that take long. A copy
/// without a request id can be neither abandoned nor announced.
final class CopyTracker {
  private static final Duration ANNOUNCE_INTERVAL = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;

  /// The copies whose callers still wait for a response.
  private final Set<String> activeRequestIds = new HashSet<>();

  /// The active copies whose callers may already have been told the new version's id.
  private final Set<String> announcedRequestIds = new HashSet<>();

  CopyTracker(RuntimeEnvironment env) {
    this.env = env;
    env.bus()
        .subscribe(
            ObjectContract.COPY_ABANDONED,
            abandoned -> activeRequestIds.remove(abandoned.requestId()));
  }

  <A> Future<A> track(@Nullable String requestId, Future<A> response) {
    if (requestId != null) {
      activeRequestIds.add(requestId);
      response.onComplete(_ -> {
        activeRequestIds.remove(requestId);
        announcedRequestIds.remove(requestId);
      });
    }
    return response;
  }

  boolean isActive(@Nullable String requestId) {
    return requestId == null || activeRequestIds.contains(requestId);
  }

  boolean isAnnounced(@Nullable String requestId) {
    return announcedRequestIds.contains(requestId);
  }

  int activeCount() {
    return activeRequestIds.size();
  }

  /// Announces the copy periodically until `work` ends.
  ///
  /// @param describe maps the request id to the announcement, or to null while it is too early
  <A> Future<A> announceUntil(
      Future<A> work,
      @Nullable String requestId,
      Function<String, @Nullable CopyRunning> describe) {
    if (requestId == null) {
      return work;
    }
    var timer =
        env.every(
            ANNOUNCE_INTERVAL,
            () -> {
              var running = describe.apply(requestId);
              if (running != null) {
                announcedRequestIds.add(requestId);
                env.bus().publish(ObjectContract.COPY_RUNNING, running);
              }
            });
    return work.andThen(_ -> timer.cancel());
  }
}
