package io.kintsugi.storage.origin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.PartitionSummary;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyPartition;
import io.kintsugi.contract.origin.OriginContract.VerifyRecords;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.DirectoryHistory;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.GetDirectoryHistory;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.SeenDirectory;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.RecordedMounts;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemoval;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemovals;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTicket;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginAccessConfig;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.testing.FakeLeases;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/// Deploys the origin feature against a fake catalog and provides blocking wrappers for its bus
/// calls.
public final class OriginFixture {
  static final String CLUSTER = "c".repeat(32);
  static final Instant CREATED = Instant.parse("2026-01-01T00:00:00Z");

  /// Lets a test take the last origins out of service.
  static final AcceptedRisks STOPPED_WRITES = AcceptedRisks.of(Risk.WRITES_STOP);

  private static final int PIECE_BYTES = 100_000;

  /// Long enough that only a hang reaches it.
  static final Duration TIMEOUT = Duration.ofSeconds(60);

  static {
    Awaitility.setDefaultTimeout(TIMEOUT);
  }

  final Vertx vertx;
  final Path directory;
  final Map<String, OriginRow> rows = new ConcurrentHashMap<>();
  final List<String> saves = new CopyOnWriteArrayList<>();
  final List<OriginState> changes = new CopyOnWriteArrayList<>();
  final Map<String, String> roots = new ConcurrentHashMap<>();
  private final Map<String, Map<String, String>> mountPoints = new ConcurrentHashMap<>();
  final Map<GetDirectoryHistory, SeenDirectory> seenDirectories = new ConcurrentHashMap<>();
  final Map<GetDirectoryHistory, Instant> newestFiles = new ConcurrentHashMap<>();
  final List<Damage> damages = new CopyOnWriteArrayList<>();
  final OriginFakeSessions sessions = new OriginFakeSessions();
  final OriginFakeRegistry registry = new OriginFakeRegistry(rows);
  final OriginFakeDirectory originDirectory = new OriginFakeDirectory();
  public volatile boolean catalogEmpty = true;
  volatile boolean refuseSaves;
  volatile boolean journalRepairFails;
  public volatile long treeWriterEpoch = 1;
  volatile boolean takenOver;

  final List<UnfencedRemoval> unfencedRemovals = new CopyOnWriteArrayList<>();

  /// The response to an epoch check is withheld until this future completes.
  public volatile Future<Void> epochCheckGate = Future.succeededFuture();

  public volatile @Nullable String catalogFenceReason;

  private final Context context;
  private final RuntimeEnvironment env;
  private final JsonObject overrides = new JsonObject();
  private final List<OriginDefinition> origins = new ArrayList<>();
  private ProcessIdentity process = TestVerticles.PROCESS;
  private @Nullable FeatureVerticle<OriginConfig> verticle;

