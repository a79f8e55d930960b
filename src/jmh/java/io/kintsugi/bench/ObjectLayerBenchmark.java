package io.kintsugi.bench;

import com.sun.management.OperatingSystemMXBean;
import io.kintsugi.catalog.CatalogVerticle;
import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.Usage;
import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.GetObject;
import io.kintsugi.contract.ObjectContract.PutObject;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.object.ObjectVerticle;
import io.kintsugi.origin.OriginVerticle;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.embedded.EmbeddedPgServer;
import io.vertx.core.Deployable;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.DriverManager;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.ToDoubleFunction;

/// Compares packs with one file per replica for small objects. Calls the object verticle on the
/// bus, bypassing HTTP, with real origins and PostgreSQL.
public final class ObjectLayerBenchmark {
  private static final int ORIGINS = 8;
  private static final int BODY_BYTES = 4 << 10;
  private static final long ROUND_NANOS = TimeUnit.SECONDS.toNanos(4);
  private static final int ROUNDS = 3;

  /// Enough for JIT compilation to finish.
  private static final int WARM_UPS = 10;

  private static final int[] CLIENTS = {1, 32, 128};
  private static final String BUCKET = "bench";

  private final Vertx vertx =
      Vertx.vertx(
          new VertxOptions().setEventLoopPoolSize(Runtime.getRuntime().availableProcessors()));
  private final Path data;
  private final String keyFile;
  private final EmbeddedPgServer postgres;
  private final LoadGenerator generator = new LoadGenerator();
  private int keyCounter;

  private ObjectLayerBenchmark(Path data) throws Exception {
    this.data = data;
    postgres = EmbeddedPgServer.start(data.resolve("pg"));
    var key = data.resolve("cluster.key");
    Files.writeString(key, ClusterKey.generate(new SecureRandom()).revealHex());
    keyFile = key.toString();
  }

  /// Sends requests as a gateway would.
  private static final class LoadGenerator extends VerticleBase {
    private static final Buffer BODY = body();
    private RuntimeEnvironment env;

    @Override
    public Future<?> start() {
      env = VertxEnvironment.of(vertx, config());
      return env.bus().registered();
    }

    private static Buffer body() {
      var bytes = new byte[BODY_BYTES];
      new Random(7).nextBytes(bytes);
      return Buffer.buffer(bytes);
    }

    Future<?> put(String key) {
      var sink = env.streams().offer();
      var request =
          new PutObject(
              BUCKET,
              key,
              BODY_BYTES,
              "application/octet-stream",
              Map.of(),
              Map.of(),
              WritePrecondition.NONE,
              sink.offer());
      var response = env.bus().requestWithBody(sink, ObjectContract.PUT_OBJECT, request);
      sink.write(BODY);
      sink.end();
      return response;
    }

    Future<?> get(String key) {
      var source = env.streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
      Promise<Void> ended = Promise.promise();
      source.handler(_ -> {});
      source.endHandler(_ -> ended.tryComplete());
      source.exceptionHandler(ended::tryFail);
      return env.bus()
          .request(
              ObjectContract.GET_OBJECT,
              new GetObject(BUCKET, key, null, ByteRange.ALL, source.ticket()))
          .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
          .compose(_ -> ended.future());
    }

    void subscribe(Consumer<Usage> listener) throws Exception {
      Promise<Void> listening = Promise.promise();
      context.runOnContext(_ -> {
        env.bus().subscribe(MetricsContract.USAGE_COUNTED, listener);
        env.bus().registered().onComplete(listening);
      });
      listening.future().await(10, TimeUnit.SECONDS);
    }

    /// Keeps `clients` operations in flight for one round and returns how many completed.
    long round(int clients, IntFunction<Future<?>> operation) throws Exception {
      Promise<Long> promise = Promise.promise();
      context.runOnContext(_ -> {
        var round = new Round(clients, operation, promise);
        round.start();
      });
      return promise.future().await(120, TimeUnit.SECONDS);
    }
  }

  private static final class Round {
    private final long endNanos = System.nanoTime() + ROUND_NANOS;
    private final IntFunction<Future<?>> operation;
    private final Promise<Long> promise;
    private int clients;
    private int next;
    private long done;

    Round(int clients, IntFunction<Future<?>> operation, Promise<Long> promise) {
      this.clients = clients;
      this.operation = operation;
      this.promise = promise;
    }

