package io.kintsugi.bench;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Prepares and measures the cells of one group.
final class HddWorkloads {
  private static final int KIB = 1 << 10;
  private static final int MIB = 1 << 20;
  private static final int PARITY_SHARDS = 2;
  private static final int PARTS = 8;
  private static final int LOAD_GETS_PER_SECOND = 5;
  private static final int LOAD_PUTS_PER_SECOND = 2;
  private static final int POLLS_PER_SECOND = 30;
  private static final int BACKGROUND_TIMEOUT_SECONDS = 400;
  private static final String DATA = "/" + HddServer.BUCKET;
  private static final String FAST_BUCKET = "quick";
  private static final int FAST_KEYS = 2048;
  private static final int TRANSITION_BYTES = 512 * MIB;
  private static final String POLLED_KEY = "/other/polled";
  private static final Pattern EXTENTS = Pattern.compile("(\\d+) extents? found");

  private final HddRig rig;
  private final HddOptions options;
  private final HddServer server;
  private final RetryingS3Client s3;
  private final boolean isKintsugi;
  private final @Nullable DirectoryFiller filler;
  private final Map<String, List<String>> keysBySize = new HashMap<>();
  private final List<String> multipartKeys = new ArrayList<>();

  /// The first disk's shards of the stored objects.
  private Map<String, Path> storedShards = Map.of();

  private boolean warm;
  private boolean deleted;
  private boolean hasFastObjects;

  HddWorkloads(HddRig rig, HddOptions options) throws Exception {
    this.rig = rig;
    this.options = options;
    server = rig.server();
    s3 = new RetryingS3Client(server::endpoint);
    isKintsugi = server instanceof KintsugiHddServer;
    filler = isKintsugi && options.fullDirectories ? new DirectoryFiller(rig.dataDisks()) : null;
    s3.put(DATA, 0);
    s3.put("/other", 0);
    server.endpoint().put(POLLED_KEY, new byte[4 * KIB]);
  }

  HddResult measure(HddCell cell) throws Exception {
    var result =
        switch (cell.operation()) {
          case PUT -> put(cell);
          case MULTIPART -> putParts(cell);
          case GET -> get(cell, storeObjects(cell));
          case GETPARTS -> getParts(cell);
          case DELETE -> delete(cell);
          case QUIET -> quiet(cell);
          case SCAN, DEEP -> scan(cell);
          case REBUILD -> rebuild(cell);
          case GC -> collectGarbage(cell);
          case IDLE -> idle(cell);
          case TRANSITION -> transition(cell);
          case FASTPUT, ALLFASTPUT -> putFast(cell);
          case FASTGET, ALLFASTGET -> getFast(cell);
        };
    rig.disableDelays();
    s3.reset();
    return result;
  }

  private HddResult put(HddCell cell) throws Exception {
    int size = cell.sizeBytes();
    int count = cell.isLarge() ? Math.min(16, 5 + (2 * cell.streams())) : 512 * MIB / size;
    if (filler != null) {
      // Filling the partitions for more would take minutes.
      count = Math.min(count, 512);
    }
    prepareWrites(size, count);
    var before = listShards();
    var window = beginMeasurement();
    var latencies =
        BenchTasks.repeat(
            count,
            cell.streams(),
            options.cellDuration(1),
            i -> s3.put(key(cell.toString(), i), size));
    var result = result(window.usage(), latencies.size(), size, Map.of("PUT", latencies));
    rig.disableDelays();
    var files = shardsSince(before);
    return files.isEmpty() ? result : result.withNote("extents %.1f", meanExtents(files));
  }

  private HddResult putParts(HddCell cell) throws Exception {
    int objects = 8;
    int partBytes = cell.sizeBytes() / PARTS;
    prepareWrites(partBytes, objects * PARTS);
    var window = beginMeasurement();
    for (int i = 0; i < objects; i++) {
      multipartKeys.add(DATA + "/parts/" + i);
      s3.putParts(multipartKeys.getLast(), PARTS, partBytes, cell.streams());
    }
    return result(window.usage(), objects, cell.sizeBytes(), Map.of());
  }

  private HddResult getParts(HddCell cell) throws Exception {
    if (multipartKeys.isEmpty()) {
      measure(new HddCell(HddCell.Operation.MULTIPART, cell.size(), "8"));
    }
    return get(cell, shuffled(multipartKeys));
  }

