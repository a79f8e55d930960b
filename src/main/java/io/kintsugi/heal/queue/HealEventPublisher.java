package io.kintsugi.heal.queue;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.HealEnded;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim.End;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Logs and publishes the outcome of a heal after the catalog has stored it.
public final class HealEventPublisher {
  private static final Logger LOG = LoggerFactory.getLogger(HealEventPublisher.class);

  private HealEventPublisher() {}

  static void log(HealTask task, End end) {
    LOG.atInfo()
        .addKeyValue("task", task.taskId())
        .addKeyValue("bucket", task.bucket())
        .addKeyValue("object", task.key())
        .log(
            "Heal ended writeId={} outcome={} shards={} reason={}",
            task.segment().writeId(),
            end.word(),
            end.shardsRepaired(),
            end.reason());
  }

  /// Logs one line per batch. Each heal still publishes its own event.
  public static void log(int mended) {
    if (mended > 0) {
      LOG.info("Heal batch ended outcome=healed segments={}", mended);
    }
  }

  public static void tell(RuntimeEnvironment env, HealTask task, End end) {
    env.bus()
        .publish(
            HealContract.HEAL_ENDED,
            new HealEnded(
                task.taskId(),
                task.bucket(),
                task.key(),
                task.segment().writeId(),
                end.word(),
                end.result(),
                end.reason(),
                env.clock().instant()));
  }
}
