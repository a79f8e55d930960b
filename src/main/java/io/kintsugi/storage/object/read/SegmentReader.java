package io.kintsugi.storage.object.read;

import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CellRange;
import io.kintsugi.contract.origin.OriginContract.ReadCachedStripe;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Reads a byte range of one segment. It holds the shard streams and replica state that the
/// segment's stripe readers share.
final class SegmentReader {
  /// A request costs about a sixth of reading and sending a stripe. The further stripes take the
  /// memory that the streams' windows would.
  private static final int CACHED_STRIPES_PER_REQUEST = 2;

  private final ObjectReaderFactory factory;
  private final FindObject lookupRequest;
  private final Segment segment;
  private final ShardHeader header;
  private final StripeLayout.Range range;
  private final ReadDamageReporter damageReporter;
  private final SegmentPrefetcher prefetcher;
  private final List<ShardReplica> replicas;

  /// The cached stripes that have arrived and not been taken, in order.
  private final ArrayDeque<List<Buffer>> cachedStripes = new ArrayDeque<>();

  private @Nullable Future<Set<String>> pendingLookup;
  private Future<Boolean> allCached = Future.succeededFuture(true);
  private List<ShardReplica> lastSources = List.of();
  private boolean closed;

  SegmentReader(
      ObjectReaderFactory factory,
      ObjectEntry entry,
      SegmentSlice slice,
      List<ShardReplica> replicas,
      ReadDamageReporter damageReporter,
      SegmentPrefetcher prefetcher) {
    this.prefetcher = prefetcher;
    this.factory = factory;
    this.damageReporter = damageReporter;
    segment = slice.segment();
    var segmentRange =
        new ByteRange(segment.offset(), segment.offset() + segment.sizeBytes() - 1, null);
    lookupRequest = entry.lookupOf(segmentRange);
    header = ShardHeaders.of(segment, 0);
    range = header.layout().range(slice.offset(), slice.lengthBytes());
    this.replicas = replicas;
  }

  Segment segment() {
    return segment;
  }

  StripeLayout.Range range() {
    return range;
  }

  StripeDecoder decoder(int stripe) {
    var key = factory.keys().forWrite(header.writeId());
    return new StripeDecoder(header, key, stripe, range.from(stripe), range.to(stripe));
  }

  /// Gets the requested bytes of a stripe from this node's page cache, with one request at a time.
  /// After a miss that prefetching or loading does not resolve, only `fromStreams` is used, because
  /// streams run on to the range's end.
  ///
  /// @param sources the shards that hold those bytes or from which they are rebuilt
  Future<List<Buffer>> readCached(
      int stripe,
      Supplier<List<ShardReplica>> sources,
      Supplier<Future<List<Buffer>>> fromStreams) {
    Future<List<Buffer>> cached =
        allCached
            .compose(hit ->
                hit && !closed && cachedStripes.isEmpty()
                    ? fillCached(stripe, sources)
                    : Future.succeededFuture())
            .compose(_ ->
                cachedStripes.isEmpty()
                    ? prefetcher.awaitStripe(this, lastStreamedWith(stripe)).map(List.<Buffer>of())
                    : Future.succeededFuture(cachedStripes.remove()));
    // This stripe must open the streams before the next one learns of the miss.
    var result =
        cached.compose(
            cells -> cells.isEmpty() ? fromStreams.get() : Future.succeededFuture(cells));
    allCached = cached.map(cells -> !cells.isEmpty());
    return result;
  }

  /// The first miss of a long read starts the prefetcher, and the request is then repeated.
  private Future<Void> fillCached(int stripe, Supplier<List<ShardReplica>> sources) {
    boolean prefetching = prefetcher.isStarted();
    return prefetcher
        .awaitStripe(this, stripe)
        .compose(cold -> requestCached(cachedSources(stripe, sources), decoder(stripe), cold))
        .compose(_ ->
            cachedStripes.isEmpty() && !prefetching && prefetcher.start()
                ? fillCached(stripe, sources)
                : Future.succeededFuture());
  }

  /// Returns how far a stream runs ahead. It would cost a seek if it overtook the prefetcher.
  private int lastStreamedWith(int stripe) {
    return Math.min(range.lastStripe(), stripe + ShardBlockStream.WINDOW_BLOCKS + 1);
  }

  /// Returns the shards for an inclusive range of stripes, of which the first may need fewer.
  List<ShardReplica> selectSources(int first, int last) {
    int stripe = first < last && range.from(first) > 0 ? first + 1 : first;
    return new StripeReader(factory.env(), factory.hedging(), this, stripe).selectSources();
  }

