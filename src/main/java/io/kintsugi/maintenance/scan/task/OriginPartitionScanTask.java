package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier.OriginFindings;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Scans one partition on one origin. Other origins are read only for damaged segments.
final class OriginPartitionScanTask implements ScanTask {
  private static final int ROWS_PER_PAGE = 1000;

  private final ScanTaskContext context;
  private final ScanUnit.OriginPartition unit;
  private final PackVerifyClient verifyClient;
  private final Map<String, OriginState> origins = new HashMap<>();
  private final List<SegmentRow> rows = new ArrayList<>();
  private @Nullable PartitionFindingsReader reader;

  OriginPartitionScanTask(ScanTaskContext context, ScanUnit.OriginPartition unit) {
    this.context = context;
    this.unit = unit;
    verifyClient = new PackVerifyClient(context);
  }

  @Override
  public Future<Outcome> run() {
    return context
        .watermark()
        .get()
        .compose(watermark ->
            context
                .fetchOrigins()
                .compose(current -> {
                  origins.putAll(current);
                  return listRows().map(rows::addAll);
                })
                .compose(_ -> readFindings())
                .compose(findings -> report(findings, watermark)));
  }

  private Future<List<SegmentRow>> listRows() {
    var bus = context.env().bus();
    return PagingLoop.collect(
        after ->
            bus.request(
                CatalogScanContract.LIST_SHARDS, new ListShards(unit.name(), after, ROWS_PER_PAGE)),
        ShardRows::nextAfter,
        ShardRows::segments);
  }

  private Future<OriginFindings> readFindings() {
    var origin = origins.get(unit.originId());
    var incarnation = origin == null ? null : origin.incarnation();
    if (verifyClient.isCancelled()
        || incarnation == null
        || !DamageClassifier.hasValidMarker(origin)) {
      return Future.succeededFuture(OriginFindings.NONE);
    }
    reader =
        new PartitionFindingsReader(
            context.env(), context.scanId(), new OriginRef(unit.originId(), incarnation));
    return reader.read(unit.name(), context.depth(unit.originId()), context.taskId());
  }

  private Future<Outcome> report(OriginFindings findings, Instant watermark) {
    if (verifyClient.isCancelled()) {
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
                origins.get(unit.originId()),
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
            objects.size(),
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
    var checker = new SegmentChecker(context, origins, verifyClient);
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
    return context
        .env()
        .bus()
        .request(
            CatalogScanContract.RECORD_VERIFIED,
            new RecordVerified(
                unit.name(),
                List.of(unit.originId()),
                context.coverageDepth(unit.originId()),
                watermark));
  }

  @Override
  public void cancel() {
    verifyClient.cancel();
    if (reader != null) {
      reader.cancel();
    }
  }
}
