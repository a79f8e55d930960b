package io.kintsugi.e2e.fault;

import static org.awaitility.Awaitility.await;

import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.e2e.fault.CrashCase.Workload;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.FailingWrites;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import software.amazon.awssdk.core.exception.SdkException;

/// Generates the data, damage and client requests for one round of [CrashPointsIT].
final class CrashWorkload implements CrashRound {
  static final String BUCKET = "crash";
  private static final int CLIENTS = 4;
  private static final int STEPS = 20;
  private static final int FILE_BYTES = 1_700_000;

  /// Its 6+2 shards exceed 1 MiB, so they are written with direct I/O.
  private static final int DIRECT_IO_BYTES = 6_500_000;

  private static final int SMALL_BYTES = 60_000;
  private static final int PART_BYTES = 5 * 1024 * 1024;
  private static final int DAMAGED_OBJECTS = 3;
  private static final int LOST_SHARDS = 2;
  private static final int SPARSE_OBJECTS = 10;
  private static final Duration GC_TIMEOUT = Duration.ofSeconds(90);

  private final Workload workload;
  private final int round;
  private final ExpectedObjects expected;
  private final AtomicInteger requestCount = new AtomicInteger();

  CrashWorkload(Workload workload, int round, ExpectedObjects expected) {
    this.workload = workload;
    this.round = round;
    this.expected = expected;
  }

  private String key(int client, int number) {
    return "round-" + round + "/" + workload + "/" + client + "-" + number;
  }

  private Content content(int client, int version) {
    long seed = ((long) round << 32) + client * 1000L + version;
    return switch (workload) {
      case PUT_SMALL, OVERWRITE_SMALL, HEAL_SMALL, COMPACT, STOP ->
          new Content(seed, List.of(SMALL_BYTES + 10 * version));
      case MULTIPART -> new Content(seed, List.of(PART_BYTES, 300_000 + version));
      case PUT_FILE, HEAL_FILE -> new Content(seed, List.of(DIRECT_IO_BYTES + version));
      default -> new Content(seed, List.of(FILE_BYTES + version));
    };
  }

  @Override
  public void prepare(NodeS3Client store) {
    for (int client = 0; client < CLIENTS; client++) {
      switch (workload) {
        case OVERWRITE_FILE, OVERWRITE_SMALL, REWRITE, COPY, PART_COPY ->
            expected.put(store, key(client, 0), content(client, 0));
        case MULTIPART -> expected.multipart(store, key(client, 0), content(client, 0));
        case DELETE -> {
          for (int number = 0; number < STEPS / 4; number++) {
            expected.put(store, key(client, number), content(client, number));
          }
        }
        case HEAL_FILE, HEAL_SMALL -> {
          if (client < DAMAGED_OBJECTS) {
            expected.put(store, key(client, 0), content(client, 0));
          }
        }
        case COLLECT -> {
          expected.put(store, key(client, 0), content(client, 0));
          expected.put(store, key(client, 0), content(client, 1));
          expected.put(store, key(client, 1), content(client, 0));
          expected.delete(store, key(client, 1));
        }
        case COMPACT -> {
          for (int number = 0; number < SPARSE_OBJECTS; number++) {
            expected.put(store, key(client, number), content(client, number));
          }
          for (int number = 1; number < SPARSE_OBJECTS; number++) {
            expected.delete(store, key(client, number));
          }
        }
        default -> {}
      }
    }
  }

  @Override
  public void damage(Path data) throws IOException, SQLException {
    switch (workload) {
      case HEAL_FILE -> {
        var shards = new NodeShardFiles(data).shards(BUCKET);
        for (int client = 0; client < DAMAGED_OBJECTS; client++) {
          var files = shards.getOrDefault(key(client, 0), List.of());
          for (int lost = 0; lost < LOST_SHARDS; lost++) {
            Files.delete(files.get((client + lost) % files.size()));
          }
        }
      }
      case HEAL_SMALL -> {
        for (int client = 0; client < DAMAGED_OBJECTS; client++) {
          corruptReplicas(data, key(client, 0));
        }
      }
      case COLLECT -> {
        var shards = new NodeShardFiles(data).shards(BUCKET);
        for (int client = 0; client < DAMAGED_OBJECTS; client++) {
          createOrphans(data, shards.getOrDefault(key(client, 0), List.of()));
        }
      }
      default -> {}
    }
  }

