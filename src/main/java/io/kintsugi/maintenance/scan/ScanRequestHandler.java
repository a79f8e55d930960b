package io.kintsugi.maintenance.scan;

import io.kintsugi.common.capacity.DurationEstimatorLoader;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentRange;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentSource;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SplitSegments;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.MeasuredActivity;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ListScans;
import io.kintsugi.contract.maintenance.ScanContract.ScanId;
import io.kintsugi.contract.maintenance.ScanContract.ScanList;
import io.kintsugi.contract.maintenance.ScanContract.ScanStarted;
import io.kintsugi.contract.maintenance.ScanContract.ScanStatus;
import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.ScanEstimator;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Validates and handles the calls of [ScanContract].
final class ScanRequestHandler {
  private static final int MAX_PER_PAGE = 1000;
  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  private final RuntimeEnvironment env;
  private final ScanCoordinator coordinator;
  private final ScanHistory history;

  private record ScopeSize(long objects, long bytes) {}

  ScanRequestHandler(RuntimeEnvironment env, ScanCoordinator coordinator) {
    this.env = env;
    this.coordinator = coordinator;
    history = new ScanHistory(env);
  }

  void register() {
    var bus = env.bus();
    bus.handle(ScanContract.START_SCAN, this::start);
    bus.handle(
        ScanContract.GET_SCAN,
        request -> history.find(request.scanId()).map(coordinator::statusOf));
    bus.handle(ScanContract.LIST_SCANS, this::list);
    bus.handle(
        ScanContract.PAUSE_SCAN,
        request -> changeState(request, ScanState.PAUSED, coordinator::pause));
    bus.handle(
        ScanContract.RESUME_SCAN,
        request -> changeState(request, ScanState.SCANNING, coordinator::resume));
    bus.handle(
        ScanContract.CANCEL_SCAN,
        request -> changeState(request, ScanState.CANCELLED, coordinator::cancel));
    bus.handle(ScanContract.GET_VERIFICATION_STATUS, _ -> coordinator.verificationStatus());
    bus.handle(ScanContract.STATUS, _ -> Future.succeededFuture(coordinator.subsystemStatus()));
  }

  private Future<ScanStarted> start(StartScan request) {
    ScanRequestValidator.validate(request, env.clock().instant());
    boolean full = request.strategy() == ScanStrategy.FULL;
    var policies = coordinator.policies();
    var mode = request.mode();
    if (mode == null) {
      mode = policies == null ? ScanMode.NORMAL : policies.scan().defaultScanMode();
    }

    var maxObjects = request.maxObjects();
    if (maxObjects != null && maxObjects < 1) {
      return rejectField("max_objects", "max_objects must be at least 1, not " + maxObjects);
    }
    var spec =
        new ScanSpec(
            request.strategy(),
            mode,
            request.buckets(),
            !full || request.includeSystemObjects(),
            maxObjects,
            ScanSpec.Trigger.ON_DEMAND,
            full ? null : request.selection());
    long limit = policies == null ? 0 : policies.scan().bandwidthLimitMbps() * BYTES_PER_MEGABYTE;
    return requireBucketsExist(spec.buckets())
        .compose(_ -> estimateSize(spec))
        .compose(size ->
            measuredMillis(spec)
                .compose(measured -> {
                  long assumed =
                      ScanEstimator.durationMillis(
                          spec.depth(), size.objects(), size.bytes(), limit);
                  return coordinator
                      .createScan(spec, request.priority(), size.objects(), size.bytes())
                      .map(run ->
                          new ScanStarted(
                              run.scanId(),
                              ScanState.STARTED,
                              measured.orElse(assumed),
                              size.objects(),
                              measured.isPresent()));
                }));
  }

  /// Only scans of the whole store, or of a sample of it, resemble what has been measured.
  private Future<Optional<Long>> measuredMillis(ScanSpec spec) {
    if (!spec.isFullScan() && spec.strategy() != ScanStrategy.SMART) {
      return Future.succeededFuture(Optional.empty());
    }
    double share = Objects.requireNonNullElse(spec.parameters().sampleRate(), 1.0);
    return DurationEstimatorLoader.load(env.bus())
        .map(estimator ->
            estimator
                .map(found -> found.scan(MeasuredActivity.of(spec.depth())))
                .map(all -> Math.round(all.seconds() * share * 1_000)));
  }

