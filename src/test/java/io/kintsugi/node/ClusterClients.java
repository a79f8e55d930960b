package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.node.ExpectedObjects.Content;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.exception.SdkException;

/// Concurrent S3 clients that write, delete and read through several nodes while a test injects
/// faults. They do not retry; requests may fail, but no response may contradict an acknowledged
/// one.
///
/// Each key has one client, which sends consecutive requests to different nodes. A read must
/// therefore return the last acknowledged content or that of a later request with unknown outcome.
final class ClusterClients implements AutoCloseable {
  private static final int CLIENTS = 3;
  private static final int KEYS_PER_CLIENT = 6;
  private static final List<Integer> SIZES = List.of(1_000, 60_000, 700_000);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration THINK_TIME = Duration.ofMillis(50);

  private final String bucket;
  private final List<RunningNode> gateways;
  private final List<Client> clients = new ArrayList<>();
  private final List<String> violations = new CopyOnWriteArrayList<>();
  private final OperationStats reads = new OperationStats();
  private final OperationStats writes = new OperationStats();
  private final OperationStats deletes = new OperationStats();
  private volatile boolean stopped;

  private static final class OperationStats {
    final AtomicInteger succeeded = new AtomicInteger();
    final AtomicInteger failed = new AtomicInteger();
    final AtomicLong slowestMillis = new AtomicLong();

    boolean run(Runnable request) {
      long startNanos = System.nanoTime();
      try {
        request.run();
        succeeded.incrementAndGet();
        return true;
      } catch (SdkException _) {
        failed.incrementAndGet();
        return false;
      } finally {
        slowestMillis.accumulateAndGet((System.nanoTime() - startNanos) / 1_000_000, Math::max);
      }
    }

    @Override
    public String toString() {
      return "%s succeeded, %s failed, slowest %s ms".formatted(succeeded, failed, slowestMillis);
    }
  }

  ClusterClients(String bucket, List<RunningNode> gateways) {
    this.bucket = bucket;
    this.gateways = gateways;
    for (int id = 0; id < CLIENTS; id++) {
      clients.add(new Client(id));
    }
    clients.forEach(client -> client.thread.start());
  }

  /// Creates the bucket, starts the clients and waits for their first successful requests.
  static ClusterClients start(String bucket, List<RunningNode> gateways) {
    try (var store = new NodeS3Client(gateways.getFirst().s3Url())) {
      store.createBucket(bucket);
    }
    var clients = new ClusterClients(bucket, gateways);
    clients.awaitProgress();
    return clients;
  }

  private final class Client {
    final int id;
    final Random random;
    final Thread thread = Thread.ofPlatform().unstarted(this::run);
    final List<List<Content>> allowed = new ArrayList<>();

    Client(int id) {
      this.id = id;
      random = new Random(id);
      for (int i = 0; i < KEYS_PER_CLIENT; i++) {
        allowed.add(new ArrayList<>(List.of(Content.NONE)));
      }
    }

    String key(int index) {
      return "client-" + id + "/" + index;
    }

    void run() {
      var stores = gateways.stream().map(node -> new NodeS3Client(node.s3Url())).toList();
      try {
        for (int turn = 0; !stopped; turn++) {
          sendRequest(stores.get(turn % stores.size()), random.nextInt(KEYS_PER_CLIENT));
          Thread.sleep(THINK_TIME);
        }
      } catch (InterruptedException | RuntimeException e) {
        violations.add("Client " + id + " ended: " + e);
      } finally {
        stores.forEach(NodeS3Client::close);
      }
    }

    void sendRequest(NodeS3Client store, int index) {
      int choice = random.nextInt(10);
      if (choice < 4) {
        reads.run(() -> check(index, store.find(bucket, key(index))));
      } else if (choice < 9) {
        var content = new Content(random.nextLong(), List.of(SIZES.get(index % SIZES.size())));
        record(index, content, writes.run(() -> store.put(bucket, key(index), content.bytes())));
      } else {
        record(
            index,
            Content.NONE,
            deletes.run(() -> store.client().deleteObject(b -> b.bucket(bucket).key(key(index)))));
      }
    }

    void record(int index, Content content, boolean acknowledged) {
      if (acknowledged) {
        allowed.get(index).clear();
      }
      allowed.get(index).add(content);
    }

    void check(int index, byte @Nullable [] actual) {
      var candidates = allowed.get(index);
      for (int i = 0; i < candidates.size(); i++) {
        var content = candidates.get(i);
        if (content.isNone() ? actual == null : Arrays.equals(content.bytes(), actual)) {
          // Once a later content was read, an earlier one must not return.
          candidates.subList(0, i).clear();
          return;
        }
      }
      violations.add(
          "%s has %s, allowed: %s"
              .formatted(key(index), actual == null ? "no object" : "other content", candidates));
    }
  }

  /// Waits until further reads, writes and deletes have succeeded.
  void awaitProgress() {
    int targetReads = reads.succeeded.get() + 3 * CLIENTS;
    int targetWrites = writes.succeeded.get() + 4 * CLIENTS;
    int targetDeletes = deletes.succeeded.get() + CLIENTS;
    await("client progress")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          assertThat(reads.succeeded).hasValueGreaterThanOrEqualTo(targetReads);
          assertThat(writes.succeeded).hasValueGreaterThanOrEqualTo(targetWrites);
          assertThat(deletes.succeeded).hasValueGreaterThanOrEqualTo(targetDeletes);
        });
  }

  /// Stops the clients, prints what they saw and reads every key through each of the nodes.
  void stopAndVerify(String fault, List<RunningNode> nodes) {
    close();
    System.err.printf("%s: reads %s; writes %s; deletes %s%n", fault, reads, writes, deletes);
    for (var node : nodes) {
      try (var store = new NodeS3Client(node.s3Url())) {
        for (var client : clients) {
          for (int index = 0; index < KEYS_PER_CLIENT; index++) {
            client.check(index, store.find(bucket, client.key(index)));
          }
        }
      }
    }
    assertThat(violations).isEmpty();
  }

  @Override
  public void close() {
    stopped = true;
    await("clients stopping")
        .atMost(TIMEOUT)
        .until(() -> clients.stream().noneMatch(client -> client.thread.isAlive()));
  }
}
