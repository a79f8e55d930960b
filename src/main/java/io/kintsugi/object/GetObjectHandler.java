package io.kintsugi.object;

import io.kintsugi.common.CacheWriteTee;
import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.ObjectContract.GetObject;
import io.kintsugi.contract.ObjectContract.Reading;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.Wanted;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamTicket;
import io.kintsugi.object.read.ObjectDataReader;
import io.kintsugi.object.read.SegmentRangeResolver;
import io.kintsugi.object.support.DataPathContext;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Serves object reads from shards and falls back to the offline cache. It responds only after the
/// first stripe is verified, so that an unreadable object yields an error instead of a truncated
/// body.
final class GetObjectHandler {
  private final DataPathContext shop;
  private final OfflineCacheClient copies;

  GetObjectHandler(DataPathContext shop) {
    this.shop = shop;
    copies = new OfflineCacheClient(shop.env());
  }

  Future<Reading> getObject(GetObject get) {
    return find(
            get.bucket(),
            get.key(),
            get.versionId(),
            new Wanted(get.first(), get.last(), get.suffixBytes()))
        .compose(entry ->
            range(entry, get.first(), get.last(), get.suffixBytes())
                .compose(range -> read(entry, range, get.into())));
  }

  /// Tries the cache first if the origins are known to be down, to avoid waiting for all retries.
  private Future<Reading> read(
      ObjectEntry entry, SegmentRangeResolver.Satisfiable range, StreamTicket into) {
    return isOutOfReach(entry)
        ? copy(entry, range, into).recover(_ -> open(entry, range, into))
        : open(entry, range, into)
            .recover(cause ->
                OfflineCacheClient.mayReplace(KintsugiException.from(cause))
                    ? copy(entry, range, into).recover(_ -> Future.failedFuture(cause))
                    : Future.failedFuture(cause));
  }

  private boolean isOutOfReach(ObjectEntry entry) {
    return entry.segments().stream()
        .anyMatch(segment ->
            segment.locations().stream()
                    .filter(location -> location.landed() && !isIll(location.originId()))
                    .map(ShardLocation::index)
                    .distinct()
                    .count()
                < segment.layout().k());
  }

  private boolean isIll(String originId) {
    var state = shop.origins().find(originId);
    return state != null && OriginRank.of(state).tier() == OriginRank.Tier.UNHEALTHY;
  }

  /// @param range limits the returned segments, or null for the entire object
  Future<ObjectEntry> find(
      String bucket, String key, @Nullable String versionId, @Nullable Wanted wanted) {
    return shop.origins()
        .ready()
        .compose(_ ->
            shop.env()
                .bus()
                .request(
                    CatalogContract.FIND_OBJECT, new FindObject(bucket, key, versionId, wanted)));
  }

  static Future<SegmentRangeResolver.Satisfiable> range(
      ObjectEntry entry, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    long sizeBytes = entry.info().sizeBytes();
    return switch (SegmentRangeResolver.resolve(sizeBytes, first, last, suffixBytes)) {
      case SegmentRangeResolver.Satisfiable range -> Future.succeededFuture(range);
      case SegmentRangeResolver.Malformed(String reason) ->
          Future.failedFuture(KintsugiException.of(FailureCode.INVALID_REQUEST, reason));
      case SegmentRangeResolver.Unsatisfiable() ->
          Future.failedFuture(outside(sizeBytes, "The requested range is outside the object"));
    };
  }

  static KintsugiException outside(long sizeBytes, String text) {
    return KintsugiException.of(FailureCode.INVALID_RANGE, text, "size", Long.toString(sizeBytes));
  }

  private Future<Reading> copy(
      ObjectEntry entry, SegmentRangeResolver.Satisfiable range, StreamTicket into) {
    return copies
        .read(entry.versionId(), range.offset(), range.lengthBytes(), into)
        .map(copy ->
            new Reading(
                entry.versionId(),
                entry.info(),
                range.offset(),
                range.lengthBytes(),
                entry.publicId(),
                copy.stored()));
  }

  private Future<Reading> open(
      ObjectEntry entry, SegmentRangeResolver.Satisfiable range, StreamTicket into) {
    var reader = new ObjectDataReader(shop, entry, range.offset(), range.lengthBytes());
    return shop.admission()
        .enter(ObjectDataReader.memoryBytes(entry, range.lengthBytes()))
        .compose(permit -> {
          return reader
              .next()
              .compose(first ->
                  tee(entry, range)
                      .map(tee -> {
                        var sink = shop.env().streams().connect(into);
                        var outflow = new Outflow(reader, sink, tee.orElse(null));
                        sink.done()
                            .onComplete(_ -> {
                              reader.close();
                              permit.release();
                            });
                        outflow.start(first);
                        return new Reading(
                            entry.versionId(),
                            entry.info(),
                            range.offset(),
                            range.lengthBytes(),
                            entry.publicId());
                      }))
              .onFailure(_ -> {
                reader.close();
                permit.release();
              });
        });
  }

  /// Only complete reads are cached.
  private Future<Optional<CacheWriteTee>> tee(
      ObjectEntry entry, SegmentRangeResolver.Satisfiable range) {
    long sizeBytes = entry.info().sizeBytes();
    boolean whole = range.offset() == 0 && range.lengthBytes() == sizeBytes;
    return whole
        ? copies.tee(entry.versionId(), sizeBytes, () -> isRemote(entry))
        : OfflineCacheClient.NO_TEE;
  }

  private boolean isRemote(ObjectEntry entry) {
    return entry.segments().stream()
        .flatMap(segment -> segment.locations().stream())
        .map(ShardLocation::originId)
        .distinct()
        .map(shop.origins()::find)
        .anyMatch(state -> state != null && !state.kind().equals("local"));
  }

  /// Streams data from the reader to the client and the cache, with backpressure.
  private static final class Outflow {
    private final ObjectDataReader reader;
    private final ByteStreamSink sink;
    private final @Nullable CacheWriteTee tee;
    private boolean over;

    Outflow(ObjectDataReader reader, ByteStreamSink sink, @Nullable CacheWriteTee tee) {
      this.reader = reader;
      this.sink = sink;
      this.tee = tee;
      sink.done()
          .onComplete(_ -> {
            over = true;
            if (tee != null) {
              tee.abort("The read was aborted");
            }
          });
    }

    void start(List<Buffer> first) {
      send(first);
    }

    private void send(List<Buffer> pieces) {
      if (over) {
        return;
      }
      if (pieces.isEmpty()) {
        if (tee != null) {
          tee.end();
        }
        sink.end();
        return;
      }
      if (tee != null) {
        // Two receivers share these buffers, so neither may return them to the pool.
        pieces.forEach(BufferLease::keep);
        tee.write(pieces);
      }
      pieces.forEach(sink::write);
      if (sink.writeQueueFull()) {
        sink.drainHandler(_ -> advanceWhenTaken());
      } else {
        advanceWhenTaken();
      }
    }

    private void advanceWhenTaken() {
      if (tee == null) {
        advance();
      } else {
        tee.whenTaken(this::advance);
      }
    }

    private void advance() {
      if (!over) {
        reader
            .next()
            .onSuccess(this::send)
            .onFailure(cause -> sink.abort(KintsugiException.from(cause)));
      }
    }
  }
}
