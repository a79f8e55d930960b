package io.kintsugi.storage.tree.write;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;

/// Keeps one change of a tree from waiting for a stalled origin that it can do without.
///
/// An origin that keeps the change waiting is asked to check itself, which also warns later
/// changes. It is given up only if enough others remain, so a source that is merely slow fails no
/// write. A request that is given up may still take effect, like one that has timed out.
final class TreeStallGuard {
  static final Duration CHECK_INTERVAL = Duration.ofMillis(500);

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final List<String> originIds;
  private final int requiredOrigins;

  /// @param requiredOrigins how many origins the change needs
  TreeStallGuard(
      RuntimeEnvironment env, FileOriginStateCache origins, Tree tree, int requiredOrigins) {
    this.env = env;
    this.origins = origins;
    this.requiredOrigins = requiredOrigins;
    originIds = tree.sources().stream().map(Source::originId).distinct().toList();
  }

  static KintsugiException stalled() {
    return KintsugiException.of(FailureCode.TIMEOUT, "The origin has stalled");
  }

  <T> Future<T> await(String originId, Future<T> request) {
    return await(originId, request, _ -> true);
  }

  /// Returns the request's result, or fails with `TIMEOUT` once [#shouldGiveUp] holds.
  <T> Future<T> await(String originId, Future<T> request, Predicate<String> isCandidate) {
    if (originIds.size() <= requiredOrigins) {
      return request;
    }
    Promise<T> result = Promise.promise();
    var timer =
        env.every(
            CHECK_INTERVAL,
            () -> {
              reportLag(originId);
              if (shouldGiveUp(originId, isCandidate)) {
                result.tryFail(stalled());
              }
            });
    request.onSuccess(result::tryComplete).onFailure(result::tryFail);
    return result.future().andThen(_ -> timer.cancel());
  }

  /// Waits for a request whose outcome must be known, and only reports the origin if it lags.
  <T> Future<T> observe(String originId, Future<T> request) {
    return await(originId, request, _ -> false);
  }

  /// The verdict arrives as a change of the origin's state.
  void reportLag(String originId) {
    if (originIds.size() > requiredOrigins && !origins.isStalled(originId)) {
      env.bus().request(OriginContract.CHECK_STALL.at(originId), new CheckOrigin(originId));
    }
  }

  boolean shouldGiveUp(String originId) {
    return shouldGiveUp(originId, _ -> true);
  }

  /// Returns whether the origin has stalled, and enough of the candidates are writable and have
  /// not.
  boolean shouldGiveUp(String originId, Predicate<String> isCandidate) {
    return origins.isStalled(originId)
        && originIds.stream()
                .filter(isCandidate)
                .filter(id -> WriteTargets.isResponsive(origins.state(id), null, 0))
                .count()
            >= requiredOrigins;
  }
}
