package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListRange;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.RecordSegmentsVerified;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Scans a list of segments, or a range one page at a time, and reads nothing else on the origins.
final class SegmentRangeScanTask implements ScanTask {
  private final ScanTaskContext context;
  private final Function<SegmentRangeScanTask, Future<Void>> scan;
  private final SegmentChecker checker;
  private ScanCounters counters = ScanCounters.NONE;

  SegmentRangeScanTask(ScanTaskContext context, ScanUnit.Range range) {
    this(context, task -> task.scanPage(range, null));
  }

  SegmentRangeScanTask(ScanTaskContext context, ScanUnit.Segments segments) {
    this(context, task -> task.verify(segments.writeIds()));
  }

  private SegmentRangeScanTask(
      ScanTaskContext context, Function<SegmentRangeScanTask, Future<Void>> scan) {
    this.context = context;
    this.scan = scan;
    checker = new SegmentChecker(context, new PackVerifyClient(context));
  }

  @Override
  public Future<Outcome> run() {
    return context
        .fetchOrigins()
        .compose(_ -> scan.apply(this))
        .map(_ ->
            new Outcome(
                counters.plus(new ScanCounters(0, 0, checker.readBytes(), 0, 0, List.of())),
                List.of()));
  }

  private Future<Void> scanPage(ScanUnit.Range range, @Nullable String afterWriteId) {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    var source = context.spec().sources().get(range.source());
    return context
        .request(
            CatalogScanSelectionContract.LIST_SEGMENT_RANGE,
            new ListRange(source, range.after(), range.until(), afterWriteId))
        .compose(page ->
            verify(page.writeIds())
                .compose(_ ->
                    page.more()
                        ? scanPage(range, page.writeIds().getLast())
                        : Future.succeededFuture()));
  }

  private Future<Void> verify(List<String> writeIds) {
    var started = context.env().clock().instant();
    return checker
        .assess(writeIds, Map.of())
        .compose(this::confirmDamage)
        .compose(segments ->
            context
                .reportIssues(segments)
                .compose(issues -> {
                  context.issueSink().accept(issues);
                  count(segments, issues.size());
                  return context.recordVerifyStats(countCorruption(segments));
                })
                .compose(_ -> recordVerified(segments, started)));
  }

  /// Checks damaged segments again, because a heal or delete may have moved their shards.
  private Future<List<SegmentAssessment>> confirmDamage(List<SegmentAssessment> segments) {
    var suspects = writeIds(segments.stream().filter(SegmentAssessment::isDamaged));
    return suspects.isEmpty()
        ? Future.succeededFuture(segments)
        : checker
            .assess(suspects, Map.of())
            .map(confirmed ->
                Stream.concat(
                        segments.stream().filter(segment -> !segment.isDamaged()),
                        confirmed.stream())
                    .toList());
  }

  private static OriginCorruptionCounter countCorruption(List<SegmentAssessment> segments) {
    var counter = new OriginCorruptionCounter();
    for (var segment : segments) {
      segment.shards().forEach(shard -> counter.add(shard.location().originId(), shard.status()));
    }
    return counter;
  }

  private Future<Void> recordVerified(List<SegmentAssessment> segments, Instant at) {
    if (context.spec().depth() != VerifyDepth.DEEP) {
      return Future.succeededFuture();
    }
    var intact =
        writeIds(
            segments.stream()
                .filter(
                    segment -> !segment.isDamaged() && segment.inconclusiveOrigins().isEmpty()));
    return context
        .request(
            CatalogScanSelectionContract.RECORD_SEGMENTS_VERIFIED,
            new RecordSegmentsVerified(intact, at))
        .mapEmpty();
  }

  private void count(List<SegmentAssessment> segments, int issues) {
    var rows = segments.stream().map(SegmentAssessment::row).toList();
    var objects =
        rows.stream()
            .filter(row -> row.versionId() != null && row.segment().ordinal() == 0)
            .toList();
    context.publishDiscovered(objects);
    long bytes = rows.stream().mapToLong(row -> row.segment().sizeBytes()).sum();
    var unreachable =
        segments.stream().flatMap(segment -> segment.inconclusiveOrigins().stream()).toList();
    counters =
        counters.plus(
            new ScanCounters(objects.size(), bytes, 0, issues, unreachable.size(), unreachable));
  }

  private static List<String> writeIds(Stream<SegmentAssessment> segments) {
    return segments.map(segment -> segment.row().segment().writeId()).toList();
  }
}
