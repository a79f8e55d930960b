package io.kintsugi.origin.verify;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ByteRateLimiter;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.shard.ShardHandle;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;

/// Verifies the expected shards of one pack. A fast sequential pass finds the suspects, which are
/// then verified individually to produce findings.
public final class PackVerifier {
  /// The remaining suspects are skipped after this many consecutive read failures.
  private static final int UNREAD_MAX = 4;

  record Expected(ShardName name, PackLocation place, String footerSha256) {}

  private final ShardOrigin origin;
  private final Depth depth;
  private final List<Expected> records;
  private final ByteRateLimiter pace;
  private final List<ShardFinding> findings = new ArrayList<>();
  private long readBytes;
  private int unread;

  private PackVerifier(ShardOrigin origin, VerifyRecords request, List<Expected> records) {
    this.origin = origin;
    this.depth = request.depth();
    this.records = records;
    pace = new ByteRateLimiter(request.bytesPerSecond(), origin.env().nanos());
  }

  public static Future<RecordFindings> at(ShardOrigin origin, VerifyRecords request) {
    if (request.bytesPerSecond() < 0) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Rate limit must not be negative: " + request.bytesPerSecond());
    }
    var records =
        request.records().stream().map(record -> expected(request.pack(), record)).toList();
    origin.requireOurs(request.incarnation());
    return new PackVerifier(origin, request, records).run(request.pack());
  }

  private static Expected expected(String pack, ExpectedRecord record) {
    var place = new PackLocation(pack, record.offset(), record.sizeBytes());
    ShardHandle.requirePlace(place);
    return new Expected(ShardVerifier.parse(record.name()), place, record.footerSha256());
  }

  private Future<RecordFindings> run(String pack) {
    if (records.isEmpty()) {
      return end();
    }
    return (depth == Depth.QUICK ? bySize(pack) : byReading(pack))
        .recover(cause -> unread(pack, cause))
        .compose(_ -> end());
  }

  private Future<RecordFindings> end() {
    return origin.isStillOurs().map(ours -> new RecordFindings(findings, ours, readBytes));
  }

  private Future<Void> bySize(String pack) {
    return origin
        .open(() -> origin.driver().sizeOf(pack), _ -> {})
        .map(packBytes -> {
          for (var record : records) {
            tell(ShardFindingMapper.ofSize(record.name().path(), record.place(), packBytes));
          }
          return null;
        });
  }

  private Future<Void> byReading(String pack) {
    return origin
        .open(() -> openPack(pack), late -> origin.release(late.file()))
        .compose(open -> {
          var sweep =
              new SequentialPackChecker(
                  origin, open.file(), open.sizeBytes(), records, depth, pace);
          return sweep
              .run()
              .onComplete(_ -> {
                readBytes += sweep.readBytes();
                origin.release(open.file());
              });
        })
        .compose(doubtful -> inTurn(doubtful.size(), at -> lookAlone(doubtful.get(at))));
  }

  private record Open(StorageDriver.Reading file, long sizeBytes) {}

  private Open openPack(String pack) throws DriverException {
    var file = origin.driver().openUncached(pack);
    try {
      return new Open(file, file.sizeBytes());
    } catch (DriverException e) {
      file.close();
      throw e;
    }
  }

  private Future<Void> lookAlone(Expected record) {
    if (unread >= UNREAD_MAX) {
      tell(
          ShardFindingMapper.unreachable(
              record.name().path(), "skipped after repeated read failures"));
      return Future.succeededFuture();
    }
    return ShardVerifier.at(origin, record.name(), record.place(), depth, pace)
        .map(finding -> {
          readBytes += finding.readBytes();
          unread = finding.evidence() == ShardStatus.UNREACHABLE ? unread + 1 : 0;
          tell(
              record.footerSha256().equals(finding.footerSha256())
                      || finding.evidence() != ShardStatus.HEALTHY
                  ? finding
                  : ShardFindingMapper.otherFooter(finding, record.place(), depth));
          return null;
        });
  }

  private void tell(ShardFinding finding) {
    if (finding.evidence() != ShardStatus.HEALTHY) {
      findings.add(finding);
    }
  }

  /// Reports all records as missing or unreachable.
  private Future<Void> unread(String pack, Throwable cause) {
    var failure = origin.fail(IoOperationType.READ, cause);
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      return Future.failedFuture(cause);
    }
    findings.clear();
    if (!(DriverErrorMapper.fault(cause) instanceof DriverError.NotFound)) {
      records.forEach(
          record -> tell(ShardFindingMapper.unreachable(record.name().path(), failure.text())));
      return Future.succeededFuture();
    }
    return origin
        .isStillOurs()
        .map(ours -> {
          records.forEach(record ->
              tell(ShardFindingMapper.absent(record.name().path(), "pack not found: " + pack, ours)));
          return null;
        });
  }

  /// Runs tasks in order. Loops over tasks that complete immediately, to keep the stack shallow.
  private static Future<Void> inTurn(int count, IntFunction<Future<Void>> work) {
    Promise<Void> done = Promise.promise();
    proceed(0, count, work, done);
    return done.future();
  }

  private static void proceed(
      int first, int count, IntFunction<Future<Void>> work, Promise<Void> done) {
    for (int at = first; at < count; at++) {
      var step = work.apply(at);
      if (!step.isComplete()) {
        int next = at + 1;
        step.onSuccess(_ -> proceed(next, count, work, done)).onFailure(done::fail);
        return;
      }
      if (step.failed()) {
        done.fail(step.cause());
        return;
      }
    }
    done.complete();
  }
}
