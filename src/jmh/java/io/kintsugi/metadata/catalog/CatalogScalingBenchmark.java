package io.kintsugi.metadata.catalog;

import static io.kintsugi.testing.generator.GeneratedWrites.BUCKET;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.GetHealBacklog;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueTrims;
import io.kintsugi.contract.origin.CatalogOutageContract.FindNeededOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueRemovedShards;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.testing.generator.CatalogGenerator;
import io.kintsugi.testing.generator.GeneratedWrites;
import io.kintsugi.testing.generator.StoreShape;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// Measures the catalog's size, its RPCs and its commit rate with many generated objects, on the
/// embedded PostgreSQL with its usual settings.
///
/// Arguments: the number of objects, a directory to keep and reuse, and a comma-separated choice of
/// `reports`, `size`, `queries`, `commits`, `snapshot` and `outage`. The last one leaves heal tasks
/// behind.
public final class CatalogScalingBenchmark {
  private static final int PAGE_SIZE = 1_000;
  private static final int BATCH_SIZE = 64;
  private static final int MAX_SAMPLES = 2_000;
  private static final Duration SAMPLE_TIME = Duration.ofSeconds(2);
  private static final Duration RATE_TIME = Duration.ofSeconds(5);
  private static final Duration BACKGROUND_TIME = Duration.ofSeconds(30);
  private static final ErasureLayout SMALL_LAYOUT = new ErasureLayout(1, 3);

  private static final String SIZES =
      """
      SELECT relname, reltuples::bigint, pg_table_size(oid), pg_indexes_size(oid) FROM pg_class
       WHERE relname IN ('object', 'version', 'segment', 'location', 'counted_owner')
         AND relkind = 'r' ORDER BY 1
      """;

  private static final String POOL =
      """
      INSERT INTO origin SELECT 'o' || n, 'local', '/o' || n, 'ready', '%s'
        FROM generate_series(0, %d) n;
      INSERT INTO bucket (name, k, m, class, strategy) VALUES ('%s', 6, 3, 'standard', 'RoundRobin')
      """
          .formatted(CatalogFixture.ORIGIN_INCARNATION, GeneratedWrites.ORIGINS - 1, BUCKET);

  /// Gives one in a hundred objects a damaged shard and a heal task.
  private static final String DAMAGE =
      """
      WITH task AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT write_id, 'scan', 1, 'Background', 2 FROM segment TABLESAMPLE BERNOULLI (1)
        RETURNING task_id, write_id)
      INSERT INTO heal_damage
      SELECT t.task_id, 0, l.attempt_id, l.origin_id, 'MISSING', false, 'generated', 0
        FROM task t JOIN location l ON l.write_id = t.write_id AND l.shard_index = 0
      """;

  private final CatalogFixture catalog;
  private final Path directory;
  private final int objects;
  private final String session;

  private CatalogScalingBenchmark(CatalogFixture catalog, Path directory, int objects) {
    this.directory = directory;
    this.catalog = catalog;
    this.objects = objects;
    session = catalog.openSession();
    for (int origin = 0; origin < GeneratedWrites.ORIGINS; origin++) {
      catalog.nodes.put("o" + origin, "n" + origin % 3);
    }
  }

  public static void main(String[] args) throws Exception {
    int objects = args.length > 0 ? Integer.parseInt(args[0]) : 10_000_000;
    var directory = args.length > 1 ? Path.of(args[1]) : Files.createTempDirectory("scaling-");
    var parts =
        List.of(
            (args.length > 2 ? args[2] : "reports,size,queries,commits,snapshot,outage")
                .split(","));
    try {
      var loaded = directory.resolve("loaded-" + objects);
      if (Files.notExists(loaded)) {
        load(Files.createDirectories(directory), objects);
        Files.createFile(loaded);
      }
      var server = EmbeddedPgServer.start(directory);
      try (var catalog =
          new CatalogFixture(server.address(), new JsonObject().put("counterPauseMillis", 1_000))) {
        awaitCounters(catalog);
        new CatalogScalingBenchmark(catalog, directory, objects).run(parts);
      } finally {
        server.stop();
      }
    } finally {
      if (args.length < 2) {
        TestPostgres.remove(directory);
      }
    }
  }

