package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.FilesChanged;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Verifies shards that a file watcher saw change or disappear, one at a time, and reports damage.
///
/// The catalog ignores reports about unreferenced files, so legitimate deletions need no filtering.
/// If change events were lost, a quick full scan runs instead.
final class ExternalChangeVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(ExternalChangeVerifier.class);

  /// Overflow triggers a full scan.
  private static final int MAX_PENDING = 10_000;

  private static final int REPORT_BATCH_SIZE = 200;

  private static final Duration MIN_SCAN_INTERVAL = Duration.ofMinutes(10);

  private record ChangedShard(String originId, String incarnation, ShardName name) {}

  private final RuntimeEnvironment env;
  private final Deque<ChangedShard> pending = new ArrayDeque<>();
  private List<Damage> damages = new ArrayList<>();
  private boolean verifying;
  private @Nullable Long lastScanNanos;

  ExternalChangeVerifier(RuntimeEnvironment env) {
    this.env = env;
  }

  void start() {
    env.bus().subscribe(OriginContract.FILES_CHANGED, this::onFilesChanged);
  }

  private void onFilesChanged(FilesChanged event) {
    boolean complete = event.overflowed().isEmpty();
    for (var names : List.of(event.deleted(), event.changed())) {
      for (var path : names) {
        var name = StoragePaths.parse(path);
        if (name.isPresent() && pending.size() < MAX_PENDING) {
          pending.add(new ChangedShard(event.originId(), event.incarnation(), name.get()));
        } else if (name.isPresent()) {
          complete = false;
        }
      }
    }
    if (!complete) {
      startFullScan(event.originId());
    }
    if (!verifying) {
      verifyNext();
    }
  }

  private void verifyNext() {
    var shard = pending.poll();
    verifying = shard != null;
    if (shard == null || damages.size() >= REPORT_BATCH_SIZE) {
      reportDamage();
    }
    if (shard != null) {
      verify(shard)
          .onSuccess(finding -> recordFinding(shard, finding))
          .onFailure(cause ->
              LOG.debug(
                  "Failed to verify changed shard shard={} error={}",
                  shard.name(),
                  KintsugiException.from(cause).text()))
          .onComplete(_ -> verifyNext());
    }
  }

  private Future<ShardFinding> verify(ChangedShard shard) {
    return env.bus()
        .request(
            OriginContract.VERIFY_SHARD.at(shard.originId()),
            new VerifyShard(
                shard.name().path(),
                shard.incarnation(),
                VerifyDepth.DEEP,
                null,
                true,
                null,
                IoClass.SCAN));
  }

  private void recordFinding(ChangedShard shard, ShardFinding finding) {
    if (!finding.status().isDamage()) {
      return;
    }
    var name = shard.name();
    var detail = finding.detail();
    damages.add(
        new Damage(
            name.writeId().toString(),
            name.index(),
            name.attemptId().toString(),
            shard.originId(),
            finding.status(),
            finding.manifestOnly(),
            detail == null ? "modified externally" : detail));
  }

  private void reportDamage() {
    if (damages.isEmpty()) {
      return;
    }
    var batch = damages;
    damages = new ArrayList<>();
    env.bus()
        .request(
            CatalogHealContract.REPORT_DAMAGE, new ReportDamage(batch, HealCause.READ, null, null))
        .onSuccess(response -> {
          if (response.reported() > 0) {
            LOG.info(
                "Reported externally changed shards changed={} damaged={}",
                batch.size(),
                response.reported());
            env.bus()
                .publish(
                    HealContract.DAMAGE_REPORTED,
                    new DamageReported(HealCause.READ, response.reported()));
          }
        })
        .onFailure(cause ->
            LOG.warn(
                "Failed to report damage, leaving it to the next scan error={}",
                KintsugiException.from(cause).text()));
  }

  private void startFullScan(String originId) {
    long now = env.nanos();
    if (lastScanNanos != null && now - lastScanNanos < MIN_SCAN_INTERVAL.toNanos()) {
      return;
    }
    lastScanNanos = now;
    LOG.info("Change events were lost, starting a full scan origin={}", originId);
    env.bus()
        .request(
            ScanContract.START_SCAN,
            new StartScan(ScanStrategy.FULL, ScanMode.QUICK, List.of(), true, null, Priority.HIGH))
        .onFailure(cause ->
            LOG.warn("Failed to start scan error={}", KintsugiException.from(cause).text()));
  }
}
