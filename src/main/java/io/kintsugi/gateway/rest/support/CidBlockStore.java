package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.Cid;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Content-addressed block store. Each block is an object in a system bucket, keyed by its CID, so
/// it is erasure-coded, scanned and healed like any other object.
public final class CidBlockStore {
  private static final String BUCKET = ".blocks";

  /// The result of storing a block.
  ///
  /// @param created false if an intact block already existed
  public record PutResult(BlockInfo info, boolean created) {}

  /// The metadata of a stored block.
  ///
  /// @param backends the sorted ids of the origins that store its shards
  public record BlockInfo(Cid cid, long sizeBytes, List<String> backends) {
    public BlockInfo {
      backends = List.copyOf(backends);
    }
  }

  /// A block with its content.
  ///
  /// @param cachedAt when the block was cached if it was served from the offline cache, otherwise
  ///   null
  public record Block(BlockInfo info, Buffer bytes, @Nullable Instant cachedAt) {}

  /// One page of a block listing.
  ///
  /// @param nextAfter the start of the next page, or null on the last page
  public record Page(List<BlockInfo> blocks, @Nullable String nextAfter) {
    public Page {
      blocks = List.copyOf(blocks);
    }
  }

  private final RuntimeEnvironment env;

  public CidBlockStore(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Cid> computeCid(Buffer bytes) {
    var content = ZeroCopyBuffers.view(bytes);
    return env.compute(() -> Cid.of(content));
  }

  /// Stores a block unless it can be read back from its shards. Idempotent; storing a lost or
  /// corrupt block again repairs it. A copy in the offline cache does not count as stored.
  public Future<PutResult> put(Cid cid, Buffer bytes) {
    return get(cid, _ -> {})
        .map(block ->
            block.cachedAt() == null ? Optional.of(block.info()) : Optional.<BlockInfo>empty())
        .recover(cause ->
            isReplaceable(KintsugiException.from(cause))
                ? Future.succeededFuture(Optional.empty())
                : Future.failedFuture(cause))
        .compose(stored ->
            stored.isPresent()
                ? Future.succeededFuture(new PutResult(stored.get(), false))
                : write(cid, bytes).compose(_ -> find(cid)).map(info -> new PutResult(info, true)));
  }

  private static boolean isReplaceable(KintsugiException failure) {
    return failure.is(FailureCode.NOT_FOUND)
        || failure.is(FailureCode.CORRUPT)
        || failure.is(FailureCode.UNAVAILABLE);
  }

  private Future<ObjectContract.ObjectStored> write(Cid cid, Buffer bytes) {
    return send(cid, bytes)
        .recover(cause ->
            isBucketMissing(cause)
                ? createBucket().compose(_ -> send(cid, bytes))
                : Future.failedFuture(cause));
  }

  private static boolean isBucketMissing(Throwable cause) {
    var failure = KintsugiException.from(cause);
    return failure.is(FailureCode.NOT_FOUND) && failure.is(FailureReason.BUCKET);
  }

  private Future<?> createBucket() {
    return env.bus()
        .request(CatalogContract.CREATE_BUCKET, new CreateBucket(BUCKET, null, null, null))
        .mapEmpty()
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.CONFLICT)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  private Future<ObjectContract.ObjectStored> send(Cid cid, Buffer bytes) {
    var sink = env.streams().offer();
    var request =
        new PutObject(
            BUCKET,
            cid.toBase32(),
            bytes.length(),
            "application/vnd.ipld.raw",
            Map.of(),
            Map.of(),
            WritePrecondition.NONE,
            sink.offer(),
            Map.of(),
            null,
            null,
            null,
            null);
    var stored = env.bus().requestWithBody(sink, ObjectContract.PUT_OBJECT, request);
    if (bytes.length() > 0) {
      // The block is small and already in memory, so backpressure would save nothing.
      sink.write(bytes);
    }
    sink.end();
    return stored;
  }

  /// Reads a block. Fails with NOT_FOUND, or with CORRUPT if the content does not match the CID.
  ///
  /// @param onAbandoned registers a task that stops the read
  public Future<Block> get(Cid cid, Consumer<Runnable> onAbandoned) {
    return find(cid)
        .compose(info ->
            read(info, onAbandoned)
                .compose(block ->
                    computeCid(block.bytes())
                        .compose(found ->
                            found.equals(cid)
                                ? Future.succeededFuture(block)
                                : Future.failedFuture(cidMismatch(cid, found)))));
  }

  private static KintsugiException cidMismatch(Cid cid, Cid found) {
    return new KintsugiException(
        FailureCode.CORRUPT,
        "The stored content does not match the block's CID",
        Map.of("cid", cid.toBase32(), "found", found.toBase32(), "hint", "Upload the block again"));
  }

  private Future<Block> read(BlockInfo info, Consumer<Runnable> onAbandoned) {
    var cid = info.cid();
    var source = env.streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
    source.pause();
    var request = new GetObject(BUCKET, cid.toBase32(), null, ByteRange.ALL, source.ticket());
    return env.bus()
        .request(ObjectContract.GET_OBJECT, request)
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
        .compose(reading ->
            readAll(source, onAbandoned).map(bytes -> new Block(info, bytes, reading.cachedAt())))
        .recover(cause -> Future.failedFuture(mapNotFound(cid, cause)));
  }

  private static Future<Buffer> readAll(ByteStreamSource source, Consumer<Runnable> onAbandoned) {
    var content = Buffer.buffer();
    Promise<Buffer> done = Promise.promise();
    source.exceptionHandler(done::tryFail);
    source.endHandler(_ -> done.tryComplete(content));
    source.handler(content::appendBuffer);
    onAbandoned.accept(() -> {
      var failure = KintsugiException.cancelled("The client disconnected");
      if (done.tryFail(failure)) {
        source.cancel(failure);
      }
    });
    source.resume();
    return done.future();
  }

  /// Returns a block's metadata without reading its content.
  public Future<BlockInfo> find(Cid cid) {
    return env.bus()
        .request(CatalogContract.FIND_OBJECT, new FindObject(BUCKET, cid.toBase32(), null))
        .map(entry -> toInfo(cid, entry))
        .recover(cause -> Future.failedFuture(mapNotFound(cid, cause)));
  }

  private static BlockInfo toInfo(Cid cid, ObjectEntry entry) {
    var backends =
        entry.segments().stream()
            .flatMap(segment -> segment.locations().stream())
            .filter(ShardLocation::durable)
            .map(ShardLocation::originId)
            .distinct()
            .sorted()
            .toList();
    return new BlockInfo(cid, entry.info().sizeBytes(), backends);
  }

  /// Reports a missing system bucket or key as a missing block.
  private static Throwable mapNotFound(Cid cid, Throwable cause) {
    return KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
        ? KintsugiException.notFound("Block " + cid.toBase32() + " not found", FailureReason.BLOCK)
        : cause;
  }

  /// Deletes a block and returns whether it existed.
  public Future<Boolean> delete(Cid cid) {
    var key = new DeleteKey(cid.toBase32(), null, WritePrecondition.NONE);
    return env.bus()
        .request(CatalogContract.DELETE_OBJECTS, new DeleteObjects(BUCKET, List.of(key)))
        .compose(deleted -> {
          var result = deleted.keys().getFirst();
          var code = result.failedCode();
          return code == null
              ? Future.succeededFuture(result.existed())
              : Future.<Boolean>failedFuture(
                  KintsugiException.of(FailureCode.valueOf(code), "Failed to delete the block"));
        })
        .recover(cause ->
            isBucketMissing(cause) ? Future.succeededFuture(false) : Future.failedFuture(cause));
  }

  public Future<Page> list(@Nullable String after, int max) {
    var request = new ListObjects(BUCKET, "", null, after, max);
    return env.bus()
        .request(CatalogContract.LIST_OBJECTS, request)
        .compose(page ->
            Future.all(page.objects().stream().map(object -> findIfPresent(object.key())).toList())
                .map(found ->
                    new Page(
                        found.<Optional<BlockInfo>>list().stream()
                            .flatMap(Optional::stream)
                            .toList(),
                        page.nextAfter())))
        .recover(cause ->
            isBucketMissing(cause)
                ? Future.succeededFuture(new Page(List.of(), null))
                : Future.failedFuture(cause));
  }

  /// Returns empty if the block was deleted after it was listed.
  private Future<Optional<BlockInfo>> findIfPresent(String key) {
    return find(Cid.parse(key))
        .map(Optional::of)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(Optional.empty())
                : Future.failedFuture(cause));
  }

  public Future<Long> count() {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(BUCKET))
        .map(bucket -> bucket.usage().objects())
        .recover(cause ->
            isBucketMissing(cause) ? Future.succeededFuture(0L) : Future.failedFuture(cause));
  }
}
