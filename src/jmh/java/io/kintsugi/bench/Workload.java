package io.kintsugi.bench;

import io.kintsugi.bench.LoadGenerator.Request;
import io.kintsugi.bench.LoadGenerator.RequestSource;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;

/// One row of [MinioBenchmark]. Each uses a bucket of its own name.
///
/// @param objects the number of objects that exist before the first turn
/// @param target the intended ratio to MinIO's throughput
record Workload(
    Kind kind, String suffix, int nodes, int sizeBytes, int clients, int objects, double target) {
  enum Kind {
    HEAL("heal"),
    GET("get"),
    /// Reads each object once, after the page cache has been emptied.
    COLD_GET("get"),
    /// Reads `sizeBytes` at random offsets of large objects.
    RANGE_GET("get"),
    /// Reads while [#SLOW_CLIENTS] other clients download a large object.
    CROWDED_GET("get"),
    /// Reads over the [DelayedLink].
    DISTANT_GET("get"),
    LIST("list"),
    PUT("put"),
    /// Writes over the [DelayedLink].
    DISTANT_PUT("put"),
    /// Uploads and downloads one file with `aws s3 cp`.
    AWS_COPY("aws-cp"),
    DELETE("delete");

    private final String prefix;

    Kind(String prefix) {
      this.prefix = prefix;
    }
  }

  /// Prepares a turn and returns its measured part, which yields the latencies in nanoseconds.
  interface Turns {
    Callable<long[]> prepare(Duration duration) throws Exception;
  }

  private static final double REQUIRED_RATIO = 0.9;
  private static final int KIB = 1 << 10;
  private static final int MIB = 1 << 20;
  private static final int SLOW_CLIENTS = 150;
  private static final int DISTINCT_RANGES = 1000;
  private static final Duration UNLIMITED = Duration.ofDays(1);
  private static final ByteBuffer EMPTY = ByteBuffer.allocateDirect(0);
  private static final ByteBuffer CONTENT = randomContent(64 * MIB);

  /// In execution order. Healing needs a store without other objects. Deleting comes last, because
  /// both sides reclaim the space in the background.
  static final List<Workload> ALL =
      List.of(
          new Workload(Kind.HEAL, "8m", 1, 8 * MIB, 4, 128, 1.5),
          new Workload(Kind.GET, "4k", 1, 4 * KIB, 32, 1000, 3),
          new Workload(Kind.GET, "4k-serial", 1, 4 * KIB, 1, 1000, 1.5),
          new Workload(Kind.GET, "256k", 1, 256 * KIB, 16, 256, 1.5),
          new Workload(Kind.GET, "1m", 1, MIB, 16, 128, 1.5),
          new Workload(Kind.CROWDED_GET, "1m-crowded", 1, MIB, 16, 128, 1.5),
          new Workload(Kind.GET, "64m", 1, 64 * MIB, 4, 8, 1.2),
          new Workload(Kind.COLD_GET, "64m-cold", 1, 64 * MIB, 4, 16, 1.2),
          new Workload(Kind.RANGE_GET, "64k-range", 1, 64 * KIB, 16, 4, 1.5),
          new Workload(Kind.RANGE_GET, "16k-range", 1, 16 * KIB, 16, 4, 1.5),
          new Workload(Kind.LIST, "1000", 1, 4 * KIB, 4, 1000, 1),
          new Workload(Kind.PUT, "4k", 1, 4 * KIB, 32, 0, 6),
          new Workload(Kind.PUT, "4k-serial", 1, 4 * KIB, 1, 0, 1.5),
          new Workload(Kind.PUT, "256k", 1, 256 * KIB, 16, 0, 1.7),
          new Workload(Kind.PUT, "1m", 1, MIB, 16, 0, 1.7),
          new Workload(Kind.PUT, "64m", 1, 64 * MIB, 4, 0, 1.2),
          new Workload(Kind.DISTANT_GET, "32m-50ms", 1, 32 * MIB, 1, 1, 1),
          new Workload(Kind.DISTANT_PUT, "32m-50ms", 1, 32 * MIB, 1, 0, 1),
          new Workload(Kind.DELETE, "4k", 1, 4 * KIB, 32, 0, 1),
          new Workload(Kind.HEAL, "8m", 3, 8 * MIB, 4, 48, 1.3),
          new Workload(Kind.GET, "4k", 3, 4 * KIB, 32, 500, 2),
          new Workload(Kind.GET, "64m", 3, 64 * MIB, 4, 8, 1.3),
          new Workload(Kind.PUT, "4k", 3, 4 * KIB, 32, 0, 2),
          new Workload(Kind.PUT, "64m", 3, 64 * MIB, 4, 0, 1.3),
          new Workload(Kind.AWS_COPY, "256m", 3, 256 * MIB, 1, 0, 1.3));

  private static ByteBuffer randomContent(int sizeBytes) {
    var bytes = new byte[sizeBytes];
    new Random(1).nextBytes(bytes);
    return ByteBuffer.allocateDirect(sizeBytes).put(bytes).flip();
  }

  static Workload named(String name) {
    return ALL.stream().filter(row -> row.name().equals(name)).findFirst().orElseThrow();
  }

  Workload withObjects(int count) {
    return new Workload(kind, suffix, nodes, sizeBytes, clients, count, target);
  }

  boolean isDistant() {
    return kind == Kind.DISTANT_GET || kind == Kind.DISTANT_PUT;
  }

  /// Rates a ratio to MinIO's throughput.
  String verdict(double ratio) {
    boolean hasRequiredRatio = kind != Kind.LIST && kind != Kind.DELETE && kind != Kind.AWS_COPY;
    return "target "
        + target
        + (ratio >= target ? " met" : " MISSED")
        + (hasRequiredRatio && ratio < REQUIRED_RATIO
            ? ", BELOW THE REQUIRED " + REQUIRED_RATIO
            : "");
  }

  String name() {
    return (nodes == 1 ? "" : "cluster-") + singleNodeName();
  }

  String singleNodeName() {
    return kind.prefix + "-" + suffix;
  }

  /// Returns the object bytes per operation, or 0 if the rate is reported in operations.
  long reportedBytes() {
    return kind == Kind.HEAL ? (long) sizeBytes * objects : sizeBytes >= 256 * KIB ? sizeBytes : 0;
  }

  /// Creates the bucket and its objects.
  Turns setUp(ComparedStore store) throws Exception {
    store.createBucket(name());
    if (objects > 0) {
      put(store.endpoints(), 0, objects, UNLIMITED);
    }
    var endpoints = endpoints(store);
    if (nodes > 1 && objects > 0) {
      // Once instead of before every turn, because it uses the JDK's slow TLS.
      for (var endpoint : endpoints) {
        checkContent(store, endpoint);
      }
    }
    var next = new AtomicInteger();
    return switch (kind) {
      case HEAL ->
          _ -> loseDisk(store, next.getAndIncrement() % ComparedStore.disksPerNode(nodes) + 1);
      case GET, DISTANT_GET -> duration -> get(store, endpoints, duration);
      case COLD_GET -> _ -> getCold(store);
      case RANGE_GET -> duration -> getRanges(store, duration);
      case CROWDED_GET -> {
        store.endpoints().getFirst().put(path(objects), new byte[CONTENT.capacity()]);
        yield duration -> getBesideSlowClients(store, duration);
      }
      case LIST -> duration -> list(store, duration);
      case PUT, DISTANT_PUT ->
          duration ->
              () -> {
                var latencies = put(endpoints, next.get(), Integer.MAX_VALUE, duration);
                next.addAndGet(latencies.length);
                return latencies;
              };
      case AWS_COPY -> new AwsCopyTurns(store, name(), CONTENT, sizeBytes);
      case DELETE ->
          duration -> {
            int count = put(endpoints, next.get(), Integer.MAX_VALUE, duration).length;
            int first = next.getAndAdd(count);
            RequestSource deletes =
                (endpoint, number) ->
                    new Request(
                        endpoint.head("DELETE", path(first + number), "", 0), EMPTY, 204, 0);
            return () -> LoadGenerator.run(endpoints, clients, deletes, count, duration);
          };
    };
  }

  private List<BenchS3Client> endpoints(ComparedStore store) throws Exception {
    return isDistant()
        ? List.of(store.endpoints().getFirst().withHost(DelayedLink.address()))
        : store.endpoints();
  }

  private String path(int number) {
    return "/" + name() + "/object-" + number;
  }

  private long[] put(List<BenchS3Client> endpoints, int first, int count, Duration duration)
      throws Exception {
    var body = kind == Kind.RANGE_GET ? CONTENT : CONTENT.slice(0, sizeBytes);
    RequestSource puts =
        (endpoint, number) ->
            new Request(
                endpoint.head("PUT", path(first + number), "", body.capacity()), body, 200, 0);
    return LoadGenerator.run(endpoints, clients, puts, count, duration);
  }

  private Callable<long[]> get(
      ComparedStore store, List<BenchS3Client> endpoints, Duration duration) throws Exception {
    return repeat(endpoints, duration, signGets(store, endpoints));
  }

  private Callable<long[]> getCold(ComparedStore store) throws Exception {
    var gets = signGets(store, store.endpoints());
    if (!BenchCommands.dropCaches()) {
      throw new IllegalStateException(name() + " needs permission to drop the page cache");
    }
    return () -> LoadGenerator.run(store.endpoints(), clients, gets, objects, UNLIMITED);
  }

  private Callable<long[]> getRanges(ComparedStore store, Duration duration) throws Exception {
    var random = new Random(1);
    var requests = new ArrayList<Request>();
    for (int number = 0; number < DISTINCT_RANGES; number++) {
      int first = random.nextInt(CONTENT.capacity() - sizeBytes);
      var range = "range: bytes=%d-%d".formatted(first, first + sizeBytes - 1);
      var head = store.endpoints().getFirst().head("GET", path(number % objects), "", 0, range);
      requests.add(new Request(head, EMPTY, 206, sizeBytes));
    }
    return repeat(
        store.endpoints(), duration, (_, number) -> requests.get(number % DISTINCT_RANGES));
  }

  private Callable<long[]> getBesideSlowClients(ComparedStore store, Duration duration)
      throws Exception {
    var gets = get(store, store.endpoints(), duration);
    var slow = new SlowDownloads(store.endpoints().getFirst(), path(objects), SLOW_CLIENTS);
    return () -> {
      try (slow) {
        return gets.call();
      }
    };
  }

  /// Signs the requests in advance, and on a single node checks the content of one object.
  private RequestSource signGets(ComparedStore store, List<BenchS3Client> endpoints)
      throws Exception {
    var requests = new HashMap<BenchS3Client, List<Request>>();
    for (var endpoint : endpoints) {
      if (nodes == 1) {
        checkContent(store, endpoint);
      }
      var signed = new ArrayList<Request>();
      for (int number = 0; number < objects; number++) {
        signed.add(new Request(endpoint.head("GET", path(number), "", 0), EMPTY, 200, sizeBytes));
      }
      requests.put(endpoint, signed);
    }
    return (endpoint, number) -> requests.get(endpoint).get(number % objects);
  }

  private void checkContent(ComparedStore store, BenchS3Client endpoint) throws Exception {
    if (!ByteBuffer.wrap(endpoint.get(path(0))).equals(CONTENT.slice(0, sizeBytes))) {
      throw new IllegalStateException(store.name() + " returned wrong content for " + path(0));
    }
  }

  private Callable<long[]> list(ComparedStore store, Duration duration) throws Exception {
    var endpoint = store.endpoints().getFirst();
    var page = endpoint.call("GET", "/" + name(), "list-type=2", "");
    if (page.split("<Key>", -1).length != objects + 1) {
      throw new IllegalStateException(store.name() + " did not list " + objects + " objects");
    }
    var head = endpoint.head("GET", "/" + name(), "list-type=2", 0);
    return repeat(
        store.endpoints(), duration, (_, _) -> new Request(head, EMPTY, 200, page.length()));
  }

  private Callable<long[]> repeat(
      List<BenchS3Client> endpoints, Duration duration, RequestSource source) {
    return () -> LoadGenerator.run(endpoints, clients, source, Integer.MAX_VALUE, duration);
  }

  /// Deletes the shards on one disk and empties the page cache.
  private Callable<long[]> loseDisk(ComparedStore store, int disk) throws Exception {
    long filesBefore = countShardFiles(store);
    try (var entries = Files.list(store.shardDirectory(disk, name()))) {
      for (var entry : entries.toList()) {
        BenchNode.remove(entry);
      }
    }
    BenchCommands.dropCaches();
    return () -> {
      long startNanos = System.nanoTime();
      store.heal(name());
      long nanos = System.nanoTime() - startNanos;
      long files = countShardFiles(store);
      if (files < filesBefore) {
        throw new IllegalStateException(
            "%s has %d of %d files after healing".formatted(store.name(), files, filesBefore));
      }
      return new long[] {nanos};
    };
  }

  private long countShardFiles(ComparedStore store) throws IOException {
    long count = 0;
    for (int disk = 1; disk <= ComparedStore.disksPerNode(nodes); disk++) {
      try (var paths = Files.walk(store.shardDirectory(disk, name()))) {
        count += paths.filter(Files::isRegularFile).count();
      }
    }
    return count;
  }
}
