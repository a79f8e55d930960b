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

/// Starts automatic scans: periodically, and after an origin has been replaced.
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

  /// Compares the origins with the last full scan to detect replacements made while the node was
  /// down.
  void recall(ScanHistory.LastWhole last, List<OriginState> origins) {
    last.incarnations().forEach(incarnations::putIfAbsent);
    origins.forEach(this::meet);
    lastWholeEnded = last.ended();
  }

  void wholeEnded(Instant when) {
    lastWholeEnded = when;
  }

  /// Returns whether the origin has a new incarnation, which means that it lost its data.
  boolean meet(OriginState origin) {
    var incarnation = origin.incarnation();
    if (incarnation == null) {
      return false;
    }
    if (!DamageClassifier.isOurs(origin)) {
      // Remember the catalog's incarnation so that a later replacement is detected.
      incarnations.putIfAbsent(origin.id(), incarnation);
      return false;
    }
    var before = incarnations.put(origin.id(), incarnation);
    boolean replaced = before != null && !before.equals(incarnation);
    if (replaced) {
      LOG.info("Origin replacement detected origin={} incarnation={}", origin.id(), incarnation);
      replaceDue = true;
    }
    return replaced;
  }

  /// Describes the paused scan that blocks an overdue periodic scan, or returns null.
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
                "%s is paused and blocks periodic scans; resume or cancel it. No full scan has completed since %s"
                    .formatted(run.scanId(), ended.truncatedTo(ChronoUnit.SECONDS)))
            .orElse(null);
  }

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
                .log("Failed to start automatic scan cause={} error={}", cause, KintsugiException.from(failure).text()))
        .onComplete(_ -> starting = false);
  }
}
