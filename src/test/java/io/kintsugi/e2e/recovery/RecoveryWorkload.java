package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.exception.SdkException;

/// Clients that write, overwrite, copy and delete until the node is killed, recording which
/// operations were acknowledged.
final class RecoveryWorkload {
  private static final String BUCKET = "load";
  private static final int CLIENTS = 3;
  private static final int PUT_CLIENTS = 12;
  private static final int KEYS = 12;
  private static final int MAX_OBJECT_BYTES = 200_000;
  private static final int MAX_SMALL_OBJECT_BYTES = 6_000;
  private static final int ONLY_PUT = 7;

  /// Guarantees enough changes on slow machines.
  private static final int MIN_STEPS = 150;

  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private static final byte[] DELETED = {};

  private final Map<String, byte[]> acknowledged = new ConcurrentHashMap<>();
  private final Map<String, byte[]> inFlight = new ConcurrentHashMap<>();
  private final List<Thread> clients = new ArrayList<>();
  private final AtomicInteger steps = new AtomicInteger();
  private final CountDownLatch timer = new CountDownLatch(1);

  private final int clientCount;
  private final boolean putsOnly;

  private RecoveryWorkload(int clientCount, boolean putsOnly) {
    this.clientCount = clientCount;
    this.putsOnly = putsOnly;
  }

  /// Starts the clients and returns after `duration`, leaving them running.
  static RecoveryWorkload run(RunningNode node, Duration duration) throws InterruptedException {
    return new RecoveryWorkload(CLIENTS, false).start(node, duration);
  }

  /// Like [#run], but only with small PUTs, which do not wait for the journal.
  static RecoveryWorkload runSmallPuts(RunningNode node, Duration duration)
      throws InterruptedException {
    return new RecoveryWorkload(PUT_CLIENTS, true).start(node, duration);
  }

  private RecoveryWorkload start(RunningNode node, Duration duration) throws InterruptedException {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
    }
    for (int i = 0; i < clientCount; i++) {
      int client = i;
      clients.add(Thread.ofPlatform().start(() -> runClient(node.s3Url(), client)));
    }
    assertThat(timer.await(duration.toMillis(), TimeUnit.MILLISECONDS)).isFalse();
    Awaitility.await("minimum number of operations")
        .atMost(TIMEOUT)
        .until(() -> steps.get() >= MIN_STEPS);
    return this;
  }

  private void runClient(String url, int client) {
    var random = new Random(client);
    try (var store = new NodeS3Client(url)) {
      for (int i = 0; ; i++) {
        var key = client + "/" + random.nextInt(KEYS);
        runStep(store, random, key, i);
      }
    } catch (SdkException e) {
      // Expected: the node was killed.
      assertThat(acknowledged).isNotEmpty();
    }
  }

  private void runStep(NodeS3Client store, Random random, String key, int number) {
    var from = key.substring(0, key.indexOf('/') + 1) + random.nextInt(KEYS);
    var source = acknowledged.get(from);
    switch (putsOnly ? ONLY_PUT : random.nextInt(8)) {
      case 0, 1 -> {
        inFlight.put(key, DELETED);
        store.client().deleteObject(b -> b.bucket(BUCKET).key(key));
        acknowledged.put(key, DELETED);
      }
      case 2 -> {
        if (source != null && source.length > 0 && !from.equals(key)) {
          inFlight.put(key, source);
          store
              .client()
              .copyObject(b ->
                  b.sourceBucket(BUCKET)
                      .sourceKey(from)
                      .destinationBucket(BUCKET)
                      .destinationKey(key));
          acknowledged.put(key, source);
        }
      }
      default -> {
        var body =
            NodeS3Client.randomBytes(
                number, 1 + random.nextInt(putsOnly ? MAX_SMALL_OBJECT_BYTES : MAX_OBJECT_BYTES));
        inFlight.put(key, body);
        store.put(BUCKET, key, body);
        acknowledged.put(key, body);
      }
    }
    inFlight.remove(key);
    steps.incrementAndGet();
  }

  /// Waits for all clients to exit.
  void await() throws InterruptedException {
    for (var client : clients) {
      client.join(Duration.ofSeconds(60));
      assertThat(client.isAlive()).isFalse();
    }
  }

  /// Asserts that each key has its acknowledged content or the one in flight at the crash.
  void assertRecovered(RunningNode node) {
    try (var store = new NodeS3Client(node.s3Url())) {
      acknowledged.forEach((key, body) -> {
        var found = store.find(BUCKET, key);
        var candidate = inFlight.get(key);
        assertThat(matches(found, body) || (candidate != null && matches(found, candidate)))
            .as(
                "%s after %d bytes, found %s",
                key, body.length, found == null ? "nothing" : found.length)
            .isTrue();
      });
    }
    assertThat(acknowledged).hasSizeGreaterThan(clientCount * 3);
  }

  private static boolean matches(byte @Nullable [] found, byte[] expected) {
    return found == null ? expected.length == 0 : Arrays.equals(found, expected);
  }
}
