package io.kintsugi.scan;

import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.ScanContract.ListScans;
import io.kintsugi.contract.ScanContract.ScanId;
import io.kintsugi.contract.ScanContract.ScanList;
import io.kintsugi.contract.ScanContract.ScanStarted;
import io.kintsugi.contract.ScanContract.ScanStatus;
import io.kintsugi.contract.ScanContract.StartScan;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetStanding;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListExtents;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.ScanEstimator;
import io.kintsugi.scan.task.ScanSpec;
import io.kintsugi.scan.task.ScanStateMachine;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Validates and handles the calls of [ScanContract].
final class ScanRequestHandler {
  private static final int MAX_PER_PAGE = 1000;
  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  private final RuntimeEnvironment env;
  private final ScanCoordinator scanner;
  private final ScanHistory history;

  private record Size(long objects, long bytes) {}

  ScanRequestHandler(RuntimeEnvironment env, ScanCoordinator scanner) {
    this.env = env;
    this.scanner = scanner;
    history = new ScanHistory(env);
  }

  void open() {
    var bus = env.bus();
    bus.handle(ScanContract.START_SCAN, this::start);
    bus.handle(
        ScanContract.GET_SCAN, request -> history.find(request.scanId()).map(scanner::standing));
    bus.handle(ScanContract.LIST_SCANS, this::list);
    bus.handle(
        ScanContract.PAUSE_SCAN,
        request -> change(request, ScanStateMachine.PAUSED, scanner::pause));
    bus.handle(
        ScanContract.RESUME_SCAN,
        request -> change(request, ScanStateMachine.SCANNING, scanner::resume));
    bus.handle(
        ScanContract.CANCEL_SCAN,
        request -> change(request, ScanStateMachine.CANCELLED, scanner::cancel));
    bus.handle(ScanContract.STATUS, _ -> Future.succeededFuture(scanner.subsystem()));
  }

  private Future<ScanStarted> start(StartScan request) {
    if (!request.strategy().equalsIgnoreCase(ScanSpec.FULL)) {
      return refuse("strategy", refusal(request.strategy()));
    }
    var policies = scanner.policies();
    var word = request.mode();
    if (word == null) {
      word = policies == null ? "Normal" : policies.scan().defaultScanMode();
    }
    var mode = ScanSpec.mode(word);
    if (mode == null) {
      return refuse("mode", "mode must be Quick, Normal or Deep, not " + word);
    }
    var maxObjects = request.maxObjects();
    if (maxObjects != null && maxObjects < 1) {
      return refuse("max_objects", "max_objects must be at least 1, not " + maxObjects);
    }
    var plan =
        new ScanSpec(
            ScanSpec.FULL,
            mode,
            request.buckets(),
            request.includeSystemObjects(),
            maxObjects,
            ScanSpec.ASKED);
    long limit = policies == null ? 0 : policies.scan().bandwidthLimitMbps() * BYTES_PER_MEGABYTE;
    return known(plan.buckets())
        .compose(_ -> size(plan))
        .compose(size ->
            scanner
                .begin(plan, request.priority(), size.objects())
                .map(run ->
                    new ScanStarted(
                        run.scanId(),
                        ScanStateMachine.STARTED,
                        ScanEstimator.durationMillis(
                            plan.depth(), size.objects(), size.bytes(), limit),
                        size.objects())));
  }

  private static String refusal(String strategy) {
    for (String later : ScanSpec.LATER_STRATEGIES) {
      if (later.equalsIgnoreCase(strategy)) {
        return "strategy " + later + " is not available yet; use Full";
      }
    }
    return "strategy must be Full, not " + strategy;
  }

  /// Scanning a nonexistent bucket would misleadingly report no issues.
  private Future<?> known(List<String> buckets) {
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
          details.put("hint", "use 'trees verify' to check the files of a federated bucket");
          return Future.failedFuture(
              new KintsugiException(failure.code(), failure.text(), details));
        });
  }

  private Future<Size> size(ScanSpec plan) {
    Future<Size> whole =
        plan.buckets().isEmpty()
            ? env.bus()
                .request(CatalogScanContract.LIST_EXTENTS, new ListExtents())
                .map(extents -> new Size(extents.objects(), extents.bytes()))
            : env.bus()
                .request(CatalogContract.GET_STANDING, new GetStanding())
                .map(standing -> {
                  long objects = 0;
                  long bytes = 0;
                  for (var bucket : standing.buckets()) {
                    if (plan.buckets().contains(bucket.bucket())) {
                      objects += bucket.objects();
                      bytes += bucket.bytes();
                    }
                  }
                  return new Size(objects, bytes);
                });
    return whole.map(size -> atMost(size, plan.maxObjects()));
  }

  private static Size atMost(Size size, @Nullable Long maxObjects) {
    if (maxObjects == null || size.objects() <= maxObjects) {
      return size;
    }
    return new Size(maxObjects, Math.round((double) size.bytes() * maxObjects / size.objects()));
  }

  private Future<ScanList> list(ListScans request) {
    if (request.max() < 1 || request.max() > MAX_PER_PAGE) {
      return refuse("max", "max must be 1 to " + MAX_PER_PAGE + ", not " + request.max());
    }
    return history
        .list(request)
        .map(page ->
            new ScanList(page.rows().stream().map(scanner::standing).toList(), page.nextAfter()));
  }

  /// Applies a transition to an open scan. Succeeds if the scan already ended in the target state.
  private Future<ScanStatus> change(
      ScanId request, String wanted, Function<ScanRun, Future<ScanStatus>> change) {
    var run = scanner.find(request.scanId());
    if (run != null) {
      return change.apply(run);
    }
    return history
        .find(request.scanId())
        .compose(row -> {
          if (row.ended() == null) {
            // The scan is open but has not been loaded since the process started.
            return change.apply(scanner.take(row));
          }
          return row.status().equals(wanted)
              ? Future.succeededFuture(ScanRun.status(row))
              : Future.failedFuture(notOpen(row.scanId(), row.status()));
        });
  }

  private static KintsugiException notOpen(String scanId, String status) {
    return KintsugiException.of(
        FailureCode.CONFLICT, "Cannot change scan " + scanId + ": it is already " + status, "what", "scan-ended");
  }

  private static <T> Future<T> refuse(String field, String message) {
    return Future.failedFuture(
        KintsugiException.of(FailureCode.INVALID_REQUEST, message, "field", field));
  }
}