  /// Scanning a nonexistent bucket would misleadingly report no issues.
  private Future<?> requireBucketsExist(List<String> buckets) {
    return Future.all(
            buckets.stream()
                .map(name -> env.bus().request(CatalogContract.GET_BUCKET, new GetBucket(name)))
                .toList())
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (!failure.is(FailureCode.NOT_FOUND)) {
            return Future.failedFuture(failure);
          }
          var details = new HashMap<>(failure.details());
          details.put("hint", "use 'trees verify' to check the files of a tree");
          return Future.failedFuture(
              new KintsugiException(failure.code(), failure.text(), details).withCause(cause));
        });
  }

  private Future<ScopeSize> estimateSize(ScanSpec spec) {
    return switch (spec.strategy()) {
      case FULL -> estimateScope(spec);
      case SMART -> {
        double rate = Objects.requireNonNull(spec.parameters().sampleRate());
        yield estimateScope(spec)
            .map(all ->
                new ScopeSize(Math.round(all.objects() * rate), Math.round(all.bytes() * rate)));
      }
      case INCREMENTAL, TARGETED -> estimateSources(spec.sources());
    };
  }

  /// Counts only the first page of each source, and rejects unknown targets.
  private Future<ScopeSize> estimateSources(List<SegmentSource> sources) {
    var ranges = new ArrayList<SegmentRange>();
    return SequentialFutures.forEach(
            IntStream.range(0, sources.size()).boxed().toList(),
            index -> listFirstRanges(index, sources.get(index)).map(ranges::addAll))
        .map(_ ->
            new ScopeSize(
                ranges.stream().mapToLong(SegmentRange::objects).sum(),
                ranges.stream().mapToLong(SegmentRange::bytes).sum()));
  }

  private Future<List<SegmentRange>> listFirstRanges(int index, SegmentSource source) {
    var target = source.target();
    return env.bus()
        .request(CatalogScanSelectionContract.SPLIT_SEGMENTS, new SplitSegments(source, ""))
        .compose(page -> {
          long objects = page.ranges().stream().mapToLong(SegmentRange::objects).sum();
          if (target == null || objects > 0 || page.more()) {
            return Future.succeededFuture(page.ranges());
          }
          return env.bus()
              .request(CatalogContract.GET_BUCKET, new GetBucket(target.bucket()))
              .recover(cause ->
                  Future.failedFuture(
                      KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                          ? ScanRequestValidator.unknownBucket(index, target).withCause(cause)
                          : cause))
              .map(_ -> {
                ScanRequestValidator.requireMatch(index, target, objects);
                return page.ranges();
              });
        });
  }

  private Future<ScopeSize> estimateScope(ScanSpec spec) {
    Future<ScopeSize> total =
        spec.buckets().isEmpty()
            ? env.bus()
                .request(CatalogScanContract.LIST_PARTITIONS, new ListPartitions())
                .map(units -> new ScopeSize(units.objects(), units.logicalBytes()))
            : env.bus()
                .request(CatalogContract.GET_DURABILITY, new GetDurability())
                .map(durability -> {
                  long objects = 0;
                  long bytes = 0;
                  for (var bucket : durability.buckets()) {
                    if (spec.buckets().contains(bucket.bucket())) {
                      objects += bucket.objects();
                      bytes += bucket.bytes();
                    }
                  }
                  return new ScopeSize(objects, bytes);
                });
    return total.map(size -> limitTo(size, spec.maxObjects()));
  }

  private static ScopeSize limitTo(ScopeSize size, @Nullable Long maxObjects) {
    if (maxObjects == null || size.objects() <= maxObjects) {
      return size;
    }
    return new ScopeSize(
        maxObjects, Math.round((double) size.bytes() * maxObjects / size.objects()));
  }

  private Future<ScanList> list(ListScans request) {
    if (request.max() < 1 || request.max() > MAX_PER_PAGE) {
      return rejectField("max", "max must be 1 to " + MAX_PER_PAGE + ", not " + request.max());
    }
    return history
        .list(request)
        .map(page ->
            new ScanList(
                page.rows().stream().map(coordinator::statusOf).toList(), page.nextAfter()));
  }

  /// Applies a transition to an open scan. Succeeds if the scan already ended in the target state.
  private Future<ScanStatus> changeState(
      ScanId request, ScanState targetStatus, Function<ScanRun, Future<ScanStatus>> transition) {
    var run = coordinator.find(request.scanId());
    if (run != null) {
      return transition.apply(run);
    }
    return history
        .find(request.scanId())
        .compose(row -> {
          if (row.ended() == null) {
            // The scan is open but has not been loaded since the process started.
            return transition.apply(coordinator.getOrAdopt(row));
          }
          return row.status().equals(targetStatus)
              ? Future.succeededFuture(ScanRun.status(row))
              : Future.failedFuture(alreadyEnded(row.scanId(), row.status()));
        });
  }

  private static KintsugiException alreadyEnded(String scanId, ScanState status) {
    return KintsugiException.conflict(
        "Cannot change scan " + scanId + ": it is already " + status, FailureReason.SCAN_ENDED);
  }

  private static <T> Future<T> rejectField(String field, String message) {
    return Future.failedFuture(
        KintsugiException.of(FailureCode.INVALID_REQUEST, message, "field", field));
  }
}
