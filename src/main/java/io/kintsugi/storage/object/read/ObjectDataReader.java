package io.kintsugi.storage.object.read;

import io.kintsugi.common.transfer.ContentReader;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BufferLease;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads a byte range of an object stripe by stripe, with prefetching.
///
/// A long read can outlive the shards that it looked up, because a restripe or a drain replaces
/// them. After a failure it therefore resumes with the version's current segments, if they differ.
public final class ObjectDataReader implements ContentReader {
  private static final int PREFETCH_STRIPES = 1;

  /// The blocks in memory per shard: the current and prefetched stripes, plus one stream window.
  private static final int BUFFERED_BLOCKS = PREFETCH_STRIPES + 1 + ShardBlockStream.WINDOW_BLOCKS;

  private final ShardContentSource source;
  private final long endOffset;
  private final ArrayDeque<Future<List<Buffer>>> prefetched = new ArrayDeque<>();
  private final ArrayDeque<SegmentReader> openReaders = new ArrayDeque<>();
  private SegmentPrefetcher segments;
  private long nextOffset;
  private @Nullable SegmentReader current;
  private int nextStripe;
  private boolean closed;

  ObjectDataReader(ShardContentSource source, long offset, long lengthBytes) {
    this.source = source;
    nextOffset = offset;
    endOffset = offset + lengthBytes;
    segments = source.openSegments(offset, lengthBytes);
  }

  /// Estimates the peak memory use of a read of this length.
  public static long memoryBytes(ObjectEntry entry, long lengthBytes) {
    int k = 1;
    long shardBytes = 0;
    for (var segment : entry.segments()) {
      k = Math.max(k, segment.layout().k());
      shardBytes = Math.max(shardBytes, segment.shardBytes());
    }
    long blocks = Math.min(BUFFERED_BLOCKS, lengthBytes / StripeLayout.PAYLOAD_BYTES / k + 1);
    long perShardBytes =
        Math.min(blocks * StripeLayout.BLOCK_BYTES, lengthBytes + StripeLayout.BLOCK_HEADER_BYTES);
    // Even the shortest range reads a whole block, and it may cross into a second one.
    return Math.max(k * perShardBytes, 2 * Math.min(shardBytes, StripeLayout.BLOCK_BYTES));
  }

  @Override
  public Future<List<Buffer>> next() {
    if (closed) {
      return Future.failedFuture(KintsugiException.cancelled("The read was cancelled"));
    }
    prefetch();
    if (!prefetched.isEmpty()) {
      return prefetched.remove().map(this::advance).recover(this::resumeIfRelocated);
    }
    return nextOffset == endOffset
        ? Future.succeededFuture(List.of())
        : source.loadPage(nextOffset).compose(_ -> resume());
  }

  private List<Buffer> advance(List<Buffer> buffers) {
    for (var buffer : buffers) {
      nextOffset += buffer.length();
    }
    segments.onStripeDelivered();
    return buffers;
  }

  private Future<List<Buffer>> resumeIfRelocated(Throwable cause) {
    if (closed) {
      return Future.failedFuture(cause);
    }
    return source
        .reloadSegments(nextOffset)
        .otherwise(false)
        .compose(relocated -> relocated ? resume() : Future.failedFuture(cause));
  }

  /// Continues with the segments that the source has loaded.
  private Future<List<Buffer>> resume() {
    discardReadAhead();
    segments = source.openSegments(nextOffset, endOffset - nextOffset);
    return next();
  }

  private void discardReadAhead() {
    segments.close();
    openReaders.forEach(SegmentReader::close);
    openReaders.clear();
    prefetched.forEach(
        stripe -> stripe.onSuccess(buffers -> buffers.forEach(BufferLease::release)));
    prefetched.clear();
    current = null;
  }

  private void prefetch() {
    while (prefetched.size() <= PREFETCH_STRIPES) {
      var reader = currentReader();
      if (reader == null) {
        return;
      }
      prefetched.add(reader.read(nextStripe++));
    }
  }

  private @Nullable SegmentReader currentReader() {
    var reader = current;
    if (reader != null && nextStripe <= reader.range().lastStripe()) {
      return reader;
    }
    var nextReader = segments.nextSegment();
    if (nextReader == null) {
      return null;
    }
    source.rememberFailuresOf(nextReader);
    // Only the most recent readers can still have stripes in flight.
    while (openReaders.size() > PREFETCH_STRIPES + 1) {
      openReaders.remove().close();
    }
    openReaders.add(nextReader);
    current = nextReader;
    nextStripe = nextReader.range().firstStripe();
    return nextReader;
  }

  /// Also reports any damage found.
  @Override
  public void close() {
    if (!closed) {
      closed = true;
      discardReadAhead();
      source.reportDamage();
    }
  }
}
