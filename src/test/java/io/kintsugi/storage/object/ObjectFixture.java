package io.kintsugi.storage.object;

import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.CopyOptions;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CopyObject;
import io.kintsugi.contract.object.ObjectContract.CopyPart;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.object.ObjectContract.ObjectOpened;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.contract.object.ObjectContract.PutPart;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.testing.FakeCatalogObjects;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.time.Instant;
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
public final class ObjectFixture extends VerticleBase {
  public static final ClusterKey KEY = ClusterKey.parse("5a".repeat(32));
  private static final long TIMEOUT_SECONDS = 60;

  static final String BUCKET = "photos";
  static final String UPLOAD = "0123456789abcdef0123456789abcdef";

  final InMemoryCatalog catalog = newCatalog();
  final List<HealContract.DamageReported> healEvents = new CopyOnWriteArrayList<>();
  final List<ObjectFakeOrigin> origins = new ArrayList<>();

  final List<PlacementRequest> placementRequests = new CopyOnWriteArrayList<>();

  /// The write quorum of the Replicated strategy.
  volatile int requiredAcks = 1;

  private final int originCount;
  private @Nullable RuntimeEnvironment env;
  private @Nullable Context clientContext;

  ObjectFixture(int originCount) {
    this.originCount = originCount;
  }

  private enum BodyEnd {
    END,
    ABORT,
    NONE
  }

  /// The result of a GET. `streamFailure` is null if the stream ended normally.
  public record Download(
      ObjectOpened head, Buffer bytes, @Nullable KintsugiException streamFailure) {}

  @Override
  public Future<?> start() {
    var environment = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    env = environment;
    clientContext = context;
    catalog.register(environment.bus());
    environment.bus().subscribe(HealContract.DAMAGE_REPORTED, healEvents::add);
    for (int number = 0; number < originCount; number++) {
      var origin = new ObjectFakeOrigin(environment, number);
      origin.register();
      origins.add(origin);
    }
    environment
        .bus()
        .handle(
            OriginContract.LIST_ORIGINS,
            _ ->
                Future.succeededFuture(
                    new Origins(origins.stream().map(ObjectFakeOrigin::state).toList())));
    environment
        .bus()
        .handle(
            OriginContract.PLACE_SHARDS, request -> Future.succeededFuture(selectOrigins(request)));
    return environment.bus().registered();
  }

  private Placement selectOrigins(PlacementRequest request) {
    placementRequests.add(request);
    boolean replicated = request.strategy() == PlacementStrategy.REPLICATED;
    int count = replicated ? origins.size() : request.count();
    var withStalled =
        origins.stream().anyMatch(origin -> origin.stalled) ? select(request, count, true) : null;
    return new Placement(
        select(request, count, false),
        origins.size(),
        null,
        replicated ? requiredAcks : null,
        withStalled,
        null);
  }

  private List<OriginRef> select(PlacementRequest request, int count, boolean useStalled) {
    var refs = new ArrayList<OriginRef>();
    for (int i = 0; i < origins.size() && refs.size() < count; i++) {
      var origin = origins.get((int) Math.floorMod(request.seed() + i, (long) origins.size()));
      if ((request.storageClass() == null
              || catalog
                  .storageClasses
                  .all()
                  .classOfOrigin(origin.id)
                  .equals(request.storageClass()))
          && origin.selectable
          && origin.roomBytes >= request.shardBytes()
          && (useStalled || !origin.stalled)
          && !request.avoid().contains(origin.id)) {
        refs.add(origin.ref());
      }
    }
    return refs;
  }

  public RuntimeEnvironment env() {
    return Objects.requireNonNull(env);
  }

