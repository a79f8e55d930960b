package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.PrefetchShard;
import io.kintsugi.contract.origin.OriginContract.ShardPrefetched;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/// Reads windows of shards into the page cache, in the order of their arrival and on one thread.
/// Consecutive windows therefore share a seek, and the disk's own queue stays short for other
/// requests. Confined to the origin's context.
///
/// A disk that keeps completing windows is merely busy, so callers wait however long the queue is.
/// If it is slow or hung, they are released and can hedge.
///
/// A hard disk is asked for exactly the window. That makes Linux allocate single pages, which would
/// halve the rate of a fast disk. A fast disk is therefore driven by the kernel's read-ahead, which
/// allocates large folios.
public final class ShardPrefetchQueue {
  private static final int MAX_WINDOWS = 256;
  private static final long IDLE_SECONDS = 60;

  /// Each completed window extends the deadline by this much, which demands about 20 MB/s.
  private static final long WINDOW_ALLOWANCE_NANOS = Duration.ofMillis(100).toNanos();

  private static final long MAX_ALLOWANCE_NANOS = Duration.ofMillis(400).toNanos();

  /// 400 MB/s, which no hard disk reaches.
  private static final double FAST_NANOS_PER_BYTE = 2.5;

  private static final int AVERAGED_WINDOWS = 16;
  private static final ShardPrefetched NOT_CACHED = new ShardPrefetched(false);

  private final Context context;
  private final ShardOrigin origin;
  private final ThreadPoolExecutor thread;
  private final ArrayDeque<Promise<ShardPrefetched>> pending = new ArrayDeque<>();
  private RuntimeEnvironment.Timer timer = () -> false;
  private long deadlineNanos;
  private boolean overdue;

  /// A moving average of the service time. Confined to the thread.
  private double nanosPerByte = FAST_NANOS_PER_BYTE;

  public ShardPrefetchQueue(Context context, ShardOrigin origin) {
    this.context = context;
    this.origin = origin;
    thread =
        new ThreadPoolExecutor(
            0,
            1,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().daemon().name("origin-" + origin.id() + "-prefetch").factory());
  }

  public Future<ShardPrefetched> add(PrefetchShard request) {
    if (StoragePaths.parse(request.name()).isEmpty()
        || request.offset() < 0
        || request.lengthBytes() <= 0) {
      return Future.failedFuture(
          KintsugiException.invalid("Invalid shard name or range: " + request.name()));
    }
    if (overdue || pending.size() >= MAX_WINDOWS || thread.isShutdown()) {
      return Future.succeededFuture(NOT_CACHED);
    }
    if (pending.isEmpty()) {
      allow(MAX_ALLOWANCE_NANOS);
    }
    var response = Promise.<ShardPrefetched>promise();
    pending.add(response);
    thread.execute(new WindowTask(request));
    return response.future();
  }

  public void close() {
    thread.getQueue().clear();
    thread.shutdown();
    releaseCallers();
  }

  private void allow(long nanos) {
    deadlineNanos = origin.env().nanos() + nanos;
    timer = origin.env().after(Duration.ofNanos(nanos), this::releaseCallers);
  }

  private void releaseCallers() {
    overdue = true;
    pending.forEach(response -> response.tryComplete(NOT_CACHED));
  }

  private void onCompleted(boolean cached) {
    timer.cancel();
    overdue = false;
    pending.remove().tryComplete(new ShardPrefetched(cached));
    if (!pending.isEmpty() && !thread.isShutdown()) {
      long leftNanos = Math.max(0, deadlineNanos - origin.env().nanos());
      allow(Math.min(leftNanos + WINDOW_ALLOWANCE_NANOS, MAX_ALLOWANCE_NANOS));
    }
  }

  private final class WindowTask implements Runnable {
    private final PrefetchShard request;

    WindowTask(PrefetchShard request) {
      this.request = request;
    }

    @Override
    public void run() {
      boolean loaded = false;
      try {
        loaded = origin.allowsCachedReads(request.incarnation()) && load();
      } finally {
        boolean cached = loaded;
        context.runOnContext(_ -> onCompleted(cached));
      }
    }

    private boolean load() {
      var device = origin.ioExecutor().device();
      var operation = device.begin(IoClass.CLIENT);
      try (var file = origin.driver().openCached(request.name())) {
        if (file == null) {
          return false;
        }
        if (request.exact() || nanosPerByte >= FAST_NANOS_PER_BYTE || device.isSeekBound()) {
          file.prefetch(request.offset(), request.lengthBytes());
          // Keeps the head on this shard while the thread moves on to the next window.
          if (thread.getQueue().peek() instanceof WindowTask next
              && next.request.name().equals(request.name())) {
            file.prefetch(next.request.offset(), next.request.lengthBytes());
          }
        }
        return file.load(request.offset(), request.lengthBytes());
      } finally {
        double sample = (double) device.end(operation, 0) / request.lengthBytes();
        // One pause or very short window must not make a disk slow.
        nanosPerByte +=
            (Math.min(sample, 4 * FAST_NANOS_PER_BYTE) - nanosPerByte) / AVERAGED_WINDOWS;
      }
    }
  }
}
