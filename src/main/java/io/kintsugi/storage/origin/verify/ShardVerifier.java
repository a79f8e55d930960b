package io.kintsugi.storage.origin.verify;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ShardCheckResult;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.runtime.VerifyBufferPool;
import io.kintsugi.storage.origin.shard.BadSectorDetector;
import io.kintsugi.storage.origin.shard.ShardHandle;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.OptionalInt;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/// Verifies one shard on its origin to a given depth. Buffers one window at a time, and holds no
/// thread while throttled.
public final class ShardVerifier {
  private static final byte[] EMPTY = new byte[0];

  /// The read size for backends that favor large reads.
  private static final int LARGE_READ_BYTES = 2 << 20;

  private final ShardOrigin origin;
  private final ShardName name;
  private final ShardHandle shard;
  private final @Nullable PackLocation packLocation;
  private final long sizeBytes;
  private final VerifyDepth depth;
  private final LongFunction<Future<Void>> readPermits;
  private ShardChecker checker;
  private @Nullable ShardHeader recoveredHeader;
  private byte[] window = EMPTY;
  private long readBytes;
  private boolean readAheadHinted;

  private ShardVerifier(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packLocation,
      ShardHandle shard,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits) {
    this.origin = origin;
    this.name = name;
    this.packLocation = packLocation;
    this.shard = shard;
    this.sizeBytes = shard.sizeBytes();
    this.depth = depth;
    this.readPermits = readPermits;
    checker = newChecker(ShardChecker.ExpectedShard.of(name));
  }

  /// Verifies a standalone shard file.
  static Future<ShardFinding> verify(
      ShardOrigin origin,
      ShardName name,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits) {
    return verify(origin, name, null, depth, readPermits);
  }

  /// Verifies a shard. Backend errors are returned as findings.
  ///
  /// @param packLocation null for a standalone file
  public static Future<ShardFinding> verify(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packLocation,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits) {
    origin.traffic().charge(depth == VerifyDepth.QUICK ? 1 : MonthlyTraffic.REQUESTS_PER_SHARD, 0);
    var finding =
        depth == VerifyDepth.QUICK
            ? BadSectorDetector.verifyWithRetry(
                origin,
                name,
                () -> origin.runChecked(() -> verifySize(origin.driver(), name, packLocation)))
            : BadSectorDetector.verifyWithRetry(
                origin,
                name,
                () ->
                    ShardHandle.openForVerify(origin, name.path(), packLocation)
                        .compose(shard ->
                            new ShardVerifier(origin, name, packLocation, shard, depth, readPermits)
                                .run()));
    return finding.recover(cause -> onReadFailed(origin, name.path(), packLocation, cause));
  }

  private static ShardFinding verifySize(
      StorageDriver driver, ShardName name, @Nullable PackLocation packLocation)
      throws DriverException {
    return packLocation == null
        ? ShardFindingMapper.fromSize(name.path(), driver.sizeOf(name.path()))
        : ShardFindingMapper.fromSize(
            name.path(), packLocation, driver.sizeOf(packLocation.pack()));
  }

  private static Future<ShardFinding> onReadFailed(
      ShardOrigin origin, String path, @Nullable PackLocation packLocation, Throwable cause) {
    var failure = origin.recordFailure(IoOperationType.READ, cause);
    var missing =
        packLocation == null ? "file not found" : "pack not found: " + packLocation.pack();
    return DriverErrorMapper.driverError(cause) instanceof DriverError.NotFound
        ? origin
            .verifyOwnership()
            .map(markerVerified -> ShardFindingMapper.notFound(path, missing, markerVerified))
        : failure.is(FailureCode.INTERNAL_ERROR)
            ? Future.failedFuture(cause)
            : Future.succeededFuture(ShardFindingMapper.unreachable(path, failure.text()));
  }

  private ShardChecker newChecker(ShardChecker.ExpectedShard expected) {
    return new ShardChecker(
        ShardFindingMapper.checkerDepth(depth), expected, origin.keys(), sizeBytes);
  }

  private Future<ShardFinding> run() {
    return check()
        .compose(report ->
            report.header() == null && report.depth().readsBlocks() && recoveredHeader == null
                ? retryWithFooter(report)
                : Future.succeededFuture(report))
        .map(report ->
            ShardFindingMapper.fromCheckResult(
                name.path(),
                packLocation,
                sizeBytes,
                report,
                report.header() == null ? recoveredHeader : report.header(),
                readBytes))
        .onSuccess(_ -> origin.healthTracker().recordDataRead())
        // After a timeout, a read may still be writing to the buffer.
        .onSuccess(_ -> VerifyBufferPool.SHARED.release(window))
        .onComplete(_ -> shard.release().run());
  }

  /// Recovers the block layout from the footer when the header is damaged, to determine whether the
  /// blocks are intact.
  private Future<ShardCheckResult> retryWithFooter(ShardCheckResult first) {
    long offset = Math.max(0, sizeBytes - ShardFooter.MAX_BYTES);
    return read(offset, (int) (sizeBytes - offset))
        .compose(tail -> {
          recoveredHeader = headerFromFooter(tail);
          if (recoveredHeader == null) {
            return Future.succeededFuture(first.withFooterSha256(footerSha256(tail)));
          }
          checker = newChecker(ShardChecker.ExpectedShard.of(recoveredHeader));
          return check();
        });
  }