  /// Runs the action on the client's context and waits for its result.
  <T> T call(Supplier<Future<T>> action) {
    Promise<T> promise = Promise.promise();
    Objects.requireNonNull(clientContext).runOnContext(_ -> action.get().onComplete(promise));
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

  KintsugiException expectFailure(Supplier<Future<?>> action) {
    return call(() ->
        action
            .get()
            .map(response ->
                KintsugiException.of(
                    FailureCode.INTERNAL_ERROR, "Expected a failure but got " + response))
            .otherwise(KintsugiException::from));
  }

  public ObjectStored put(String key, Buffer body) {
    return call(() -> putAsync(key, body, body.length(), WritePrecondition.NONE));
  }

  Future<ObjectStored> putAsync(
      String key, Buffer body, long sizeBytes, WritePrecondition condition) {
    return sendRequest(
        ObjectContract.PUT_OBJECT,
        (offer, _) ->
            new PutObject(
                BUCKET,
                key,
                sizeBytes,
                "text/plain",
                Map.of("cache-control", "no-cache"),
                Map.of("owner", "ann"),
                condition,
                offer,
                Map.of(),
                null,
                null,
                null,
                null),
        body,
        BodyEnd.END);
  }

  Future<ObjectStored> putEncrypted(String key, Buffer body, long sizeBytes) {
    return sendRequest(
        ObjectContract.PUT_OBJECT,
        (offer, _) ->
            new PutObject(
                BUCKET,
                key,
                sizeBytes,
                null,
                Map.of(),
                Map.of(),
                WritePrecondition.NONE,
                offer,
                Map.of(),
                EncryptionRequest.SSE_S3,
                null,
                null,
                null),
        body,
        BodyEnd.END);
  }

  Future<ObjectStored> putAndAbort(String key, Buffer body, long sizeBytes) {
    return putWithoutMetadata(key, body, sizeBytes, BodyEnd.ABORT);
  }

  Future<ObjectStored> putWithoutEnd(String key, Buffer body, long sizeBytes) {
    return putWithoutMetadata(key, body, sizeBytes, BodyEnd.NONE);
  }

  private Future<ObjectStored> putWithoutMetadata(
      String key, Buffer body, long sizeBytes, BodyEnd ending) {
    return sendRequest(
        ObjectContract.PUT_OBJECT,
        (offer, _) ->
            new PutObject(
                BUCKET,
                key,
                sizeBytes,
                null,
                Map.of(),
                Map.of(),
                WritePrecondition.NONE,
                offer,
                Map.of(),
                null,
                null,
                null,
                null),
        body,
        ending);
  }

  Future<PartStored> putPartAsync(String key, String uploadId, int number, Buffer body) {
    return sendRequest(
        ObjectContract.PUT_PART,
        (offer, size) -> new PutPart(BUCKET, key, uploadId, number, size, offer, null, null, null),
        body,
        BodyEnd.END);
  }

  /// Sends a complete body and abandons the request when the condition is met.
  Future<ObjectStored> putAndAbandon(String key, Buffer body, BooleanSupplier abandonWhen) {
    var sink = env().streams().offer();
    var request =
        new PutObject(
            BUCKET,
            key,
            body.length(),
            null,
            Map.of(),
            Map.of(),
            WritePrecondition.NONE,
            sink.offer(),
            Map.of(),
            null,
            null,
            null,
            null);
    var response = env().bus().requestWithBody(sink, ObjectContract.PUT_OBJECT, request);
    send(sink, body, 0, BodyEnd.END);
    return pollUntil(abandonWhen, 1500)
        .compose(_ -> {
          env()
              .bus()
              .publish(ObjectContract.PUT_ABANDONED, new ObjectContract.PutAbandoned(sink.offer()));
          return response;
        });
  }

  private <Q extends Record, A extends Record> Future<A> sendRequest(
      RpcMethod<Q, A> call, BiFunction<StreamOffer, Long, Q> request, Buffer body, BodyEnd ending) {
    var sink = env().streams().offer();
    var response =
        env().bus().requestWithBody(sink, call, request.apply(sink.offer(), (long) body.length()));
    send(sink, body, 0, ending);
    return response;
  }

  private static void send(ByteStreamSink sink, Buffer body, int from, BodyEnd ending) {
    int position = from;
    while (position < body.length()) {
      if (sink.done().isComplete()) {
        return;
      }
      if (sink.writeQueueFull()) {
        int resumeAt = position;
        sink.drainHandler(_ -> send(sink, body, resumeAt, ending));
        return;
      }
      int end = Math.min(body.length(), position + 70_001);
      sink.write(body.getBuffer(position, end));
      position = end;
    }
    switch (ending) {
      case END -> sink.end();
      case ABORT -> sink.abort(KintsugiException.of(FailureCode.CANCELLED, "client disconnected"));
      case NONE -> {}
    }
  }

  Download get(String key) {
    return get(key, null, null, null);
  }

  public Download get(
      String key, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    return call(() -> getAsync(key, first, last, suffixBytes));
  }

  Future<Download> getAsync(
      String key, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    return getAsync(
        key,
        new ByteRange(first, last, suffixBytes),
        env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES));
  }

  Future<Download> getAsync(String key, ByteRange range, ByteStreamSource source) {
    var bytes = Buffer.buffer();
    Promise<Boolean> ended = Promise.promise();
    source.handler(bytes::appendBuffer);
    source.endHandler(_ -> ended.tryComplete(true));
    source.exceptionHandler(ended::tryFail);
    var request = new GetObject(BUCKET, key, null, range, source.ticket());
    return env()
        .bus()
        .request(ObjectContract.GET_OBJECT, request)
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
        .compose(head ->
            ended
                .future()
                .map(_ -> new Download(head, bytes, null))
                .recover(cause ->
                    Future.succeededFuture(
                        new Download(head, bytes, KintsugiException.from(cause)))));
  }

