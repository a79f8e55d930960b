package io.kintsugi.node.member;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.IdleState;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.Topic;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Announces when the node has had nothing to do for a while, and when that ends.
///
/// A member of a cluster is never idle, because its polls are how it notices what the other nodes
/// do and that they have failed.
final class IdleDetector {
  private static final Logger LOG = LoggerFactory.getLogger(IdleDetector.class);

  /// Requests of clients, repairs and faults. The journal and the scans report their own activity.
  /// None of these may be published periodically.
  private static final List<Topic<?>> SIGNS_OF_ACTIVITY =
      List.of(
          MemberContract.ACTIVITY_REPORTED,
          MemberContract.DEPLOYMENT_CHANGED,
          MemberContract.SERVICE_PROBLEM_CHANGED,
          ObjectContract.LOAD_REPORTED,
          TreeWriteContract.ENTRY_CHANGED,
          CatalogJournalContract.FENCE_CHANGED,
          DatabaseContract.DAMAGED,
          OriginContract.ORIGIN_CHANGED,
          OriginFileReadContract.FILE_ORIGIN_CHANGED,
          HealContract.DAMAGE_REPORTED,
          HealContract.HEAL_ENDED);

  private final RuntimeEnvironment env;
  private final Executor untraced;
  private final Duration quietTime;
  private long lastActivityNanos;
  private boolean idle;

  /// @param untraced runs a task outside the current request, whose trace the polls that it wakes
  ///   would otherwise continue for good
  /// @param quietTime how long the node must have been without activity
  IdleDetector(RuntimeEnvironment env, Executor untraced, Duration quietTime) {
    this.untraced = untraced;
    this.env = env;
    this.quietTime = quietTime;
  }

  void start() {
    if (env.bus().isClustered()) {
      return;
    }
    SIGNS_OF_ACTIVITY.forEach(topic -> env.bus().subscribe(topic, _ -> onActivity(topic)));
    lastActivityNanos = env.nanos();
    check();
  }

  private void onActivity(Topic<?> topic) {
    lastActivityNanos = env.nanos();
    if (idle) {
      LOG.debug("Node is active cause={}", topic.address());
      idle = false;
      untraced.execute(() -> {
        announce();
        check();
      });
    }
  }

  private void check() {
    var remaining = quietTime.minusNanos(env.nanos() - lastActivityNanos);
    if (remaining.isPositive()) {
      env.after(remaining, this::check);
    } else {
      LOG.debug("Node is idle");
      idle = true;
      announce();
    }
  }

  private void announce() {
    env.bus().publish(MemberContract.IDLE_CHANGED, new IdleState(idle));
  }
}