  public OriginFixture(Vertx vertx, Path directory) throws Exception {
    this.vertx = vertx;
    this.directory = directory;
    context = vertx.getOrCreateContext();
    env =
        onContext(() -> Future.succeededFuture(VertxEnvironment.of(vertx, TestVerticles.PROCESS)));
    var key = directory.resolve("cluster.key");
    Files.writeString(key, ShardFiles.KEY.revealHex() + "\n");
    onContext(() -> {
      var bus = env.bus();
      bus.handle(
          CatalogOriginContract.GET_CLUSTER,
          _ ->
              Future.succeededFuture(
                  new Cluster(CLUSTER, CREATED, catalogEmpty, catalogFenceReason)));
      bus.handle(
          CatalogOriginContract.LIST_ORIGIN_ROWS,
          _ -> Future.succeededFuture(new OriginRows(List.copyOf(rows.values()))));
      bus.handle(CatalogOriginContract.SAVE_ORIGIN_ROW, this::save);
      bus.subscribe(OriginContract.ORIGIN_CHANGED, changes::add);
      registry.registerHandlers(bus);
      originDirectory.registerHandlers(bus);
      bus.handle(
          JournalContract.REPAIR,
          _ ->
              journalRepairFails
                  ? Future.failedFuture(
                      KintsugiException.of(FailureCode.UNAVAILABLE, "Too few copies"))
                  : Future.succeededFuture(new EmptyResponse()));
      bus.handle(
          CatalogTreeContract.GET_FILE_ROOT,
          request ->
              Future.succeededFuture(
                  new FileRoot(request.originId(), roots.get(request.originId()))));
      bus.handle(
          CatalogTreeContract.SAVE_FILE_ROOT,
          root -> {
            roots.put(root.originId(), String.valueOf(root.identity()));
            return Future.succeededFuture(new EmptyResponse());
          });
      bus.handle(
          CatalogTreeContract.RECORD_MOUNT_POINTS,
          request -> {
            var mounts =
                mountPoints.computeIfAbsent(request.originId(), _ -> new ConcurrentHashMap<>());
            if (request.forgetOthers()) {
              mounts.clear();
            }
            request
                .identities()
                .forEach((path, id) ->
                    mounts.merge(
                        path,
                        id,
                        (old, _) ->
                            old.isEmpty()
                                    || id.endsWith("\n" + old)
                                    || (old.startsWith("capacity=") && id.startsWith("capacity="))
                                ? id
                                : old));
            return Future.succeededFuture(new RecordedMounts(mounts));
          });
      bus.handle(
          CatalogDirectoryTimeContract.SAVE_SEEN_DIRECTORIES,
          request -> {
            for (var seen : request.directories()) {
              seenDirectories.put(new GetDirectoryHistory(request.originId(), seen.path()), seen);
            }
            return Future.succeededFuture(new EmptyResponse());
          });
      bus.handle(
          CatalogDirectoryTimeContract.GET_DIRECTORY_HISTORY,
          request ->
              Future.succeededFuture(
                  new DirectoryHistory(seenDirectories.get(request), newestFiles.get(request))));
      bus.handle(
          CatalogLeaseContract.CHECK_LEASE_EPOCH,
          request -> {
            boolean current =
                request.epoch() == treeWriterEpoch && (request.owner() == null || !takenOver);
            return epochCheckGate.compose(_ ->
                current
                    ? Future.succeededFuture(new EmptyResponse())
                    : Future.failedFuture(
                        KintsugiException.of(FailureCode.UNAVAILABLE, "taken over")));
          });
      bus.handle(
          CatalogUnfencedRemovalContract.BEGIN_UNFENCED_REMOVAL,
          removal -> {
            unfencedRemovals.add(removal);
            return Future.succeededFuture(new EmptyResponse());
          });
      bus.handle(
          CatalogUnfencedRemovalContract.END_UNFENCED_REMOVAL,
          removal -> {
            unfencedRemovals.remove(removal);
            return Future.succeededFuture(new EmptyResponse());
          });
      bus.handle(
          CatalogUnfencedRemovalContract.LIST_UNFENCED_REMOVALS,
          _ -> Future.succeededFuture(new UnfencedRemovals(unfencedRemovals)));
      new FakeLeases().register(bus);
      sessions.registerHandlers(bus);
      bus.handle(
          CatalogHealContract.REPORT_DAMAGE,
          report -> {
            damages.addAll(report.damages());
            return Future.succeededFuture(new DamageReported(report.damages().size()));
          });
      return bus.registered();
    });
  }

