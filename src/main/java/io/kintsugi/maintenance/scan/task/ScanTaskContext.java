package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordVerifyStats;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.IssueFound;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/// The parameters of a scan task and the reporting operations common to all task types.
///
/// @param taskId identifies the task when origins ask for bandwidth
/// @param watermark supplies the time up to which the task records coverage
/// @param issueSink receives issues while a long task is still running
/// @param objectSink receives the write id of the first segment of each checked object
/// @param origins filled by [#fetchOrigins]
public record ScanTaskContext(
    RuntimeEnvironment env,
    String scanId,
    ScanSpec spec,
    long taskId,
    CommitWatermarkCache watermark,
    Consumer<List<Issue>> issueSink,
    Consumer<List<String>> objectSink,
    Map<String, OriginState> origins) {
  private static final int DAMAGES_PER_REPORT = 500;

  public ScanTaskContext(
      RuntimeEnvironment env,
      String scanId,
      ScanSpec spec,
      long taskId,
      CommitWatermarkCache watermark,
      Consumer<List<Issue>> issueSink,
      Consumer<List<String>> objectSink) {
    this(env, scanId, spec, taskId, watermark, issueSink, objectSink, new HashMap<>());
  }

  VerifyDepth depth(String originId) {
    return spec.depthOn(origins.get(originId));
  }

  String coverageDepth(String originId) {
    return spec.coverageDepth(origins.get(originId));
  }

  Future<Map<String, OriginState>> fetchOrigins() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(Origins::byId)
        .map(current -> {
          origins.putAll(current);
          return current;
        });
  }

  /// Queues the damaged shards for healing.
  Future<Void> reportDamage(List<SegmentAssessment> assessments) {
    var pages = new ArrayList<List<Damage>>();
    var page = new ArrayList<Damage>();
    for (var segment : assessments) {
      page.addAll(segment.damages());
      if (page.size() >= DAMAGES_PER_REPORT) {
        pages.add(List.copyOf(page));
        page.clear();
      }
    }
    if (!page.isEmpty()) {
      pages.add(page);
    }
    return SequentialFutures.forEach(
        pages, damages -> reportDamage(new ReportDamage(damages, HealCause.SCAN, scanId, null)));
  }

  private Future<Void> reportDamage(ReportDamage damage) {
    return env.bus()
        .request(CatalogHealContract.REPORT_DAMAGE, damage)
        .map(response -> {
          env.bus()
              .publish(
                  HealContract.DAMAGE_REPORTED,
                  new DamageReported(HealCause.SCAN, response.reported()));
          return null;
        });
  }

  /// Reports the damage of the segments, publishes their issues and returns them.
  Future<List<Issue>> reportIssues(List<SegmentAssessment> assessments) {
    return reportDamage(assessments)
        .map(_ -> {
          var now = env.clock().instant();
          var issues =
              assessments.stream()
                  .flatMap(segment -> ScanIssueFactory.forSegment(segment, now).stream())
                  .toList();
          publish(issues);
          return issues;
        });
  }

  /// Stores per-origin corruption counts. Quick checks read no data and store none.
  Future<Void> recordVerifyStats(OriginCorruptionCounter corruptionCounter) {
    var stats =
        corruptionCounter.toList().stream()
            .filter(sample -> depth(sample.originId()) != VerifyDepth.QUICK)
            .toList();
    return stats.isEmpty()
        ? Future.succeededFuture()
        : env.bus()
            .request(CatalogGcContract.RECORD_VERIFY_STATS, new RecordVerifyStats(stats))
            .mapEmpty();
  }

  void publishDiscovered(List<SegmentRow> firstSegments) {
    objectSink.accept(firstSegments.stream().map(row -> row.segment().writeId()).toList());
  }

  void publish(List<Issue> issues) {
    issues.forEach(
        issue -> env.bus().publish(ScanContract.ISSUE_FOUND, new IssueFound(scanId, issue)));
  }

  static <T> Future<T> cancelledFuture() {
    return Future.failedFuture(KintsugiException.cancelled("Scan task was cancelled"));
  }
}
