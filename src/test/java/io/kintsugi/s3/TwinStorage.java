package io.kintsugi.s3;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.s3.protocol.ByteRange;
import io.kintsugi.s3.protocol.Digests;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Serves the catalog and object contracts from memory. Keys of the form `fault/<name>` inject the
/// named fault.
public final class TwinStorage extends VerticleBase {
  static final String FAULT = "fault/";
  private static final int FRAME_BYTES = 64 * 1024;

  /// Events that tests wait for, such as `put <key>` and `get <key>` for failed streams.
  final BlockingQueue<String> broken = new LinkedBlockingQueue<>();

  /// The keys of writes that never respond, by body stream or request id.
  private final Map<Object, String> endless = new ConcurrentHashMap<>();

  final AtomicLong sentBytes = new AtomicLong();

  private final TwinCatalog catalog = new TwinCatalog();
  private final TwinUploads uploads = new TwinUploads(catalog);
  private @Nullable RuntimeEnvironment lateEnv;

  public static String md5(byte[] bytes) {
    return HexFormat.of().formatHex(Digests.of("MD5").digest(bytes));
  }

  /// Waits for the event, discarding those of other tests.
  public void awaitBroken(String what) throws InterruptedException {
    while (!what.equals(requireNonNull(broken.poll(30, SECONDS), "Timed out waiting for " + what))) {}
  }

  private RuntimeEnvironment env() {
    var env = lateEnv;
    if (env == null) {
      throw new IllegalStateException("not started");
    }
    return env;
  }

  @Override
  public Future<?> start() {
    lateEnv = VertxEnvironment.of(vertx, config());
    on(CatalogContract.CREATE_BUCKET, catalog::create);
    on(CatalogContract.GET_BUCKET, ask -> catalog.bucket(ask.name()));
    on(CatalogContract.LIST_BUCKETS, _ -> catalog.buckets());
    on(
        CatalogContract.DELETE_BUCKET,
        ask -> {
          catalog.deleteBucket(ask.name());
          return new EmptyResponse();
        });
    on(CatalogContract.DELETE_OBJECTS, catalog::delete);
    on(CatalogContract.HEAD_OBJECT, catalog::head);
    on(CatalogContract.LIST_OBJECTS, catalog::list);
    on(CatalogContract.LIST_VERSIONS, catalog::listVersions);
    on(CatalogContract.CHANGE_BUCKET, catalog::change);
    on(CatalogMultipartContract.CREATE_UPLOAD, uploads::create);
    on(CatalogMultipartContract.LIST_PARTS, uploads::parts);
    on(CatalogMultipartContract.LIST_UPLOADS, uploads::list);
    on(CatalogMultipartContract.COMPLETE_UPLOAD, uploads::complete);
    on(
        CatalogMultipartContract.ABORT_UPLOAD,
        ask -> {
          uploads.abort(ask);
          return new EmptyResponse();
        });
    env().bus().handle(ObjectContract.COPY_OBJECT, this::copySlowly);
    on(ObjectContract.COPY_PART, this::copyPart);
    env().bus().handle(ObjectContract.PUT_OBJECT, this::put);
    env()
        .bus()
        .subscribe(
            ObjectContract.PUT_FORSAKEN,
            forsaken -> {
              var key = endless.get(forsaken.body());
              if (key != null) {
                broken.add("abandoned " + key);
              }
            });
    env()
        .bus()
        .subscribe(
            ObjectContract.COPY_FORSAKEN,
            forsaken -> broken.add("abandoned " + endless.get(forsaken.requestId())));
    env().bus().handle(ObjectContract.PUT_PART, this::putPart);
    env().bus().handle(ObjectContract.GET_OBJECT, this::get);
    return env().bus().registered();
  }

  private <Q extends Record, A extends Record> void on(
      RpcMethod<Q, A> call, Function<Q, A> answerer) {
    env().bus().handle(call, ask -> Future.succeededFuture(answerer.apply(ask)));
  }