  /// The first start counts the loaded objects, like one after an upgrade.
  private static void awaitCounters(CatalogFixture catalog) throws InterruptedException {
    long startNanos = System.nanoTime();
    while (catalog.sql("SELECT count(recount_after) FROM counter_state") > 0) {
      Thread.sleep(Duration.ofSeconds(1));
    }
    System.out.printf("Counters ready after %.0f s%n", (System.nanoTime() - startNanos) / 1e9);
  }

  private static void load(Path directory, int objects) throws SQLException {
    if (Files.exists(directory.resolve("postgres"))) {
      throw new IllegalArgumentException(
          "Cannot load " + directory + ": it holds another or an incomplete load. Delete it.");
    }
    withServer(
        directory,
        address -> {
          SchemaMigrator.migrate(address);
          execute(address, "ALTER SYSTEM SET wal_level = minimal");
          execute(address, "ALTER SYSTEM SET max_wal_senders = 0");
        });
    withServer(
        directory,
        address -> {
          try (var connection = connectWithoutTimeout(address);
              var statement = connection.createStatement()) {
            statement.execute(POOL);
            var writes = new GeneratedWrites(StoreShape.ofObjects(objects), connection);
            new CatalogGenerator(connection, writes).generate();
            statement.execute(DAMAGE);
            statement.execute("VACUUM ANALYZE heal_task, heal_damage, origin, bucket");
          }
          execute(address, "ALTER SYSTEM RESET ALL");
        });
  }

  private interface ServerTask {
    void run(PgConnectionConfig address) throws SQLException;
  }

  private static void withServer(Path directory, ServerTask task) throws SQLException {
    var server = EmbeddedPgServer.start(directory);
    try {
      task.run(server.address());
    } finally {
      server.stop();
    }
  }

  private static Connection connectWithoutTimeout(PgConnectionConfig address) throws SQLException {
    return DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
  }

