package io.kintsugi.object;

import io.kintsugi.common.CacheWriteTee;
import io.kintsugi.common.MemoryLimiter;
import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.common.OriginRank;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.ObjectContract.GetObject;
import io.kintsugi.contract.ObjectContract.ObjectOpened;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamTicket;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.object.encryption.EncryptedObjectReader;
import io.kintsugi.object.read.ObjectDataReader;
import io.kintsugi.object.read.ObjectReaderFactory;
import io.kintsugi.object.read.ReadPurpose;
import io.kintsugi.object.support.ForegroundLoadReporter;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Serves object reads from shards and falls back to the offline cache. It responds only after the
/// first stripe is verified, so that an unreadable object yields an error instead of a truncated
/// body.
final class GetObjectHandler {
  private final RuntimeEnvironment env;
  private final ClusterKey clusterKey;
  private final ObjectReaderFactory readers;
  private final MemoryLimiter memoryLimiter;
  private final OfflineCacheClient cache;
  private final ForegroundLoadReporter load;

  GetObjectHandler(
      RuntimeEnvironment env,
      ClusterKey clusterKey,
      ObjectReaderFactory readers,
      MemoryLimiter memoryLimiter,
      ForegroundLoadReporter load) {
    this.env = env;
    this.clusterKey = clusterKey;
    this.readers = readers;
    this.load = load;
    this.memoryLimiter = memoryLimiter;
    cache = new OfflineCacheClient(env);
  }

  Future<ObjectOpened> getObject(GetObject request) {
    return readers
        .find(request.bucket(), request.key(), request.versionId(), request.range())
        .compose(entry -> getObject(request, entry));
  }

  private Future<ObjectOpened> getObject(GetObject request, ObjectEntry entry) {
    var dataKey =
        DataKey.open(
            clusterKey, request.customerKey(), entry.bucket(), entry.key(), entry.info().headers());
    var range = request.range().resolve(entry.info().sizeBytes());
    return dataKey == null
        ? read(entry, range, request.destination())
        : new EncryptedObjectReader(env, entry, dataKey, range)
            .sendTo(request.destination(), (stored, ticket) -> read(entry, stored, ticket));
  }

  /// Streams a range of stored bytes. Tries the cache first if the origins are known to be down, to
  /// avoid waiting for all retries.
  private Future<ObjectOpened> read(
      ObjectEntry entry, ByteRange.Slice range, StreamTicket destination) {
    return hasTooFewReachableShards(entry)
        ? readFromCache(entry, range, destination)
            .recover(_ -> readFromShards(entry, range, destination))
        : readFromShards(entry, range, destination)
            .recover(cause ->
                OfflineCacheClient.allowsFallback(KintsugiException.from(cause))
                    ? readFromCache(entry, range, destination)
                        .recover(_ -> Future.failedFuture(cause))
                    : Future.failedFuture(cause));
  }

  private boolean hasTooFewReachableShards(ObjectEntry entry) {
    for (var segment : entry.segments()) {
      var reachable = new BitSet();
      for (var location : segment.locations()) {
        if (location.durable() && !isUnhealthy(location.originId())) {
          reachable.set(location.index());
        }
      }
      if (reachable.cardinality() < segment.layout().k()) {
        return true;
      }
    }
    return false;
  }

  private boolean isUnhealthy(String originId) {
    var state = readers.origins().find(originId);
    return state != null && OriginRank.of(state).tier() == OriginRank.Tier.UNHEALTHY;
  }

  private Future<ObjectOpened> readFromCache(
      ObjectEntry entry, ByteRange.Slice range, StreamTicket destination) {
    return cache
        .read(entry.versionId(), range.offset(), range.lengthBytes(), destination)
        .map(cached ->
            new ObjectOpened(
                entry.versionId(),
                entry.info(),
                range.offset(),
                range.lengthBytes(),
                entry.publicId(),
                cached.storedAt()));
  }

  private Future<ObjectOpened> readFromShards(
      ObjectEntry entry, ByteRange.Slice range, StreamTicket destination) {
    var reader = readers.open(entry, range.offset(), range.lengthBytes(), ReadPurpose.DOWNLOAD);
    return memoryLimiter
        .acquire(
            ObjectDataReader.memoryBytes(entry, range.lengthBytes())
                + EncryptedObjectReader.memoryBytes(entry, range.lengthBytes()))
        .compose(permit -> {
          return reader
              .next()
              .compose(first ->
                  openCacheTee(entry, range)
                      .map(tee -> {
                        var sink = env.streams().connect(destination);
                        var pump = new ResponsePump(reader, sink, tee.orElse(null));
                        load.track(sink.done())
                            .onComplete(_ -> {
                              reader.close();
                              permit.release();
                            });
                        pump.send(first);
                        return new ObjectOpened(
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
  private Future<Optional<CacheWriteTee>> openCacheTee(ObjectEntry entry, ByteRange.Slice range) {
    long sizeBytes = EncryptionMetadata.storedBytes(entry.info());
    boolean fullRead = range.offset() == 0 && range.lengthBytes() == sizeBytes;
    return fullRead
        ? cache.openTee(entry.versionId(), sizeBytes, () -> isRemote(entry))
        : OfflineCacheClient.NO_TEE;
  }

  private boolean isRemote(ObjectEntry entry) {
    for (var segment : entry.segments()) {
      for (var location : segment.locations()) {
        var state = readers.origins().find(location.originId());
        if (state != null && state.kind() != OriginKind.LOCAL) {
          return true;
        }
      }
    }
    return false;
  }

  /// Streams data from the reader to the client and the cache, with backpressure.
  private static final class ResponsePump {
    private final ObjectDataReader reader;
    private final ByteStreamSink sink;
    private final @Nullable CacheWriteTee tee;
    private boolean closed;

    ResponsePump(ObjectDataReader reader, ByteStreamSink sink, @Nullable CacheWriteTee tee) {
      this.reader = reader;
      this.sink = sink;
      this.tee = tee;
      sink.done()
          .onComplete(_ -> {
            closed = true;
            if (tee != null) {
              tee.abort("The read was aborted");
            }
          });
    }

    private void send(List<Buffer> buffers) {
      if (closed) {
        return;
      }
      if (buffers.isEmpty()) {
        if (tee != null) {
          tee.end();
        }
        sink.end();
        return;
      }
      if (tee != null) {
        // Two receivers share these buffers, so neither may return them to the pool.
        buffers.forEach(BufferLease::detach);
        tee.write(buffers);
      }
      buffers.forEach(sink::write);
      if (sink.writeQueueFull()) {
        sink.drainHandler(_ -> readNextWhenCacheReady());
      } else {
        readNextWhenCacheReady();
      }
    }

    private void readNextWhenCacheReady() {
      if (tee == null) {
        readNext();
      } else {
        tee.whenWritable(this::readNext);
      }
    }

    private void readNext() {
      if (!closed) {
        reader
            .next()
            .onSuccess(this::send)
            .onFailure(cause -> sink.abort(KintsugiException.from(cause)));
      }
    }
  }
}