  private Future<ObjectContract.Stored> put(ObjectContract.PutObject ask) {
    fault(ask.key());
    catalog.bucket(ask.bucket());
    var source = env().streams().accept(ask.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    if (ask.key().equals(FAULT + "endless")) {
      endless.put(ask.body(), ask.key());
      return collect(source, ask.sizeBytes())
          .onSuccess(_ -> broken.add("taken " + ask.key()))
          .compose(_ -> Promise.<ObjectContract.Stored>promise().future());
    }
    return collect(source, ask.sizeBytes())
        .onFailure(_ -> broken.add("put " + ask.key()))
        .map(bytes -> {
          var info =
              new ObjectInfo(
                  bytes.length,
                  md5(bytes),
                  ask.contentType(),
                  ask.headers(),
                  ask.metadata(),
                  Instant.now());
          var kept = catalog.put(ask.bucket(), ask.key(), bytes, info, List.of(), ask.condition());
          return new ObjectContract.Stored(
              kept.versionId(), info, catalog.publicId(ask.bucket(), kept), null);
        });
  }

  private static void fault(String key) {
    if (key.startsWith(FAULT)) {
      var name = key.substring(FAULT.length());
      if (Arrays.stream(FailureCode.values()).anyMatch(code -> code.name().equals(name))) {
        throw KintsugiException.of(FailureCode.valueOf(name), "injected fault");
      }
    }
  }

  private Future<ObjectContract.PartStored> putPart(ObjectContract.PutPart ask) {
    var source = env().streams().accept(ask.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    return collect(source, ask.sizeBytes())
        .map(bytes ->
            new ObjectContract.PartStored(
                uploads.put(ask.uploadId(), ask.number(), bytes), bytes.length));
  }

  private static Future<byte[]> collect(ByteStreamSource source, long sizeBytes) {
    Promise<byte[]> done = Promise.promise();
    var all = Buffer.buffer();
    source.exceptionHandler(done::tryFail);
    source.handler(all::appendBuffer);
    source.endHandler(_ -> done.tryComplete(all.getBytes()));
    return done.future()
        .compose(bytes ->
            bytes.length == sizeBytes
                ? Future.succeededFuture(bytes)
                : Future.failedFuture(
                    KintsugiException.of(FailureCode.INVALID_REQUEST, "wrong body size")));
  }

  /// `fault/slow` delays a copy, `fault/slow-not` fails it after a delay and `fault/slow-ever`
  /// never responds.
  private Future<ObjectContract.Stored> copySlowly(ObjectContract.CopyObject ask) {
    if (!ask.key().startsWith(FAULT + "slow")) {
      return Future.succeededFuture(copy(ask));
    }
    Promise<ObjectContract.Stored> done = Promise.promise();
    if (ask.key().equals(FAULT + "slow-ever")) {
      endless.put(String.valueOf(ask.requestId()), ask.key());
      broken.add("taken " + ask.key());
      return done.future();
    }
    vertx.setTimer(
        700,
        _ -> {
          if (ask.key().equals(FAULT + "slow-not")) {
            done.fail(KintsugiException.of(FailureCode.UNAVAILABLE, "injected fault"));
          } else {
            done.complete(copy(ask));
          }
        });
    return done.future();
  }

  private ObjectContract.Stored copy(ObjectContract.CopyObject ask) {
    var from = catalog.find(ask.sourceBucket(), ask.sourceKey(), ask.sourceVersionId());
    require(from, ask.sourceCondition());
    var given = ask.info();
    var like = given == null ? from.info() : given;
    var info =
        new ObjectInfo(
            from.bytes().length,
            md5(from.bytes()),
            like.contentType(),
            like.headers(),
            like.metadata(),
            Instant.now());
    var kept = catalog.put(ask.bucket(), ask.key(), from.bytes(), info, List.of(), ask.condition());
    return new ObjectContract.Stored(
        kept.versionId(),
        info,
        catalog.publicId(ask.bucket(), kept),
        catalog.publicId(ask.sourceBucket(), from));
  }

  private ObjectContract.PartStored copyPart(ObjectContract.CopyPart ask) {
    var from = catalog.find(ask.sourceBucket(), ask.sourceKey(), ask.sourceVersionId());
    require(from, ask.sourceCondition());
    var first = ask.first();
    var last = ask.last();
    var bytes =
        first == null || last == null
            ? from.bytes()
            : Arrays.copyOfRange(from.bytes(), first.intValue(), last.intValue() + 1);
    return new ObjectContract.PartStored(
        uploads.put(ask.uploadId(), ask.number(), bytes),
        bytes.length,
        catalog.publicId(ask.sourceBucket(), from));
  }

  private static void require(TwinCatalog.Kept from, @Nullable WritePrecondition condition) {
    var match = condition == null ? null : condition.ifMatch();
    if (match != null && !match.equals(from.info().etag())) {
      throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "source ETag mismatch");
    }
  }

  private Future<ObjectContract.Reading> get(ObjectContract.GetObject ask) {
    fault(ask.key());
    var kept = catalog.find(ask.bucket(), ask.key(), ask.versionId());
    var slice = new ByteRange.Slice(0, kept.bytes().length);
    if (ask.first() != null || ask.suffixBytes() != null) {
      try {
        slice =
            new ByteRange(ask.first(), ask.last(), ask.suffixBytes()).within(kept.bytes().length);
      } catch (S3GatewayException e) {
        var size = Integer.toString(kept.bytes().length);
        throw KintsugiException.of(FailureCode.INVALID_RANGE, "out of range", "size", size);
      }
    }
    send(ask, kept.bytes(), slice);
    return Future.succeededFuture(
        new ObjectContract.Reading(
            kept.versionId(),
            kept.info(),
            slice.offset(),
            slice.lengthBytes(),
            catalog.publicId(ask.bucket(), kept)));
  }

  private void send(ObjectContract.GetObject ask, byte[] bytes, ByteRange.Slice slice) {
    var sink = env().streams().connect(ask.into());
    if (ask.key().equals(FAULT + "at-once")) {
      sink.abort(KintsugiException.of(FailureCode.CORRUPT, "injected fault"));
      return;
    }
    int end = Math.toIntExact(slice.offset() + slice.lengthBytes());
    int stop = ask.key().equals(FAULT + "midway") ? end / 2 : end;
    sink.done().onFailure(_ -> broken.add("get " + ask.key()));
    write(sink, bytes, Math.toIntExact(slice.offset()), stop)
        .onSuccess(_ -> {
          if (stop < end) {
            sink.abort(KintsugiException.of(FailureCode.CORRUPT, "injected fault"));
          } else {
            sink.end();
          }
        });
  }

  private Future<Void> write(ByteStreamSink sink, byte[] bytes, int from, int to) {
    if (from >= to) {
      return Future.succeededFuture();
    }
    int end = Math.min(to, from + FRAME_BYTES);
    return sink.write(Buffer.buffer(Arrays.copyOfRange(bytes, from, end)))
        .compose(_ -> {
          sentBytes.addAndGet(end - from);
          return write(sink, bytes, end, to);
        });
  }
}