  /// A copy to another key comes from another bucket, so that its data is written.
  Future<ObjectStored> copyAsync(
      String from, String to, @Nullable WritePrecondition source, @Nullable ObjectInfo info) {
    return copyAsync(from, to, source, info, null);
  }

  Future<ObjectStored> copyAsync(
      String from,
      String to,
      @Nullable WritePrecondition source,
      @Nullable ObjectInfo info,
      @Nullable EncryptionRequest encryption) {
    var request =
        new CopyObject(
            from.equals(to) ? BUCKET : FakeCatalogObjects.mirrorOf(BUCKET),
            from,
            null,
            source,
            BUCKET,
            to,
            info,
            WritePrecondition.NONE,
            to,
            Map.of(),
            List.of(),
            CopyOptions.NONE,
            null,
            encryption,
            null);
    return env().bus().request(ObjectContract.COPY_OBJECT, request);
  }

  Future<PartStored> copyPartAsync(String from, long first, long last) {
    var request =
        new CopyPart(
            FakeCatalogObjects.mirrorOf(BUCKET),
            from,
            null,
            null,
            new ByteRange(first, last, null),
            BUCKET,
            "k",
            UPLOAD,
            1,
            "whole",
            null,
            null,
            null);
    return env().bus().request(ObjectContract.COPY_PART, request);
  }

  /// Returns the size of the first buffer.
  Future<Integer> cancelAfterFirstBuffer(String key) {
    return readFirstBuffer(
        key, source -> source.cancel(KintsugiException.of(FailureCode.CANCELLED, "enough")));
  }

  /// Pauses after the first buffer and cancels the read later.
  Future<Integer> pauseAfterFirstBuffer(String key) {
    return readFirstBuffer(
            key,
            source -> {
              source.pause();
              delay(600)
                  .onSuccess(
                      _ -> source.cancel(KintsugiException.of(FailureCode.CANCELLED, "enough")));
            })
        .compose(bytes -> delay(500).map(bytes));
  }

  private Future<Integer> readFirstBuffer(String key, Consumer<ByteStreamSource> then) {
    var source = env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
    Promise<Integer> received = Promise.promise();
    source.handler(bytes -> {
      if (received.tryComplete(bytes.length())) {
        then.accept(source);
      }
    });
    var request = new GetObject(BUCKET, key, null, ByteRange.ALL, source.ticket());
    return env().bus().request(ObjectContract.GET_OBJECT, request).compose(_ -> received.future());
  }

  Future<Void> delay(long millis) {
    Promise<Void> promise = Promise.promise();
    env().after(Duration.ofMillis(millis), promise::complete);
    return promise.future();
  }

  void awaitUntil(BooleanSupplier condition) {
    call(() -> pollUntil(condition, 1500));
  }

  Future<Void> pollUntil(BooleanSupplier condition, int tries) {
    if (condition.getAsBoolean()) {
      return Future.succeededFuture();
    }
    return tries == 0
        ? Future.failedFuture(
            KintsugiException.of(FailureCode.TIMEOUT, "Timed out waiting for the condition"))
        : delay(10).compose(_ -> pollUntil(condition, tries - 1));
  }

  ObjectFakeOrigin origin(String id) {
    return origins.stream().filter(origin -> origin.id.equals(id)).findFirst().orElseThrow();
  }

  Buffer shardFile(Segment segment, ShardLocation location) {
    return Objects.requireNonNull(
        origin(location.originId()).files.get(shardName(segment, location)));
  }

  static String shardName(Segment segment, ShardLocation location) {
    return StoragePaths.shardPath(
        WriteId.parse(segment.writeId()), location.index(), WriteId.parse(location.attemptId()));
  }

  void flipBit(Segment segment, int index, int offset) {
    var file = shardFile(segment, segment.locations().get(index));
    file.setByte(offset, (byte) (file.getByte(offset) ^ 1));
  }

  Segment segment(String key, int ordinal) {
    return Objects.requireNonNull(catalog.objects.entry(BUCKET, key)).segments().get(ordinal);
  }

  public static Buffer randomBytes(long seed, int sizeBytes) {
    var bytes = new byte[sizeBytes];
    new Random(seed).nextBytes(bytes);
    return Buffer.buffer(bytes);
  }

  private static InMemoryCatalog newCatalog() {
    var catalog = new InMemoryCatalog();
    catalog.objects.layout = new ErasureLayout(3, 2);
    catalog.objects.ensureBucket(BUCKET);
    var info = new ObjectInfo(0, "", "text/plain", Map.of(), Map.of("a", "b"), Instant.EPOCH);
    catalog.uploads.add(new Upload(UPLOAD, BUCKET, "k", info, Instant.EPOCH));
    return catalog;
  }
}
