package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordVerifyStats;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordPacksVerified;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListDataNames;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.IssueFound;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.scan.ScanSelection;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The parameters of a scan task and the reporting operations common to all task types.
///
/// @param taskId identifies the task when origins ask for bandwidth
/// @param watermark supplies the time up to which the task records coverage
/// @param issueSink receives issues while a long task is still running
/// @param objectSink receives the write id of the first segment of each checked object
/// @param origins filled by [#fetchOrigins]
/// @param cancellation completed by [#cancel]
public record ScanTaskContext(
    RuntimeEnvironment env,
    String scanId,
    ScanSpec spec,
    long taskId,
    CommitWatermarkCache watermark,
    Consumer<List<Issue>> issueSink,
    Consumer<List<String>> objectSink,
    Map<String, OriginState> origins,
    Promise<Void> cancellation) {
  private static final int DAMAGES_PER_REPORT = 500;
  private static final int ROWS_PER_PAGE = 1000;

  /// Stops the task as soon as possible and discards its partial result.
  public void cancel() {
    cancellation.tryComplete();
  }

  boolean isCancelled() {
    return cancellation.future().isComplete();
  }

  <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> method, Q request) {
    return env.bus().request(method, request);
  }

  /// Returns null unless the origin's marker is valid.
  @Nullable String usableIncarnation(String originId) {
    var origin = origins.get(originId);
    return origin != null && DamageClassifier.hasValidMarker(origin) ? origin.incarnation() : null;
  }

  VerifyDepth depth(String originId) {
    return spec.depthOn(origins.get(originId));
  }

  String coverageDepth(String originId) {
    return spec.coverageDepth(origins.get(originId));
  }

  /// Reads the watermark and then the origins, and returns the watermark.
  Future<Instant> prepare() {
    return watermark.get().compose(timestamp -> fetchOrigins().map(timestamp));
  }

  Future<Origins> fetchOrigins() {
    return request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(current -> {
          origins.putAll(current.byId());
          return current;
        });
  }

  Future<List<SegmentRow>> listRows(String partition) {
    return PagingLoop.collect(
        after ->
            isCancelled()
                ? cancelledFuture()
                : request(
                    CatalogScanContract.LIST_SHARDS,
                    new ListShards(partition, after, ROWS_PER_PAGE)),
        ShardRows::nextAfter,
        ShardRows::segments);
  }

  Future<Void> recordPackCoverage(String originId, List<String> packs, Instant until) {
    var verified = new RecordPacksVerified(originId, packs, coverageDepth(originId), until);
    return request(CatalogPackContract.RECORD_PACKS_VERIFIED, verified).mapEmpty();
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
    return request(CatalogHealContract.REPORT_DAMAGE, damage)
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
        .compose(_ -> listIssues(assessments))
        .map(issues -> {
          publish(issues);
          return issues;
        });
  }

  /// Returns the issues of the segments, for each object in the scan's scope that uses them.
  Future<List<Issue>> listIssues(List<SegmentAssessment> assessments) {
    var issues = new ArrayList<Issue>();
    return SequentialFutures.forEach(
            assessments, segment -> listIssues(segment).map(issues::addAll))
        .map(_ -> issues);
  }

  Future<List<Issue>> listIssues(SegmentAssessment assessment) {
    var row = assessment.row();
    var issues = ScanIssueFactory.forSegment(assessment, env.clock().instant());
    if (issues.isEmpty() || row.names() == null) {
      return Future.succeededFuture(issues);
    }
    var targets =
        Objects.requireNonNullElse(spec.selection(), ScanSelection.NONE).targets().stream()
            .filter(target -> target.bucket().equals(row.bucket()))
            .toList();
    return request(
            CatalogScanSelectionContract.LIST_DATA_NAMES,
            new ListDataNames(row.segment().writeId(), targets))
        .map(names -> ScanIssueFactory.forNames(issues, names, row.countNames()));
  }

  /// Stores per-origin corruption counts. Quick checks read no data and store none.
  Future<Void> recordVerifyStats(OriginCorruptionCounter corruptionCounter) {
    var stats =
        corruptionCounter.toList().stream()
            .filter(sample -> depth(sample.originId()) != VerifyDepth.QUICK)
            .toList();
    return stats.isEmpty()
        ? Future.succeededFuture()
        : request(CatalogGcContract.RECORD_VERIFY_STATS, new RecordVerifyStats(stats)).mapEmpty();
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