  private Future<OriginRow> save(SaveOriginRow request) {
    var row = rows.get(request.originId());
    var before = row == null ? null : row.incarnation();
    if (refuseSaves || !Objects.equals(before, request.expectedIncarnation())) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "Origin row changed concurrently"));
    }
    var saved =
        new OriginRow(
            request.originId(),
            request.kind(),
            request.path(),
            request.state(),
            request.incarnation(),
            row == null || !row.incarnation().equals(request.incarnation())
                ? CREATED
                : row.created(),
            null,
            false);
    rows.put(request.originId(), saved);
    saves.add(request.originId() + " " + request.state());
    return Future.succeededFuture(saved);
  }

  public Path root(String id) {
    return directory.resolve(id);
  }

  public Path path(ShardFiles shards, int index, String id) {
    return root(id).resolve(shards.name(index).path());
  }

  /// Returns the settings of a single node without a data directory.
  public static OriginConfig settings(List<OriginDefinition> origins, Path keyFile) {
    var access = new OriginAccessConfig(null, List.of(keyFile), null, List.of(), List.of());
    return new OriginConfig(
        origins,
        PoolConfig.DEFAULT,
        keyFile,
        access,
        false,
        null,
        false,
        false,
        30_000L,
        Map.of(),
        AcceptedRisks.NONE,
        OriginConfig.Tuning.DEFAULT);
  }

  private OriginConfig settings() {
    return TestVerticles.override(settings(origins, directory.resolve("cluster.key")), overrides);
  }

  public OriginFixture with(String key, Object value) {
    overrides.put(key, value);
    return this;
  }

  public OriginFixture withNode(String node) {
    process = TestVerticles.process(node);
    return this;
  }

  public OriginFixture withoutOrigins() {
    origins.clear();
    return this;
  }

  /// Adds a local origin. The keys are `path` and the members of [OriginDefinition].
  public OriginFixture origin(String id, Object... keyValues) {
    var members = new JsonObject();
    for (int i = 0; i < keyValues.length; i += 2) {
      members.put((String) keyValues[i], keyValues[i + 1]);
    }
    var path = requireNonNullElse(members.remove("path"), root(id).toString());
    members.put(
        "settings", members.getJsonObject("settings", new JsonObject()).copy().put("path", path));
    origins.add(
        TestVerticles.override(OriginDefinition.of(id, OriginKind.LOCAL, Map.of()), members));
    return this;
  }

  /// Creates a directory and registers it as a file origin.
  void createFileOrigin(String id) throws Exception {
    Files.createDirectories(root(id));
    request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(
            OriginDefinition.of(id, OriginKind.LOCAL, Map.of("path", root(id).toString()))
                .toBuilder()
                .role(OriginRole.FILES)
                .build(),
            OriginCredentials.NONE,
            null));
  }

  public String start() throws Exception {
    return start(LocalDriver::new);
  }

  public String start(Function<Path, StorageDriver> drivers) throws Exception {
    return startWith(DriverFactory.withLocalDriver(drivers));
  }

  Set<String> mountPoints(String originId) {
    return mountPoints.getOrDefault(originId, Map.of()).keySet();
  }

  String startWith(DriverFactory drivers) throws Exception {
    verticle = new OriginVerticle(drivers).configure(process, settings());
    return await(vertx.deployVerticle(verticle));
  }

  /// Sends the current configuration to the running feature.
  void reload() throws Exception {
    await(requireNonNull(verticle).reload(settings()));
  }

  public void stop(String deployment) throws Exception {
    await(vertx.undeploy(deployment));
  }

  public <E extends Record> void subscribe(Topic<E> topic, Consumer<E> listener) throws Exception {
    onContext(() -> {
      env.bus().subscribe(topic, listener);
      return env.bus().registered();
    });
  }

  public <Q extends Record, A extends Record> A request(RpcMethod<Q, A> method, Q request)
      throws Exception {
    return onContext(() -> env.bus().request(method, request));
  }

  /// Acts as the scan service for one running task. Returns the sum of the bytes that it grants.
  AtomicLong grantScanBandwidth(long scanTaskId) {
    var grantedBytes = new AtomicLong();
    env.bus()
        .handle(
            ScanContract.ACQUIRE_SCAN_BANDWIDTH,
            request -> {
              if (request.scanTaskId() != scanTaskId) {
                throw KintsugiException.of(FailureCode.CANCELLED, "The scan task has ended");
              }
              grantedBytes.addAndGet(request.bytes());
              return Future.succeededFuture(new EmptyResponse());
            });
    return grantedBytes;
  }

  <E extends Record> void publish(Topic<E> topic, E event) {
    env.bus().publish(topic, event);
  }

  public OriginState state(String id) throws Exception {
    return request(OriginContract.LIST_ORIGINS, new OriginContract.ListOrigins()).origins().stream()
        .filter(state -> state.id().equals(id))
        .findFirst()
        .orElseThrow();
  }

  public OriginState check(String id) throws Exception {
    return request(OriginContract.CHECK_ORIGIN, new OriginContract.CheckOrigin(id));
  }

  /// Probes until the origin has this health. A single probe may have started before the fault was
  /// cleared.
  OriginState checkUntil(String id, HealthStatus health) throws Exception {
    long startNanos = System.nanoTime();
    var state = check(id);
    while (!state.health().equals(health) && System.nanoTime() - startNanos < TIMEOUT.toNanos()) {
      await(vertx.timer(10, TimeUnit.MILLISECONDS));
      state = check(id);
    }
    return state;
  }

  OriginState replace(String id) throws Exception {
    return request(OriginContract.REPLACE_ORIGIN, new OriginContract.ReplaceOrigin(id));
  }

  public String incarnation(String id) {
    var row = rows.get(id);
    return row == null ? "0".repeat(16) : row.incarnation();
  }

  public ShardWritten write(String id, ShardFiles shards, int index) throws Exception {
    return onContext(() -> startWrite(id, shards, index));
  }

  Future<ShardWritten> startWrite(String id, ShardFiles shards, int index) {
    var file = shards.file(index);
    return startWrite(id, incarnation(id), shards.name(index).path(), file, file.length, true);
  }

  /// Declares a shard and sends none of it. Must run on the fixture's context.
  void announceWrite(String id, String name, long declaredBytes) {
    var sink = env.streams().offer();
    var request =
        new WriteShard(name, incarnation(id), declaredBytes, sink.offer(), IoClass.CLIENT, null);
    var _ = env.bus().requestWithBody(sink, OriginContract.WRITE_SHARD.at(id), request);
  }

  /// Streams a shard to the origin. Must run on the fixture's context.
  Future<ShardWritten> startWrite(
      String id, String incarnation, String name, byte[] bytes, long declaredBytes, boolean end) {
    return startWrite(id, incarnation, name, bytes, declaredBytes, end, null);
  }

  Future<ShardWritten> startWrite(
      String id,
      String incarnation,
      String name,
      byte[] bytes,
      long declaredBytes,
      boolean end,
      @Nullable String flushGroup) {
    var sink = env.streams().offer();
    var response =
        env.bus()
            .requestWithBody(
                sink,
                OriginContract.WRITE_SHARD.at(id),
                new WriteShard(
                    name, incarnation, declaredBytes, sink.offer(), IoClass.CLIENT, flushGroup));
    for (int position = 0; position < bytes.length; position += PIECE_BYTES) {
      sink.write(
          Buffer.buffer()
              .appendBytes(bytes, position, Math.min(PIECE_BYTES, bytes.length - position)));
    }
    if (end) {
      sink.end();
    } else {
      env.after(
          Duration.ofMillis(50),
          () -> sink.abort(KintsugiException.of(FailureCode.CANCELLED, "Client disconnected")));
    }
    return response;
  }

  byte[] read(String id, ShardFiles shards, int index, long offset, long length) throws Exception {
    return read(id, shards.name(index).path(), null, offset, length);
  }

  byte[] read(String id, String name, @Nullable PackLocation packLocation, long offset, long length)
      throws Exception {
    return read(
        id,
        ticket ->
            new ReadShard(
                name,
                incarnation(id),
                offset,
                length,
                ticket,
                packLocation,
                false,
                false,
                IoClass.CLIENT));
  }

  byte[] read(String id, Function<StreamTicket, ReadShard> request) throws Exception {
    return onContext(
            () -> {
              var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
              var bytes = collect(source);
              return env.bus()
                  .request(OriginContract.READ_SHARD.at(id), request.apply(source.ticket()))
                  .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
                  .compose(_ -> bytes);
            })
        .getBytes();
  }

  /// Starts a read that discards its data, for the test to cancel.
  ByteStreamSource startRead(String id, ShardFiles shards, int index, long length)
      throws Exception {
    return onContext(() -> {
      var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
      source.exceptionHandler(_ -> {});
      source.handler(_ -> {});
      var request =
          new ReadShard(
              shards.name(index).path(),
              incarnation(id),
              0,
              length,
              source.ticket(),
              null,
              false,
              false,
              IoClass.CLIENT);
      return env.bus().request(OriginContract.READ_SHARD.at(id), request).map(source);
    });
  }

  void cancel(ByteStreamSource source) throws Exception {
    onContext(() -> {
      source.cancel(KintsugiException.of(FailureCode.CANCELLED, "Cancelled by the test"));
      return Future.succeededFuture();
    });
  }

  byte[] readFile(String id, String path, Fingerprint fingerprint, long offset, long length)
      throws Exception {
    return readFile(id, path, "", fingerprint, offset, length);
  }

  byte[] readFile(
      String id, String path, String boundary, Fingerprint fingerprint, long offset, long length)
      throws Exception {
    return onContext(
            () -> {
              var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
              var bytes = collect(source);
              return env.bus()
                  .request(
                      OriginFileReadContract.READ_FILE.at(id),
                      new ReadFile(
                          path, boundary, fingerprint, offset, length, null, source.ticket()))
                  .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
                  .compose(_ -> bytes);
            })
        .getBytes();
  }

  /// Returns how many bytes of a file arrive before its stream fails.
  int bytesUntilFailure(String id, String path, Fingerprint fingerprint, Runnable onFirstData)
      throws Exception {
    return onContext(() -> {
      var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
      var all = Buffer.buffer();
      Promise<Integer> failed = Promise.promise();
      source.exceptionHandler(_ -> failed.complete(all.length()));
      source.endHandler(_ -> failed.fail("Expected the stream to fail"));
      source.handler(bytes -> {
        if (all.length() == 0) {
          onFirstData.run();
        }
        all.appendBuffer(bytes);
      });
      var request =
          new ReadFile(path, "", fingerprint, 0, fingerprint.sizeBytes(), null, source.ticket());
      return env.bus()
          .request(OriginFileReadContract.READ_FILE.at(id), request)
          .compose(_ -> failed.future());
    });
  }

  private static Future<Buffer> collect(ByteStreamSource source) {
    Promise<Buffer> all = Promise.promise();
    var bytes = Buffer.buffer();
    source.exceptionHandler(all::tryFail);
    source.endHandler(_ -> all.tryComplete(bytes));
    source.handler(bytes::appendBuffer);
    return all.future();
  }

  ShardFinding verify(String id, ShardFiles shards, int index, VerifyDepth depth) throws Exception {
    return request(
        OriginContract.VERIFY_SHARD.at(id),
        new VerifyShard(shards.name(index).path(), incarnation(id), depth, null));
  }

  ShardFinding verify(
      String id, ShardFiles shards, int index, PackLocation packLocation, VerifyDepth depth)
      throws Exception {
    return request(
        OriginContract.VERIFY_SHARD.at(id),
        new VerifyShard(shards.name(index).path(), incarnation(id), depth, packLocation));
  }

  /// Must run on the fixture's context.
  Future<RecordsWritten> startWriteRecords(String id, ShardRecord... records) {
    return env.bus()
        .request(
            OriginContract.WRITE_RECORDS.at(id),
            new WriteRecords(incarnation(id), List.of(records)));
  }

  List<RecordWritten> writeRecords(String id, ShardRecord... records) throws Exception {
    return onContext(() -> startWriteRecords(id, records)).records();
  }

  /// Writes one record and asserts that it was stored in a pack.
  PackLocation writePacked(String id, ShardFiles shards, int index) throws Exception {
    var written = writeRecords(id, shards.record(index)).getFirst();
    if (written.packLocation() == null) {
      throw new AssertionError("not packed: " + written);
    }
    return written.packLocation();
  }

  List<Pack> listPacks(String id) throws Exception {
    return request(OriginContract.LIST_PACKS.at(id), new ListPacks(incarnation(id))).packs();
  }

  RecordFindings verifyRecords(
      String id,
      String pack,
      VerifyDepth depth,
      @Nullable Long scanTaskId,
      List<ExpectedRecord> records)
      throws Exception {
    return request(
        OriginContract.VERIFY_RECORDS.at(id),
        new VerifyRecords(pack, incarnation(id), depth, scanTaskId, true, records));
  }

  record PartitionResult(List<ShardFinding> findings, PartitionSummary summary) {}

  PartitionResult verifyPartition(
      String id, String partition, VerifyDepth depth, @Nullable Long scanTaskId) throws Exception {
    return verifyPartition(id, partition, depth, scanTaskId, List.of());
  }

  PartitionResult verifyPartition(
      String id,
      String partition,
      VerifyDepth depth,
      @Nullable Long scanTaskId,
      List<String> skippedShards)
      throws Exception {
    var result =
        onContext(
                () -> {
                  var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
                  var bytes = collect(source);
                  return env.bus()
                      .request(
                          OriginContract.VERIFY_PARTITION.at(id),
                          new VerifyPartition(
                              partition,
                              incarnation(id),
                              depth,
                              scanTaskId,
                              source.ticket(),
                              skippedShards))
                      .compose(_ -> bytes);
                })
            .toString(UTF_8);
    var lines = new ArrayList<>(result.lines().toList());
    var end = JsonCodec.decode(lines.removeLast(), PartitionSummary.class);
    return new PartitionResult(
        lines.stream().map(line -> JsonCodec.decode(line, ShardFinding.class)).toList(), end);
  }

  public RuntimeEnvironment env() {
    return env;
  }

  /// Runs a task on the fixture's context and waits for its result.
  public <T> T onContext(Supplier<Future<T>> task) throws Exception {
    Promise<T> done = Promise.promise();
    context.runOnContext(_ -> task.get().onComplete(done));
    return await(done.future());
  }

  static <T> T await(Future<T> future) throws Exception {
    try {
      return future
          .toCompletionStage()
          .toCompletableFuture()
          .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    } catch (TimeoutException e) {
      throw new AssertionError("Timed out waiting for a response", e);
    }
  }
}
