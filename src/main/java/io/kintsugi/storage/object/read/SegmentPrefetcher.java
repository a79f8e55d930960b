package io.kintsugi.storage.object.read;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.PrefetchShard;
import io.kintsugi.contract.origin.OriginContract.ShardPrefetched;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.format.StripeLayout;
import io.vertx.core.Future;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Opens the segments of a read in order, and has the disks read ahead of a long one.
///
/// The range is divided into _windows_ of about 2 MiB per shard. Nothing is requested while the
/// stripes come from the page cache. The first miss requests two windows. Later ones are requested
/// several at a time, so that they share a seek, and only when the client has taken earlier ones.
/// They continue into the next segments, but never beyond the range.
final class SegmentPrefetcher {
  private static final int WINDOW_STRIPES = 8;

  /// All that a download costs which is abandoned at its start.
  private static final int INITIAL_WINDOWS = 2;

  private static final int MAX_WINDOWS = 6;

  /// The origin responds early if its disk is slow, so this only has to exceed a full queue.
  private static final long OWN_NODE_TIMEOUT_MILLIS = 10_000;

  /// An inclusive range of stripes.
  private static final class Window {
    final SegmentReader segment;
    final int first;
    final int last;

    /// Null until requested.
    @Nullable Future<Boolean> cached;

    Window(SegmentReader segment, int first, int last) {
      this.segment = segment;
      this.first = first;
      this.last = last;
    }
  }

  private final ObjectReaderFactory factory;
  private final ShardContentSource source;
  private final ArrayDeque<SegmentSlice> slices;

  /// The segments that have windows, but that the read has not reached.
  private final ArrayDeque<SegmentReader> upcoming = new ArrayDeque<>();

  /// The next windows, from that of the oldest undelivered stripe on. Empty for a short read.
  private final ArrayDeque<Window> windows = new ArrayDeque<>();

  /// Origins whose last request failed are not waited for.
  private final Set<String> silentOrigins = new HashSet<>();

  private int stripesDelivered;
  private boolean started;

  SegmentPrefetcher(
      ObjectReaderFactory factory, ShardContentSource source, List<SegmentSlice> slices) {
    this.factory = factory;
    this.source = source;
    this.slices = new ArrayDeque<>(slices);
    long bytesPerShard = 0;
    for (var slice : slices) {
      bytesPerShard += slice.lengthBytes() / slice.segment().layout().k();
    }
    if (factory.ioClass() == IoClass.CLIENT
        && bytesPerShard > (WINDOW_STRIPES - 1L) * StripeLayout.PAYLOAD_BYTES) {
      planWindows();
    }
  }

  /// Returns null after the last segment.
  @Nullable SegmentReader nextSegment() {
    return upcoming.isEmpty() && !slices.isEmpty()
        ? source.openSegment(slices.remove(), this)
        : upcoming.poll();
  }

  private void planWindows() {
    while (windows.size() < MAX_WINDOWS) {
      var previous = windows.peekLast();
      if (previous != null && previous.last < previous.segment.range().lastStripe()) {
        addWindow(previous.segment, previous.last + 1);
      } else if (!slices.isEmpty()) {
        var segment = source.openSegment(slices.remove(), this);
        upcoming.add(segment);
        addWindow(segment, segment.range().firstStripe());
      } else {
        return;
      }
    }
  }

  /// A window includes a short remainder of its segment, which is not worth a seek.
  private void addWindow(SegmentReader segment, int first) {
    int end = segment.range().lastStripe();
    int last = first + WINDOW_STRIPES - 1;
    windows.add(new Window(segment, first, end - last < WINDOW_STRIPES / 2 ? end : last));
  }

  /// Returns false for a short read, which never prefetches.
  boolean hasWindows() {
    return !windows.isEmpty();
  }

  boolean isStarted() {
    return started;
  }

  /// Starts prefetching unless it has started. Returns false for a read that does not prefetch.
  boolean start() {
    if (!started && !windows.isEmpty()) {
      started = true;
      factory.prefetchBudget().addReader();
      windows.stream().limit(Math.min(INITIAL_WINDOWS, allowedWindows())).forEach(this::request);
    }
    return started;
  }

  void onStripeDelivered() {
    var oldest = windows.peekFirst();
    if (oldest == null || oldest.first + stripesDelivered++ < oldest.last) {
      return;
    }
    stripesDelivered = 0;
    windows.remove();
    planWindows();
    if (started && !windows.isEmpty()) {
      int allowed = allowedWindows();
      if (windows.stream().filter(window -> window.cached != null).count() <= allowed / 3) {
        windows.stream().limit(allowed).forEach(this::request);
      }
    }
  }

  private int allowedWindows() {
    long stripeBytes = windows.getFirst().segment.range().layout().fullStripeBytes();
    return Math.clamp(
        factory.prefetchBudget().shareBytes() / (WINDOW_STRIPES * stripeBytes), 1, MAX_WINDOWS);
  }

  /// Returns whether the stripe after this one may have to wait for another window.
  boolean endsWindow(SegmentReader segment, int stripe) {
    return started
        && windows.stream()
            .anyMatch(window -> window.segment.equals(segment) && window.last == stripe);
  }

  /// Waits for the window of a stripe, and returns whether all its shards are cached. Never fails.
  Future<Boolean> awaitStripe(SegmentReader segment, int stripe) {
    if (started) {
      for (var window : windows) {
        if (window.segment.equals(segment) && stripe <= window.last) {
          return request(window);
        }
      }
    }
    return Future.succeededFuture(false);
  }

  /// Requests a window, unless that has been done.
  private Future<Boolean> request(Window window) {
    var all = window.cached;
    if (all == null) {
      all = Future.succeededFuture(true);
      for (var replica : window.segment.selectSources(window.first, window.last)) {
        var shard = requestShard(window, replica);
        all = all.compose(others -> shard.map(cached -> cached && others));
      }
      window.cached = all;
    }
    return all;
  }

  private Future<Boolean> requestShard(Window window, ShardReplica replica) {
    var location = replica.location();
    var originId = location.originId();
    var origin = factory.origins().find(originId);
    if (origin == null || origin.kind() != OriginKind.LOCAL || location.packed() != null) {
      return Future.succeededFuture(false);
    }
    var range = window.segment.range();
    var layout = range.layout();
    long offset = layout.blockOffset(window.first);
    var request =
        new PrefetchShard(
            window.segment.shardName(location),
            location.incarnation(),
            offset,
            layout.blockOffset(window.last) + layout.blockBytes(window.last) - offset,
            range.lastStripe() < layout.stripes() - 1 || allowedWindows() < MAX_WINDOWS);
    // Another node may be paused.
    long timeoutMillis =
        factory.hedging().isOnOtherNode(originId)
            ? factory.hedging().slowNanos() / 1_000_000
            : OWN_NODE_TIMEOUT_MILLIS;
    var cached =
        factory
            .env()
            .bus()
            .request(OriginContract.PREFETCH_SHARD.at(originId), request, timeoutMillis)
            .onSuccess(_ -> silentOrigins.remove(originId))
            .onFailure(_ -> silentOrigins.add(originId))
            .map(ShardPrefetched::cached)
            .otherwise(false);
    replica.markPrefetched();
    return silentOrigins.contains(originId) ? Future.succeededFuture(false) : cached;
  }

  void close() {
    if (started) {
      started = false;
      factory.prefetchBudget().removeReader();
    }
    windows.clear();
    upcoming.clear();
    slices.clear();
  }
}
