package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanContract.PartitionList;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.maintenance.scan.plan.RollingSchedule;
import io.kintsugi.maintenance.scan.task.DamageClassifier;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanStateMachine;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Starts automatic scans: periodically, after an origin has been replaced or its device starts to
/// fail, and when data approaches its maximum verification age.
final class AutoScanScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(AutoScanScheduler.class);

  private final RuntimeEnvironment env;
  private final ScanCoordinator coordinator;
  private final Map<String, String> incarnations = new HashMap<>();
  private final Set<String> failingDevices = new HashSet<>();
  private @Nullable Instant lastFullScanEnded;
  private @Nullable FailureCode lastFailure;
  private boolean starting;
  private boolean replacementScanDue;
  private boolean replacementScanUnfinished;
  private boolean verificationDue;
  private boolean deviceScanDue;
  private boolean rollingDeepScanDue;

  /// When the last pair of rolling scans began, or null if periodic scans are full scans.
  private @Nullable Instant rollingDayBegan;

  AutoScanScheduler(RuntimeEnvironment env, ScanCoordinator coordinator) {
    this.env = env;
    this.coordinator = coordinator;
  }

  /// Compares the origins with the last full scan to detect replacements made while the node was
  /// down.
  void restore(ScanHistory.LastFullScan last, List<OriginState> origins) {
    last.incarnations().forEach(incarnations::putIfAbsent);
    origins.forEach(this::detectReplacement);
    origins.forEach(this::detectFailingDevice);
    lastFullScanEnded = last.ended();
  }

  void detectFailingDevice(OriginState origin) {
    if (!origin.deviceFailing()) {
      failingDevices.remove(origin.id());
    } else if (DamageClassifier.hasValidMarker(origin) && failingDevices.add(origin.id())) {
      deviceScanDue = true;
    }
  }

  void onVerificationDue() {
    verificationDue = true;
  }

  void onFullScanEnded(Instant endedAt) {
    lastFullScanEnded = endedAt;
  }

  void onReplacementScanEnded(boolean completed) {
    replacementScanUnfinished = !completed;
  }

  void onPeriodicScanEnded(ScanSpec spec, Instant created) {
    rollingDeepScanDue = spec.isRolling() && spec.mode() == ScanMode.QUICK;
    if (rollingDeepScanDue) {
      rollingDayBegan = created;
    } else if (!spec.isRolling()) {
      rollingDayBegan = null;
    }
  }

  /// Returns whether the origin has a new incarnation, which means that it lost its data.
  boolean detectReplacement(OriginState origin) {
    var incarnation = origin.incarnation();
    if (incarnation == null) {
      if (origin.flags().contains(OriginState.DISABLED)) {
        // Another node may replace the disk before this one has seen its present incarnation.
        incarnations.putIfAbsent(origin.id(), "");
      }
      return false;
    }
    if (!DamageClassifier.hasValidMarker(origin)) {
      // Remember the catalog's incarnation so that a later replacement is detected.
      incarnations.putIfAbsent(origin.id(), incarnation);
      return false;
    }
    var before = incarnations.put(origin.id(), incarnation);
    boolean replaced = before != null && !before.equals(incarnation);
    if (replaced) {
      LOG.info("Origin replacement detected origin={} incarnation={}", origin.id(), incarnation);
      replacementScanDue = true;
    }
    return replaced;
  }

  /// Describes the paused scan that blocks an overdue periodic scan, or returns null.
  @Nullable String blockedReason(@Nullable Policies policies, Collection<ScanRun> runs) {
    var ended = lastFullScanEnded;
    if (policies == null || ended == null) {
      return null;
    }
    var interval = Duration.ofMillis(policies.scan().defaultScanIntervalMillis());
    return !Schedules.isDue(ended, interval, env.clock().instant())
        ? null
        : runs.stream()
            .filter(run ->
                AutoScanPolicy.blocksPeriodicScans(run.spec())
                    && run.state() instanceof ScanStateMachine.Paused)
            .findFirst()
            .map(run ->
                "%s is paused and blocks periodic scans; resume or cancel it. No full scan has completed since %s"
                    .formatted(run.scanId(), ended.truncatedTo(ChronoUnit.SECONDS)))
            .orElse(null);
  }

  void startIfDue(Policies policies, List<AutoScanPolicy.OpenScan> openScans) {
    var ended = lastFullScanEnded;
    if (ended == null || starting) {
      return;
    }
    if (replacementScanDue && AutoScanPolicy.isReplacementScanPending(openScans)) {
      replacementScanDue = false;
    }
    var due =
        replacementScanDue
            ? AutoScanPolicy.afterOriginReplaced()
            : periodicScanIfDue(policies.scan(), ended, openScans);
    if (due == null && deviceScanDue) {
      due =
          AutoScanPolicy.selectiveScanUnlessOpen(
              ScanSpec.Trigger.DEVICE_FAILING, Priority.HIGH, openScans);
    }
    if (due == null && verificationDue) {
      verificationDue = false;
      due =
          AutoScanPolicy.selectiveScanUnlessOpen(
              ScanSpec.Trigger.VERIFICATION_AGE, Priority.NORMAL, openScans);
    }
    if (due != null) {
      startScan(due, policies.scan());
    }
  }

  /// Rolling scans keep their time of day, and other scans do not postpone them.
  private AutoScanPolicy.@Nullable DueScan periodicScanIfDue(
      ScanPolicy policy, Instant fullScanEnded, List<AutoScanPolicy.OpenScan> openScans) {
    var dayBegan = policy.schedule() == ScanSchedule.AUTO ? rollingDayBegan : null;
    if (dayBegan != null && rollingDeepScanDue) {
      return openScans.stream().anyMatch(scan -> AutoScanPolicy.blocksPeriodicScans(scan.spec()))
          ? null
          : new AutoScanPolicy.DueScan(ScanSpec.rollingScan(ScanMode.DEEP), Priority.LOW);
    }
    return AutoScanPolicy.periodicScanIfDue(
        policy,
        dayBegan == null ? fullScanEnded : dayBegan,
        env.clock().instant(),
        openScans,
        env.random().nextDouble());
  }

  private Future<ScanRun> createScan(
      AutoScanPolicy.DueScan due, ScanPolicy policy, PartitionList units) {
    if (!due.spec().isFullScan()) {
      return coordinator.createScan(due.spec(), due.priority(), 0, 0);
    }
    boolean rolling =
        due.spec().cause() == ScanSpec.Trigger.INTERVAL
            && policy.schedule() == ScanSchedule.AUTO
            && RollingSchedule.isLarge(units.objects(), units.bytes());
    // Rolling scans would take days to find the rest of the lost shards.
    replacementScanDue |= rolling && replacementScanUnfinished;
    return rolling
        ? coordinator.createScan(ScanSpec.rollingScan(ScanMode.QUICK), due.priority(), 0, 0)
        : coordinator.createScan(due.spec(), due.priority(), units.objects(), units.logicalBytes());
  }

  private void startScan(AutoScanPolicy.DueScan due, ScanPolicy policy) {
    starting = true;
    var cause = due.spec().cause();
    env.bus()
        .request(CatalogScanContract.LIST_PARTITIONS, new ListPartitions())
        .compose(units -> createScan(due, policy, units))
        .onSuccess(_ -> {
          lastFailure = null;
          replacementScanDue &= cause != ScanSpec.Trigger.ORIGIN_REPLACED;
          deviceScanDue &= cause != ScanSpec.Trigger.DEVICE_FAILING;
        })
        .onFailure(failure -> logUnlessRepeated(cause, KintsugiException.from(failure)))
        .onComplete(_ -> starting = false);
  }

  /// A due scan is retried every second, also throughout an outage of the catalog.
  private void logUnlessRepeated(ScanSpec.Trigger cause, KintsugiException failure) {
    if (failure.code() != lastFailure) {
      LOG.atWarn()
          .addKeyValue("code", failure.code())
          .log("Failed to start automatic scan; retrying cause={} error={}", cause, failure.text());
    }
    lastFailure = failure.code();
  }
}
