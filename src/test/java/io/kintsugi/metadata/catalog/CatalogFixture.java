package io.kintsugi.metadata.catalog;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.common.verticle.ProcessKeyRings;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/// Deploys a catalog on an empty database and provides blocking RPC and SQL helpers.
public final class CatalogFixture implements AutoCloseable {
  public static final String ORIGIN_INCARNATION = "00000000000000aa";
  private static final int VALIDATION_TIMEOUT_SECONDS = 5;
  private static final int TIMEOUT_SECONDS = 120;

  /// Tests do not renew their sessions.
  private static final long LEASE_MILLIS = 3_600_000;

  /// Only names the keys, which are the same for all fixtures.
  private static final Path KEY_FILE = Path.of("catalog-fixture.key");

  static {
    ProcessKeyRings.register(KEY_FILE, KeyRing.of(ClusterKey.parse("7c".repeat(32))));
  }

  public final Vertx vertx = Vertx.vertx();
  public final PgConnectionConfig address;
  public final MessageBus bus;
  final Set<String> downOrigins = ConcurrentHashMap.newKeySet();

  final Set<String> drainingOrigins = ConcurrentHashMap.newKeySet();

  /// Failure domains by origin id. By default each origin has its own.
  final Map<String, String> domains = new ConcurrentHashMap<>();

  /// Nodes by origin id. By default there are none.
  final Map<String, String> nodes = new ConcurrentHashMap<>();

  final Map<String, String> hardware = new ConcurrentHashMap<>();
  final Set<String> unflushedOrigins = ConcurrentHashMap.newKeySet();

  /// Makes requests for the list of origins fail.
  volatile boolean originListTimesOut;

  private final AtomicLong counter = new AtomicLong(1);
  private final Queue<Connection> idleConnections = new ConcurrentLinkedQueue<>();

  public CatalogFixture() {
    this(new JsonObject());
  }

  CatalogFixture(JsonObject config) {
    this(TestPostgres.freshCatalog(), config);
  }

  CatalogFixture(PgConnectionConfig address, JsonObject config) {
    this(address, address, config);
  }

  /// @param verticleAddress where the verticle connects to the database
  private CatalogFixture(
      PgConnectionConfig address, PgConnectionConfig verticleAddress, JsonObject config) {
    this.address = address;
    // Background transactions would disturb tests that watch commits or transaction ids.
    long counterPauseMillis = Duration.ofHours(1).toMillis();
    var tuning =
        new CatalogVerticle.Tuning(8, LEASE_MILLIS, LEASE_MILLIS, 60_000, counterPauseMillis);
    var settings =
        new CatalogVerticle.Settings(
            verticleAddress,
            KEY_FILE,
            /* embedded= */ false,
            /* damage= */ null,
            /* journal= */ false,
            /* originCount= */ 8,
            PlacementStrategy.ROUND_ROBIN,
            /* graceMillis= */ 300_000,
            /* orphanGraceMillis= */ 86_400_000,
            /* defaultSoftDeleteSeconds= */ 0,
            /* maxLockRetentionMillis= */ 0,
            /* publicAcls= */ true,
            /* keepEarlierPublicAcls= */ false,
            tuning);
    await(
        vertx.deployVerticle(
            new CatalogVerticle()
                .configure(TestVerticles.PROCESS, TestVerticles.override(settings, config))));
    bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    bus.handle(
        OriginContract.LIST_ORIGINS,
        _ ->
            originListTimesOut
                ? Future.failedFuture(
                    KintsugiException.of(FailureCode.TIMEOUT, "No list of origins"))
                : Future.succeededFuture(new Origins(origins())));
  }

  private List<OriginState> origins() {
    return IntStream.range(0, 16)
        .mapToObj(i ->
            origin("o" + i).withHost(nodes.get("o" + i), null).withHardware(hardware.get("o" + i)))
        .toList();
  }

