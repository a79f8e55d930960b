package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRows;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Verifies the live records of one pack in offset order, holding one catalog page in memory at a
/// time, and records the coverage in the catalog.
final class PackScanTask implements ScanTask {
  private static final int ROWS_PER_PAGE = 1024;

  private final ScanTaskContext context;
  private final ScanUnit.Pack unit;
  private final @Nullable Long objectsLeft;
  private final PackVerifyClient verifyClient;
  private final SegmentChecker segmentChecker;
  private ScanCounters counters = ScanCounters.NONE;
  private boolean allInScope = true;
  private long lastOffset = -1;

  PackScanTask(ScanTaskContext context, ScanUnit.Pack unit, @Nullable Long objectsLeft) {
    this.context = context;
    this.unit = unit;
    this.objectsLeft = objectsLeft;
    verifyClient = new PackVerifyClient(context);
    segmentChecker = new SegmentChecker(context, verifyClient);
  }

  @Override
  public Future<Outcome> run() {
    return context
        .prepare()
        .compose(
            watermark -> scanRecords().compose(outcome -> recordCoverage(watermark).map(outcome)));
  }

  private Future<Void> recordCoverage(Instant watermark) {
    return isCovered()
        ? context.recordPackCoverage(unit.originId(), List.of(unit.pack()), watermark)
        : Future.succeededFuture();
  }

  /// Returns whether every live record was checked conclusively.
  boolean isCovered() {
    return allInScope && counters.unreachable() == 0;
  }

  /// Needs a prepared context, and leaves the coverage to the caller.
  Future<Outcome> scanRecords() {
    return scanNextPage().map(_ -> new Outcome(withReadBytes(), List.of()));
  }

  private ScanCounters withReadBytes() {
    return counters.plus(new ScanCounters(0, 0, verifyClient.readBytes(), 0, 0, List.of()));
  }

  private Future<Void> scanNextPage() {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    if (objectsLeft != null && counters.objects() >= objectsLeft) {
      allInScope = false;
      return Future.succeededFuture();
    }
    var request =
        new ListRecords(
            unit.originId(), unit.pack(), lastOffset, ROWS_PER_PAGE, context.spec().scope());
    return context
        .request(CatalogPackContract.LIST_RECORDS, request)
        .compose(page ->
            verifyPage(page)
                .compose(_ -> {
                  var next = page.nextAfter();
                  if (next == null) {
                    return Future.succeededFuture();
                  }
                  lastOffset = next;
                  return scanNextPage();
                }));
  }

  private Future<Void> verifyPage(RecordRows page) {
    allInScope &= page.allInScope();
    var rows = applyObjectLimit(page.records());
    var findings = new HashMap<String, ShardFinding>();
    var refs = new ArrayList<PackVerifyClient.RecordRef>();
    for (var row : rows) {
      var finding = inferFromMetadata(row);
      if (finding != null) {
        findings.put(finding.name(), finding);
      } else {
        refs.add(toRecordRef(row));
      }
    }
    return verifyClient
        .verify(refs)
        .compose(found -> {
          findings.putAll(found);
          return context
              .recordVerifyStats(countCorruption(rows, findings))
              .compose(_ -> reportDamagedSegments(rows, findings));
        })
        .map(_ -> {
          count(rows, findings);
          return null;
        });
  }

  private List<RecordRow> applyObjectLimit(List<RecordRow> rows) {
    if (objectsLeft == null) {
      return rows;
    }
    long remaining = objectsLeft - counters.objects();
    var batch = new ArrayList<RecordRow>();
    for (var row : rows) {
      if (row.firstOfObject() && remaining-- <= 0) {
        allInScope = false;
        break;
      }
      batch.add(row);
    }
    return batch;
  }

  private PackVerifyClient.RecordRef toRecordRef(RecordRow row) {
    return new PackVerifyClient.RecordRef(
        unit.originId(),
        row.incarnation(),
        unit.pack(),
        new ExpectedRecord(shardName(row), row.offset(), row.sizeBytes(), row.footerSha256()));
  }

  private static String shardName(RecordRow row) {
    return StoragePaths.shardPath(row.writeId(), row.shardIndex(), row.attemptId());
  }

  /// Derives a finding without I/O, or returns null if the record must be verified.
  private @Nullable ShardFinding inferFromMetadata(RecordRow row) {
    var incarnation = context.usableIncarnation(unit.originId());
    if (incarnation == null) {
      return finding(row, ShardStatus.UNREACHABLE, "origin is unavailable");
    }
    return row.incarnation().equals(incarnation)
        ? null
        : finding(row, ShardStatus.MISSING, "origin was replaced");
  }

  private static ShardFinding finding(RecordRow row, ShardStatus status, String detail) {
    return ShardFinding.unread(shardName(row), status, detail);
  }

  private Future<Void> reportDamagedSegments(
      List<RecordRow> rows, Map<String, ShardFinding> findings) {
    var suspects = new LinkedHashSet<String>();
    for (var row : rows) {
      var finding = findings.get(shardName(row));
      if (finding != null && finding.status().isDamage()) {
        suspects.add(row.writeId());
      }
    }
    if (suspects.isEmpty()) {
      return Future.succeededFuture();
    }
    return segmentChecker
        .assess(List.copyOf(suspects), findings)
        .compose(assessments -> context.reportDamage(assessments).map(assessments))
        .compose(assessments ->
            SequentialFutures.forEach(
                assessments,
                segment ->
                    context.listIssues(segment).map(issues -> recordIssues(segment, issues))));
  }

  /// Every pack with a damaged copy records the issue, because the other packs may have been
  /// scanned before the damage occurred. The catalog deduplicates. Only the pack of the first
  /// damaged copy counts and publishes it.
  private List<Issue> recordIssues(SegmentAssessment assessment, List<Issue> issues) {
    context.issueSink().accept(issues);
    if (unit.equals(SegmentChecker.firstDamagedPack(assessment))) {
      context.publish(issues);
      counters = counters.plus(new ScanCounters(0, 0, 0, issues.size(), 0, List.of()));
    }
    return issues;
  }

  /// Origins report only unhealthy records.
  private OriginCorruptionCounter countCorruption(
      List<RecordRow> rows, Map<String, ShardFinding> findings) {
    var corruptionCounter = new OriginCorruptionCounter();
    for (var row : rows) {
      var finding = findings.get(shardName(row));
      corruptionCounter.add(
          unit.originId(), finding == null ? ShardStatus.HEALTHY : finding.status());
    }
    return corruptionCounter;
  }

  private void count(List<RecordRow> rows, Map<String, ShardFinding> findings) {
    var firstSegments =
        rows.stream().filter(RecordRow::firstOfObject).map(RecordRow::writeId).toList();
    context.objectSink().accept(firstSegments);
    long objects = firstSegments.size();
    long bytes = rows.stream().mapToLong(RecordRow::segmentBytes).sum();
    long unreachable =
        rows.stream()
            .map(row -> findings.get(shardName(row)))
            .filter(finding ->
                finding != null
                    && finding.status() != ShardStatus.HEALTHY
                    && !finding.status().isDamage())
            .count();
    var unreachableOrigins = unreachable == 0 ? List.<String>of() : List.of(unit.originId());
    counters =
        counters.plus(new ScanCounters(objects, bytes, 0, 0, unreachable, unreachableOrigins));
  }
}
