package io.kintsugi.maintenance.heal.queue;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ResetHealBackoff;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Resets the backoff of waiting heal tasks when the node starts or an origin becomes writable
/// again.
public final class HealRetryTrigger {
  private static final Logger LOG = LoggerFactory.getLogger(HealRetryTrigger.class);

  /// Coalesces origins that return together and limits the resets caused by a flapping origin.
  private static final Duration DEBOUNCE_DELAY = Duration.ofSeconds(2);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);
  private static final int TASKS_PER_ROUND = 1_000;
  private static final int MAX_ROUNDS = 10_000;

  private final RuntimeEnvironment env;
  private final Runnable onTasksDue;
  private final Map<String, Boolean> usable = new HashMap<>();
  private boolean pending;
  private boolean closed;

  public HealRetryTrigger(RuntimeEnvironment env, Runnable onTasksDue) {
    this.env = env;
    this.onTasksDue = onTasksDue;
  }

  public void start() {
    scheduleReset();
  }

  public void onOriginChanged(OriginState state) {
    boolean isUsable = OriginRank.acceptsShards(state);
    var wasUsable = usable.put(state.id(), isUsable);
    if (isUsable && !Boolean.TRUE.equals(wasUsable)) {
      scheduleReset();
    }
    onTasksDue.run();
  }

  public void close() {
    closed = true;
  }

  private void scheduleReset() {
    if (!pending && !closed) {
      pending = true;
      env.after(DEBOUNCE_DELAY, () -> resetBackoff(1));
    }
  }

  private void resetBackoff(int round) {
    if (closed) {
      return;
    }
    env.bus()
        .request(CatalogHealContract.RESET_HEAL_BACKOFF, new ResetHealBackoff(TASKS_PER_ROUND))
        .onSuccess(response -> {
          onTasksDue.run();
          if (response.tasks() == TASKS_PER_ROUND && round < MAX_ROUNDS) {
            resetBackoff(round + 1);
          } else {
            pending = false;
          }
        })
        .onFailure(cause -> {
          LOG.debug(
              "Failed to reset heal backoff, retrying error={}",
              KintsugiException.from(cause).text());
          env.after(RETRY_DELAY, () -> resetBackoff(round));
        });
  }
}
