package io.kintsugi.object.read;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.object.support.DeadlineRetry;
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
  private static final Duration GATHER = Duration.ofSeconds(1);
  private static final long REPORT_TOTAL_MILLIS = 30_000;

  private final RuntimeEnvironment env;
  private final String bucket;
  private final String key;
  private final Set<String> known = new HashSet<>();
  private List<Damage> fresh = new ArrayList<>();
  private RuntimeEnvironment.@Nullable Timer gathering;

  ReadDamageReporter(RuntimeEnvironment env, String bucket, String key) {
    this.env = env;
    this.bucket = bucket;
    this.key = key;
  }

  void met(String writeId, ShardLocation at, ShardStatus evidence, String detail) {
    if (!known.add(at.attemptId())) {
      return;
    }
    LOG.atWarn()
        .addKeyValue("bucket", bucket)
        .addKeyValue("object", key)
        .log(
            "Read found damaged shard write={} index={} origin={} status={} detail=\"{}\"",
            writeId,
            at.index(),
            at.originId(),
            evidence,
            detail);
    fresh.add(
        new Damage(writeId, at.index(), at.attemptId(), at.originId(), evidence, false, detail));
    if (gathering == null) {
      gathering = env.after(GATHER, this::report);
    }
  }

  void report() {
    if (gathering != null) {
      gathering.cancel();
      gathering = null;
    }
    if (fresh.isEmpty()) {
      return;
    }
    var damages = fresh;
    fresh = new ArrayList<>();
    int segments = (int) damages.stream().map(Damage::writeId).distinct().count();
    var request = new ReportDamage(damages, "read", null, null);
    DeadlineRetry.whileUnknown(
            env,
            REPORT_TOTAL_MILLIS,
            () -> env.bus().request(CatalogHealContract.REPORT_DAMAGE, request))
        .onSuccess(_ ->
            env.bus().publish(HealContract.DAMAGE_REPORTED, new DamageReported("read", segments)))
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
