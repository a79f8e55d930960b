package io.kintsugi.origin.verify;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.ShardCheckResult;
import io.kintsugi.format.ShardChecker;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ByteRateLimiter;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.runtime.VerifyBufferPool;
import io.kintsugi.origin.shard.ShardHandle;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/// Verifies one shard on its origin to a given depth. Buffers one window at a time, and holds no
/// thread while throttled.
public final class ShardVerifier {
  private static final byte[] NOTHING = new byte[0];

  /// The read size for backends that favor large reads.
  private static final int LARGE_BYTES = 2 << 20;

  private final ShardOrigin origin;
  private final ShardName name;
  private final ShardHandle shard;
  private final @Nullable PackLocation packed;
  private final long sizeBytes;
  private final Depth depth;
  private final ByteRateLimiter pace;
  private ShardChecker checker;
  private @Nullable ShardHeader told;
  private byte[] window = NOTHING;
  private long readBytes;
  private boolean expected;

  private ShardVerifier(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packed,
      ShardHandle shard,
      Depth depth,
      ByteRateLimiter pace) {
    this.origin = origin;
    this.name = name;
    this.packed = packed;
    this.shard = shard;
    this.sizeBytes = shard.sizeBytes();
    this.depth = depth;
    this.pace = pace;
    checker = checker(ShardChecker.Expected.of(name));
  }

  /// Verifies a standalone shard file.
  static Future<ShardFinding> at(
      ShardOrigin origin, ShardName name, Depth depth, ByteRateLimiter pace) {
    return at(origin, name, null, depth, pace);
  }

  /// Verifies a shard. Backend errors are returned as findings.
  ///
  /// @param packLocation null for a standalone file
  public static Future<ShardFinding> at(
      ShardOrigin origin,
      ShardName name,
      @Nullable PackLocation packed,
      Depth depth,
      ByteRateLimiter pace) {
    var found =
        depth == Depth.QUICK
            ? origin.open(() -> bySize(origin.driver(), name, packed), _ -> {})
            : BadSectorDetector.look(
                origin,
                name,
                () ->
                    ShardHandle.toLookAt(origin, name.path(), packed)
                        .compose(shard ->
                            new ShardVerifier(origin, name, packed, shard, depth, pace).run()));
    return found.recover(cause -> unread(origin, name.path(), packed, cause));
  }

  private static ShardFinding bySize(
      StorageDriver driver, ShardName name, @Nullable PackLocation packed) throws DriverException {
    return packed == null
        ? ShardFindingMapper.ofSize(name.path(), driver.sizeOf(name.path()))
        : ShardFindingMapper.ofSize(name.path(), packed, driver.sizeOf(packed.pack()));
  }

  private static Future<ShardFinding> unread(
      ShardOrigin origin, String path, @Nullable PackLocation packed, Throwable cause) {
    var failure = origin.fail(IoOperationType.READ, cause);
    var missing = packed == null ? "file not found" : "pack not found: " + packed.pack();
    return DriverErrorMapper.fault(cause) instanceof DriverError.NotFound
        ? origin.isStillOurs().map(ours -> ShardFindingMapper.absent(path, missing, ours))
        : failure.is(FailureCode.INTERNAL_ERROR)
            ? Future.failedFuture(cause)
            : Future.succeededFuture(ShardFindingMapper.unreachable(path, failure.text()));
  }

  private ShardChecker checker(ShardChecker.Expected expected) {
    return new ShardChecker(ShardFindingMapper.reading(depth), expected, origin.keys(), sizeBytes);
  }

  private Future<ShardFinding> run() {
    return check()
        .compose(report ->
            report.header() == null && report.depth().readsBlocks() && told == null
                ? retryByFooter(report)
                : Future.succeededFuture(report))
        .map(report ->
            ShardFindingMapper.of(
                name.path(),
                packed,
                sizeBytes,
                report,
                report.header() == null ? told : report.header(),
                readBytes))
        // After a timeout, a read may still be writing to the buffer.
        .onSuccess(_ -> origin.windows.giveBack(window))
        .onComplete(_ -> shard.release().run());
  }

  /// Recovers the block layout from the footer when the header is damaged, to determine whether the
  /// blocks are intact.
  private Future<ShardCheckResult> retryByFooter(ShardCheckResult first) {
    long offset = Math.max(0, sizeBytes - ShardFooter.MAX_BYTES);
    return read(offset, (int) (sizeBytes - offset))
        .compose(tail -> {
          told = headerByFooter(tail);
          if (told == null) {
            return Future.succeededFuture(first);
          }
          checker = checker(ShardChecker.Expected.of(told));
          return check();
        });
  }

