package io.kintsugi.scan;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.DamageReported;
import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.ScanContract.StartScan;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.FilesChanged;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StoragePaths.ShardName;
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
  private static final int WAITING_MAX = 10_000;

  private static final int REPORTED_AT_ONCE = 200;
  private static final long BYTES_PER_SECOND = 50_000_000;

  private static final Duration SCAN_SELDOM = Duration.ofMinutes(10);

  private record Touched(String originId, String incarnation, ShardName name) {}

  private final RuntimeEnvironment env;
  private final Deque<Touched> waiting = new ArrayDeque<>();
  private List<Damage> damages = new ArrayList<>();
  private boolean looking;
  private @Nullable Long lastScanNanos;

  ExternalChangeVerifier(RuntimeEnvironment env) {
    this.env = env;
  }

  void open() {
    env.bus().subscribe(OriginContract.FILES_CHANGED, this::hear);
  }

  private void hear(FilesChanged news) {
    boolean whole = news.unsure().isEmpty();
    for (var names : List.of(news.vanished(), news.changed())) {
      for (var path : names) {
        var name = StoragePaths.parse(path);
        if (name.isPresent() && waiting.size() < WAITING_MAX) {
          waiting.add(new Touched(news.originId(), news.incarnation(), name.get()));
        } else if (name.isPresent()) {
          whole = false;
        }
      }
    }
    if (!whole) {
      scan(news.originId());
    }
    if (!looking) {
      next();
    }
  }

  private void next() {
    var touched = waiting.poll();
    looking = touched != null;
    if (touched == null || damages.size() >= REPORTED_AT_ONCE) {
      report();
    }
    if (touched != null) {
      look(touched)
          .onSuccess(finding -> note(touched, finding))
          .onFailure(cause ->
              LOG.debug(
                  "Failed to verify changed shard shard={} error={}",
                  touched.name(),
                  KintsugiException.from(cause).text()))
          .onComplete(_ -> next());
    }
  }

  private Future<ShardFinding> look(Touched touched) {
    return env.bus()
        .request(
            OriginContract.VERIFY_SHARD.at(touched.originId()),
            new VerifyShard(
                touched.name().path(), touched.incarnation(), Depth.DEEP, null, BYTES_PER_SECOND));
  }

  private void note(Touched touched, ShardFinding finding) {
    if (!finding.evidence().isDamage()) {
      return;
    }
    var name = touched.name();
    var detail = finding.detail();
    damages.add(
        new Damage(
            name.writeId().toString(),
            name.index(),
            name.attemptId().toString(),
            touched.originId(),
            finding.evidence(),
            finding.manifestOnly(),
            detail == null ? "modified externally" : detail));
  }

  private void report() {
    if (damages.isEmpty()) {
      return;
    }
    var met = damages;
    damages = new ArrayList<>();
    env.bus()
        .request(CatalogHealContract.REPORT_DAMAGE, new ReportDamage(met, "read", null, null))
        .onSuccess(told -> {
          if (told.reported() > 0) {
            LOG.info("Reported externally changed shards changed={} damaged={}", met.size(), told.reported());
            env.bus()
                .publish(HealContract.DAMAGE_REPORTED, new DamageReported("read", told.reported()));
          }
        })
        .onFailure(cause ->
            LOG.warn(
                "Failed to report damage, leaving it to the next scan error={}",
                KintsugiException.from(cause).text()));
  }

  private void scan(String originId) {
    long now = env.nanos();
    if (lastScanNanos != null && now - lastScanNanos < SCAN_SELDOM.toNanos()) {
      return;
    }
    lastScanNanos = now;
    LOG.info("Change events were lost, starting a full scan origin={}", originId);
    env.bus()
        .request(
            ScanContract.START_SCAN,
            new StartScan("Full", "Quick", List.of(), true, null, Priority.HIGH))
        .onFailure(
            cause -> LOG.warn("Failed to start scan error={}", KintsugiException.from(cause).text()));
  }
}