  /// Between the first and the last stripe, each needs the same shards. They must also be those
  /// that the prefetcher selects.
  private List<ShardReplica> cachedSources(int stripe, Supplier<List<ShardReplica>> select) {
    if (stripe <= range.firstStripe() + 1
        || stripe == range.lastStripe()
        || (prefetcher.isStarted() && !lastSources.stream().allMatch(ShardReplica::isPrefetched))) {
      lastSources = select.get();
    }
    return lastSources;
  }

  private boolean isOnOwnDisk(ShardReplica replica) {
    var state = factory.origins().find(replica.location().originId());
    return state != null
        && factory.ioClass() == IoClass.CLIENT
        && state.kind() == OriginKind.LOCAL
        && factory.env().node().equals(state.node());
  }

  private Future<Void> requestCached(
      List<ShardReplica> sources, StripeDecoder decoder, boolean cold) {
    if (closed || sources.isEmpty()) {
      return Future.succeededFuture();
    }
    int stripe = decoder.stripe();
    int stripeCount =
        stripe == range.firstStripe() || prefetcher.endsWindow(this, stripe)
            ? 1
            : Math.clamp(range.lastStripe() - stripe, 1, CACHED_STRIPES_PER_REQUEST);
    var cells = new ArrayList<CellRange>();
    var indexes = new int[sources.size()];
    Arrays.setAll(indexes, i -> sources.get(i).location().index());
    for (var source : sources) {
      if (!isOnOwnDisk(source)) {
        return Future.succeededFuture();
      }
      var span = decoder.spanOf(source.location().index(), indexes);
      int loadBlocks = prefetcher.hasWindows() ? 0 : lastStripe(source, stripe) - stripe + 1;
      cells.add(new CellRange(source.location(), span.from(), span.to(), loadBlocks));
    }
    var request =
        new ReadCachedStripe(
            segment.writeId(),
            segment.layout(),
            segment.sizeBytes(),
            segment.footerBytes(),
            stripe,
            stripeCount,
            cold,
            cells);
    long startNanos = factory.env().nanos();
    return factory
        .env()
        .bus()
        .request(OriginContract.READ_CACHED_STRIPE, request)
        .andThen(response -> factory.hedging().recordCachedRead(request, response, startNanos))
        .map(SegmentReader::buffersOf)
        .compose(read -> {
          if (stripe == range.firstStripe()) {
            read.forEach(_ -> factory.hedging().recordRead());
          }
          return decodeCached(decoder, indexes, read);
        })
        .otherwise(List.of())
        .onSuccess(stripes -> {
          cachedStripes.addAll(stripes);
          if (closed) {
            releaseCached();
          }
        })
        .mapEmpty();
  }

  private static List<Buffer> buffersOf(OriginContract.CachedStripe stripe) {
    var buffers = new ArrayList<Buffer>(stripe.cells().size());
    stripe.cells().forEach(cell -> buffers.add(cell.buffer()));
    return buffers;
  }

  /// Turns the verified spans of consecutive stripes into their requested bytes.
  private Future<List<List<Buffer>>> decodeCached(
      StripeDecoder first, int[] sources, List<Buffer> spans) {
    var decoders = new ArrayList<StripeDecoder>();
    for (int row = 0; row < spans.size() / sources.length; row++) {
      decoders.add(row == 0 ? first : decoder(first.stripe() + row));
    }
    int costBytes = first.needsRebuild(sources) ? spans.stream().mapToInt(Buffer::length).sum() : 0;
    return OrderedComputeQueue.run(
        factory.env(),
        costBytes,
        () -> {
          var stripes = new ArrayList<List<Buffer>>();
          for (var decoder : decoders) {
            int from = stripes.size() * sources.length;
            stripes.add(
                decoder.decodeVerified(sources, spans.subList(from, from + sources.length)));
          }
          return stripes;
        });
  }

  private void releaseCached() {
    cachedStripes.forEach(cells -> cells.forEach(BufferLease::release));
    cachedStripes.clear();
  }

  List<ShardReplica> replicas() {
    return replicas;
  }

  /// Returns false if the replica was never durable, failed permanently or is on a replaced origin.
  boolean isReadable(ShardReplica replica) {
    return replica.location().durable()
        && replica.failureStatus() == null
        && !factory.origins().isFromPreviousIncarnation(replica.location());
  }

  boolean isInFlight(ShardReplica replica, int stripe) {
    return replica.streams().stream().anyMatch(stream -> stream.covers(stripe));
  }

  Future<List<Buffer>> read(int stripe) {
    return new StripeReader(factory.env(), factory.hedging(), this, stripe).read();
  }

