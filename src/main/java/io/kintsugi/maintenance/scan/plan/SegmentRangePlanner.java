package io.kintsugi.maintenance.scan.plan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentSource;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SplitSegments;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.ScanCheckpoint;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanStateMachine;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/// Splits an incremental or targeted scan into ranges, continuing after its last finished range.
public final class SegmentRangePlanner {
  private final RuntimeEnvironment env;

  private static final class Plan {
    final List<ScanUnit> units = new ArrayList<>();
    long objects;
    long bytes;
  }

  public SegmentRangePlanner(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<ScanStateMachine.Scanning> plan(ScanSpec spec, ScanCheckpoint checkpoint) {
    var last =
        checkpoint.lastUnit() == null
            ? new ScanUnit.Range(0, "", "")
            : (ScanUnit.Range) ScanUnit.parse(checkpoint.lastUnit());
    var sources = spec.sources();
    var plan = new Plan();
    return SequentialFutures.forEach(
            IntStream.range(last.source(), sources.size()).boxed().toList(),
            index ->
                split(sources.get(index), index, index == last.source() ? last.until() : "", plan))
        .map(_ ->
            ScanStateMachine.startRanked(
                checkpoint.started()
                    ? checkpoint
                    : ScanCheckpoint.initial(plan.objects, plan.bytes),
                plan.units));
  }

  private Future<Void> split(SegmentSource source, int index, String after, Plan plan) {
    return env.bus()
        .request(CatalogScanSelectionContract.SPLIT_SEGMENTS, new SplitSegments(source, after))
        .compose(page -> {
          var position = after;
          for (var range : page.ranges()) {
            plan.units.add(new ScanUnit.Range(index, position, range.until()));
            plan.objects += range.objects();
            plan.bytes += range.bytes();
            position = range.until();
          }
          return page.more() ? split(source, index, position, plan) : Future.succeededFuture();
        });
  }
}
