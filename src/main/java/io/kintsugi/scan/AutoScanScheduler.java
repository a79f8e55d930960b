package io.kintsugi.scan;

import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListExtents;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.DamageClassifier;
import io.kintsugi.scan.task.ScanSpec;
import io.kintsugi.scan.task.ScanStateMachine;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Begins the scans that nobody asks for: by the clock, and when an origin was replaced.
final class AutoScanScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(AutoScanScheduler.class);

  private final RuntimeEnvironment env;
  private final ScanCoordinator scanner;
  private final Map<String, String> incarnations = new HashMap<>();
  private @Nullable Instant lastWholeEnded;
  private boolean starting;
  private boolean replaceDue;

  AutoScanScheduler(RuntimeEnvironment env, ScanCoordinator scanner) {
    this.env = env;
    this.scanner = scanner;
  }

  /// What is known of the past: what changed while nobody looked shows against the last scan of
  /// everything.
  void recall(ScanHistory.LastWhole last, List<OriginState> origins) {
    last.incarnations().forEach(incarnations::putIfAbsent);
    origins.forEach(this::meet);
    lastWholeEnded = last.ended();
  }

  void wholeEnded(Instant when) {
    lastWholeEnded = when;
  }

  /// An origin under a new incarnation has lost what lay on it. True if that is so.
  boolean meet(OriginState origin) {
    var incarnation = origin.incarnation();
    if (incarnation == null) {
      return false;
    }
    if (!DamageClassifier.isOurs(origin)) {
      // What the catalog knows of it will tell, should it be replaced.
      incarnations.putIfAbsent(origin.id(), incarnation);
      return false;
    }
    var before = incarnations.put(origin.id(), incarnation);
    boolean replaced = before != null && !before.equals(incarnation);
    if (replaced) {
      LOG.info("origin={} replaced incarnation={}", origin.id(), incarnation);
      replaceDue = true;
    }
    return replaced;
  }

  /// What keeps everything from being looked at though its time has come; null if nothing does.
  @Nullable String heldUp(@Nullable Policies known, Collection<ScanRun> runs) {
    var ended = lastWholeEnded;
    if (known == null || ended == null) {
      return null;
    }
    var due = ended.plusMillis(known.scan().defaultScanIntervalMillis());
    return env.clock().instant().isBefore(due)
        ? null
        : runs.stream()
            .filter(run -> run.plan().isWhole() && run.tour() instanceof ScanStateMachine.Paused)
            .findFirst()
            .map(run ->
                "%s is paused, and no other begins: not everything was looked at since %s"
                    .formatted(run.scanId(), ended.truncatedTo(ChronoUnit.SECONDS)))
            .orElse(null);
  }

  /// Begins a scan if its time has come.
  void consider(Policies known, List<AutoScanPolicy.Open> open) {
    var ended = lastWholeEnded;
    if (ended == null || starting) {
      return;
    }
    if (replaceDue && AutoScanPolicy.isReplaceComing(open)) {
      replaceDue = false;
    }
    var now = env.clock().instant();
    double random = env.random().nextDouble();
    var due =
        replaceDue
            ? AutoScanPolicy.afterReplace()
            : AutoScanPolicy.byInterval(known.scan(), ended, now, open, random);
    if (due != null) {
      begin(due);
    }
  }

  private void begin(AutoScanPolicy.Due due) {
    starting = true;
    var cause = due.plan().cause();
    env.bus()
        .request(CatalogScanContract.LIST_EXTENTS, new ListExtents())
        .compose(extents -> scanner.begin(due.plan(), due.priority(), extents.objects()))
        .onSuccess(_ -> replaceDue = replaceDue && !cause.equals(ScanSpec.REPLACE))
        .onFailure(failure ->
            LOG.atWarn()
                .addKeyValue("code", KintsugiException.from(failure).code())
                .log("scan not begun cause={}: {}", cause, KintsugiException.from(failure).text()))
        .onComplete(_ -> starting = false);
  }
}