  private @Nullable ShardHeader headerByFooter(byte[] tail) {
    if (tail.length <= ShardFooter.TRAILER_BYTES) {
      return null;
    }
    long json = ByteBuffer.wrap(tail).getInt(tail.length - ShardFooter.TRAILER_BYTES) & 0xFFFFFFFFL;
    long length = json + ShardFooter.TRAILER_BYTES;
    if (length > tail.length
        || !(ShardFooter.decode(tail, (int) (tail.length - length), (int) length, origin.keys())
            instanceof ShardFooter.Decoded.Ok(var manifest))) {
      return null;
    }
    var draft = manifest.draft();
    boolean fits = draft.writeId().equals(name.writeId()) && name.index() < draft.geometry().n();
    return fits ? draft.header(name.index()) : null;
  }

  private Future<ShardCheckResult> check() {
    Promise<ShardCheckResult> checked = Promise.promise();
    step(checked);
    return checked.future();
  }

  private void step(Promise<ShardCheckResult> checked) {
    var want = checker.next();
    if (want == null) {
      checked.complete(checker.report());
      return;
    }
    expect(want.offset());
    (shard.file().favoursLargePieces() ? inPlace(want) : throughWindow(want))
        .compose(this::rest)
        .onSuccess(_ -> step(checked))
        .onFailure(checked::fail);
  }

  /// Extends a read over the following complete blocks, up to `maxBytes`.
  private int length(ShardChecker.Want want, int mostBytes) {
    long left = sizeBytes - want.offset();
    int head = want.offset() == 0 ? StripeLayout.FILE_HEADER_BYTES : 0;
    int whole = mostBytes - (mostBytes - head) % StripeLayout.BLOCK_BYTES;
    return depth == Depth.NORMAL
        ? want.length()
        : (int) Math.max(want.length(), left <= mostBytes ? left : whole);
  }

  /// Checks the driver's own buffer on the I/O thread and returns the number of bytes read.
  private Future<Integer> inPlace(ShardChecker.Want want) {
    int length = length(want, LARGE_BYTES);
    return origin
        .run(() -> {
          var lent = shard.file().lend(want.offset(), length);
          if (lent == null) {
            return OptionalInt.empty();
          }
          try {
            return OptionalInt.of(judge(lent.bytes(), want.offset(), length));
          } finally {
            lent.giveBack().run();
          }
        })
        .compose(read -> {
          readBytes += read.orElse(0);
          return read.isEmpty() ? throughWindow(want) : Future.succeededFuture(read.getAsInt());
        });
  }

  private Future<Integer> throughWindow(ShardChecker.Want want) {
    int length = length(want, VerifyBufferPool.BYTES);
    if (window.length < length) {
      window = origin.windows.take(length);
    }
    return readInto(window, want.offset(), length)
        .map(read -> ByteBuffer.wrap(window, 0, read))
        .compose(bytes -> origin.env().compute(() -> judge(bytes, want.offset(), length)));
  }

  /// After the first window, a deep check reads sequentially.
  private void expect(long offset) {
    if (depth != Depth.NORMAL && offset > 0 && !expected) {
      expected = true;
      shard.file().expect(offset, sizeBytes);
    }
  }

  /// Passes the window to the checker, including short ranges at the end of the file. Runs off the
  /// event loop.
  private int judge(ByteBuffer bytes, long windowOffset, int windowAsked) {
    int windowBytes = bytes.remaining();
    long end = windowOffset + windowBytes;
    // A short read means that the file was truncated during verification.
    boolean atEnd = end >= sizeBytes || windowBytes < windowAsked;
    var want = checker.next();
    while (want != null && (want.offset() + want.length() <= end || atEnd)) {
      long from = want.offset() - windowOffset;
      int have = (int) Math.max(0, Math.min(want.length(), end - want.offset()));
      checker.accept(bytes.slice((int) Math.min(from, windowBytes), have));
      want = checker.next();
      if (want != null && want.offset() < windowOffset) {
        throw new IllegalStateException("The checker requested ranges out of order");
      }
    }
    return windowBytes;
  }

  private Future<Void> rest(int windowBytes) {
    long delay = pace.delayMillis(windowBytes, origin.env().nanos());
    if (delay <= 0) {
      return Future.succeededFuture();
    }
    Promise<Void> rested = Promise.promise();
    origin.env().after(Duration.ofMillis(delay), rested::complete);
    return rested.future();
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
  public static ShardName parse(String path) {
    return StoragePaths.parse(path)
        .orElseThrow(
            () -> KintsugiException.of(FailureCode.INVALID_REQUEST, "Invalid shard name: " + path));
  }
}
