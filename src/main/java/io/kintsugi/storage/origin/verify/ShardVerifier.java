package io.kintsugi.storage.origin.verify;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.ShardCheckResult;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.runtime.VerifyBufferPool;
import io.kintsugi.storage.origin.shard.BadSectorDetector;
import io.kintsugi.storage.origin.shard.ShardHandle;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Verifies one shard on its origin to a given depth, and holds no thread while throttled.
///
/// The I/O thread that reads a window also checks it. Only on a seek-bound device are two windows
/// read at a time, and checked in order on the compute pool.
public final class ShardVerifier {
  /// The read size for backends that favor large reads.
  private static final int LARGE_READ_BYTES = IoStream.MAX_OPERATION_BYTES;

  /// A hard disk transfers this much in the time that it would need to skip it.
  static final int MAX_SKIP_BYTES = 1 << 20;

  /// What reading only the header and the footer transfers, unless the footer is unusually long.
  private static final int METADATA_BYTES = 2 * StripeLayout.FILE_HEADER_BYTES;

  record SizedFile(ShardName name, long sizeBytes) {}

  private record PendingRead(long offset, int length, Future<BorrowedBuffer> window) {}

  private final ShardOrigin origin;
  private final ShardName name;
  private final StorageDriver.ReadHandle file;
  private final @Nullable PackLocation packLocation;
  private final long sizeBytes;
  private final VerifyDepth depth;
  private final LongFunction<Future<Void>> readPermits;
  private final IoStream stream;
  private ShardChecker checker;
  private @Nullable ShardHeader recoveredHeader;
  private @Nullable PendingRead readAhead;
  private volatile int maxWindowBytes;
  private long readBytes;
  private boolean readAheadHinted;

  private ShardVerifier(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packLocation,
      StorageDriver.ReadHandle file,
      long sizeBytes,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    this.origin = origin;
    this.name = name;
    this.packLocation = packLocation;
    this.file = file;
    this.sizeBytes = sizeBytes;
    this.depth = depth;
    this.readPermits = readPermits;
    this.stream = stream;
    maxWindowBytes = file.prefersLargeReads() ? LARGE_READ_BYTES : VerifyBufferPool.BUFFER_BYTES;
    checker = newChecker(ShardChecker.ExpectedShard.of(name));
  }

  /// Returns how much the check of a file reads.
  static long bytesToRead(ShardOrigin origin, VerifyDepth depth, long sizeBytes) {
    return readsWhole(origin, depth, sizeBytes) ? sizeBytes : Math.min(sizeBytes, METADATA_BYTES);
  }

  private static boolean readsWhole(ShardOrigin origin, VerifyDepth depth, long sizeBytes) {
    return depth == VerifyDepth.DEEP || (sizeBytes <= MAX_SKIP_BYTES && isSeekBound(origin));
  }

  static boolean isSeekBound(ShardOrigin origin) {
    return origin.ioExecutor().device().isSeekBound();
  }

  /// Opens, checks and closes files in one operation, and returns the findings of at least the
  /// first. It ends with any file that needs a second attempt. The root is not checked, so the
  /// caller must verify the marker afterwards.
  static Future<List<ShardFinding>> verifyBatch(
      ShardOrigin origin,
      List<SizedFile> files,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    origin.traffic().charge((long) files.size() * MonthlyTraffic.REQUESTS_PER_SHARD, 0);
    // After a timeout, the task may still be adding to it.
    var checked = new ConcurrentLinkedQueue<ShardFinding>();
    IoTask<Boolean> task =
        () -> {
          for (var next : files) {
            try (var file = origin.driver().openUncached(next.name().path())) {
              var finding =
                  new ShardVerifier(
                          origin,
                          next.name(),
                          null,
                          file,
                          next.sizeBytes(),
                          depth,
                          readPermits,
                          stream)
                      .checkAtOnce();
              if (finding == null) {
                return false;
              }
              checked.add(finding);
            }
          }
          return true;
        };
    long bytes =
        files.stream().mapToLong(file -> bytesToRead(origin, depth, file.sizeBytes())).sum();
    return readPermits
        .apply(bytes)
        // The time of several files does not show whether the device had to seek.
        .compose(_ -> files.size() == 1 ? stream.read(bytes, task) : stream.run(bytes, task))
        .onSuccess(_ -> origin.healthTracker().recordDataRead())
        .transform(outcome -> {
          var findings = List.copyOf(checked);
          if (findings.size() == files.size()) {
            return Future.succeededFuture(findings);
          }
          var name = files.get(findings.size()).name();
          Supplier<Future<ShardFinding>> alone =
              () -> verifyContent(origin, name, null, depth, readPermits, stream);
          return (outcome.failed()
                  ? BadSectorDetector.retry(origin, name, outcome.cause(), alone)
                  : BadSectorDetector.verifyWithRetry(origin, name, alone))
              .recover(cause -> onReadFailed(origin, name.path(), null, cause))
              .map(last -> Stream.concat(findings.stream(), Stream.of(last)).toList());
        });
  }

  /// Verifies a shard. Backend errors are returned as findings.
  ///
  /// @param packLocation null for a standalone file
  public static Future<ShardFinding> verify(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packLocation,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    origin.traffic().charge(depth == VerifyDepth.QUICK ? 1 : MonthlyTraffic.REQUESTS_PER_SHARD, 0);
    return BadSectorDetector.verifyWithRetry(
            origin,
            name,
            () ->
                depth == VerifyDepth.QUICK
                    ? stream.run(
                        0, origin.checked(() -> verifySize(origin.driver(), name, packLocation)))
                    : verifyContent(origin, name, packLocation, depth, readPermits, stream))
        .recover(cause -> onReadFailed(origin, name.path(), packLocation, cause));
  }