  /// Reads an unverified block. A failure is recorded on the replica before it is returned.
  ///
  /// @param lastResort true if no other replica can supply the block
  Future<Buffer> readBlock(ShardReplica replica, int stripe, boolean lastResort) {
    return streamFor(replica, stripe, lastResort)
        .readBlock(stripe)
        .recover(cause ->
            recordFailure(replica, KintsugiException.from(cause))
                .compose(_ -> Future.failedFuture(cause)));
  }

  private ShardBlockStream streamFor(ShardReplica replica, int stripe, boolean lastResort) {
    int last = lastStripe(replica, stripe);
    replica.closeStreamsBehind(stripe);
    for (var stream : replica.streams()) {
      if (stream.covers(stripe)) {
        return stream;
      }
      if (stream.firstAvailableBlock() > stripe) {
        last = Math.min(last, stream.firstAvailableBlock() - 1);
      }
    }
    var location = replica.location();
    var name = shardName(location);
    var blocks = new ShardBlockStream.BlockRange(stripe, Math.max(last, stripe), lastResort);
    var stream =
        new ShardBlockStream(
            factory.env(), factory.ioClass(), segment, range.layout(), location, name, blocks);
    replica.streams().add(stream);
    return stream;
  }

  String shardName(ShardLocation location) {
    return StoragePaths.shardPath(
        header.writeId(), location.index(), WriteId.parse(location.attemptId()));
  }

  /// Returns the last stripe that needs this shard. The range may end before the shard's cell in
  /// the final stripe.
  private int lastStripe(ShardReplica replica, int stripe) {
    int last = range.lastStripe();
    int k = range.layout().geometry().k();
    int index = replica.location().index();
    boolean unneeded = k > 1 && index < k && index > range.lastShard(last) && last > stripe;
    return unneeded ? last - 1 : last;
  }

  private Future<Void> recordFailure(ShardReplica replica, KintsugiException failure) {
    if (closed || replica.failureStatus() != null) {
      return Future.succeededFuture();
    }
    return switch (failure.code()) {
      case NOT_FOUND ->
          isStillReferenced(replica)
              .onSuccess(referenced -> onNotFound(replica, referenced))
              .mapEmpty();
      case CORRUPT, INVALID_RANGE -> {
        replica.markUnreadable(ShardStatus.CORRUPT);
        reportDamage(replica, ShardStatus.CORRUPT, failure.text());
        yield Future.succeededFuture();
      }
      default -> {
        replica.markSuspect();
        yield Future.succeededFuture();
      }
    };
  }

  private void onNotFound(ShardReplica replica, boolean referenced) {
    replica.markUnreadable(referenced ? ShardStatus.MISSING : ShardStatus.UNKNOWN);
    if (referenced) {
      reportDamage(replica, ShardStatus.MISSING, "shard not found at its catalog location");
    }
  }

  void reportDamage(ShardReplica replica, ShardStatus status, String detail) {
    damageReporter.recordDamage(segment.writeId(), replica.location(), status, detail);
  }

  /// Reloads the locations from the catalog, because a heal may have moved the shard. New replicas
  /// become available to this read.
  private Future<Boolean> isStillReferenced(ShardReplica replica) {
    var pending = pendingLookup;
    if (pending == null) {
      pending =
          factory
              .env()
              .bus()
              .request(CatalogContract.FIND_OBJECT, lookupRequest)
              .map(this::mergeLocations)
              .recover(cause ->
                  KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                      ? Future.succeededFuture(Set.of())
                      : Future.failedFuture(cause));
      pendingLookup = pending;
      pending.onComplete(_ -> pendingLookup = null);
    }
    // If the lookup fails, the shard is not reported as missing.
    return pending
        .map(attemptIds -> attemptIds.contains(replica.location().attemptId()))
        .otherwise(false);
  }

  private Set<String> mergeLocations(ObjectEntry entry) {
    var locations =
        entry.segments().stream()
            .filter(row -> row.writeId().equals(segment.writeId()))
            .flatMap(row -> row.locations().stream())
            .toList();
    var known =
        replicas.stream()
            .map(replica -> replica.location().attemptId())
            .collect(Collectors.toSet());
    locations.stream()
        .filter(location -> !known.contains(location.attemptId()))
        .forEach(location -> replicas.add(new ShardReplica(location)));
    return locations.stream().map(ShardLocation::attemptId).collect(Collectors.toUnmodifiableSet());
  }

  boolean isClosed() {
    return closed;
  }

  void close() {
    closed = true;
    releaseCached();
    replicas.forEach(replica -> replica.streams().forEach(ShardBlockStream::close));
  }
}