  /// Simulates a write that crashed before its commit: complete shards with another attempt id.
  /// Also quarantines a live shard, which GC must restore.
  private static void createOrphans(Path data, List<Path> shards) throws IOException, SQLException {
    for (var shard : shards) {
      var name = shard.getFileName().toString();
      int last = name.charAt(name.length() - 1) == 'f' ? 'e' : 'f';
      Files.copy(shard, shard.resolveSibling(name.substring(0, name.length() - 1) + (char) last));
    }
    var origins = data.resolve("origins");
    var live =
        new NodeDatabase(data)
            .query("SELECT replace(write_id::text, '-', '') FROM segment WHERE live");
    // Skip the shards of the overwritten version, which are garbage.
    var needed =
        shards.stream()
            .filter(shard -> live.contains(shard.getFileName().toString().split("\\.", 2)[0]))
            .toList()
            .getLast();
    var origin = origins.resolve(origins.relativize(needed).getName(0));
    var quarantine = Files.createDirectories(origin.resolve("quarantine"));
    Files.move(needed, quarantine.resolve(needed.getFileName()));
  }

  /// Corrupts all but one replica of a packed object.
  private static void corruptReplicas(Path data, String key) throws IOException, SQLException {
    var locations =
        new NodeDatabase(data)
            .query(
                "SELECT origin_id || '/' || container || ' ' || at_offset FROM location"
                    + " JOIN object o ON o.version_id = write_id WHERE shard_index > 0"
                    + " AND container IS NOT NULL AND key = '"
                    + key
                    + "'");
    for (var location : locations) {
      var fields = location.split(" ", 2);
      var pack = data.resolve("origins").resolve(fields[0]);
      try (var file = FileChannel.open(pack, StandardOpenOption.WRITE)) {
        file.write(ByteBuffer.allocate(512), Long.parseLong(fields[1]) + 300);
      }
    }
  }

  /// Deletes this round's objects, except the first client's, to keep later rounds fast.
  @Override
  public void cleanUp(NodeS3Client store) {
    var roundPrefix = "round-" + round + "/";
    var keptPrefix = roundPrefix + workload + "/0-";
    expected.presentKeys().stream()
        .filter(key -> key.startsWith(roundPrefix) && !key.startsWith(keptPrefix))
        .forEach(key -> expected.delete(store, key));
  }

  @Override
  public boolean hasStarted() {
    return requestCount.get() > 0;
  }

  /// Scans again, because the node may have crashed before it found all the damage.
  @Override
  public void resume(RunningNode node) throws Exception {
    if (workload == Workload.HEAL_FILE || workload == Workload.HEAL_SMALL) {
      node.rest().awaitScan(node.rest().startScan("Deep"));
    }
  }

  @Override
  public void run(RunningNode node) throws Exception {
    switch (workload) {
      case HEAL_FILE, HEAL_SMALL -> {
        requestCount.incrementAndGet();
        scan(node);
      }
      case COLLECT, COMPACT -> {
        try (var executor = Executors.newSingleThreadExecutor()) {
          var _ =
              executor.submit(() -> {
                runGcUntilCrash(node);
                return true;
              });
          runClients(node);
        }
      }
      case STOP -> {
        runClients(node);
        node.requestStop();
      }
      case REWRITE -> overwriteWithoutTwoDisks(node);
      default -> runClients(node);
    }
  }

  /// A file in place of a disk's shard directory fails all writes to it, even those of root. Uses
  /// one client, so that every crash point is hit by the same write.
  private void overwriteWithoutTwoDisks(RunningNode node) throws Exception {
    var directories =
        Stream.of("disk-1", "disk-2")
            .map(disk -> node.data().resolve("origins").resolve(disk).resolve(StoragePaths.OBJECTS))
            .toList();
    for (var directory : directories) {
      Files.move(directory, directory.resolveSibling("hidden"));
      Files.createFile(directory);
    }
    try (var store = new NodeS3Client(node.s3Url())) {
      runClient(store, node, 0);
    }
    for (var directory : directories) {
      Files.delete(directory);
      Files.move(directory.resolveSibling("hidden"), directory);
    }
    await().until(() -> node.logTail().contains("Rewriting a segment that missed its quorum"));
  }

