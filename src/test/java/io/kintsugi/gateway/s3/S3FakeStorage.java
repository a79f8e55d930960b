package io.kintsugi.gateway.s3;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.testing.FakeCatalogObjects;
import io.kintsugi.testing.FakeCatalogUploads;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.TestVerticles;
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
public final class S3FakeStorage extends VerticleBase {
  static final String FAULT = "fault/";
  private static final int FRAME_BYTES = 64 * 1024;

  /// Events that tests wait for, such as `put <key>` and `get <key>` for failed streams.
  final BlockingQueue<String> events = new LinkedBlockingQueue<>();

  /// The keys of writes that never respond, by body stream or request id.
  private final Map<Object, String> hangingWrites = new ConcurrentHashMap<>();

  final AtomicLong sentBytes = new AtomicLong();

  private final InMemoryCatalog fake = new InMemoryCatalog();
  final FakeCatalogObjects catalog = fake.objects;
  private final FakeCatalogUploads uploads = fake.uploads;
  private @Nullable RuntimeEnvironment startedEnv;

  public static String md5(byte[] bytes) {
    return HexFormat.of().formatHex(Digests.newDigest("MD5").digest(bytes));
  }

  /// Waits for the event, discarding those of other tests.
  public void awaitEvent(String event) throws InterruptedException {
    while (!event.equals(
        requireNonNull(events.poll(30, SECONDS), "Timed out waiting for " + event))) {}
  }

  private RuntimeEnvironment env() {
    var env = startedEnv;
    if (env == null) {
      throw new IllegalStateException("not started");
    }
    return env;
  }

  @Override
  public Future<?> start() {
    startedEnv = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    fake.register(env().bus());
    env().bus().handle(ObjectContract.COPY_OBJECT, this::copySlowly);
    handle(ObjectContract.COPY_PART, this::copyPart);
    env().bus().handle(ObjectContract.PUT_OBJECT, this::put);
    env()
        .bus()
        .subscribe(
            ObjectContract.PUT_ABANDONED,
            abandoned -> {
              var key = hangingWrites.get(abandoned.body());
              if (key != null) {
                events.add("abandoned " + key);
              }
            });
    env()
        .bus()
        .subscribe(
            ObjectContract.COPY_ABANDONED,
            abandoned -> events.add("abandoned " + hangingWrites.get(abandoned.requestId())));
    env().bus().handle(ObjectContract.PUT_PART, this::putPart);
    env().bus().handle(ObjectContract.GET_OBJECT, this::get);
    return env().bus().registered();
  }