  private HddResult get(HddCell cell, List<String> keys) throws Exception {
    BenchTasks.Action<Integer> get = i -> s3.get(keys.get(i), cell.sizeBytes());
    if (cell.isLarge()) {
      BenchTasks.repeat(4, 2, get);
    }
    dropCaches(cell);
    int count = cell.isLarge() ? Math.min(16, keys.size()) : keys.size() / 3;
    try (var cleanup = new CleanupStack()) {
      if (filler != null) {
        filler.keepCold(cleanup);
      }
      var window = beginMeasurement();
      var latencies = BenchTasks.repeat(count, cell.streams(), options.cellDuration(1), get);
      return result(window.usage(), latencies.size(), cell.sizeBytes(), Map.of("GET", latencies));
    }
  }

  private HddResult delete(HddCell cell) throws Exception {
    var keys = storeObjects(cell);
    dropCaches(cell);
    var window = beginMeasurement();
    var latencies = BenchTasks.repeat(keys.size(), cell.streams(), i -> s3.delete(keys.get(i)));
    deleted = true;
    return result(window.usage(), keys.size(), cell.sizeBytes(), Map.of("DELETE", latencies));
  }

  /// Measures the clients without background work, and with the same caches as a scan.
  private HddResult quiet(HddCell cell) throws Exception {
    var keys = storeObjects(cell);
    dropCaches(cell);
    if (filler != null) {
      filler.preload();
    }
    try (var clients = new PacedClients()) {
      startClients(clients, cell, keys);
      var window = beginMeasurement();
      Thread.sleep(options.cellDuration(1));
      var usage = window.usage();
      double requests = (LOAD_GETS_PER_SECOND + LOAD_PUTS_PER_SECOND) * usage.seconds();
      return result(usage, requests, MIB, clients.finish(window));
    }
  }

  private HddResult scan(HddCell cell) throws Exception {
    var keys = storeObjects(cell);
    dropCaches(cell);
    var chargeDirectories = preloadDirectories();
    try (var clients = new PacedClients()) {
      startClients(clients, cell, keys);
      var window = beginMeasurement();
      BenchTasks.runWithTimeout(() -> server.scan(cell.operation() == HddCell.Operation.DEEP));
      return chargeDirectories.apply(
          result(window.usage(), keys.size(), shardBytes(cell), clients.finish(window)));
    }
  }

  /// Measures from the first rebuilt shard until nearly the last, and lets the rest run undelayed.
  private HddResult rebuild(HddCell cell) throws Exception {
    var keys = storeObjects(cell);
    server.loseFirstDisk(rig::remount);
    var chargeDirectories = preloadDirectories();
    beginMeasurement();
    HddResult result;
    try (var clients = new PacedClients()) {
      startClients(clients, cell, keys);
      server.startRebuild();
      BenchTasks.await("the rebuild", BACKGROUND_TIMEOUT_SECONDS, () -> countRebuilt(cell) > 0);
      double before = countRebuilt(cell);
      var window = rig.openWindow();
      // Counting files disturbs the server, so it starts only towards the end.
      var target = rig.dataDisks().getFirst();
      double lateBytes =
          target.counters().writtenBytes() + (0.7 * (keys.size() - before) * shardBytes(cell));
      BenchTasks.poll(
          options.cellDuration(2.5),
          () ->
              target.counters().writtenBytes() > lateBytes
                  && countRebuilt(cell) > 0.95 * keys.size());
      double shards = countRebuilt(cell) - before;
      result = result(window.usage(), shards, shardBytes(cell), clients.finish(window));
    }
    rig.disableDelays();
    BenchTasks.await(
        "the end of the rebuild",
        BACKGROUND_TIMEOUT_SECONDS,
        () -> countRebuilt(cell) >= storedShards.size());
    TimeUnit.SECONDS.sleep(3);
    return chargeDirectories.apply(result);
  }

  /// An incomplete shard counts in proportion to its size.
  private double countRebuilt(HddCell cell) {
    return listShards().entrySet().stream()
        .filter(shard -> storedShards.containsKey(shard.getKey()))
        .mapToDouble(shard -> Math.min(1, shard.getValue().toFile().length() / shardBytes(cell)))
        .sum();
  }