  private static void execute(PgConnectionConfig address, String sql) throws SQLException {
    try (var connection = address.connect();
        var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  private void run(List<String> parts) throws Exception {
    for (var part : parts) {
      switch (part) {
        case "size" -> printSizes();
        case "queries" -> measureQueries();
        case "commits" -> measureCommitRates();
        case "reports" -> measureReports();
        case "snapshot" -> measureSnapshot();
        case "outage" -> measureOutage();
        default -> throw new IllegalArgumentException("Unknown part: " + part);
      }
    }
  }

  private void printSizes() throws SQLException {
    long totalBytes = 0;
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(SIZES)) {
      while (rows.next()) {
        System.out.printf(
            "%-10s %,12d rows, table %6.2f GB, indexes %6.2f GB%n",
            rows.getString(1), rows.getLong(2), rows.getLong(3) / 1e9, rows.getLong(4) / 1e9);
        totalBytes += rows.getLong(3) + rows.getLong(4);
      }
    }
    System.out.printf(
        "total %.2f GB, %d bytes per object%n", totalBytes / 1e9, totalBytes / objects);
  }

  private void measureQueries() {
    measure("lookup", CatalogContract.FIND_OBJECT, () -> new FindObject(BUCKET, randomKey(), null));
    measure(
        "list page",
        CatalogContract.LIST_OBJECTS,
        () -> new ListObjects(BUCKET, "", null, randomKey(), PAGE_SIZE));
    measure(
        "delimiter list",
        CatalogContract.LIST_OBJECTS,
        () -> new ListObjects(BUCKET, "", "/", null, PAGE_SIZE));
    measure("commit", CatalogContract.COMMIT_OBJECT, () -> newCommit(catalog, session));
    measure(
        "heal claim",
        CatalogHealContract.CLAIM_HEALS,
        () -> new ClaimHeals(session, 4, 60_000, false, List.of(), null, null, null, null));
    measure("scan start", CatalogScanContract.LIST_PARTITIONS, ListPartitions::new);
    var partitions =
        catalog.call(CatalogScanContract.LIST_PARTITIONS, new ListPartitions()).partitions();
    measure(
        "scan page of a partition",
        CatalogScanContract.LIST_SHARDS,
        () -> new ListShards(partitions.get(random(partitions.size())), null, PAGE_SIZE));
    var listPacks = new ListPacks("o5", null, PAGE_SIZE);
    measure("packs of an origin", CatalogPackContract.LIST_PACKS, () -> listPacks);
    var packs = catalog.call(CatalogPackContract.LIST_PACKS, listPacks).packs();
    measure(
        "scan page of a pack",
        CatalogPackContract.LIST_RECORDS,
        () ->
            new ListRecords(
                "o5",
                packs.get(random(packs.size())).pack(),
                -1,
                PAGE_SIZE,
                new BucketScope(List.of(), true)));
  }

  /// Samples twice and reports the second round, when the JIT has compiled the path.
  private <Q extends Record> void measure(String name, RpcMethod<Q, ?> method, Supplier<Q> next) {
    sample(method, next);
    var millis = sample(method, next);
    System.out.printf(
        "%-26s median %8.2f ms, p99 %8.2f ms, %d samples%n",
        name, millis[millis.length / 2], millis[millis.length * 99 / 100], millis.length);
  }

  private <Q extends Record> double[] sample(RpcMethod<Q, ?> method, Supplier<Q> next) {
    var millis = new double[MAX_SAMPLES];
    int count = 0;
    long deadline = System.nanoTime() + SAMPLE_TIME.toNanos();
    while (count < MAX_SAMPLES && System.nanoTime() < deadline) {
      var request = next.get();
      long startNanos = System.nanoTime();
      catalog.call(method, request);
      millis[count++] = (System.nanoTime() - startNanos) / 1e6;
    }
    return Arrays.stream(millis, 0, count).sorted().toArray();
  }

  private void measureCommitRates() throws Exception {
    try (var second = CatalogFixture.onSameDatabase(catalog);
        var third = CatalogFixture.onSameDatabase(catalog)) {
      var catalogs = List.of(catalog, second, third);
      var sessions = catalogs.stream().map(CatalogFixture::openSession).toList();
      for (int nodes : List.of(1, 3)) {
        double rate =
            measureRate(
                nodes * BATCH_SIZE,
                writer ->
                    () -> {
                      var node = catalogs.get(writer % nodes);
                      var request = newCommit(node, sessions.get(writer % nodes));
                      node.call(CatalogContract.COMMIT_OBJECT, request);
                    });
        System.out.printf(
            "%d catalogs, %d writers each: %,.0f commits/s%n", nodes, BATCH_SIZE, rate);
      }
    }
    measureSequenceRow(1);
    measureSequenceRow(BATCH_SIZE);
  }

  /// Runs only the part of a commit that holds the lock on `change_sequence`, from several
  /// connections so that the lock is never idle.
  private void measureSequenceRow(int changes) throws Exception {
    int connections = 3;
    var pool = PgPoolFactory.open(catalog.vertx, catalog.address, connections);
    var request = newCommit(catalog, session);
    Runnable transaction =
        () -> {
          var sequencer = new ChangeSequencer();
          for (int i = 0; i < changes; i++) {
            sequencer.addChange(
                ChangeKind.OBJECT_COMMITTED,
                new ObjectCommitted(
                    request.bucket(),
                    request.key(),
                    request.versionId(),
                    StoredObjectMapper.toStored(request.info()),
                    StoredObjectMapper.toStored(request.segments()),
                    true,
                    List.of()));
            var id = SqlIds.uuid(catalog.nextId(session));
            sequencer.addVersion(
                new ChangeSequencer.NewVersion(
                    id, 1, request.key(), request.info(), 1, List.of(), false, true));
          }
          CatalogFixture.await(pool.withTransaction(sequencer::append));
        };
    double rate = measureRate(connections, _ -> transaction);
    System.out.printf(
        "sequence row, %d changes each: %,.0f transactions/s, %,.0f changes/s%n",
        changes, rate, rate * changes);
    CatalogFixture.await(pool.close());
  }

  /// Returns the operations per second of all threads, after a round to warm up.
  private static double measureRate(int threads, IntFunction<Runnable> operations)
      throws Exception {
    countOperations(threads, operations);
    return countOperations(threads, operations) / (double) RATE_TIME.toSeconds();
  }

  private static long countOperations(int threads, IntFunction<Runnable> operations)
      throws Exception {
    long deadline = System.nanoTime() + RATE_TIME.toNanos();
    var workers = new ArrayList<Callable<Long>>();
    for (int i = 0; i < threads; i++) {
      var operation = operations.apply(i);
      workers.add(() -> {
        long count = 0;
        for (; System.nanoTime() < deadline; count++) {
          operation.run();
        }
        return count;
      });
    }
    try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
      long total = 0;
      for (var count : executor.invokeAll(workers)) {
        total += count.get();
      }
      return total;
    }
  }