    void start() {
      int initialClients = clients;
      for (int client = 0; client < initialClients; client++) {
        advance();
      }
    }

    private void advance() {
      if (System.nanoTime() - endNanos >= 0) {
        if (--clients == 0) {
          promise.tryComplete(done);
        }
        return;
      }
      operation
          .apply(next++)
          .onSuccess(_ -> {
            done++;
            advance();
          })
          .onFailure(promise::tryFail);
    }
  }

  /// Optional argument: an empty directory (default temporary).
  public static void main(String[] arguments) throws Exception {
    var data =
        arguments.length > 0
            ? Files.createDirectories(Path.of(arguments[0]))
            : Files.createTempDirectory("kintsugi-bench");
    var benchmark = new ObjectLayerBenchmark(data);
    try {
      benchmark.run();
    } finally {
      benchmark.vertx.close().await(20, TimeUnit.SECONDS);
      benchmark.postgres.stop();
      if (arguments.length == 0) {
        remove(data);
      }
    }
  }

  private String deploy(Deployable verticle, JsonObject config) throws Exception {
    return vertx
        .deployVerticle(verticle, new DeploymentOptions().setConfig(config))
        .await(60, TimeUnit.SECONDS);
  }

  private void run() throws Exception {
    var uri = postgres.address().revealUri();
    deploy(
        new CatalogVerticle(), new JsonObject().put("postgres", uri).put("originCount", ORIGINS));
    deploy(new OriginVerticle(), origins());
    deploy(generator, new JsonObject());
    generator
        .env
        .bus()
        .request(CatalogContract.CREATE_BUCKET, new CreateBucket(BUCKET, null, null, null))
        .await(20, TimeUnit.SECONDS);
    var counts = new IoCounters(generator, postgres.address());
    System.out.printf(
        "java %s, %d processors, %s, %d local origins in one directory, 4 KiB as 3 copies, embedded"
            + " PostgreSQL%n",
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        Files.getFileStore(data).type(),
        ORIGINS);
    for (int round = 0; round < WARM_UPS; round++) {
      measurePuts(32, false);
      measurePuts(32, true);
    }
    for (int clients : CLIENTS) {
      compare(clients, counts);
    }
  }

  private JsonObject origins() {
    var list = new JsonArray();
    for (int i = 1; i <= ORIGINS; i++) {
      list.add(
          new JsonObject()
              .put("id", "disk-" + i)
              .put("kind", "local")
              .put("path", data.resolve("origins").resolve("disk-" + i).toString())
              .put("priority", 100)
              .put("domain", "disk-" + i));
    }
    return new JsonObject().put("keyFile", keyFile).put("origins", list);
  }

  private void compare(int clients, IoCounters counts) throws Exception {
    var files = new ArrayList<RoundResult>();
    var packs = new ArrayList<RoundResult>();
    var gets = new ArrayList<RoundResult>();
    double flushes = 0;
    double transactions = 0;
    double syncs = 0;
    for (int round = 0; round <= ROUNDS; round++) {
      var withFiles = measurePuts(clients, false);
      boolean last = round == ROUNDS;
      var before = last ? counts.snapshot() : IoCounters.Snapshot.NONE;
      var withPacks = measurePuts(clients, true);
      var after = last ? counts.snapshot() : IoCounters.Snapshot.NONE;
      var getResult = measureGets(clients, withPacks.prefix(), withPacks.done());
      // The first round warms up.
      if (round > 0) {
        files.add(withFiles);
        packs.add(withPacks);
        gets.add(getResult);
        flushes = (after.flushes() - before.flushes()) / (double) withPacks.done();
        transactions = (after.transactions() - before.transactions()) / (double) withPacks.done();
        syncs = (after.walSyncs() - before.walSyncs()) / (double) withPacks.done();
      }
    }
    double ratio = median(packs, RoundResult::rate) / median(files, RoundResult::rate);
    print(clients, "PUT files", files);
    print(clients, "PUT packs", packs);
    System.out.printf(
        Locale.ROOT,
        "      packs to files %.2f; for each PUT %.3f flushes, %.3f transactions, %.3f WAL syncs%n",
        ratio,
        flushes,
        transactions,
        syncs);
    print(clients, "GET packs", gets);
  }