  private OriginState origin(String id) {
    var health = downOrigins.contains(id) ? HealthStatus.UNHEALTHY : HealthStatus.HEALTHY;
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/" + id,
        domains.getOrDefault(id, id),
        100,
        health,
        MarkerState.OURS,
        ORIGIN_INCARNATION,
        true,
        1,
        1,
        1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        null,
        drainingOrigins.contains(id)
            ? List.of(OriginState.DRAINING)
            : unflushedOrigins.contains(id) ? List.of(OriginState.CANNOT_FLUSH) : List.of(),
        null,
        null,
        null,
        null,
        false);
  }

  static CatalogFixture onSameDatabase(CatalogFixture first) {
    return onSameDatabase(first, new JsonObject());
  }

  static CatalogFixture onSameDatabase(CatalogFixture first, JsonObject config) {
    return new CatalogFixture(first.address, config);
  }

  /// Starts another catalog that reaches the same database through a local proxy port.
  static CatalogFixture viaProxy(CatalogFixture first, int port, long idleTimeoutMillis) {
    var direct = first.address;
    var proxied =
        new PgConnectionConfig(
            "127.0.0.1", port, direct.database(), direct.user(), direct.password());
    return new CatalogFixture(
        direct, proxied, new JsonObject().put("idleTimeoutMillis", idleTimeoutMillis));
  }

  String uri() {
    return "postgresql://"
        + address.user()
        + ":"
        + URLEncoder.encode(address.password(), StandardCharsets.UTF_8)
        + "@"
        + address.host()
        + ":"
        + address.port()
        + "/"
        + address.database();
  }

  public <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
    return await(bus.request(method, request));
  }

  public <Q extends Record, A extends Record> KintsugiException expectFailure(
      RpcMethod<Q, A> method, Q request) {
    try {
      var response = bus.request(method, request).toCompletionStage().toCompletableFuture();
      throw new AssertionError(
          "Expected a failure but got " + response.get(TIMEOUT_SECONDS, TimeUnit.SECONDS));
    } catch (ExecutionException e) {
      return KintsugiException.from(e);
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError(e);
    }
  }

  public static <T> T await(Future<T> future) {
    try {
      return future
          .toCompletionStage()
          .toCompletableFuture()
          .get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw KintsugiException.from(e);
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError(e);
    }
  }

  /// Returns a durability report computed after this call, waiting for a cached one to expire.
  public DurabilityReport freshDurability() {
    var now = Instant.now();
    return Awaitility.await()
        .pollDelay(Duration.ZERO)
        .atMost(TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .until(
            () -> call(CatalogContract.GET_DURABILITY, new GetDurability()),
            report -> !report.computedAt().isBefore(now));
  }

  /// Waits until exactly `count` transactions are blocked on locks.
  public void awaitLockWaiters(int count) {
    var waiting =
        "SELECT count(*) FROM pg_stat_activity"
            + " WHERE datname = current_database() AND wait_event_type = 'Lock'";
    Awaitility.await().atMost(TIMEOUT_SECONDS, TimeUnit.SECONDS).until(() -> sql(waiting) == count);
  }

  public Bucket createBucket(String name) {
    return call(
        CatalogContract.CREATE_BUCKET, new CreateBucket(name, new ErasureLayout(2, 1), null, null));
  }

  public String openSession() {
    return call(CatalogContract.OPEN_SESSION, new OpenSession("test", null)).sessionId();
  }

  public String nextId(String session) {
    return new WriteId(Long.parseUnsignedLong(session, 16), counter.getAndIncrement()).toString();
  }

  /// Returns a segment with durable shards on o0, o1 and so on.
  public Segment segment(
      String session, int ordinal, long offset, long sizeBytes, ErasureLayout layout) {
    var locations = new ArrayList<ShardLocation>();
    var digests = new ArrayList<String>();
    for (int i = 0; i < layout.shards(); i++) {
      locations.add(new ShardLocation(i, nextId(session), "o" + i, ORIGIN_INCARNATION, true));
      digests.add(String.format("%064x", i + 1));
    }
    return new Segment(
        ordinal,
        nextId(session),
        offset,
        sizeBytes,
        layout,
        1000,
        "ab".repeat(32),
        digests,
        sizeBytes + 5000,
        locations);
  }

  static Segment withLocations(Segment segment, List<ShardLocation> locations) {
    return segment.withLocations(locations);
  }

  static Segment withMissedShard(Segment segment, int index) {
    var locations = new ArrayList<>(segment.locations());
    var location = locations.get(index);
    locations.set(
        index,
        new ShardLocation(
            index, location.attemptId(), location.originId(), location.incarnation(), false));
    return withLocations(segment, locations);
  }

  static ObjectInfo info(long sizeBytes, String etag) {
    return new ObjectInfo(
        sizeBytes,
        etag,
        "text/plain",
        Map.of("cache-control", "no-store"),
        Map.of("colour", "blau"),
        Instant.parse("2026-01-02T03:04:05.678901Z"));
  }

  CommitObject commitRequest(
      String session, String bucket, String key, WritePrecondition condition) {
    var segment = segment(session, 0, 0, 100, new ErasureLayout(2, 1));
    return commitRequest(session, bucket, key, condition, List.of(segment));
  }

  public static CommitObject commitRequest(
      String session,
      String bucket,
      String key,
      WritePrecondition condition,
      List<Segment> segments) {
    long size = segments.stream().mapToLong(Segment::sizeBytes).sum();
    var versionId = segments.getFirst().writeId();
    return new CommitObject(
        session,
        bucket,
        key,
        versionId,
        info(size, "etag-" + versionId),
        segments,
        condition,
        0,
        null);
  }

  public CommitResult put(String session, String bucket, String key) {
    return call(
        CatalogContract.COMMIT_OBJECT, commitRequest(session, bucket, key, WritePrecondition.NONE));
  }

  /// Runs SQL directly. Returns the update count, the first value of the result, or -1 if it is
  /// empty.
  public long sql(String statement) {
    try {
      var connection = borrowConnection();
      try (var prepared = connection.createStatement()) {
        if (!prepared.execute(statement)) {
          return prepared.getUpdateCount();
        }
        var rows = prepared.getResultSet();
        return rows.next() ? rows.getLong(1) : -1;
      } finally {
        idleConnections.add(connection);
      }
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }

  long rowsRead(String table, Runnable action) {
    long before = rowsRead(table);
    action.run();
    return rowsRead(table) - before;
  }

  /// A session reports its statistics when it ends.
  private long rowsRead(String table) {
    sql("SELECT 1 FROM pg_stat_force_next_flush()");
    var others =
        " FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()";
    Awaitility.await().until(() -> sql("SELECT count(pg_terminate_backend(pid))" + others) == 0);
    return sql(
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = '%s'"
            .formatted(table));
  }

  private Connection borrowConnection() throws SQLException {
    for (var connection = idleConnections.poll();
        connection != null;
        connection = idleConnections.poll()) {
      if (connection.isValid(VALIDATION_TIMEOUT_SECONDS)) {
        return connection;
      }
      connection.close();
    }
    return connect();
  }

  /// Runs a statement in the `postgres` maintenance database.
  void adminSql(String statement) {
    var adminAddress = address.withDatabase("postgres");
    try (var connection =
            DriverManager.getConnection(
                adminAddress.jdbcUrl(), address.user(), address.password());
        var prepared = connection.createStatement()) {
      prepared.execute(statement);
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }

  public Connection connect() throws SQLException {
    return DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
  }

  @Override
  public void close() {
    await(vertx.close());
    try {
      for (var connection = idleConnections.poll();
          connection != null;
          connection = idleConnections.poll()) {
        connection.close();
      }
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }
}
