package io.kintsugi.storage.object.read;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reports the damaged shards that one read finds, so that they are healed. Each shard is reported
/// once, within a second, even if the read is still running.
final class ReadDamageReporter {
  private static final Logger LOG = LoggerFactory.getLogger(ReadDamageReporter.class);
  private static final Duration BATCH_DELAY = Duration.ofSeconds(1);
  private static final long REPORT_DEADLINE_MILLIS = 30_000;

  private final RuntimeEnvironment env;
  private final String bucket;
  private final String key;
  private final Set<String> seenAttemptIds = new HashSet<>();
  private List<Damage> unreported = new ArrayList<>();
  private RuntimeEnvironment.@Nullable Timer flushTimer;

  ReadDamageReporter(RuntimeEnvironment env, String bucket, String key) {
    this.env = env;
    this.bucket = bucket;
    this.key = key;
  }

  void recordDamage(String writeId, ShardLocation location, ShardStatus status, String detail) {
    if (!seenAttemptIds.add(location.attemptId())) {
      return;
    }
    LOG.atWarn()
        .addKeyValue("bucket", bucket)
        .addKeyValue("object", key)
        .log(
            "Read found damaged shard write={} index={} origin={} status={} detail=\"{}\"",
            writeId,
            location.index(),
            location.originId(),
            status,
            detail);
    unreported.add(
        new Damage(
            writeId,
            location.index(),
            location.attemptId(),
            location.originId(),
            status,
            false,
            detail));
    if (flushTimer == null) {
      flushTimer = env.after(BATCH_DELAY, this::flush);
    }
  }

  void flush() {
    if (flushTimer != null) {
      flushTimer.cancel();
      flushTimer = null;
    }
    if (unreported.isEmpty()) {
      return;
    }
    var damages = unreported;
    unreported = new ArrayList<>();
    int segments = (int) damages.stream().map(Damage::writeId).distinct().count();
    var request = new ReportDamage(damages, HealCause.READ, null, null);
    RetryPolicy.runWithDeadline(
            env,
            REPORT_DEADLINE_MILLIS,
            () -> true,
            () -> env.bus().request(CatalogHealContract.REPORT_DAMAGE, request))
        .onSuccess(_ ->
            env.bus()
                .publish(
                    HealContract.DAMAGE_REPORTED, new DamageReported(HealCause.READ, segments)))
        .onFailure(cause ->
            LOG.atWarn()
                .addKeyValue("bucket", bucket)
                .addKeyValue("object", key)
                .addKeyValue("code", KintsugiException.from(cause).code())
                .log(
                    "Failed to report damage; leaving it to the next scan error={}",
                    KintsugiException.from(cause).text()));
  }
}