  private static void print(int clients, String label, List<RoundResult> rounds) {
    System.out.printf(
        Locale.ROOT,
        "4 KiB %3d clients  %s %8.1f op/s, %5.0f us of CPU each, %5.0f with PostgreSQL and"
            + " kernel%n",
        clients,
        label,
        median(rounds, RoundResult::rate),
        median(rounds, RoundResult::cpuMicros),
        median(rounds, RoundResult::machineMicros));
  }

  /// @param cpuMicros CPU time of this process per operation
  /// @param machineMicros host CPU time per operation; only meaningful on an otherwise idle host
  private record RoundResult(
      String prefix, long done, double rate, double cpuMicros, double machineMicros) {}

  private static double machineMicros() throws IOException {
    var fields = Files.readString(Path.of("/proc/stat")).lines().findFirst().orElseThrow();
    var ticks = fields.strip().split(" +");
    long busy = 0;
    // user, nice, system, irq, softirq
    for (int i : new int[] {1, 2, 3, 6, 7}) {
      busy += Long.parseLong(ticks[i]);
    }
    return busy * 1e4;
  }

  private static long cpuNanos() {
    return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
        .getProcessCpuTime();
  }

  private RoundResult measurePuts(int clients, boolean packs) throws Exception {
    var options =
        new DeploymentOptions()
            .setInstances(2)
            .setConfig(new JsonObject().put("keyFile", keyFile).put("packs", packs));
    var id = vertx.deployVerticle(ObjectVerticle.class, options).await(20, TimeUnit.SECONDS);
    var prefix = "round-" + ++keyCounter + "/";
    long startNanos = System.nanoTime();
    long cpu = cpuNanos();
    double machine = machineMicros();
    long done = generator.round(clients, number -> generator.put(prefix + number));
    double rate = done * 1e9 / (System.nanoTime() - startNanos);
    double cpuMicros = (cpuNanos() - cpu) / 1e3 / done;
    double allMicros = (machineMicros() - machine) / done;
    vertx.undeploy(id).await(20, TimeUnit.SECONDS);
    return new RoundResult(prefix, done, rate, cpuMicros, allMicros);
  }

  private RoundResult measureGets(int clients, String prefix, long count) throws Exception {
    var options =
        new DeploymentOptions().setInstances(2).setConfig(new JsonObject().put("keyFile", keyFile));
    var id = vertx.deployVerticle(ObjectVerticle.class, options).await(20, TimeUnit.SECONDS);
    var random = new Random(1);
    long startNanos = System.nanoTime();
    long cpu = cpuNanos();
    double machine = machineMicros();
    long done = generator.round(clients, _ -> generator.get(prefix + random.nextInt((int) count)));
    double rate = done * 1e9 / (System.nanoTime() - startNanos);
    double cpuMicros = (cpuNanos() - cpu) / 1e3 / done;
    double allMicros = (machineMicros() - machine) / done;
    vertx.undeploy(id).await(20, TimeUnit.SECONDS);
    return new RoundResult(prefix, done, rate, cpuMicros, allMicros);
  }

  private static double median(List<RoundResult> rounds, ToDoubleFunction<RoundResult> metric) {
    var sorted = rounds.stream().mapToDouble(metric).sorted().boxed().toList();
    return sorted.get(sorted.size() / 2);
  }

  private static void remove(Path directory) throws Exception {
    try (var paths = Files.walk(directory)) {
      for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  /// Reads flush and commit counters from the origins and PostgreSQL.
  private static final class IoCounters {
    /// An idle PostgreSQL backend publishes its statistics within ten seconds.
    private static final long STATS_DELAY_MILLIS = 10_500;

    private final PgConnectionConfig address;
    private long flushes;

    record Snapshot(long flushes, long transactions, long walSyncs) {
      static final Snapshot NONE = new Snapshot(0, 0, 0);
    }

    IoCounters(LoadGenerator generator, PgConnectionConfig address) throws Exception {
      this.address = address;
      generator.subscribe(usage ->
          usage
              .increments()
              .forEach((name, count) -> flushes += name.contains("flushes") ? count : 0));
    }

    Snapshot snapshot() throws Exception {
      Thread.sleep(STATS_DELAY_MILLIS);
      try (var connection =
              DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
          var statement = connection.createStatement();
          var rows =
              statement.executeQuery(
                  "SELECT sum(xact_commit), (SELECT wal_sync FROM pg_stat_wal)"
                      + " FROM pg_stat_database WHERE datname = current_database()")) {
        rows.next();
        return new Snapshot(flushes, rows.getLong(1), rows.getLong(2));
      }
    }
  }
}
