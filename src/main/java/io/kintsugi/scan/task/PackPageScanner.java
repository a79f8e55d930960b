package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRows;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.kintsugi.scan.task.DamageClassifier.Judged;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Verifies the live records of one pack in offset order, holding one catalog page in memory at a
/// time.
final class PackPageScanner {
  private static final int ROWS_PER_PAGE = 1024;

  private final ScanTaskContext errand;
  private final ScanUnit.Pack extent;
  private final Map<String, OriginState> origins;
  private final @Nullable Long objectsLeft;
  private final PackVerifyClient records;
  private final PackedSegmentChecker copies;
  private ScanCounters figures = ScanCounters.NONE;
  private boolean whole = true;
  private long lastOffset = -1;
  private boolean cancelled;

  PackPageScanner(
      ScanTaskContext errand,
      ScanUnit.Pack extent,
      Map<String, OriginState> origins,
      @Nullable Long objectsLeft) {
    this.errand = errand;
    this.extent = extent;
    this.origins = origins;
    this.objectsLeft = objectsLeft;
    records = new PackVerifyClient(errand);
    copies = new PackedSegmentChecker(errand, origins, records);
  }

  void cancel() {
    cancelled = true;
    records.cancel();
  }

  /// Returns the byte offset reached in the pack.
  long lastOffset() {
    return lastOffset;
  }

  /// Returns whether every live record was checked conclusively.
  boolean isCovered() {
    return whole && figures.unreachable() == 0;
  }

  Future<ScanTask.Outcome> run() {
    return advance().map(_ -> new ScanTask.Outcome(withReadBytes(), List.of()));
  }

  private ScanCounters withReadBytes() {
    return figures.plus(new ScanCounters(0, 0, records.readBytes(), 0, 0, List.of()));
  }

  private Future<Void> advance() {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    if (objectsLeft != null && figures.objects() >= objectsLeft) {
      whole = false;
      return Future.succeededFuture();
    }
    var request =
        new ListRecords(
            extent.originId(), extent.pack(), lastOffset, ROWS_PER_PAGE, errand.plan().scope());
    return errand
        .env()
        .bus()
        .request(CatalogPackContract.LIST_RECORDS, request)
        .compose(page ->
            lookAt(page)
                .compose(_ -> {
                  var next = page.nextAfter();
                  if (next == null) {
                    return Future.succeededFuture();
                  }
                  lastOffset = next;
                  return advance();
                }));
  }

  private Future<Void> lookAt(RecordRows page) {
    whole &= page.whole();
    var rows = within(page.records());
    var findings = new HashMap<String, ShardFinding>();
    var wanted = new ArrayList<PackVerifyClient.Wanted>();
    for (var row : rows) {
      var finding = withoutLooking(row);
      if (finding != null) {
        findings.put(finding.name(), finding);
      } else {
        wanted.add(wanted(row));
      }
    }
    return records
        .look(wanted, errand.shareBytesPerSecond())
        .compose(found -> {
          findings.putAll(found);
          return errand.note(verdicts(rows, findings)).compose(_ -> judge(rows, findings));
        })
        .map(_ -> {
          count(rows, findings);
          return null;
        });
  }

  private List<RecordRow> within(List<RecordRow> rows) {
    if (objectsLeft == null) {
      return rows;
    }
    long left = objectsLeft - figures.objects();
    var some = new ArrayList<RecordRow>();
    for (var row : rows) {
      if (row.object() && left-- <= 0) {
        whole = false;
        break;
      }
      some.add(row);
    }
    return some;
  }

  private PackVerifyClient.Wanted wanted(RecordRow row) {
    return new PackVerifyClient.Wanted(
        extent.originId(),
        row.incarnation(),
        extent.pack(),
        new ExpectedRecord(name(row), row.offset(), row.sizeBytes(), row.footerSha256()));
  }

  private static String name(RecordRow row) {
    return StoragePaths.shard(
        WriteId.parse(row.writeId()), row.shardIndex(), WriteId.parse(row.attemptId()));
  }

  /// Derives a finding without I/O, or returns null if the record must be verified.
  private @Nullable ShardFinding withoutLooking(RecordRow row) {
    var origin = origins.get(extent.originId());
    if (origin == null || !DamageClassifier.isOurs(origin)) {
      return finding(row, ShardStatus.UNREACHABLE, "origin is unavailable");
    }
    return row.incarnation().equals(origin.incarnation())
        ? null
        : finding(row, ShardStatus.MISSING, "origin was replaced");
  }

  private static ShardFinding finding(RecordRow row, ShardStatus evidence, String detail) {
    return new ShardFinding(name(row), 0, evidence, detail, false, false, null, 0);
  }

  private Future<Void> judge(List<RecordRow> rows, Map<String, ShardFinding> findings) {
    var suspects = new LinkedHashSet<String>();
    for (var row : rows) {
      var finding = findings.get(name(row));
      if (finding != null && finding.evidence().isDamage()) {
        suspects.add(row.writeId());
      }
    }
    if (suspects.isEmpty()) {
      return Future.succeededFuture();
    }
    return copies
        .judge(List.copyOf(suspects), findings)
        .compose(judged -> errand.report(judged).map(judged))
        .map(judged -> {
          judged.forEach(this::tell);
          return null;
        });
  }

  /// Every pack with a damaged copy records the issue, because the other packs may have been
  /// scanned before the damage occurred. The catalog deduplicates. Only the pack of the first
  /// damaged copy counts and publishes it.
  private void tell(Judged judged) {
    var found = ScanIssueFactory.of(judged, errand.env().clock().instant());
    errand.found().accept(found);
    if (extent.equals(PackedSegmentChecker.firstDamaged(judged))) {
      errand.publish(found);
      figures = figures.plus(new ScanCounters(0, 0, 0, found.size(), 0, List.of()));
    }
  }

  /// Origins report only unhealthy records.
  private OriginCorruptionCounter verdicts(
      List<RecordRow> rows, Map<String, ShardFinding> findings) {
    var verdicts = new OriginCorruptionCounter();
    for (var row : rows) {
      var finding = findings.get(name(row));
      verdicts.add(extent.originId(), finding == null ? ShardStatus.HEALTHY : finding.evidence());
    }
    return verdicts;
  }

  private void count(List<RecordRow> rows, Map<String, ShardFinding> findings) {
    long objects = rows.stream().filter(RecordRow::object).count();
    long bytes = rows.stream().mapToLong(RecordRow::segmentBytes).sum();
    long unreachable =
        rows.stream()
            .map(row -> findings.get(name(row)))
            .filter(finding ->
                finding != null
                    && finding.evidence() != ShardStatus.HEALTHY
                    && !finding.evidence().isDamage())
            .count();
    var away = unreachable == 0 ? List.<String>of() : List.of(extent.originId());
    figures = figures.plus(new ScanCounters(objects, bytes, 0, 0, unreachable, away));
  }
}
