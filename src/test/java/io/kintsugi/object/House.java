package io.kintsugi.object;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.CopyObject;
import io.kintsugi.contract.ObjectContract.CopyPart;
import io.kintsugi.contract.ObjectContract.GetObject;
import io.kintsugi.contract.ObjectContract.PartStored;
import io.kintsugi.contract.ObjectContract.PutObject;
import io.kintsugi.contract.ObjectContract.PutPart;
import io.kintsugi.contract.ObjectContract.Reading;
import io.kintsugi.contract.ObjectContract.Stored;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Provides a fake catalog, fake origins and a client for tests of the object verticle.
public final class House extends VerticleBase {
  static final ClusterKey KEY = ClusterKey.parse("5a".repeat(32));
  private static final long TIMEOUT_SECONDS = 60;

  final FakeCatalog catalog = new FakeCatalog();
  final List<FakeOrigin> origins = new ArrayList<>();

  final List<Place> asked = new CopyOnWriteArrayList<>();

  /// The write quorum of the Replicated strategy.
  volatile int acknowledged = 1;

  private final int originCount;
  private @Nullable RuntimeEnvironment env;
  private @Nullable Context ground;

  House(int originCount) {
    this.originCount = originCount;
  }

  private enum Ending {
    END,
    ABORT,
    NONE
  }

  /// The result of a GET. `streamFailure` is null if the stream ended normally.
  public record Got(Reading head, Buffer bytes, @Nullable KintsugiException broken) {}

  @Override
  public Future<?> start() {
    var here = VertxEnvironment.of(vertx, new JsonObject());
    env = here;
    ground = context;
    catalog.answer(here.bus());
    for (int number = 0; number < originCount; number++) {
      var origin = new FakeOrigin(here, number);
      origin.answer();
      origins.add(origin);
    }
    here.bus()
        .handle(
            OriginContract.LIST_ORIGINS,
            _ ->
                Future.succeededFuture(
                    new Origins(origins.stream().map(FakeOrigin::state).toList())));
    here.bus().handle(OriginContract.PLACE, place -> Future.succeededFuture(place(place)));
    return here.bus().registered();
  }

  private Placement place(Place place) {
    asked.add(place);
    boolean everywhere = place.strategy().equals("Replicated");
    int count = everywhere ? origins.size() : place.count();
    var refs = new ArrayList<OriginRef>();
    for (int i = 0; i < origins.size() && refs.size() < count; i++) {
      var origin = origins.get((int) Math.floorMod(place.spread() + i, (long) origins.size()));
      if (origin.placed && !place.avoid().contains(origin.id)) {
        refs.add(origin.ref());
      }
    }
    return new Placement(refs, origins.size(), null, everywhere ? acknowledged : null);
  }

  public RuntimeEnvironment env() {
    return Objects.requireNonNull(env);
  }