  /// Measures from the first object that has moved to the hard disks until nearly the last. An
  /// operation is one object, of which each hard disk gets one shard, as in a rebuild.
  private HddResult transition(HddCell cell) throws Exception {
    var kintsugi = (KintsugiHddServer) server;
    var bucket = cell.toString();
    int count = Math.max(16, TRANSITION_BYTES / cell.sizeBytes());
    createFastBucket(bucket);
    BenchTasks.repeat(
        count, options.writers, i -> s3.put("/" + bucket + "/" + i, cell.sizeBytes()));
    List<String> keys = List.of();
    if (cell.clients() != HddCell.Clients.IDLE) {
      keys = storeObjects(cell);
      dropCaches(cell);
    }
    kintsugi.endOutages();
    beginMeasurement();
    HddResult result;
    try (var clients = new PacedClients()) {
      startClients(clients, cell, keys);
      var target = rig.dataDisks().getFirst();
      double lateBytes = target.counters().writtenBytes() + (0.7 * count * shardBytes(cell));
      kintsugi.setStorageClass(bucket, "STANDARD");
      BenchTasks.await(
          "the transition", BACKGROUND_TIMEOUT_SECONDS, () -> kintsugi.countInStandard(bucket) > 0);
      long before = kintsugi.countInStandard(bucket);
      var window = rig.openWindow();
      // Listing disturbs the server, so it starts only towards the end.
      BenchTasks.poll(
          options.cellDuration(2.5),
          () ->
              target.counters().writtenBytes() > lateBytes
                  && kintsugi.countInStandard(bucket) > 0.95 * count);
      double moved = kintsugi.countInStandard(bucket) - before;
      result = result(window.usage(), moved, cell.sizeBytes(), clients.finish(window));
    }
    rig.disableDelays();
    BenchTasks.await(
        "the end of the transition",
        BACKGROUND_TIMEOUT_SECONDS,
        () -> kintsugi.countInStandard(bucket) == count);
    return result;
  }

  private void createFastBucket(String bucket) throws Exception {
    var kintsugi = (KintsugiHddServer) server;
    kintsugi.addFastClass(rig.fastDisks());
    s3.put("/" + bucket, 0);
    kintsugi.setStorageClass(bucket, "fast");
  }

  private HddResult putFast(HddCell cell) throws Exception {
    return measureFast(cell, "PUT", i -> s3.put("/" + FAST_BUCKET + "/new/" + i, cell.sizeBytes()));
  }

  private HddResult getFast(HddCell cell) throws Exception {
    return measureFast(
        cell, "GET", i -> s3.get("/" + FAST_BUCKET + "/" + (i % FAST_KEYS), cell.sizeBytes()));
  }

  /// Both kinds of pool get the same warm-up. Seeks that remain are those of the journal and
  /// probes.
  private HddResult measureFast(HddCell cell, String method, BenchTasks.Action<Integer> request)
      throws Exception {
    if (!hasFastObjects) {
      if (cell.isAllFast()) {
        s3.put("/" + FAST_BUCKET, 0);
      } else {
        createFastBucket(FAST_BUCKET);
      }
      BenchTasks.repeat(
          FAST_KEYS, cell.streams(), i -> s3.put("/" + FAST_BUCKET + "/" + i, cell.sizeBytes()));
      hasFastObjects = true;
    }
    int count = 1_000_000;
    BenchTasks.repeat(
        count, cell.streams(), options.cellDuration(1), i -> request.accept(count + i));
    long storedBytes = objectBytesOnHardDisks();
    var window = beginMeasurement();
    var latencies = BenchTasks.repeat(count, cell.streams(), options.cellDuration(1), request);
    var usage = window.usage();
    return result(usage, latencies.size(), cell.sizeBytes(), Map.of(method, latencies))
        .withNote(
            "hard disks: %.0f seeks in all, %d new bytes of object data",
            usage.disks().stream().mapToDouble(EmulatedDisk.Counters::seeks).sum(),
            objectBytesOnHardDisks() - storedBytes);
  }

  private long objectBytesOnHardDisks() {
    return rig.dataDisks().stream()
        .flatMap(disk -> Stream.of("objects", "packs").map(disk.store()::resolve))
        .flatMap(EmulatedDisk::listFiles)
        .mapToLong(file -> file.toFile().length())
        .sum();
  }

