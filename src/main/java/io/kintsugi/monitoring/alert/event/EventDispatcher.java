package io.kintsugi.monitoring.alert.event;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.CollectEvents;
import io.kintsugi.contract.notification.CatalogNotificationContract.CollectedEvents;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.monitoring.alert.delivery.NotificationSender;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Has the catalog collect bucket events after each change, and starts a [TargetWorker] for every
/// target with a backlog. Runs on the holder of the `alert` lease.
///
/// A single node works only when a hint arrives, and ignores the hints while no bucket has rules. A
/// cluster also polls, because a node can die between a commit and its hint.
public final class EventDispatcher {
  private static final Logger LOG = LoggerFactory.getLogger(EventDispatcher.class);
  private static final Duration CLUSTER_POLL = Duration.ofSeconds(2);
  private static final Duration CLUSTER_POLL_WITHOUT_RULES = Duration.ofSeconds(30);

  private final LeaseTerm term;
  private final TargetEditor editor;
  private final NotificationSender sender;
  private final Map<String, TargetWorker> workers = new HashMap<>();
  private RuntimeEnvironment.Timer nextPass = () -> false;
  private boolean hasRules = true;
  private boolean collecting;
  private boolean collectAgain;
  private int failures;

  public EventDispatcher(LeaseTerm term, KeyRing keys, NotificationSender sender) {
    this.term = term;
    this.sender = sender;
    editor = new TargetEditor(keys);
  }

  public void start() {
    term.bus()
        .subscribe(
            CatalogNotificationContract.EVENTS_AVAILABLE,
            _ -> {
              if (hasRules) {
                collect();
              }
            });
    term.bus()
        .subscribe(
            CatalogNotificationContract.NOTIFICATIONS_CHANGED,
            _ -> {
              List.copyOf(workers.values()).forEach(TargetWorker::retryNow);
              collect();
            });
    term.onEnd(() -> workers.values().forEach(TargetWorker::closeClient));
    collect();
  }

  private void collect() {
    if (collecting) {
      collectAgain = true;
      return;
    }
    collecting = true;
    collectAgain = false;
    nextPass.cancel();
    term.bus()
        .request(CatalogNotificationContract.COLLECT_EVENTS, new CollectEvents())
        .onComplete(this::onCollected, this::onFailed);
  }

  private void onCollected(CollectedEvents collected) {
    collecting = false;
    failures = 0;
    hasRules = collected.hasRules();
    for (var target : collected.dueTargets()) {
      workers
          .computeIfAbsent(
              target,
              _ -> new TargetWorker(term, target, editor, sender, () -> workers.remove(target)))
          .wake();
    }
    if (collectAgain) {
      collect();
    } else if (term.bus().isClustered()) {
      nextPass = term.after(hasRules ? CLUSTER_POLL : CLUSTER_POLL_WITHOUT_RULES, this::collect);
    }
  }

  /// An unavailable catalog has alerts and log lines of its own.
  private void onFailed(Throwable cause) {
    collecting = false;
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.UNAVAILABLE)) {
      LOG.warn("Failed to collect bucket events error={}", failure.text());
    }
    nextPass =
        term.after(
            collectAgain ? Duration.ZERO : TargetWorker.retryDelay(failures++), this::collect);
  }
}