  /// Runs the action on the client's context and waits for its result.
  <T> T on(Supplier<Future<T>> doing) {
    Promise<T> promise = Promise.promise();
    Objects.requireNonNull(ground).runOnContext(_ -> doing.get().onComplete(promise));
    try {
      return promise
          .future()
          .toCompletionStage()
          .toCompletableFuture()
          .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
          .join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof KintsugiException failure) {
        throw failure;
      }
      throw e;
    }
  }

  KintsugiException failing(Supplier<Future<?>> doing) {
    return on(() ->
        doing
            .get()
            .map(response ->
                KintsugiException.of(FailureCode.INTERNAL_ERROR, "Expected a failure but got " + response))
            .otherwise(KintsugiException::from));
  }

  public Stored put(String key, Buffer body) {
    return on(() -> putting(key, body, body.length(), WritePrecondition.NONE));
  }

  Future<Stored> putting(String key, Buffer body, long sizeBytes, WritePrecondition condition) {
    return sending(
        ObjectContract.PUT_OBJECT,
        (offer, _) ->
            new PutObject(
                FakeCatalog.BUCKET,
                key,
                sizeBytes,
                "text/plain",
                Map.of("cache-control", "no-cache"),
                Map.of("owner", "ann"),
                condition,
                offer),
        body,
        Ending.END);
  }

  Future<Stored> aborting(String key, Buffer body, long sizeBytes) {
    return bare(key, body, sizeBytes, Ending.ABORT);
  }

  Future<Stored> stuck(String key, Buffer body, long sizeBytes) {
    return bare(key, body, sizeBytes, Ending.NONE);
  }

  private Future<Stored> bare(String key, Buffer body, long sizeBytes, Ending ending) {
    return sending(
        ObjectContract.PUT_OBJECT,
        (offer, _) ->
            new PutObject(
                FakeCatalog.BUCKET,
                key,
                sizeBytes,
                null,
                Map.of(),
                Map.of(),
                WritePrecondition.NONE,
                offer),
        body,
        ending);
  }

  Future<PartStored> puttingPart(String key, String uploadId, int number, Buffer body) {
    return sending(
        ObjectContract.PUT_PART,
        (offer, size) -> new PutPart(FakeCatalog.BUCKET, key, uploadId, number, size, offer),
        body,
        Ending.END);
  }

  /// Sends a complete body and abandons the request when the condition is met.
  Future<Stored> forsaking(String key, Buffer body, BooleanSupplier waited) {
    var sink = env().streams().offer();
    var request =
        new PutObject(
            FakeCatalog.BUCKET,
            key,
            body.length(),
            null,
            Map.of(),
            Map.of(),
            WritePrecondition.NONE,
            sink.offer());
    var response = env().bus().requestWithBody(sink, ObjectContract.PUT_OBJECT, request);
    send(sink, body, 0, Ending.END);
    return until(waited, 1500)
        .compose(_ -> {
          env()
              .bus()
              .publish(ObjectContract.PUT_FORSAKEN, new ObjectContract.PutForsaken(sink.offer()));
          return response;
        });
  }

  private <Q extends Record, A extends Record> Future<A> sending(
      RpcMethod<Q, A> call, BiFunction<StreamOffer, Long, Q> request, Buffer body, Ending ending) {
    var sink = env().streams().offer();
    var response =
        env().bus().requestWithBody(sink, call, request.apply(sink.offer(), (long) body.length()));
    send(sink, body, 0, ending);
    return response;
  }

  private static void send(ByteStreamSink sink, Buffer body, int from, Ending ending) {
    int at = from;
    while (at < body.length()) {
      if (sink.done().isComplete()) {
        return;
      }
      if (sink.writeQueueFull()) {
        int rest = at;
        sink.drainHandler(_ -> send(sink, body, rest, ending));
        return;
      }
      int end = Math.min(body.length(), at + 70_001);
      sink.write(body.getBuffer(at, end));
      at = end;
    }
    switch (ending) {
      case END -> sink.end();
      case ABORT -> sink.abort(KintsugiException.of(FailureCode.CANCELLED, "the client went away"));
      case NONE -> {}
    }
  }

  Got get(String key) {
    return get(key, null, null, null);
  }

  public Got get(
      String key, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    return on(() -> getting(key, first, last, suffixBytes));
  }

  Future<Got> getting(
      String key, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    var source = env().streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    var bytes = Buffer.buffer();
    Promise<Boolean> ended = Promise.promise();
    source.handler(bytes::appendBuffer);
    source.endHandler(_ -> ended.tryComplete(true));
    source.exceptionHandler(ended::tryFail);
    var request =
        new GetObject(FakeCatalog.BUCKET, key, null, first, last, suffixBytes, source.ticket());
    return env()
        .bus()
        .request(ObjectContract.GET_OBJECT, request)
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
        .compose(head ->
            ended
                .future()
                .map(_ -> new Got(head, bytes, null))
                .recover(cause ->
                    Future.succeededFuture(new Got(head, bytes, KintsugiException.from(cause)))));
  }

  Future<Stored> copying(
      String from, String to, @Nullable WritePrecondition source, @Nullable ObjectInfo info) {
    var request =
        new CopyObject(
            FakeCatalog.BUCKET,
            from,
            null,
            source,
            FakeCatalog.BUCKET,
            to,
            info,
            WritePrecondition.NONE,
            to);
    return env().bus().request(ObjectContract.COPY_OBJECT, request);
  }

  Future<PartStored> copyingPart(String from, long first, long last) {
    var request =
        new CopyPart(
            FakeCatalog.BUCKET,
            from,
            null,
            null,
            first,
            last,
            FakeCatalog.BUCKET,
            "whole",
            FakeCatalog.UPLOAD,
            1,
            "whole");
    return env().bus().request(ObjectContract.COPY_PART, request);
  }

  /// Returns the size of the first buffer.
  Future<Integer> stoppingAfterFirst(String key) {
    return first(
        key, source -> source.cancel(KintsugiException.of(FailureCode.CANCELLED, "enough")));
  }

  /// Pauses after the first buffer and cancels the read later.
  Future<Integer> pausingAfterFirst(String key) {
    return first(
            key,
            source -> {
              source.pause();
              later(600)
                  .onSuccess(
                      _ -> source.cancel(KintsugiException.of(FailureCode.CANCELLED, "enough")));
            })
        .compose(bytes -> later(500).map(bytes));
  }

  private Future<Integer> first(String key, Consumer<ByteStreamSource> then) {
    var source = env().streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    Promise<Integer> came = Promise.promise();
    source.handler(bytes -> {
      if (came.tryComplete(bytes.length())) {
        then.accept(source);
      }
    });
    var request = new GetObject(FakeCatalog.BUCKET, key, null, null, null, null, source.ticket());
    return env().bus().request(ObjectContract.GET_OBJECT, request).compose(_ -> came.future());
  }

  Future<Void> later(long millis) {
    Promise<Void> promise = Promise.promise();
    env().after(Duration.ofMillis(millis), promise::complete);
    return promise.future();
  }

  void awaitUntil(BooleanSupplier condition) {
    on(() -> until(condition, 1500));
  }

  Future<Void> until(BooleanSupplier condition, int tries) {
    if (condition.getAsBoolean()) {
      return Future.succeededFuture();
    }
    return tries == 0
        ? Future.failedFuture(KintsugiException.of(FailureCode.TIMEOUT, "Timed out waiting for the condition"))
        : later(10).compose(_ -> until(condition, tries - 1));
  }

  FakeOrigin origin(String id) {
    return origins.stream().filter(origin -> origin.id.equals(id)).findFirst().orElseThrow();
  }

  Buffer file(Segment segment, ShardLocation at) {
    return Objects.requireNonNull(origin(at.originId()).files.get(name(segment, at)));
  }

  static String name(Segment segment, ShardLocation at) {
    return StoragePaths.shard(
        WriteId.parse(segment.writeId()), at.index(), WriteId.parse(at.attemptId()));
  }

  void flip(Segment segment, int index, int offset) {
    var file = file(segment, segment.locations().get(index));
    file.setByte(offset, (byte) (file.getByte(offset) ^ 1));
  }

  Segment segment(String key, int ordinal) {
    return Objects.requireNonNull(catalog.entry(key)).segments().get(ordinal);
  }

  public static Buffer random(long seed, int sizeBytes) {
    var bytes = new byte[sizeBytes];
    new Random(seed).nextBytes(bytes);
    return Buffer.buffer(bytes);
  }
}
