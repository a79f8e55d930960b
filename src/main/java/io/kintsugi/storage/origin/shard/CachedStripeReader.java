package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.CachedStripe;
import io.kintsugi.contract.origin.OriginContract.CellRange;
import io.kintsugi.contract.origin.OriginContract.ReadCachedStripe;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.runtime.OriginIoStats;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads and verifies a stripe from the page cache in one task, across all origins of this node.
/// Thread-safe.
///
/// If a block is not cached and the request allows it, the task asks all its disks at once for the
/// rest of the range, and waits briefly. Any other block that is not cached or not intact makes the
/// request a miss. The caller then reads from each origin's own threads, which are hedged and
/// report their faults.
///
/// If a task waits too long for a disk, the request becomes a miss and the task is left behind. An
/// origin that holds [#MAX_THREADS_PER_ORIGIN] such tasks is skipped, so a hung disk cannot take
/// the threads of the others.
public final class CachedStripeReader {
  private static final int MAX_THREADS_PER_ORIGIN = 16;
  private static final int MAX_THREADS = 4 * MAX_THREADS_PER_ORIGIN;
  private static final long IDLE_SECONDS = 60;

  /// Less than one seek of a hard disk.
  private static final Duration OPEN_TIMEOUT = Duration.ofMillis(5);

  /// Enough for an SSD or an idle hard disk. It is also how long a hedged read can be delayed.
  private static final Duration LOAD_TIMEOUT = Duration.ofMillis(50);

  /// For the whole of a request whose files were opened before. Less than the call's timeout.
  private static final Duration REQUEST_TIMEOUT = Duration.ofMillis(200);

  /// Shorter ranges go to the heap, where they occupy only their own length. So do those of less
  /// than a quarter of their block.
  private static final int MIN_POOLED_BYTES = 16 * 1024;

  private static final CachedStripe MISS = new CachedStripe(List.of(), false);

  private record Source(ShardOrigin origin, OriginIoStats stats, Semaphore threads) {}

  private interface ShardAction {
    /// Returns false for a miss.
    ///
    /// @param column the position of the shard in the request
    boolean apply(Source source, StorageDriver.CachedFile file, ShardHeader header, int column);
  }

  private final Map<String, Source> sources = new ConcurrentHashMap<>();
  private final ThreadPoolExecutor pool =
      new ThreadPoolExecutor(
          0,
          MAX_THREADS,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          Thread.ofPlatform().daemon().name("stripe-reader-", 1).factory());

  /// Serves the shards of an origin until the returned action is run.
  public Runnable add(ShardOrigin origin, OriginIoStats stats) {
    var id = origin.id();
    var source = new Source(origin, stats, new Semaphore(MAX_THREADS_PER_ORIGIN));
    sources.put(id, source);
    return () -> sources.remove(id, source);
  }

  /// Completes on `context`, to which `env` belongs.
  public Future<CachedStripe> read(
      RuntimeEnvironment env, Context context, ReadCachedStripe request) {
    var task = new ReadTask(env, context, request);
    try {
      pool.execute(() -> {
        try {
          var cells = task.readOrLoad();
          context.runOnContext(_ -> task.complete(cells));
        } catch (RuntimeException e) {
          context.runOnContext(_ -> task.result.tryFail(e));
        }
      });
    } catch (RejectedExecutionException _) {
      return Future.succeededFuture(MISS);
    }
    task.watch();
    return task.result.future();
  }

  public void close() {
    pool.shutdown();
  }

  private final class ReadTask {
    private static final long NOT_OPENING = Long.MIN_VALUE;

    private final RuntimeEnvironment env;
    private final Context context;
    private final ReadCachedStripe request;
    private final Promise<CachedStripe> result = Promise.promise();
    private RuntimeEnvironment.Timer timer = () -> false;
    private RuntimeEnvironment.@Nullable Timer loadTimer;
    private volatile long openingSinceNanos = NOT_OPENING;

    /// Whether the page cache lacked a range that may be loaded. Confined to the task's thread.
    private boolean needsLoad;

    ReadTask(RuntimeEnvironment env, Context context, ReadCachedStripe request) {
      this.env = env;
      this.context = context;
      this.request = request;
    }

    /// Only the time in `open` counts, because a busy processor delays every other step too.
    void watch() {
      if (request.cold() || request.stripeCount() > 1) {
        timer = env.after(REQUEST_TIMEOUT, () -> result.tryComplete(MISS));
        return;
      }
      long since = openingSinceNanos;
      if (since != NOT_OPENING && env.nanos() - since >= OPEN_TIMEOUT.toNanos()) {
        result.tryComplete(MISS);
      } else if (!result.future().isComplete()) {
        timer = env.after(OPEN_TIMEOUT, this::watch);
      }
    }

    void complete(List<Buffer> cells) {
      timer.cancel();
      if (loadTimer != null) {
        loadTimer.cancel();
      }
      var inline = new ArrayList<InlineBytes>(cells.size());
      cells.forEach(cell -> inline.add(InlineBytes.of(cell)));
      if (!result.tryComplete(new CachedStripe(inline, loadTimer != null))) {
        cells.forEach(BufferLease::release);
      }
    }

    /// Returns all ranges or none. Blocks.
    List<Buffer> readOrLoad() {
      var cells = readCells(request.cold());
      if (!needsLoad) {
        return cells;
      }
      context.runOnContext(
          _ -> loadTimer = env.after(LOAD_TIMEOUT, () -> result.tryComplete(MISS)));
      return forEachShard(this::startLoading) ? readCells(true) : List.of();
    }