  /// Measures from 2% to 80% of the deleted objects' space.
  private HddResult collectGarbage(HddCell cell) throws Exception {
    if (!deleted) {
      measure(new HddCell(HddCell.Operation.DELETE, cell.size(), "16"));
    }
    server.expireGarbage(rig::remount);
    warmUpReads();
    beginMeasurement();
    long freeBytes = rig.freeBytes();
    Callable<Double> freed = () -> (rig.freeBytes() - freeBytes) / shardBytes(cell) / options.disks;
    int count = cell.storedObjects();
    server.startGarbageCollection();
    BenchTasks.await("freed space", BACKGROUND_TIMEOUT_SECONDS, () -> freed.call() > 0.02 * count);
    double before = freed.call();
    var window = rig.openWindow();
    BenchTasks.poll(options.cellDuration(4), () -> freed.call() > 0.8 * count);
    return result(window.usage(), freed.call() - before, cell.sizeBytes(), Map.of());
  }

  /// One operation is a day without clients.
  private HddResult idle(HddCell cell) throws Exception {
    BenchTasks.repeat(60, 2, i -> s3.put(DATA + "/idle/" + i, i % 2 == 0 ? KIB : cell.sizeBytes()));
    int[] activeTurns = new int[beginMeasurement().usage().disks().size()];
    TimeUnit.MINUTES.sleep(7);
    var window = rig.openWindow();
    int turns = 2 * options.idleMinutes;
    for (int i = 0; i < turns; i++) {
      var turn = rig.openWindow();
      TimeUnit.SECONDS.sleep(30);
      // As often as a kernel with default settings writes back.
      rig.syncSystemDisk();
      var disks = turn.usage().disks();
      for (int disk = 0; disk < disks.size(); disk++) {
        if (disks.get(disk).readBytes() + disks.get(disk).writtenBytes() > 0) {
          activeTurns[disk]++;
        }
      }
    }
    var usage = window.usage();
    double days = usage.seconds() * options.delayFactor / TimeUnit.DAYS.toSeconds(1);
    var megabytes =
        usage.disks().stream().map(disk -> Math.round(disk.writtenBytes() / days / 1e6));
    return result(usage, days, 0, Map.of())
        .withNote("MB per day %s", megabytes.toList())
        .withNote("of %d half minutes with I/O %s", turns, Arrays.toString(activeTurns));
  }

  private void startClients(PacedClients clients, HddCell cell, List<String> keys)
      throws InterruptedException {
    double speed = 1 / options.delayFactor;
    switch (cell.clients()) {
      case IDLE -> {
        return;
      }
      case POLLED -> clients.schedule("GET", speed * POLLS_PER_SECOND, this::getPolledObject);
      case LOAD -> {
        clients.schedule("GET", speed * LOAD_GETS_PER_SECOND, randomRangeReader(cell, keys));
        clients.schedule(
            "PUT", speed * LOAD_PUTS_PER_SECOND, () -> s3.put("/other/" + System.nanoTime(), MIB));
      }
    }
    TimeUnit.SECONDS.sleep(3);
  }

  /// Each run of the step reads another MiB of the objects.
  private BenchTasks.Step randomRangeReader(HddCell cell, List<String> keys) {
    var reads = new ArrayList<BenchTasks.Step>();
    for (var key : keys) {
      for (int offset = 0; offset < cell.sizeBytes(); offset += MIB) {
        var range = "range: bytes=" + offset + "-" + (offset + MIB - 1);
        reads.add(() -> s3.get(key, MIB, range));
      }
    }
    var order = shuffled(reads);
    var next = new AtomicInteger();
    return () -> order.get(next.getAndIncrement() % order.size()).run();
  }

