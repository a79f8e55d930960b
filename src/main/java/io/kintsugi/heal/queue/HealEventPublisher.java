package io.kintsugi.heal.queue;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.HealEnded;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim.RepairOutcome;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Logs and publishes the outcome of a heal after the catalog has stored it.
public final class HealEventPublisher {
  private static final Logger LOG = LoggerFactory.getLogger(HealEventPublisher.class);

  private HealEventPublisher() {}

  static void log(HealTask task, RepairOutcome outcome) {
    LOG.atInfo()
        .addKeyValue("task", task.taskId())
        .addKeyValue("bucket", task.bucket())
        .addKeyValue("object", task.key())
        .log(
            "Heal ended writeId={} outcome={} shards={} reason={}",
            task.segment().writeId(),
            outcome.kind(),
            outcome.shardsRepaired(),
            outcome.reason());
  }

  /// Logs one line per batch. Each heal still publishes its own event.
  public static void logBatch(int healed) {
    if (healed > 0) {
      LOG.info("Heal batch ended outcome=healed segments={}", healed);
    }
  }

  public static void publish(RuntimeEnvironment env, HealTask task, RepairOutcome outcome) {
    env.bus()
        .publish(
            HealContract.HEAL_ENDED,
            new HealEnded(
                task.taskId(),
                task.bucket(),
                task.key(),
                task.segment().writeId(),
                outcome.kind(),
                outcome.result(),
                outcome.reason(),
                env.clock().instant()));
  }
}