  private void measureReports() throws IOException {
    measureOnce("usage by origin", CatalogRegistryContract.COUNT_USAGE, new CountUsage());
    measureOnce("durability report", CatalogContract.GET_DURABILITY, new GetDurability());
    measureOnce("drains", CatalogRegistryContract.LIST_DRAINS, new ListDrains(true));
    measureOnce("heal queue", CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue());
    measureOnce(
        "heal backlog", CatalogRepairHistoryContract.GET_HEAL_BACKLOG, new GetHealBacklog());
    measureOnce("garbage", CatalogGcContract.GET_GARBAGE_STATS, new GetGarbageStats());
  }

  /// Measures the reports right after a disk has failed, and while its repairs are being queued.
  private void measureOutage() throws Exception {
    catalog.downOrigins.add("o0");
    System.out.println("One disk is down:");
    measureReports();
    var candidates =
        IntStream.range(0, GeneratedWrites.ORIGINS)
            .mapToObj(
                origin -> new CandidateOrigin("o" + origin, "o" + origin, origin > 0, null, null))
            .toList();
    measurePlanning(candidates);
    var stopped = new AtomicBoolean();
    try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
      var enqueued =
          executor.submit(() -> {
            long tasks = 0;
            String after = null;
            do {
              var page =
                  catalog.call(
                      CatalogOutageContract.ENQUEUE_BACKFILLS,
                      new EnqueueBackfills(List.of("o0"), 1, candidates, after, 2_000));
              tasks += page.enqueued();
              after = page.nextAfter();
            } while (after != null && !stopped.get());
            return tasks;
          });
      Thread.sleep(BACKGROUND_TIME);
      System.out.println("Its repairs are being queued:");
      measureReports();
      stopped.set(true);
      System.out.printf("%,d repairs were queued%n", enqueued.get());
    }
    catalog.downOrigins.clear();
  }

  /// Measures one page of each request that plans repairs and moves.
  private void measurePlanning(List<CandidateOrigin> candidates) throws IOException {
    var source = List.of("o0");
    measureOnce(
        "needed origins", CatalogOutageContract.FIND_NEEDED_ORIGINS, new FindNeededOrigins(source));
    measureOnce("trims", CatalogOutageContract.ENQUEUE_TRIMS, new EnqueueTrims(null, 2_000));
    measureOnce(
        "removed shards",
        CatalogRegistryContract.ENQUEUE_REMOVED_SHARDS,
        new EnqueueRemovedShards(null, 2_000));
    measureOnce(
        "drain obstacles",
        CatalogRegistryContract.FIND_DRAIN_OBSTACLES,
        new FindDrainObstacles(source, candidates, 1, true, null));
    measureOnce(
        "restripes",
        CatalogRestripeContract.ENQUEUE_RESTRIPES,
        new EnqueueRestripes(null, 5_000, candidates, false));
    measureOnce(
        "drain moves",
        CatalogRegistryContract.ENQUEUE_MOVES,
        new EnqueueMoves(HealCause.DRAIN, source, candidates, 1_000, null));
  }

  /// Compares the rate of unbatched commits before a journal snapshot with that during one.
  private void measureSnapshot() throws Exception {
    IntFunction<Runnable> commit =
        _ -> () -> catalog.call(CatalogContract.COMMIT_OBJECT, newCommit(catalog, session));
    System.out.printf("before a snapshot: %,.0f commits/s%n", measureRate(1, commit));
    long id =
        catalog.call(CatalogJournalContract.CREATE_SNAPSHOT, new CreateSnapshot()).snapshotId();
    var stopped = new AtomicBoolean();
    try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
      long startNanos = System.nanoTime();
      var read =
          executor.submit(() -> {
            long rows = 0;
            for (Long after = 0L; after != null && !stopped.get(); ) {
              var page =
                  catalog.call(
                      CatalogJournalContract.READ_SNAPSHOT,
                      new ReadSnapshot(id, after, 10_000, 2 << 20));
              rows += page.rows().size();
              after = page.nextAfter();
            }
            return rows / ((System.nanoTime() - startNanos) / 1e9);
          });
      for (int round = 0; round < 6 && !read.isDone(); round++) {
        System.out.printf("during a snapshot: %,.0f commits/s%n", measureRate(1, commit));
      }
      stopped.set(true);
      System.out.printf("snapshot: %,.0f rows/s%n", read.get());
    }
  }

  /// Also prints CPU times, which depend less on other load than the duration of a long query.
  private <Q extends Record> void measureOnce(String name, RpcMethod<Q, ?> method, Q request)
      throws IOException {
    long startNanos = System.nanoTime();
    double databaseSeconds = databaseCpuSeconds();
    double nodeSeconds = cpuSeconds(ProcessHandle.current());
    catalog.bus.request(method, request, Duration.ofHours(6).toMillis()).await();
    System.out.printf(
        "%-26s %.2f s; CPU: database %.2f s, node %.2f s%n",
        name,
        (System.nanoTime() - startNanos) / 1e9,
        databaseCpuSeconds() - databaseSeconds,
        cpuSeconds(ProcessHandle.current()) - nodeSeconds);
  }

  private double databaseCpuSeconds() throws IOException {
    var pid = Files.readAllLines(directory.resolve("postgres/data/postmaster.pid")).getFirst();
    var postmaster = ProcessHandle.of(Long.parseLong(pid)).orElseThrow();
    // Fields 16 and 17 count the clock ticks of children that have exited.
    var stat = Files.readString(Path.of("/proc", pid, "stat")).split(" ", -1);
    return (Long.parseLong(stat[15]) + Long.parseLong(stat[16])) / 100.0
        + postmaster.children().mapToDouble(CatalogScalingBenchmark::cpuSeconds).sum();
  }

  private static double cpuSeconds(ProcessHandle process) {
    return process.info().totalCpuDuration().orElse(Duration.ZERO).toMillis() / 1e3;
  }

  /// Creates a small object next to a random existing key.
  private CommitObject newCommit(CatalogFixture node, String sessionId) {
    var segment = node.segment(sessionId, 0, 0, 16_384, SMALL_LAYOUT);
    var key = randomKey() + "." + segment.writeId();
    return CatalogFixture.commitRequest(
        sessionId, BUCKET, key, WritePrecondition.NONE, List.of(segment));
  }

  private String randomKey() {
    return GeneratedWrites.objectKey(random(objects));
  }

  private static int random(int bound) {
    return ThreadLocalRandom.current().nextInt(bound);
  }
}
