package io.kintsugi.heal.queue;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.HastenHeals;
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
  private static final Duration SETTLING = Duration.ofSeconds(2);

  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);
  private static final int ROWS = 1_000;
  private static final int ROUNDS_MAX = 10_000;

  private final RuntimeEnvironment env;
  private final Runnable done;
  private final Map<String, Boolean> usable = new HashMap<>();
  private boolean pending;
  private boolean closed;

  public HealRetryTrigger(RuntimeEnvironment env, Runnable done) {
    this.env = env;
    this.done = done;
  }

  public void begin() {
    soon();
  }

  public void meet(OriginState state) {
    boolean now = OriginRank.takesShards(state);
    var before = usable.put(state.id(), now);
    if (now && !Boolean.TRUE.equals(before)) {
      soon();
    }
    done.run();
  }

  public void close() {
    closed = true;
  }

  private void soon() {
    if (!pending && !closed) {
      pending = true;
      env.after(SETTLING, () -> hasten(1));
    }
  }

  private void hasten(int round) {
    if (closed) {
      return;
    }
    env.bus()
        .request(CatalogHealContract.HASTEN_HEALS, new HastenHeals(ROWS))
        .onSuccess(hastened -> {
          done.run();
          if (hastened.rows() == ROWS && round < ROUNDS_MAX) {
            hasten(round + 1);
          } else {
            pending = false;
          }
        })
        .onFailure(cause -> {
          LOG.info("Failed to reset heal backoff, retrying error={}", KintsugiException.from(cause).text());
          env.after(TRY_AGAIN, () -> hasten(round));
        });
  }
}