    /// Asks a disk for all that the caller will need of a shard, so that it costs one seek.
    private boolean startLoading(
        Source source, StorageDriver.CachedFile file, ShardHeader header, int column) {
      var range = request.cells().get(column);
      if (range.location().packed() == null && range.loadBlocks() > 0) {
        var layout = header.layout();
        int last = request.stripe() + range.loadBlocks() - 1;
        int cellBytes = layout.cellBytes(last);
        int payloadBytes =
            range.loadBlocks() == 1 ? ShardBlock.pieceEnd(range.to(), cellBytes) : cellBytes;
        long offset = layout.blockOffset(request.stripe());
        long end = layout.blockOffset(last) + StripeLayout.BLOCK_HEADER_BYTES + payloadBytes;
        file.prefetch(offset, end - offset);
      }
      return true;
    }

    private List<Buffer> readCells(boolean wait) {
      int columns = request.cells().size();
      var cells = new Buffer[request.stripeCount() * columns];
      boolean complete =
          forEachShard((source, file, header, column) -> {
            for (int row = 0; row < request.stripeCount(); row++) {
              var range = request.cells().get(column);
              var cell = readPieces(source, file, header, request.stripe() + row, range, wait);
              if (cell == null) {
                return false;
              }
              cells[row * columns + column] = cell;
            }
            return true;
          });
      if (!complete) {
        Stream.of(cells).filter(Objects::nonNull).forEach(BufferLease::release);
      }
      return complete ? List.of(cells) : List.of();
    }

    /// Opens the shards one at a time, and returns false at the first miss.
    private boolean forEachShard(ShardAction action) {
      var geometry = new ErasureGeometry(request.layout().k(), request.layout().m());
      var layout = new StripeLayout(geometry, request.segmentBytes());
      var writeId = WriteId.parse(request.writeId());
      for (int column = 0; column < request.cells().size(); column++) {
        var location = request.cells().get(column).location();
        var header = ShardHeader.of(writeId, location.index(), layout, request.footerBytes());
        var source = sources.get(location.originId());
        if (source == null
            || result.future().isComplete()
            || !source.origin().allowsCachedReads(location.incarnation())
            || !source.threads().tryAcquire()) {
          return false;
        }
        var device = source.origin().ioExecutor().device();
        var operation = device.begin(IoClass.CLIENT);
        try (var file = open(source.origin().driver(), header, location)) {
          if (file == null
              || !hasExpectedSize(file, header, location.packed())
              || !action.apply(source, file, header, column)) {
            return false;
          }
        } finally {
          device.end(operation, 0);
          source.threads().release();
        }
      }
      return true;
    }

    private StorageDriver.@Nullable CachedFile open(
        StorageDriver driver, ShardHeader header, ShardLocation location) {
      var packed = location.packed();
      var name =
          packed != null
              ? packed.pack()
              : StoragePaths.shardPath(
                  header.writeId(), header.index(), WriteId.parse(location.attemptId()));
      openingSinceNanos = env.nanos();
      var file = driver.openCached(name);
      openingSinceNanos = NOT_OPENING;
      return file;
    }

    private static boolean hasExpectedSize(
        StorageDriver.CachedFile file, ShardHeader header, @Nullable PackLocation packed) {
      return packed == null
          ? file.sizeBytes() == header.fileBytes()
          : file.sizeBytes() >= packed.offset() + packed.sizeBytes();
    }

    /// Reads the block's header and the pieces that hold the range, with one call if they adjoin.
    private @Nullable Buffer readPieces(
        Source source,
        StorageDriver.CachedFile file,
        ShardHeader header,
        int stripe,
        CellRange range,
        boolean wait) {
      var packed = range.location().packed();
      long offset = header.layout().blockOffset(stripe);
      long blockOffset =
          packed == null ? offset : packed.offset() + PackRecord.toRecordOffset(offset);
      int start = ShardBlock.pieceStart(range.from());
      int cellBytes = header.layout().cellBytes(stripe);
      int lengthBytes = ShardBlock.pieceEnd(range.to(), cellBytes) - start;
      int headBytes = start == 0 ? StripeLayout.BLOCK_HEADER_BYTES : 0;
      long position = blockOffset + StripeLayout.BLOCK_HEADER_BYTES + start - headBytes;
      var read = file.read(position, headBytes + lengthBytes, wait);
      if (read == null) {
        needsLoad = range.loadBlocks() > 0;
        return null;
      }
      try (var lease = new BufferLease(read.release())) {
        var head = start == 0 ? read.bytes() : readHead(file, blockOffset, wait);
        if (head == null) {
          needsLoad = range.loadBlocks() > 0;
          return null;
        }
        var pieces = read.bytes().slice(headBytes, lengthBytes);
        var key = source.origin().keys().findGeneration(header.writeId().generation());
        boolean intact =
            key != null && ShardBlock.isAuthentic(head, pieces, start, header, stripe, key);
        if (!intact) {
          return null;
        }
        source.stats().recordRead(lengthBytes);
        var wanted = pieces.slice(range.from() - start, range.to() - range.from());
        return wanted.remaining() > Math.max(MIN_POOLED_BYTES, cellBytes / 4)
            ? lease.share(wanted)
            : ZeroCopyBuffers.wrap(copy(wanted));
      }
    }
  }

  private static @Nullable ByteBuffer readHead(
      StorageDriver.CachedFile file, long blockOffset, boolean wait) {
    var read = file.read(blockOffset, StripeLayout.BLOCK_HEADER_BYTES, wait);
    if (read == null) {
      return null;
    }
    var head = ByteBuffer.wrap(copy(read.bytes()));
    read.release().run();
    return head;
  }

  private static byte[] copy(ByteBuffer bytes) {
    var array = new byte[bytes.remaining()];
    bytes.get(array);
    return array;
  }
}
