package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Requests verification of packed records in batches. After an origin fails once, its remaining
/// records are reported as unreachable.
final class PackVerifyClient {
  private static final Logger LOG = LoggerFactory.getLogger(PackVerifyClient.class);
  private static final int MAX_REQUEST_RECORDS = 1024;
  private static final long MAX_REQUEST_BYTES = 32L << 20;

  /// A request may wait long for bandwidth. The origin applies its own timeout to each read.
  private static final long REQUEST_TIMEOUT_MILLIS = 3_600_000;

  private final ScanTaskContext context;
  private final Set<String> failedOrigins = new HashSet<>();
  private long readBytes;

  PackVerifyClient(ScanTaskContext context) {
    this.context = context;
  }

  long readBytes() {
    return readBytes;
  }

  record RecordRef(String originId, String incarnation, String pack, ExpectedRecord record) {}

  /// Returns the findings for unhealthy records, by name. Fails only if cancelled.
  Future<Map<String, ShardFinding>> verify(List<RecordRef> refs) {
    var findingsByName = new HashMap<String, ShardFinding>();
    return SequentialFutures.forEach(
            splitIntoRequests(refs),
            batch ->
                send(batch)
                    .onSuccess(findings ->
                        findings.forEach(finding -> findingsByName.put(finding.name(), finding))))
        .map(_ -> findingsByName);
  }

  private List<List<RecordRef>> splitIntoRequests(List<RecordRef> refs) {

    var requests = new ArrayList<List<RecordRef>>();
    var batch = new ArrayList<RecordRef>();
    long bytes = 0;
    for (var next : refs) {
      boolean differentPack = !batch.isEmpty() && !isSamePack(batch.getFirst(), next);
      boolean full =
          batch.size() == MAX_REQUEST_RECORDS
              || (context.depth(next.originId()) != VerifyDepth.QUICK
                  && bytes + next.record().sizeBytes() > MAX_REQUEST_BYTES);
      if (!batch.isEmpty() && (differentPack || full)) {
        requests.add(List.copyOf(batch));
        batch.clear();
        bytes = 0;
      }
      batch.add(next);
      bytes += next.record().sizeBytes();
    }
    if (!batch.isEmpty()) {
      requests.add(batch);
    }
    return requests;
  }

  private static boolean isSamePack(RecordRef ref, RecordRef other) {
    return ref.originId().equals(other.originId())
        && ref.incarnation().equals(other.incarnation())
        && ref.pack().equals(other.pack());
  }

  private Future<List<ShardFinding>> send(List<RecordRef> refs) {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    var first = refs.getFirst();
    if (failedOrigins.contains(first.originId())) {
      return Future.succeededFuture(
          markUnreachable(refs, "skipped after an earlier request to the origin failed"));
    }
    var request =
        new VerifyRecords(
            first.pack(),
            first.incarnation(),
            context.depth(first.originId()),
            context.taskId(),
            true,
            refs.stream().map(RecordRef::record).toList());
    return context
        .env()
        .bus()
        .request(
            OriginContract.VERIFY_RECORDS.at(first.originId()), request, REQUEST_TIMEOUT_MILLIS)
        .map(response -> extractFindings(refs, response))
        .otherwise(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.atWarn()
              .addKeyValue("task", context.scanId())
              .addKeyValue("code", failure.code())
              .log(
                  "Pack verification failed origin={} pack={} error={}",
                  first.originId(),
                  first.pack(),
                  failure.text());
          failedOrigins.add(first.originId());
          return markUnreachable(refs, "origin request failed: " + failure.text());
        });
  }

  private List<ShardFinding> extractFindings(List<RecordRef> refs, RecordFindings response) {
    readBytes += response.readBytes();
    if (response.markerVerified()) {
      return response.findings();
    }
    // Without a valid marker, all findings may come from a different disk.
    failedOrigins.add(refs.getFirst().originId());
    return markUnreachable(refs, "origin marker could not be verified");
  }

  private static List<ShardFinding> markUnreachable(List<RecordRef> refs, String reason) {
    return refs.stream()
        .map(ref -> ShardFinding.unread(ref.record().name(), ShardStatus.UNREACHABLE, reason))
        .toList();
  }
}
