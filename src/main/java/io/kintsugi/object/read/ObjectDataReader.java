package io.kintsugi.object.read;

import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.object.support.DataPathContext;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads a byte range of an object stripe by stripe, with prefetching. Returns only verified data.
public final class ObjectDataReader {
  private static final int STRIPES_AHEAD = 2;

  /// The blocks in memory per shard: the current and prefetched stripes, plus one stream window.
  private static final int BLOCKS_HELD = STRIPES_AHEAD + 3;

  private final DataPathContext shop;
  private final ObjectEntry entry;
  private final ReadDamageReporter damage;
  private final ArrayDeque<SegmentRangeResolver.Piece> pieces;
  private final ArrayDeque<Future<List<Buffer>>> ahead = new ArrayDeque<>();
  private final ArrayDeque<SegmentReader> open = new ArrayDeque<>();
  private @Nullable SegmentReader current;
  private int nextStripe;
  private boolean closed;

  public ObjectDataReader(DataPathContext shop, ObjectEntry entry, long offset, long lengthBytes) {
    this.shop = shop;
    this.entry = entry;
    damage = new ReadDamageReporter(shop.env(), entry.bucket(), entry.key());
    pieces = new ArrayDeque<>(SegmentRangeResolver.pieces(entry.segments(), offset, lengthBytes));
  }

  /// Estimates the peak memory use of a read of this length.
  public static long memoryBytes(ObjectEntry entry, long lengthBytes) {
    int k = entry.segments().stream().mapToInt(segment -> segment.layout().k()).max().orElse(1);
    long blocks = Math.min(BLOCKS_HELD, lengthBytes / StripeLayout.PAYLOAD_BYTES / k + 1);
    return k * Math.min(blocks * StripeLayout.BLOCK_BYTES, lengthBytes + StripeLayout.HEAD_BYTES);
  }

  /// Returns the next verified buffers, or an empty list at the end. Calls must not overlap.
  public Future<List<Buffer>> next() {
    if (closed) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CANCELLED, "The read was cancelled"));
    }
    fetchAhead();
    return ahead.isEmpty() ? Future.succeededFuture(List.of()) : ahead.remove();
  }

  private void fetchAhead() {
    while (ahead.size() <= STRIPES_AHEAD) {
      var segment = segment();
      if (segment == null) {
        return;
      }
      ahead.add(segment.read(nextStripe++));
    }
  }

  private @Nullable SegmentReader segment() {
    var segment = current;
    if (segment != null && nextStripe <= segment.range().lastStripe()) {
      return segment;
    }
    var piece = pieces.poll();
    if (piece == null) {
      return null;
    }
    var fresh = new SegmentReader(shop, entry, piece, damage);
    // Only the most recent readers can still have stripes in flight.
    while (open.size() > STRIPES_AHEAD + 1) {
      open.remove().close();
    }
    open.add(fresh);
    current = fresh;
    nextStripe = fresh.range().firstStripe();
    return fresh;
  }

  /// Cancels outstanding reads and reports any damage found.
  public void close() {
    if (!closed) {
      closed = true;
      open.forEach(SegmentReader::close);
      damage.report();
    }
  }
}
