package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;

/// Background readers and writers that record errors and latencies while a test injects faults.
/// Content is derived from the key, so any read can be verified.
final class ClientTraffic implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final RunningNode node;
  private final String bucket;
  private final int keysPerWriter;
  private final int[] sizes;
  private final Map<String, Integer> written = new ConcurrentHashMap<>();
  private final List<String> failures = new CopyOnWriteArrayList<>();
  private final List<Long> readMillis = Collections.synchronizedList(new ArrayList<>());
  private final List<Long> writeMillis = Collections.synchronizedList(new ArrayList<>());
  private final List<Thread> threads = new ArrayList<>();
  private final AtomicBoolean stopped = new AtomicBoolean();

  /// @param keysPerWriter number of keys that each writer cycles through
  ClientTraffic(RunningNode node, String bucket, int keysPerWriter, int... sizes) {
    this.node = node;
    this.bucket = bucket;
    this.keysPerWriter = keysPerWriter;
    this.sizes = sizes;
  }

  private static byte[] bytes(String key, int size) {
    return NodeS3Client.randomBytes(key.hashCode(), size);
  }

  /// Writes the initial objects.
  void prepare(NodeS3Client store, int count) {
    for (int i = 0; i < count; i++) {
      write(store, "before/" + i, sizes[i % sizes.length]);
    }
    assertThat(failures).isEmpty();
    readMillis.clear();
    writeMillis.clear();
  }

  ClientTraffic start(int writers, int readers) {
    for (int clientId = 0; clientId < writers; clientId++) {
      var name = "lane-" + clientId + "/";
      startClient((store, iteration) ->
          write(
              store,
              name + iteration % keysPerWriter,
              sizes[iteration % keysPerWriter % sizes.length]));
    }
    for (int clientId = 0; clientId < readers; clientId++) {
      startClient((store, iteration) -> {
        var keys = List.copyOf(written.keySet());
        read(store, keys.get(iteration % keys.size()));
      });
    }
    return this;
  }

  private interface Operation {
    void run(NodeS3Client store, int number);
  }

  private void startClient(Operation operation) {
    threads.add(
        Thread.ofPlatform()
            .start(() -> {
              try (var store = new NodeS3Client(node.s3Url())) {
                for (int i = 0; !stopped.get(); i++) {
                  operation.run(store, i);
                }
              }
            }));
  }

  private void write(NodeS3Client store, String key, int size) {
    timed(writeMillis, "PUT " + key, () -> store.put(bucket, key, bytes(key, size)));
    written.put(key, size);
  }

  private void read(NodeS3Client store, String key) {
    timed(
        readMillis,
        "GET " + key,
        () -> {
          if (!Arrays.equals(store.get(bucket, key), bytes(key, written.getOrDefault(key, 0)))) {
            failures.add("Unexpected content for GET " + key);
          }
        });
  }

  private void timed(List<Long> times, String label, Runnable operation) {
    long startNanos = System.nanoTime();
    try {
      operation.run();
    } catch (RuntimeException e) {
      failures.add(label + ": " + e);
    }
    times.add((System.nanoTime() - startNanos) / 1_000_000);
  }

  /// Waits for this many more operations.
  void await(int reads, int writes) {
    int targetReads = readMillis.size() + reads;
    int targetWrites = writeMillis.size() + writes;
    Awaitility.await("client progress")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(20))
        .until(() -> readMillis.size() >= targetReads && writeMillis.size() >= targetWrites);
  }

  /// Asserts that no request failed, then prints and resets the latency statistics.
  String endPhase(String phase) {
    var summary =
        "%s: %s; %s; failed: %d"
            .formatted(
                phase,
                formatLatencies("reads", readMillis),
                formatLatencies("writes", writeMillis),
                failures.size());
    System.err.println(summary);
    assertThat(failures).as(summary).isEmpty();
    readMillis.clear();
    writeMillis.clear();
    return summary;
  }

  private static String formatLatencies(String label, List<Long> times) {
    var millis = Arrays.stream(times.toArray(new Long[0])).sorted().toList();
    return millis.isEmpty()
        ? "no " + label
        : "%d %s, p50 %d ms, p99 %d ms, at most %d ms"
            .formatted(
                millis.size(),
                label,
                millis.get(millis.size() / 2),
                millis.get(millis.size() * 99 / 100),
                millis.getLast());
  }

  /// Stops the clients and reads back every object.
  void stopAndVerify(NodeS3Client store) {
    close();
    for (var key : written.keySet()) {
      read(store, key);
    }
    assertThat(failures).isEmpty();
    assertThat(written).isNotEmpty();
  }

  @Override
  public void close() {
    stopped.set(true);
    threads.forEach(ClientTraffic::join);
  }

  private static void join(Thread thread) {
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