  private <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> call, Function<Q, A> handler) {
    env().bus().handle(call, request -> Future.succeededFuture(handler.apply(request)));
  }

  private Future<ObjectContract.ObjectStored> put(ObjectContract.PutObject request) {
    injectFault(request.key());
    catalog.bucket(request.bucket());
    var source = env().streams().accept(request.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    if (request.key().equals(FAULT + "endless")) {
      hangingWrites.put(request.body(), request.key());
      return collect(source, request.sizeBytes())
          .onSuccess(_ -> events.add("taken " + request.key()))
          .compose(_ -> Promise.<ObjectContract.ObjectStored>promise().future());
    }
    return collect(source, request.sizeBytes())
        .map(bytes -> requireMd5(bytes, request.contentMd5()))
        .onFailure(_ -> events.add("put " + request.key()))
        .map(bytes -> {
          var info =
              new ObjectInfo(
                  bytes.length,
                  md5(bytes),
                  request.contentType(),
                  request.headers(),
                  request.metadata(),
                  Instant.now(),
                  request.attributes());
          var stored =
              catalog.put(
                  request.bucket(), request.key(), bytes, info, List.of(), request.condition());
          return new ObjectContract.ObjectStored(
              stored.versionId(), info, catalog.publicId(request.bucket(), stored), null);
        });
  }

  private static byte[] requireMd5(byte[] bytes, @Nullable String expected) {
    if (expected != null && !expected.equals(md5(bytes))) {
      throw UploadReceiver.wrongMd5();
    }
    return bytes;
  }

  private static void injectFault(String key) {
    if (key.startsWith(FAULT)) {
      var name = key.substring(FAULT.length());
      if (Arrays.stream(FailureCode.values()).anyMatch(code -> code.name().equals(name))) {
        throw KintsugiException.of(FailureCode.valueOf(name), "injected fault");
      }
    }
  }

  /// Overwrites `fault/replaced` with a private object just before its data is read.
  private void replaceIfRequested(String bucket, String key) {
    if (key.equals(FAULT + "replaced")) {
      var bytes = new byte[] {'!'};
      var info = new ObjectInfo(1, md5(bytes), null, Map.of(), Map.of(), Instant.now());
      catalog.put(bucket, key, bytes, info, List.of(), WritePrecondition.NONE);
    }
  }

  private Future<ObjectContract.PartStored> putPart(ObjectContract.PutPart request) {
    var source = env().streams().accept(request.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    return collect(source, request.sizeBytes())
        .map(bytes -> requireMd5(bytes, request.contentMd5()))
        .map(bytes ->
            new ObjectContract.PartStored(
                uploads.put(
                    request.uploadId(),
                    request.number(),
                    bytes,
                    BodyChecksum.decode(source.trailer())),
                bytes.length,
                null,
                null,
                null));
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
  private Future<ObjectContract.ObjectStored> copySlowly(ObjectContract.CopyObject request) {
    if (!request.key().startsWith(FAULT + "slow")) {
      return Future.succeededFuture(copy(request));
    }
    Promise<ObjectContract.ObjectStored> done = Promise.promise();
    var running =
        new ObjectContract.CopyRunning(String.valueOf(request.requestId()), "new", "old", null);
    vertx.setTimer(50, _ -> env().bus().publish(ObjectContract.COPY_RUNNING, running));
    if (request.key().equals(FAULT + "slow-ever")) {
      hangingWrites.put(String.valueOf(request.requestId()), request.key());
      events.add("taken " + request.key());
      return done.future();
    }
    vertx.setTimer(
        700,
        _ -> {
          if (request.key().equals(FAULT + "slow-not")) {
            done.fail(KintsugiException.of(FailureCode.UNAVAILABLE, "injected fault"));
          } else {
            done.complete(copy(request));
          }
        });
    return done.future();
  }

  private ObjectContract.ObjectStored copy(ObjectContract.CopyObject request) {
    replaceIfRequested(request.sourceBucket(), request.sourceKey());
    var from = catalog.find(request.sourceBucket(), request.sourceKey(), request.sourceVersionId());
    require(from, request.sourceCondition());
    var template = request.targetInfo(from.info());
    var info =
        new ObjectInfo(
            from.bytes().length,
            md5(from.bytes()),
            template.contentType(),
            template.headers(),
            template.metadata(),
            Instant.now(),
            template.attributes());
    var stored =
        catalog.put(
            request.bucket(), request.key(), from.bytes(), info, List.of(), request.condition());
    return new ObjectContract.ObjectStored(
        stored.versionId(),
        info,
        catalog.publicId(request.bucket(), stored),
        catalog.publicId(request.sourceBucket(), from));
  }

  private ObjectContract.PartStored copyPart(ObjectContract.CopyPart request) {
    var from = catalog.find(request.sourceBucket(), request.sourceKey(), request.sourceVersionId());
    require(from, request.sourceCondition());
    var first = request.range().first();
    var last = request.range().last();
    var bytes =
        first == null || last == null
            ? from.bytes()
            : Arrays.copyOfRange(from.bytes(), first.intValue(), last.intValue() + 1);
    return new ObjectContract.PartStored(
        uploads.put(request.uploadId(), request.number(), bytes, null),
        bytes.length,
        null,
        catalog.publicId(request.sourceBucket(), from),
        null);
  }

  private static void require(
      FakeCatalogObjects.StoredVersion from, @Nullable WritePrecondition condition) {
    var match = condition == null ? null : condition.ifMatch();
    if (match != null && !match.equals(from.info().etag())) {
      throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "source ETag mismatch");
    }
  }

  private Future<ObjectContract.ObjectOpened> get(ObjectContract.GetObject request) {
    injectFault(request.key());
    replaceIfRequested(request.bucket(), request.key());
    var stored = catalog.find(request.bucket(), request.key(), request.versionId());
    var slice = request.range().resolve(stored.bytes().length);
    send(request, stored.bytes(), slice);
    return Future.succeededFuture(
        new ObjectContract.ObjectOpened(
            stored.versionId(),
            stored.info(),
            slice.offset(),
            slice.lengthBytes(),
            catalog.publicId(request.bucket(), stored),
            null));
  }

  private void send(ObjectContract.GetObject request, byte[] bytes, ByteRange.Slice slice) {
    var sink = env().streams().connect(request.destination());
    if (request.key().equals(FAULT + "at-once")) {
      sink.abort(KintsugiException.of(FailureCode.CORRUPT, "injected fault"));
      return;
    }
    int end = Math.toIntExact(slice.offset() + slice.lengthBytes());
    int stop = request.key().equals(FAULT + "midway") ? end / 2 : end;
    sink.done().onFailure(_ -> events.add("get " + request.key()));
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
