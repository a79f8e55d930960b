package io.kintsugi.scan.task;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.DamageReported;
import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.ScanContract.IssueFound;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.NoteVerdicts;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.DamageClassifier.Judged;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/// The parameters of a scan task and the reporting operations common to all task types.
///
/// @param shareBytesPerSecond the task's read limit, or 0 for none
/// @param watermark supplies the time up to which the task records coverage
/// @param issueSink receives issues while a long task is still running
public record ScanTaskContext(
    RuntimeEnvironment env,
    String scanId,
    ScanSpec plan,
    long shareBytesPerSecond,
    CommitWatermarkCache horizon,
    Consumer<List<Issue>> found) {
  private static final int DAMAGES_PER_REPORT = 500;

  Depth depth() {
    return plan.depth();
  }

  Future<Map<String, OriginState>> origins() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(found -> {
          var origins = new HashMap<String, OriginState>();
          found.origins().forEach(origin -> origins.put(origin.id(), origin));
          return origins;
        });
  }

  /// Queues the damaged shards for healing.
  Future<Void> report(List<Judged> judged) {
    var pages = new ArrayList<List<Damage>>();
    var page = new ArrayList<Damage>();
    for (var segment : judged) {
      page.addAll(segment.damages());
      if (page.size() >= DAMAGES_PER_REPORT) {
        pages.add(List.copyOf(page));
        page.clear();
      }
    }
    if (!page.isEmpty()) {
      pages.add(page);
    }
    Future<Void> reported = Future.succeededFuture();
    for (var damages : pages) {
      reported = reported.compose(_ -> report(new ReportDamage(damages, "scan", scanId, null)));
    }
    return reported;
  }

  private Future<Void> report(ReportDamage damage) {
    return env.bus()
        .request(CatalogHealContract.REPORT_DAMAGE, damage)
        .map(response -> {
          env.bus()
              .publish(
                  HealContract.DAMAGE_REPORTED, new DamageReported("scan", response.reported()));
          return null;
        });
  }

  /// Stores per-origin corruption counts. Quick scans read no data and store none.
  Future<Void> note(OriginCorruptionCounter verdicts) {
    var list = verdicts.list();
    return depth() == Depth.QUICK || list.isEmpty()
        ? Future.succeededFuture()
        : env.bus().request(CatalogGcContract.NOTE_VERDICTS, new NoteVerdicts(list)).mapEmpty();
  }

  void publish(List<Issue> issues) {
    issues.forEach(
        issue -> env.bus().publish(ScanContract.ISSUE_FOUND, new IssueFound(scanId, issue)));
  }

  static <T> Future<T> calledOff() {
    return Future.failedFuture(
        KintsugiException.of(FailureCode.CANCELLED, "Scan task was cancelled"));
  }
}
