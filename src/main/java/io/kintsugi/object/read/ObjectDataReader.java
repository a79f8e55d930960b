package io.kintsugi.object.read;

import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.StripeLayout;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Reads a byte range of an object stripe by stripe, with prefetching. Returns only verified data.
///
/// A long read can outlive the shards that it looked up, because a restripe or a drain replaces
/// them. After a failure it therefore resumes with the version's current segments, if they differ.
public final class ObjectDataReader {
  private static final int PREFETCH_STRIPES = 1;

  /// The blocks in memory per shard: the current and prefetched stripes, plus one stream window.
  private static final int BUFFERED_BLOCKS = PREFETCH_STRIPES + 1 + ShardBlockStream.WINDOW_BLOCKS;

  private final ObjectReaderFactory factory;
  private final long endOffset;
  private final ReadPurpose purpose;
  private final ReadDamageReporter damageReporter;
  private final ArrayDeque<SegmentSlice> slices;
  private final ArrayDeque<Future<List<Buffer>>> prefetched = new ArrayDeque<>();
  private final ArrayDeque<SegmentReader> openReaders = new ArrayDeque<>();
  private ObjectEntry entry;
  private long nextOffset;
  private @Nullable SegmentReader current;
  private int nextStripe;
  private boolean closed;

  ObjectDataReader(
      ObjectReaderFactory factory,
      ObjectEntry entry,
      long offset,
      long lengthBytes,
      ReadPurpose purpose) {
    this.factory = factory;
    this.entry = entry;
    this.purpose = purpose;
    nextOffset = offset;
    endOffset = offset + lengthBytes;
    damageReporter = new ReadDamageReporter(factory.env(), entry.bucket(), entry.key());
    slices = new ArrayDeque<>(SegmentSlice.split(entry.segments(), offset, lengthBytes));
  }

  /// Estimates the peak memory use of a read of this length.
  public static long memoryBytes(ObjectEntry entry, long lengthBytes) {
    int k = entry.segments().stream().mapToInt(segment -> segment.layout().k()).max().orElse(1);
    long blocks = Math.min(BUFFERED_BLOCKS, lengthBytes / StripeLayout.PAYLOAD_BYTES / k + 1);
    long perShardBytes =
        Math.min(blocks * StripeLayout.BLOCK_BYTES, lengthBytes + StripeLayout.BLOCK_HEADER_BYTES);
    // Even the shortest range reads a whole block, and it may cross into a second one.
    long shardBytes = entry.segments().stream().mapToLong(Segment::shardBytes).max().orElse(0);
    return Math.max(k * perShardBytes, 2 * Math.min(shardBytes, StripeLayout.BLOCK_BYTES));
  }

  /// Returns the next verified buffers, or an empty list at the end. Calls must not overlap.
  public Future<List<Buffer>> next() {
    if (closed) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CANCELLED, "The read was cancelled"));
    }
    prefetch();
    return prefetched.isEmpty()
        ? Future.succeededFuture(List.of())
        : prefetched.remove().map(this::advance).recover(this::resumeIfRelocated);
  }

  private List<Buffer> advance(List<Buffer> buffers) {
    for (var buffer : buffers) {
      nextOffset += buffer.length();
    }
    return buffers;
  }

  private Future<List<Buffer>> resumeIfRelocated(Throwable cause) {
    if (closed || purpose == ReadPurpose.RESTRIPE) {
      return Future.failedFuture(cause);
    }
    var remaining = new ByteRange(nextOffset, endOffset - 1, null);
    return factory
        .find(entry.bucket(), entry.key(), entry.versionId(), remaining)
        .transform(found ->
            found.failed() || Set.copyOf(entry.segments()).containsAll(found.result().segments())
                ? Future.failedFuture(cause)
                : resume(found.result()));
  }

  private Future<List<Buffer>> resume(ObjectEntry relocated) {
    openReaders.forEach(SegmentReader::close);
    openReaders.clear();
    prefetched.clear();
    slices.clear();
    current = null;
    entry = relocated;
    slices.addAll(SegmentSlice.split(relocated.segments(), nextOffset, endOffset - nextOffset));
    return next();
  }

  /// Passes all remaining data to `writer`, one buffer at a time, and then closes this reader.
  public Future<Void> transferTo(Function<Buffer, Future<Void>> writer) {
    Promise<Void> done = Promise.promise();
    transferStripe(writer, done);
    return done.future().onComplete(_ -> close());
  }

  /// Uses callbacks between stripes, because one chain of futures would grow with the object size.
  private void transferStripe(Function<Buffer, Future<Void>> writer, Promise<Void> done) {
    next()
        .onFailure(done::fail)
        .onSuccess(buffers -> {
          if (buffers.isEmpty()) {
            done.complete();
            return;
          }
          Future<Void> written = Future.succeededFuture();
          for (var buffer : buffers) {
            written = written.compose(_ -> writer.apply(buffer));
          }
          written.onFailure(done::fail).onSuccess(_ -> transferStripe(writer, done));
        });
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
    var slice = slices.poll();
    if (slice == null) {
      return null;
    }
    var nextReader = new SegmentReader(factory, entry, slice, purpose, damageReporter);
    // Only the most recent readers can still have stripes in flight.
    while (openReaders.size() > PREFETCH_STRIPES + 1) {
      openReaders.remove().close();
    }
    openReaders.add(nextReader);
    current = nextReader;
    nextStripe = nextReader.range().firstStripe();
    return nextReader;
  }

  /// Cancels outstanding reads and reports any damage found.
  public void close() {
    if (!closed) {
      closed = true;
      openReaders.forEach(SegmentReader::close);
      damageReporter.flush();
    }
  }
}