  private static Future<ShardFinding> verifyContent(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packLocation,
      VerifyDepth depth,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    return ShardHandle.openForVerify(origin, name.path(), packLocation, stream)
        .compose(shard ->
            new ShardVerifier(
                    origin,
                    name,
                    packLocation,
                    shard.file(),
                    shard.sizeBytes(),
                    depth,
                    readPermits,
                    stream)
                .run()
                .onComplete(_ -> shard.release().run()));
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
        .map(this::toFinding)
        .onSuccess(_ -> origin.healthTracker().recordDataRead());
  }

  /// Runs the whole check on an I/O thread. Returns null if the size has changed or the header is
  /// damaged.
  private @Nullable ShardFinding checkAtOnce() throws DriverException {
    if (file.sizeBytes() != sizeBytes) {
      return null;
    }
    for (var range = checker.nextRange(); range != null; range = checker.nextRange()) {
      int length = readLength(range);
      checkWindow(readWindow(range.offset(), length), range.offset(), length);
    }
    var report = checker.result();
    return report.header() == null ? null : toFinding(report);
  }

  private ShardFinding toFinding(ShardCheckResult report) {
    var header = report.header() == null ? recoveredHeader : report.header();
    return ShardFindingMapper.fromCheckResult(
        name.path(), packLocation, sizeBytes, report, header, readBytes);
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
    return SequentialFutures.repeat(this::checkNextWindow)
        .eventually(this::discardReadAhead)
        .map(_ -> checker.result());
  }

  /// Completes with false once the check is complete.
  private Future<Boolean> checkNextWindow() {
    var range = checker.nextRange();
    if (range == null) {
      return Future.succeededFuture(false);
    }
    long offset = range.offset();
    var pending = readAhead;
    if (pending != null && pending.offset() != offset) {
      return discardReadAhead().map(true);
    }
    hintReadAhead(offset);
    int length = pending == null ? readLength(range) : pending.length();
    long end = offset + length;
    boolean readsAhead = depth == VerifyDepth.DEEP && end < sizeBytes && isSeekBound(origin);
    if (pending == null && !readsAhead) {
      return readPermits
          .apply(length)
          .compose(_ ->
              stream.read(length, () -> checkWindow(readWindow(offset, length), offset, length)))
          .map(true);
    }
    var current = pending == null ? startRead(offset, length) : pending;
    readAhead = readsAhead ? startRead(end, windowLength(end)) : null;
    return current
        .window()
        .compose(window -> origin.env().compute(() -> checkWindow(window, offset, length)))
        .map(true);
  }

  private PendingRead startRead(long offset, int length) {
    var window =
        readPermits
            .apply(length)
            .compose(_ ->
                stream.read(
                    () -> readWindow(offset, length), _ -> length, late -> late.release().run()));
    return new PendingRead(offset, length, window);
  }

  /// Completes when the read has ended, so that the file can be closed.
  private Future<?> discardReadAhead() {
    var pending = readAhead;
    readAhead = null;
    return pending == null
        ? Future.succeededFuture()
        : pending.window().onSuccess(window -> window.release().run()).otherwiseEmpty();
  }

  private int readLength(ShardChecker.ReadRange range) {
    return readsWhole(origin, depth, sizeBytes)
        ? Math.max(range.length(), windowLength(range.offset()))
        : range.length();
  }

  /// Returns the length up to the end of the file, or else of the last block that fits a window.
  private int windowLength(long offset) {
    int maxBytes = maxWindowBytes;
    long remaining = Math.max(0, sizeBytes - offset);
    int headerBytes = offset == 0 ? StripeLayout.FILE_HEADER_BYTES : 0;
    int alignedBytes = maxBytes - (maxBytes - headerBytes) % StripeLayout.BLOCK_BYTES;
    return remaining <= maxBytes ? (int) remaining : alignedBytes;
  }

  /// Reads into the driver's own buffer if it has one. Blocks.
  private BorrowedBuffer readWindow(long offset, int length) throws DriverException {
    var borrowed = file.prefersLargeReads() ? file.readPooled(offset, length) : null;
    if (borrowed != null) {
      return borrowed;
    }
    maxWindowBytes = VerifyBufferPool.BUFFER_BYTES;
    var buffer = VerifyBufferPool.SHARED.acquire(length);
    int read = file.read(ByteBuffer.wrap(buffer, 0, length), offset);
    return new BorrowedBuffer(
        ByteBuffer.wrap(buffer, 0, read), () -> VerifyBufferPool.SHARED.release(buffer));
  }

  /// Checks and releases a window, and returns its length. Runs off the event loop.
  private int checkWindow(BorrowedBuffer window, long offset, int requestedBytes) {
    try {
      readBytes += window.bytes().remaining();
      return feed(window.bytes(), offset, requestedBytes);
    } finally {
      window.release().run();
    }
  }

  /// After the first window, a deep check reads sequentially.
  private void hintReadAhead(long offset) {
    if (depth != VerifyDepth.NORMAL && offset > 0 && !readAheadHinted) {
      readAheadHinted = true;
      file.adviseSequentialRead(offset, sizeBytes);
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
    return stream
        .read(length, () -> file.read(ByteBuffer.wrap(bytes), offset))
        .onSuccess(read -> readBytes += read)
        .map(read -> read == length ? bytes : Arrays.copyOf(bytes, read));
  }

  /// Parses a shard path, or fails with INVALID_REQUEST.
  public static ShardName parseName(String path) {
    return StoragePaths.parse(path)
        .orElseThrow(() -> KintsugiException.invalid("Invalid shard name: " + path));
  }
}
