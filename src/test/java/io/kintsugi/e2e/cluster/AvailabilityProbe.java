package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.S3Gateway;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import software.amazon.awssdk.core.exception.SdkException;

/// Measures outages. Twice a second it starts a read, a write and a delete, without retries and no
/// matter how many earlier requests still hang.
///
/// Each key is written once, and every second one is then deleted. Unlike a shared key, it must
/// therefore show an acknowledged request until the end.
final class AvailabilityProbe implements AutoCloseable {
  private static final String BUCKET = "probe";
  private static final long INTERVAL_MILLIS = 500;

  /// This many requests of each kind must succeed in a row before an outage counts as over.
  private static final int STEADY_REQUESTS = 8;

  private enum Kind {
    READ,
    WRITE,
    DELETE
  }

  private record Result(Kind kind, long startNanos, long endNanos, boolean succeeded) {}

  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final ExecutorService requests = Executors.newCachedThreadPool();
  private final Map<S3Gateway, NodeS3Client> clients = new ConcurrentHashMap<>();
  private final Queue<Result> results = new ConcurrentLinkedQueue<>();
  private final Queue<Integer> toDelete = new ConcurrentLinkedQueue<>();
  private final Set<Integer> kept = ConcurrentHashMap.newKeySet();
  private final Set<Integer> deleted = ConcurrentHashMap.newKeySet();
  private volatile List<S3Gateway> gateways;
  private int round;

  @SuppressWarnings("FutureReturnValueIgnored") // Runs until the timer is closed.
  AvailabilityProbe(List<S3Gateway> gateways) {
    this.gateways = gateways;
    var client = clientFor(0);
    client.createBucket(BUCKET);
    client.put(BUCKET, keyOf(0), contentOf(0));
    timer.scheduleWithFixedDelay(this::startRound, 0, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
  }

  /// Sends further requests to these gateways in turn.
  void use(List<S3Gateway> next) {
    gateways = next;
  }

  private NodeS3Client clientFor(int number) {
    var current = gateways;
    return clients.computeIfAbsent(current.get(number % current.size()), S3Gateway::openClient);
  }

  private static String keyOf(int number) {
    return "key-" + number;
  }

  /// Some objects are packed, and the others erasure coded.
  private static byte[] contentOf(int number) {
    return NodeS3Client.randomBytes(number, number % 3 == 0 ? 200_000 : 1_000);
  }

  private void startRound() {
    int number = ++round;
    var client = clientFor(number);
    start(Kind.READ, () -> client.get(BUCKET, keyOf(0)));
    start(
        Kind.WRITE,
        () -> {
          client.put(BUCKET, keyOf(number), contentOf(number));
          (number % 4 < 2 ? kept : toDelete).add(number);
        });
    var written = toDelete.poll();
    int victim = written == null ? -number : written;
    start(
        Kind.DELETE,
        () -> {
          client.client().deleteObject(b -> b.bucket(BUCKET).key(keyOf(victim)));
          deleted.add(victim);
        });
  }

  private void start(Kind kind, Runnable request) {
    requests.execute(() -> {
      long startNanos = System.nanoTime();
      boolean succeeded = true;
      try {
        request.run();
      } catch (SdkException _) {
        succeeded = false;
      }
      results.add(new Result(kind, startNanos, System.nanoTime(), succeeded));
    });
  }

  /// Waits until requests succeed again, and describes those since the given time as table cells:
  /// for reads, writes and deletes the longest time without a success, and then the failures.
  String awaitRecovery(long sinceNanos) {
    long nowNanos = System.nanoTime();
    await("reads, writes and deletes")
        .atMost(Duration.ofMinutes(5))
        .pollInterval(Duration.ofMillis(INTERVAL_MILLIS))
        .until(() -> Arrays.stream(Kind.values()).allMatch(kind -> isSteady(kind, nowNanos)));
    var recent = results.stream().filter(result -> result.endNanos() > sinceNanos).toList();
    var failures =
        recent.stream()
            .filter(result -> !result.succeeded())
            .mapToLong(result -> result.endNanos() - sinceNanos)
            .summaryStatistics();
    return "%s | %d of %d%s"
        .formatted(
            Arrays.stream(Kind.values())
                .map(kind -> "%.1f s".formatted(longestPauseNanos(kind, sinceNanos) / 1e9))
                .collect(Collectors.joining(" | ")),
            failures.getCount(),
            recent.size(),
            failures.getCount() == 0 ? "" : ", until %.0f s".formatted(failures.getMax() / 1e9));
  }

  private boolean isSteady(Kind kind, long sinceNanos) {
    var ofKind = results.stream().filter(result -> result.kind() == kind).toList();
    long lastFailureNanos =
        ofKind.stream()
            .filter(result -> !result.succeeded())
            .mapToLong(Result::endNanos)
            .reduce(sinceNanos, Math::max);
    return ofKind.stream().filter(result -> result.startNanos() > lastFailureNanos).count()
        >= STEADY_REQUESTS;
  }

  private long longestPauseNanos(Kind kind, long sinceNanos) {
    long longest = 0;
    long previousNanos = sinceNanos;
    for (var result : results) {
      if (result.kind() == kind && result.succeeded() && result.endNanos() > previousNanos) {
        longest = Math.max(longest, result.endNanos() - previousNanos);
        previousNanos = result.endNanos();
      }
    }
    return longest;
  }

  /// Stops, and checks that every acknowledged write and delete is in effect.
  void stopAndVerify() {
    timer.close();
    requests.close();
    var wrong = new ArrayList<String>();
    for (int number : kept) {
      if (!Arrays.equals(clientFor(number).find(BUCKET, keyOf(number)), contentOf(number))) {
        wrong.add(keyOf(number) + " is lost");
      }
    }
    for (int number : deleted) {
      if (number > 0 && clientFor(number).find(BUCKET, keyOf(number)) != null) {
        wrong.add(keyOf(number) + " has returned");
      }
    }
    assertThat(kept).isNotEmpty();
    assertThat(wrong).isEmpty();
  }

  @Override
  public void close() {
    timer.shutdownNow();
    requests.shutdownNow();
    clients.values().forEach(NodeS3Client::close);
  }
}