  /// Hashes the footer that the trailer delimits, or the whole tail if there is no such footer.
  private static String footerSha256(byte[] tail) {
    int trailerOffset = Math.max(0, tail.length - ShardFooter.TRAILER_BYTES);
    int length =
        ShardFooter.lengthFromTrailer(Arrays.copyOfRange(tail, trailerOffset, tail.length));
    return length < 0 || length > tail.length
        ? ShardDigest.ofFooter(tail)
        : ShardDigest.ofFooter(tail, tail.length - length, length);
  }

  private @Nullable ShardHeader headerFromFooter(byte[] tail) {
    if (tail.length <= ShardFooter.TRAILER_BYTES) {
      return null;
    }
    long jsonBytes =
        ByteBuffer.wrap(tail).getInt(tail.length - ShardFooter.TRAILER_BYTES) & 0xFFFFFFFFL;
    long length = jsonBytes + ShardFooter.TRAILER_BYTES;
    if (length > tail.length
        || !(ShardFooter.decode(tail, (int) (tail.length - length), (int) length, origin.keys())
            instanceof ShardFooter.Decoded.Ok(var manifest))) {
      return null;
    }
    var partial = manifest.draft();
    boolean matches =
        partial.writeId().equals(name.writeId()) && name.index() < partial.geometry().n();
    return matches ? partial.header(name.index()) : null;
  }

  private Future<ShardCheckResult> check() {
    Promise<ShardCheckResult> checked = Promise.promise();
    checkNextRange(checked);
    return checked.future();
  }

  private void checkNextRange(Promise<ShardCheckResult> checked) {
    var range = checker.nextRange();
    if (range == null) {
      checked.complete(checker.result());
      return;
    }
    hintReadAhead(range.offset());
    boolean large = shard.file().prefersLargeReads();
    int length = readLength(range, large ? LARGE_READ_BYTES : VerifyBufferPool.BUFFER_BYTES);
    readPermits
        .apply(length)
        .compose(_ ->
            large ? checkZeroCopy(range.offset(), length) : checkBuffered(range.offset(), length))
        .onSuccess(_ -> checkNextRange(checked))
        .onFailure(checked::fail);
  }

  /// Extends a read over the following complete blocks, up to `maxBytes`.
  private int readLength(ShardChecker.ReadRange range, int maxBytes) {
    long remaining = sizeBytes - range.offset();
    int headerBytes = range.offset() == 0 ? StripeLayout.FILE_HEADER_BYTES : 0;
    int alignedBytes = maxBytes - (maxBytes - headerBytes) % StripeLayout.BLOCK_BYTES;
    return depth == VerifyDepth.NORMAL
        ? range.length()
        : (int) Math.max(range.length(), remaining <= maxBytes ? remaining : alignedBytes);
  }

  /// Checks the driver's own buffer on the I/O thread and returns the number of bytes read.
  private Future<Integer> checkZeroCopy(long offset, int length) {
    return origin
        .run(() -> {
          var borrowed = shard.file().readPooled(offset, length);
          if (borrowed == null) {
            return OptionalInt.empty();
          }
          try {
            return OptionalInt.of(feed(borrowed.bytes(), offset, length));
          } finally {
            borrowed.release().run();
          }
        })
        .compose(read -> {
          readBytes += read.orElse(0);
          return read.isEmpty()
              ? checkBuffered(offset, length)
              : Future.succeededFuture(read.getAsInt());
        });
  }

  private Future<Integer> checkBuffered(long offset, int length) {
    if (window.length < length) {
      window = VerifyBufferPool.SHARED.acquire(length);
    }
    return readInto(window, offset, length)
        .map(read -> ByteBuffer.wrap(window, 0, read))
        .compose(bytes -> origin.env().compute(() -> feed(bytes, offset, length)));
  }

  /// After the first window, a deep check reads sequentially.
  private void hintReadAhead(long offset) {
    if (depth != VerifyDepth.NORMAL && offset > 0 && !readAheadHinted) {
      readAheadHinted = true;
      shard.file().adviseSequentialRead(offset, sizeBytes);
    }
  }

  /// Passes the window to the checker, including short ranges at the end of the file. Runs off the
  /// event loop.
  private int feed(ByteBuffer bytes, long windowOffset, int requestedBytes) {
    int windowBytes = bytes.remaining();
    long end = windowOffset + windowBytes;
    // A short read means that the file was truncated during verification.
    boolean atEnd = end >= sizeBytes || windowBytes < requestedBytes;
    var range = checker.nextRange();
    while (range != null && (range.offset() + range.length() <= end || atEnd)) {
      long from = range.offset() - windowOffset;
      int available = (int) Math.max(0, Math.min(range.length(), end - range.offset()));
      checker.accept(bytes.slice((int) Math.min(from, windowBytes), available));
      range = checker.nextRange();
      if (range != null && range.offset() < windowOffset) {
        throw new IllegalStateException("The checker requested ranges out of order");
      }
    }
    return windowBytes;
  }

  private Future<byte[]> read(long offset, int length) {
    var bytes = new byte[length];
    return readInto(bytes, offset, length)
        .map(read -> read == length ? bytes : Arrays.copyOf(bytes, read));
  }

  private Future<Integer> readInto(byte[] bytes, long offset, int length) {
    return origin
        .run(() -> shard.file().read(ByteBuffer.wrap(bytes, 0, length), offset))
        .onSuccess(read -> readBytes += read);
  }

  /// Parses a shard path, or fails with INVALID_REQUEST.
  public static ShardName parseName(String path) {
    return StoragePaths.parse(path)
        .orElseThrow(() -> KintsugiException.invalid("Invalid shard name: " + path));
  }
}
