package io.kintsugi.storage.origin.verify;

import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardCheckStatus;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.verify.PackVerifier.ExpectedShard;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/// Checks the expected shards of a pack in large sequential reads and returns those that did not
/// verify. Uses one buffer, and holds no thread while throttled.
final class SequentialPackChecker {
  private static final int READ_BYTES = 1 << 20;

  /// Reading through a gap up to this size is faster than a separate read.
  private static final int MAX_GAP_BYTES = 32 * 1024;

  private final ShardOrigin origin;
  private final StorageDriver.ReadHandle pack;
  private final List<ExpectedShard> records;
  private final VerifyDepth depth;
  private final LongFunction<Future<Void>> readPermits;
  private final IoStream stream;
  private final List<ExpectedShard> suspects = new ArrayList<>();
  private final byte[] headerArea = new byte[StripeLayout.FILE_HEADER_BYTES];
  private long packBytes;
  private int recordIndex;
  private @Nullable ShardChecker checker;
  private byte[] buffer = new byte[0];
  private long bufferOffset;
  private int bufferedBytes;
  private long neededOffset;
  private int neededBytes;
  private long readBytes;

  SequentialPackChecker(
      ShardOrigin origin,
      StorageDriver.ReadHandle pack,
      long packBytes,
      List<ExpectedShard> records,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    this.origin = origin;
    this.pack = pack;
    this.packBytes = packBytes;
    this.records = records;
    this.depth = depth;
    this.readPermits = readPermits;
    this.stream = stream;
  }

  long readBytes() {
    return readBytes;
  }

  /// Returns the suspects in offset order. Driver errors produce suspects; a timeout fails the
  /// future.
  Future<List<ExpectedShard>> run() {
    Promise<Boolean> done = Promise.promise();
    checkAndContinue(done);
    return done.future().map(_ -> suspects);
  }

  private void checkAndContinue(Promise<Boolean> done) {
    origin
        .env()
        .compute(this::checkBuffered)
        .onFailure(done::fail)
        .onSuccess(needsData -> {
          if (needsData) {
            fillBuffer(done);
          } else {
            done.complete(true);
          }
        });
  }

  private void fillBuffer(Promise<Boolean> done) {
    int length = nextReadLength();
    if (buffer.length < length) {
      buffer = new byte[length];
    }
    var target = buffer;
    long offset = neededOffset;
    readPermits
        .apply(length)
        .compose(
            _ -> stream.read(length, () -> pack.read(ByteBuffer.wrap(target, 0, length), offset)))
        .onSuccess(read -> {
          origin.healthTracker().recordDataRead();
          bufferOffset = offset;
          bufferedBytes = read;
          readBytes += read;
          if (read < length) {
            // The pack was truncated after it was opened.
            packBytes = offset + read;
          }
          checkAndContinue(done);
        })
        .onFailure(cause -> {
          var error = DriverErrorMapper.driverError(cause);
          if (error == null || error instanceof DriverError.Timeout) {
            done.fail(cause);
          } else {
            // A bad sector must neither hide neighboring records nor make the origin unhealthy.
            origin.recordIsolatedFailure(IoOperationType.READ, cause);
            markSuspectsUpTo(offset + length);
            checkAndContinue(done);
          }
        });
  }

  /// Marks every record that overlaps a failed read for individual verification.
  private void markSuspectsUpTo(long end) {
    bufferedBytes = 0;
    checker = null;
    do {
      suspects.add(records.get(recordIndex++));
    } while (recordIndex < records.size() && records.get(recordIndex).location().offset() < end);
  }

  /// Extends the needed range over adjacent records.
  private int nextReadLength() {
    long end = neededOffset + neededBytes;
    long limit = Math.min(packBytes, neededOffset + READ_BYTES);
    for (int i = recordIndex; i < records.size() && end < limit; i++) {
      var location = records.get(i).location();
      if (location.offset() - end > maxGapBytes() || !readsEntireRecord(location.sizeBytes())) {
        break;
      }
      end = Math.max(end, location.offset() + location.sizeBytes());
    }
    return (int) (Math.max(neededOffset + neededBytes, Math.min(end, limit)) - neededOffset);
  }

  private int maxGapBytes() {
    return ShardVerifier.isSeekBound(origin) ? ShardVerifier.MAX_SKIP_BYTES : MAX_GAP_BYTES;
  }

  private boolean readsEntireRecord(long recordBytes) {
    return depth != VerifyDepth.NORMAL || recordBytes <= maxGapBytes();
  }

  /// Checks the buffered data and returns whether more is needed. Runs off the event loop.
  private boolean checkBuffered() {
    while (recordIndex < records.size()) {
      var record = records.get(recordIndex);
      var location = record.location();
      long present = Math.clamp(packBytes - location.offset(), 0, location.sizeBytes());
      var current = checker;
      if (current == null) {
        current = newChecker(record, present);
        checker = current;
      }
      var range = current.nextRange();
      if (range == null) {
        var report = current.result();
        boolean intact =
            report.status() == ShardCheckStatus.HEALTHY
                && record.footerSha256().equals(report.footerSha256());
        if (!intact) {
          suspects.add(record);
        }
        checker = null;
        recordIndex++;
      } else if (!feed(current, range, location.offset(), present)) {
        return true;
      }
    }
    return false;
  }

  private ShardChecker newChecker(ExpectedShard record, long presentBytes) {
    return new ShardChecker(
        ShardFindingMapper.checkerDepth(depth),
        ShardChecker.ExpectedShard.of(record.name()),
        origin.keys(),
        PackRecord.fileBytes(presentBytes));
  }

  /// Passes a range to the checker, or returns false if it is not buffered.
  private boolean feed(
      ShardChecker current, ShardChecker.ReadRange range, long recordOffset, long present) {
    boolean isHeader = range.offset() == 0;
    long from = PackRecord.toRecordOffset(range.offset());
    int length = isHeader ? ShardHeader.BYTES : range.length();
    int available = Math.clamp(present - from, 0, length);
    long start = recordOffset + from - bufferOffset;
    if (available > 0 && (start < 0 || start + available > bufferedBytes)) {
      neededOffset = recordOffset + from;
      neededBytes = available;
      return false;
    }
    int begin = available == 0 ? 0 : (int) start;
    if (!isHeader) {
      current.accept(buffer, begin, available);
      return true;
    }
    System.arraycopy(buffer, begin, headerArea, 0, available);
    current.accept(headerArea, 0, available == ShardHeader.BYTES ? headerArea.length : available);
    return true;
  }
}