  /// Healing starts automatically, so the node may crash before it responds.
  private static void scan(RunningNode node) throws InterruptedException {
    try {
      node.rest().startScan("Deep");
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception e) {
      // The node crashed before responding; the caller verifies the exit code.
      node.awaitExit(Duration.ofSeconds(5));
    }
  }

  /// Scans to discover orphans, then triggers GC passes until the node crashes.
  private void runGcUntilCrash(RunningNode node) throws InterruptedException {
    long deadlineNanos = System.nanoTime() + GC_TIMEOUT.toNanos();
    try {
      triggerGc(node);
      if (workload == Workload.COLLECT) {
        // Let GC restore the quarantined shard first; a scan would cause it to be rebuilt instead.
        while (System.nanoTime() < deadlineNanos && isAnythingQuarantined(node.data())) {
          node.awaitExit(Duration.ofMillis(200));
          triggerGc(node);
        }
        node.rest().awaitScan(node.rest().startScan("Quick"));
      }
      while (node.isAlive() && System.nanoTime() < deadlineNanos) {
        triggerGc(node);
        node.awaitExit(Duration.ofMillis(200));
      }
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception e) {
      // The node crashed before responding; the caller verifies the exit code.
      node.awaitExit(Duration.ofSeconds(5));
    }
  }

  private static boolean isAnythingQuarantined(Path data) throws IOException {
    try (var origins = Files.list(data.resolve("origins"))) {
      for (var origin : (Iterable<Path>) origins::iterator) {
        var quarantine = origin.resolve("quarantine");
        if (Files.exists(quarantine)) {
          try (var files = Files.list(quarantine)) {
            if (files.findAny().isPresent()) {
              return true;
            }
          }
        }
      }
    }
    return false;
  }

  private void triggerGc(RunningNode node) throws Exception {
    requestCount.incrementAndGet();
    node.rest().post("/api/v1/gc/run", "{}");
  }

  private void runClients(RunningNode node) throws InterruptedException {
    try (var store = new NodeS3Client(node.s3Url());
        var clients = Executors.newFixedThreadPool(CLIENTS)) {
      for (int i = 0; i < CLIENTS; i++) {
        int client = i;
        var _ = clients.submit(() -> runClient(store, node, client));
      }
      clients.shutdown();
      if (!clients.awaitTermination(60, TimeUnit.SECONDS)) {
        throw new AssertionError("A client is still waiting for a response");
      }
    }
  }

  private void runClient(NodeS3Client store, RunningNode node, int client) {
    int steps =
        switch (workload) {
          case DELETE -> STEPS / 4;
          case STOP -> 2;
          case COMPACT -> 0;
          default -> STEPS;
        };
    for (int step = 0; step < steps && node.isAlive(); step++) {
      try {
        runStep(store, node, client, step);
      } catch (SdkException e) {
        // The node has crashed.
        return;
      }
    }
  }

  private void runStep(NodeS3Client store, RunningNode node, int client, int step) {
    requestCount.incrementAndGet();
    switch (workload) {
      case OVERWRITE_FILE, OVERWRITE_SMALL, REWRITE ->
          expected.put(store, key(client, 0), content(client, step + 1));
      case MULTIPART -> expected.multipart(store, key(client, 0), content(client, step + 1));
      case FAILED_WRITE -> {
        var key = key(client, step);
        var failing = new FailingWrites(node.s3Url(), BUCKET);
        var body = NodeS3Client.randomBytes(step, step % 2 == 0 ? FILE_BYTES : SMALL_BYTES);
        failing.loseRace(key, body, () -> expected.put(store, key, content(client, step)));
        failing.cut(key, body);
      }
      case COPY -> expected.copyEncrypting(store, key(client, 0), key(client, step + 1));
      case PART_COPY -> {
        var content = expected.contentOf(key(client, step));
        expected.copyInParts(store, key(client, step), key(client, step + 1), content, () -> {});
        expected.delete(store, key(client, step));
      }
      case COLLECT -> {
        expected.put(store, key(client, 2), content(client, step));
        expected.delete(store, key(client, 2));
      }
      case DELETE -> expected.delete(store, key(client, step));
      default -> expected.put(store, key(client, step), content(client, step));
    }
  }
}
