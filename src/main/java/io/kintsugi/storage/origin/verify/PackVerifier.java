package io.kintsugi.storage.origin.verify;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ListingCache;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.shard.ShardHandle;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;

/// Verifies the expected shards of one pack. A fast sequential pass finds the suspects, which are
/// then verified individually to produce findings.
public final class PackVerifier {
  /// The remaining suspects are skipped after this many consecutive read failures.
  private static final int MAX_UNREADABLE = 4;

  record ExpectedShard(ShardName name, PackLocation location, String footerSha256) {}

  private final ShardOrigin origin;
  private final VerifyDepth depth;
  private final List<ExpectedShard> records;
  private final LongFunction<Future<Void>> readPermits;
  private final IoStream stream;
  private final List<ShardFinding> findings = new ArrayList<>();
  private long readBytes;
  private int consecutiveUnreadable;

  private PackVerifier(
      ShardOrigin origin, VerifyRecords request, VerifyDepth depth, List<ExpectedShard> records) {
    this.origin = origin;
    this.depth = depth;
    this.records = records;
    readPermits = origin.throttle().readPermits(request.scanTaskId(), request.throttled());
    var scanTaskId = request.scanTaskId();
    stream =
        scanTaskId == null
            ? origin.newStream(request.throttled() ? IoClass.REPAIR : IoClass.URGENT)
            : origin.scanStreams().forTask(scanTaskId);
  }

  public static Future<RecordFindings> verify(ShardOrigin origin, VerifyRecords request) {
    var records =
        request.records().stream().map(record -> toExpectedShard(request.pack(), record)).toList();
    origin.requireOwned(request.incarnation());
    origin.requireScannable(request.scanTaskId(), request.depth());
    var listings = origin.listings();
    return listings != null && request.scanTaskId() != null && request.depth() == VerifyDepth.QUICK
        ? listings
            .lookUp(request.pack(), request.incarnation())
            .recover(
                cause -> Future.failedFuture(origin.recordFailure(IoOperationType.LIST, cause)))
            .compose(listed -> verifyListed(origin, request, records, listed))
        : new PackVerifier(origin, request, request.depth(), records).run(request.pack());
  }

  /// Reads the pack only if its stored checksum has changed.
  private static Future<RecordFindings> verifyListed(
      ShardOrigin origin,
      VerifyRecords request,
      List<ExpectedShard> records,
      ListingCache.ListedFiles listed) {
    var pack = listed.find(request.pack());
    if (pack != null && pack.changed()) {
      origin.traffic().requireBudget();
      return new PackVerifier(origin, request, VerifyDepth.DEEP, records).run(request.pack());
    }
    var findings =
        records.stream()
            .map(record ->
                pack == null
                    ? ShardFindingMapper.notFound(
                        record.name().path(),
                        "pack not found: " + request.pack(),
                        listed.markerVerified())
                    : ShardFindingMapper.fromSize(
                        record.name().path(), record.location(), pack.sizeBytes()))
            .filter(finding -> finding.status() != ShardStatus.HEALTHY)
            .toList();
    return Future.succeededFuture(new RecordFindings(findings, listed.markerVerified(), 0));
  }

  private static ExpectedShard toExpectedShard(String pack, ExpectedRecord record) {
    var location = new PackLocation(pack, record.offset(), record.sizeBytes());
    ShardHandle.requireValidLocation(location);
    return new ExpectedShard(
        ShardVerifier.parseName(record.name()), location, record.footerSha256());
  }

  private Future<RecordFindings> run(String pack) {
    if (records.isEmpty()) {
      return finish();
    }
    return (depth == VerifyDepth.QUICK ? verifySizes(pack) : verifyContents(pack))
        .recover(cause -> onPackUnreadable(pack, cause))
        .compose(_ -> finish());
  }

  private Future<RecordFindings> finish() {
    return origin
        .verifyOwnership()
        .map(markerVerified -> new RecordFindings(findings, markerVerified, readBytes));
  }

  private Future<Void> verifySizes(String pack) {
    return stream
        .run(0, origin.checked(() -> origin.driver().sizeOf(pack)))
        .map(packBytes -> {
          for (var record : records) {
            addIfUnhealthy(
                ShardFindingMapper.fromSize(record.name().path(), record.location(), packBytes));
          }
          return null;
        });
  }

  private Future<Void> verifyContents(String pack) {
    origin.traffic().charge(MonthlyTraffic.REQUESTS_PER_SHARD, 0);
    return stream
        .run(
            0,
            origin.checked(() -> openPack(pack)),
            lateResult -> origin.closeAsync(lateResult.file()))
        .compose(open -> {
          var checker =
              new SequentialPackChecker(
                  origin, open.file(), open.sizeBytes(), records, depth, readPermits, stream);
          return checker
              .run()
              .onComplete(_ -> {
                readBytes += checker.readBytes();
                origin.closeAsync(open.file());
              });
        })
        // The pack's inode may be on a bad sector, which makes every record a suspect.
        .recover(cause ->
            DriverErrorMapper.driverError(cause) instanceof DriverError.Io
                ? Future.succeededFuture(records)
                : Future.failedFuture(cause))
        .compose(suspects ->
            VerifyLoop.run(suspects.size(), index -> verifyIndividually(suspects.get(index))));
  }

  private record OpenPack(StorageDriver.ReadHandle file, long sizeBytes) {}

  private OpenPack openPack(String pack) throws DriverException {
    var file = origin.driver().openUncached(pack);
    try {
      return new OpenPack(file, file.sizeBytes());
    } catch (DriverException e) {
      file.close();
      throw e;
    }
  }

  private Future<Void> verifyIndividually(ExpectedShard record) {
    if (consecutiveUnreadable >= MAX_UNREADABLE) {
      addIfUnhealthy(
          ShardFindingMapper.unreachable(
              record.name().path(), "skipped after repeated read failures"));
      return Future.succeededFuture();
    }
    return ShardVerifier.verify(
            origin, record.name(), record.location(), depth, readPermits, stream)
        .map(finding -> {
          readBytes += finding.readBytes();
          consecutiveUnreadable =
              finding.status() == ShardStatus.UNREACHABLE ? consecutiveUnreadable + 1 : 0;
          addIfUnhealthy(
              record.footerSha256().equals(finding.footerSha256())
                      || finding.status() != ShardStatus.HEALTHY
                  ? finding.comparedWith(record.footerSha256(), null)
                  : ShardFindingMapper.footerMismatch(finding, record.location(), depth));
          return null;
        });
  }

  private void addIfUnhealthy(ShardFinding finding) {
    if (finding.status() != ShardStatus.HEALTHY) {
      findings.add(finding);
    }
  }

  /// Reports all records as missing or unreachable.
  private Future<Void> onPackUnreadable(String pack, Throwable cause) {
    var failure = origin.recordFailure(IoOperationType.READ, cause);
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      return Future.failedFuture(cause);
    }
    findings.clear();
    if (!(DriverErrorMapper.driverError(cause) instanceof DriverError.NotFound)) {
      records.forEach(record ->
          addIfUnhealthy(ShardFindingMapper.unreachable(record.name().path(), failure.text())));
      return Future.succeededFuture();
    }
    return origin
        .verifyOwnership()
        .map(markerVerified -> {
          records.forEach(record ->
              addIfUnhealthy(
                  ShardFindingMapper.notFound(
                      record.name().path(), "pack not found: " + pack, markerVerified)));
          return null;
        });
  }
}
