package io.kintsugi.storage.object.read;

import io.kintsugi.common.transfer.ContentReader;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.format.StripeLayout;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The stored bytes of a version in its shards. It remembers from one reader to the next where the
/// segments are, which shards have failed and which damage has been reported.
public final class ShardContentSource implements ContentSource {
  /// An estimate for a segment of eight shards.
  private static final int SEGMENT_HEAP_BYTES = 3 * 1024;

  /// A source that pages keeps about this many segments: parts have at least 5 MiB.
  private static final int PAGE_SEGMENTS = 4;

  private static final long PAGE_BYTES = PAGE_SEGMENTS * (5L << 20);

  private final ObjectReaderFactory factory;
  private final ReadPurpose purpose;
  private final ReadDamageReporter damageReporter;

  /// The end of the last segment that the transfer can need.
  private final long endOffset;

  private ObjectEntry entry;
  private boolean paging;

  /// Whether `entry` may lack segments that the transfer needs.
  private boolean partial;

  private @Nullable Segment lastSegment;
  private List<ShardReplica> lastReplicas = List.of();

  public ShardContentSource(ObjectReaderFactory factory, ObjectEntry entry, ReadPurpose purpose) {
    endOffset = SegmentSlice.endOffset(entry.segments());
    this.factory = factory;
    this.entry = entry;
    this.purpose = purpose;
    damageReporter = new ReadDamageReporter(factory.env(), entry.bucket(), entry.key());
  }

  @Override
  public ContentReader open(long offset, long lengthBytes) {
    return new ObjectDataReader(this, offset, lengthBytes);
  }

  @Override
  public long memoryBytes(long lengthBytes) {
    return ObjectDataReader.memoryBytes(entry, lengthBytes);
  }

  @Override
  public long blockEnd(long offset) {
    if (SegmentSlice.coveredBytes(entry.segments(), offset) == 0) {
      return ContentSource.super.blockEnd(offset);
    }
    var slice = SegmentSlice.split(entry.segments(), offset, 1).getFirst();
    return offset
        + Math.min(
            StripeLayout.PAYLOAD_BYTES - slice.offset() % StripeLayout.PAYLOAD_BYTES,
            slice.segment().sizeBytes() - slice.offset());
  }

  /// Returns the memory that [#pageSegments] would save.
  public long segmentListBytes() {
    return (long) Math.max(0, entry.segments().size() - PAGE_SEGMENTS) * SEGMENT_HEAP_BYTES;
  }

  /// Keeps only a few segments at a time. Later ones are looked up when they are reached.
  public void pageSegments() {
    paging = true;
    partial = true;
    entry =
        new ObjectEntry(
            entry.bucket(),
            entry.key(),
            entry.versionId(),
            entry.info(),
            entry.segments().subList(0, PAGE_SEGMENTS),
            entry.publicId(),
            entry.dataId());
  }

  public ObjectEntry entry() {
    return entry;
  }

  /// Opens the segments of a range. They may cover only its start, or nothing; see [#loadPage].
  SegmentPrefetcher openSegments(long offset, long lengthBytes) {
    long knownBytes = partial ? SegmentSlice.coveredBytes(entry.segments(), offset) : lengthBytes;
    var slices = SegmentSlice.split(entry.segments(), offset, Math.min(lengthBytes, knownBytes));
    return new SegmentPrefetcher(factory, this, slices);
  }

  SegmentReader openSegment(SegmentSlice slice, SegmentPrefetcher prefetcher) {
    var segment = slice.segment();
    var replicas = new ArrayList<ShardReplica>();
    if (segment.equals(lastSegment)) {
      lastReplicas.forEach(replica -> replicas.add(replica.withoutStreams()));
    } else {
      segment.locations().forEach(location -> replicas.add(new ShardReplica(location)));
    }
    return new SegmentReader(factory, entry, slice, replicas, damageReporter, prefetcher);
  }

  /// Lets the next reader of this segment start with the failures that this one sees.
  void rememberFailuresOf(SegmentReader reader) {
    lastSegment = reader.segment();
    lastReplicas = reader.replicas();
  }

  /// Looks up the segments from this offset on, and returns whether any of them is new.
  Future<Boolean> reloadSegments(long offset) {
    if (purpose == ReadPurpose.RESTRIPE) {
      return Future.succeededFuture(false);
    }
    long end = paging ? Math.min(endOffset, offset + PAGE_BYTES) : endOffset;
    var range = new ByteRange(offset, end - 1, null);
    return factory
        .env()
        .bus()
        .request(CatalogContract.FIND_OBJECT, entry.lookupOf(range))
        .map(found -> {
          boolean changed = !Set.copyOf(entry.segments()).containsAll(found.segments());
          if (changed) {
            entry = found;
            partial = true;
          }
          return changed;
        });
  }

  /// Loads the page that starts at this offset.
  Future<Void> loadPage(long offset) {
    return RetryPolicy.run(factory.env(), RetryPolicy.DELAYS, () -> reloadSegments(offset))
        .compose(changed ->
            changed
                ? Future.succeededFuture()
                : Future.failedFuture(
                    KintsugiException.of(
                        FailureCode.INTERNAL_ERROR,
                        "The catalog has no segment at offset " + offset)));
  }

  void reportDamage() {
    damageReporter.flush();
  }
}
