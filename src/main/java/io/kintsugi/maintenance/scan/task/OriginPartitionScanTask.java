package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier.OriginFindings;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Scans one partition on one origin. Other origins are read only for damaged segments.
final class OriginPartitionScanTask implements ScanTask {
  private static final int ROWS_PER_PAGE = 1000;

  private final ScanTaskContext context;
  private final ScanUnit.OriginPartition unit;
  private final List<SegmentRow> rows = new ArrayList<>();
  private @Nullable PartitionFindingsReader reader;

  OriginPartitionScanTask(ScanTaskContext context, ScanUnit.OriginPartition unit) {
    this.context = context;
    this.unit = unit;
  }

  @Override
  public Future<Outcome> run() {
    return context
        .prepare()
        .compose(watermark ->
            context
                .listRows(unit.name())
                .map(rows::addAll)
                .compose(_ -> readFindings())
                .compose(findings -> report(findings, watermark)));
  }

  private Future<OriginFindings> readFindings() {
    var incarnation = context.usableIncarnation(unit.originId());
    if (context.isCancelled() || incarnation == null) {
      return Future.succeededFuture(OriginFindings.NONE);
    }
    reader = new PartitionFindingsReader(context, new OriginRef(unit.originId(), incarnation));
    return reader.read(unit.name(), List.of());
  }

  private Future<Outcome> report(OriginFindings findings, Instant watermark) {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    var suspects = new ArrayList<String>();
    var corruption = new OriginCorruptionCounter();
    var objects = new ArrayList<SegmentRow>();
    long bytes = 0;
    long unreachable = 0;
    for (var row : rows) {
      var segment = row.segment();
      for (var location : segment.locations()) {
        if (location.packed() != null || !location.originId().equals(unit.originId())) {
          continue;
        }
        var shard =
            DamageClassifier.classify(
                segment,
                location,
                context.origins().get(unit.originId()),
                findings,
                context.depth(unit.originId()));
        corruption.add(unit.originId(), shard.status());
        unreachable += shard.isConclusive() ? 0 : 1;
        if (shard.status().isDamage()) {
          suspects.add(segment.writeId());
        }
        // A segment is counted by the scan unit that holds its first shard.
        if (location.index() == 0) {
          bytes += segment.sizeBytes();
          if (row.versionId() != null && segment.ordinal() == 0) {
            objects.add(row);
          }
        }
      }
    }
    var counters =
        new ScanCounters(
            objects.stream().mapToLong(SegmentRow::countNames).sum(),
            bytes,
            reader == null ? 0 : reader.readBytes(),
            0,
            unreachable,
            unreachable == 0 ? List.of() : List.of(unit.originId()));
    context.publishDiscovered(objects);
    boolean covered = findings.trusted() && unreachable == 0;
    return context
        .recordVerifyStats(corruption)
        .compose(_ -> assess(suspects, findings))
        .compose(context::reportIssues)
        .compose(issues ->
            (covered ? recordCoverage(watermark) : Future.succeededFuture())
                .map(
                    new Outcome(
                        counters.plus(new ScanCounters(0, 0, 0, issues.size(), 0, List.of())),
                        issues)));
  }

  private Future<List<SegmentAssessment>> assess(List<String> suspects, OriginFindings findings) {
    var checker = new SegmentChecker(context, new PackVerifyClient(context));
    var segments = new ArrayList<SegmentAssessment>();
    return SequentialFutures.forEach(
            SequentialFutures.partition(suspects, ROWS_PER_PAGE),
            page ->
                checker
                    .assess(page, findings.trusted() ? findings.findings() : Map.of())
                    .map(segments::addAll))
        .map(segments);
  }

  private Future<?> recordCoverage(Instant watermark) {
    var depth = context.coverageDepth(unit.originId());
    return context.request(
        CatalogScanContract.RECORD_VERIFIED,
        new RecordVerified(unit.name(), List.of(unit.originId()), depth, watermark));
  }
}
