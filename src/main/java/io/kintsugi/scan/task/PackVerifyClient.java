package io.kintsugi.scan.task;

import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Requests verification of packed records in batches small enough to finish before the request
/// timeout. After an origin fails once, its remaining records are reported as unreachable.
final class PackVerifyClient {
  private static final Logger LOG = LoggerFactory.getLogger(PackVerifyClient.class);
  private static final int REQUEST_RECORDS_MAX = 1024;
  private static final long REQUEST_BYTES_MAX = 32L << 20;

  /// Target duration of a rate-limited request, a quarter of its timeout.
  private static final long REQUEST_SECONDS = 30;

  private final ScanTaskContext errand;
  private final Set<String> broken = new HashSet<>();
  private long readBytes;
  private boolean cancelled;

  PackVerifyClient(ScanTaskContext errand) {
    this.errand = errand;
  }

  void cancel() {
    cancelled = true;
  }

  long readBytes() {
    return readBytes;
  }

  record Wanted(String originId, String incarnation, String pack, ExpectedRecord record) {}

  /// Returns the findings for unhealthy records, by name. Fails only if cancelled.
  Future<Map<String, ShardFinding>> look(List<Wanted> wanted, long bytesPerSecond) {
    var found = new HashMap<String, ShardFinding>();
    Future<Void> done = Future.succeededFuture();
    for (var request : questions(wanted, bytesPerSecond)) {
      done =
          done.compose(_ -> ask(request, bytesPerSecond))
              .map(findings -> {
                findings.forEach(finding -> found.put(finding.name(), finding));
                return null;
              });
    }
    return done.map(_ -> found);
  }

  private List<List<Wanted>> questions(List<Wanted> wanted, long bytesPerSecond) {
    long bytesMax =
        bytesPerSecond == 0
            ? REQUEST_BYTES_MAX
            : Math.min(REQUEST_BYTES_MAX, bytesPerSecond * REQUEST_SECONDS);
    var requests = new ArrayList<List<Wanted>>();
    var open = new ArrayList<Wanted>();
    long bytes = 0;
    for (var next : wanted) {
      boolean elsewhere = !open.isEmpty() && !isSamePack(open.getFirst(), next);
      boolean full =
          open.size() == REQUEST_RECORDS_MAX
              || (errand.depth() != Depth.QUICK && bytes + next.record().sizeBytes() > bytesMax);
      if (!open.isEmpty() && (elsewhere || full)) {
        requests.add(List.copyOf(open));
        open.clear();
        bytes = 0;
      }
      open.add(next);
      bytes += next.record().sizeBytes();
    }
    if (!open.isEmpty()) {
      requests.add(open);
    }
    return requests;
  }

  private static boolean isSamePack(Wanted one, Wanted other) {
    return one.originId().equals(other.originId())
        && one.incarnation().equals(other.incarnation())
        && one.pack().equals(other.pack());
  }

  private Future<List<ShardFinding>> ask(List<Wanted> wanted, long bytesPerSecond) {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    var first = wanted.getFirst();
    if (broken.contains(first.originId())) {
      return Future.succeededFuture(unreachable(wanted, "skipped after an earlier request to the origin failed"));
    }
    var request =
        new VerifyRecords(
            first.pack(),
            first.incarnation(),
            errand.depth(),
            bytesPerSecond,
            wanted.stream().map(Wanted::record).toList());
    return errand
        .env()
        .bus()
        .request(OriginContract.VERIFY_RECORDS.at(first.originId()), request)
        .map(response -> findings(wanted, response))
        .otherwise(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.atWarn()
              .addKeyValue("task", errand.scanId())
              .addKeyValue("code", failure.code())
              .log(
                  "Pack verification failed origin={} pack={} error={}",
                  first.originId(),
                  first.pack(),
                  failure.text());
          broken.add(first.originId());
          return unreachable(wanted, "origin request failed: " + failure.text());
        });
  }

  private List<ShardFinding> findings(List<Wanted> wanted, RecordFindings response) {
    readBytes += response.readBytes();
    if (response.markerVerified()) {
      return response.findings();
    }
    // Without a valid marker, all findings may come from a different disk.
    broken.add(wanted.getFirst().originId());
    return unreachable(wanted, "origin marker could not be verified");
  }

  private static List<ShardFinding> unreachable(List<Wanted> wanted, String why) {
    return wanted.stream()
        .map(one ->
            new ShardFinding(
                one.record().name(), 0, ShardStatus.UNREACHABLE, why, false, false, null, 0))
        .toList();
  }
}