  /// Stores the objects of the cell's size unless they exist, and returns their shuffled keys.
  private List<String> storeObjects(HddCell cell) throws Exception {
    if (!keysBySize.containsKey(cell.size())) {
      var keys =
          IntStream.range(0, cell.storedObjects()).mapToObj(i -> key(cell.size(), i)).toList();
      for (int quarter : List.of(0, 1, 2, 3)) {
        BenchTasks.repeat(
            keys.size() / 4,
            options.writers,
            i -> s3.put(keys.get((4 * i) + quarter), cell.sizeBytes()));
        if (cell.isLarge() && isKintsugi) {
          // Uses up write ids, so that a few large objects span several partitions, as many would.
          BenchTasks.repeat(256, 8, i -> s3.put("/other/id" + (i % 8), 1));
        }
      }
      keysBySize.put(cell.size(), shuffled(keys));
      storedShards = listShards();
    }
    if (filler != null) {
      filler.fill(storedShards.values(), 0);
    }
    return keysBySize.get(cell.size());
  }

  private void prepareWrites(int sizeBytes, int count) throws Exception {
    if (isKintsugi && !warm) {
      IntUnaryOperator size = i -> i % 100 == 0 ? 8 * MIB : (i % 2 == 0 ? KIB : 130 * KIB);
      BenchTasks.repeat(300, 8, i -> s3.put("/other/w" + i, size.applyAsInt(i)));
      warm = true;
    }
    if (filler != null) {
      // These writes show the current partition, unless objects of this size are packed.
      var before = listShards();
      BenchTasks.repeat(4, 4, i -> s3.put("/other/probe" + i, Math.min(sizeBytes, MIB)));
      filler.fill(shardsSince(before), count);
      server.withoutDisks(rig::remount);
    }
  }

  /// Metadata hardly matters for large objects, so they are spared the remount.
  private void dropCaches(HddCell cell) throws Exception {
    if (cell.isLarge()) {
      BenchTasks.forEach(rig.dataDisks(), EmulatedDisk::evictContents);
    } else {
      server.withoutDisks(rig::remount);
      warmUpReads();
    }
  }

  private void warmUpReads() throws Exception {
    BenchTasks.repeat(100, 2, _ -> getPolledObject());
  }

  private void getPolledObject() throws Exception {
    s3.get(POLLED_KEY, 4 * KIB);
  }

  /// Reads full directories in advance, and returns a function that charges a result its share.
  /// Otherwise the few real shards would pay for the listing of all entries.
  private UnaryOperator<HddResult> preloadDirectories() throws Exception {
    if (filler == null) {
      return UnaryOperator.identity();
    }
    var window = beginMeasurement();
    filler.preload();
    var usage = window.usage();
    rig.disableDelays();
    double millisPerShard = 1000 * usage.busiestSeconds() * filler.shareOf(1);
    return result ->
        result
            .plus(usage, filler.shareOf(result.operations()))
            .withNote("includes %.2f ms per shard for directories", millisPerShard);
  }

  private DiskWindow beginMeasurement() throws Exception {
    s3.reset();
    return rig.beginMeasurement();
  }

  private HddResult result(
      DiskWindow.Usage usage,
      double operations,
      double bytes,
      Map<String, List<Duration>> samples) {
    var latencies = new TreeMap<String, HddResult.Latency>();
    samples.forEach((method, durations) ->
        latencies.put(method, HddResult.Latency.of(durations, options.delayFactor)));
    var result = new HddResult(usage, operations, bytes, latencies, "");
    return s3.refusals() == 0 ? result : result.withNote("refused %d", s3.refusals());
  }

  private double shardBytes(HddCell cell) {
    return (double) cell.sizeBytes() / (options.disks - PARITY_SHARDS);
  }

  private Map<String, Path> listShards() {
    return server.shards(rig.dataDisks().getFirst());
  }

  private Collection<Path> shardsSince(Map<String, Path> before) {
    var shards = new HashMap<>(listShards());
    shards.keySet().removeAll(before.keySet());
    return shards.values();
  }

  private static double meanExtents(Collection<Path> files) throws Exception {
    var command = new ArrayList<>(List.of("filefrag"));
    files.stream().limit(100).forEach(file -> command.add(file.toString()));
    var counts = EXTENTS.matcher(BenchCommands.run(command)).results();
    return counts.mapToInt(count -> Integer.parseInt(count.group(1))).average().orElseThrow();
  }

  private static String key(String prefix, int number) {
    return DATA + "/" + prefix + "-" + (number % 16) + "/" + number;
  }

  private static <T> List<T> shuffled(List<T> items) {
    var copy = new ArrayList<>(items);
    Collections.shuffle(copy, new Random(1));
    return copy;
  }
}
