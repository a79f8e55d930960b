package io.kintsugi.e2e.support;

import static io.kintsugi.e2e.support.KeyOperation.ABSENT;
import static io.kintsugi.e2e.support.KeyOperation.ANY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.KeyOperation.Kind;
import io.kintsugi.e2e.support.KeyOperation.Outcome;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.utils.Md5Utils;

/// Concurrent S3 clients that read, list, write and delete a few shared keys while a test injects
/// faults. A write is a PUT, a conditional PUT or a multipart upload. Half of the keys are in a
/// bucket that keeps versions. Each node has its own clients, and they do not retry.
///
/// Requests may fail, but the recorded history of each key must be linearizable, and no
/// acknowledged version may be missing.
public final class ClusterClients implements AutoCloseable {
  private static final int CLIENTS_PER_NODE = 2;
  private static final int KEYS = 2;
  private static final String VERSIONED = "versioned";
  private static final List<Integer> SIZES = List.of(1_000, 60_000, 700_000);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final int CONNECT_MILLIS = 1_000;
  private static final int MAX_THINK_MILLIS = 200;

  private final String bucket;
  private final Random seeds;
  private final List<Thread> threads = new CopyOnWriteArrayList<>();
  private final Map<String, NodeS3Client> storesByUrl = new ConcurrentHashMap<>();
  private final Map<String, Queue<KeyOperation>> histories = new ConcurrentHashMap<>();
  private final Map<String, Queue<KeyOperation>> listedReads = new ConcurrentHashMap<>();
  private final Map<String, Long> valuesByEtag = new ConcurrentHashMap<>();
  private final List<String> violations = new CopyOnWriteArrayList<>();
  private final AtomicLong lastValue = new AtomicLong();

  /// Recently seen versions by key, on which conditional PUTs depend.
  private final Map<String, Version> recentVersions = new ConcurrentHashMap<>();

  private volatile int keySet;
  private volatile boolean stopped;

  private record Version(long value, String etag) {}

  private record Response(Outcome outcome, long value) {}

  private ClusterClients(String bucket, long seed) {
    this.bucket = bucket;
    seeds = new Random(seed);
  }

  public static ClusterClients start(String bucket, List<? extends S3Gateway> gateways) {
    return start(bucket, gateways, 1);
  }

  /// Creates the buckets, starts the clients and waits for their first successful requests.
  public static ClusterClients start(String bucket, List<? extends S3Gateway> gateways, long seed) {
    var clients = new ClusterClients(bucket, seed);
    clients.createBuckets(clients.storeOf(gateways.getFirst()));
    gateways.forEach(clients::addGateway);
    clients.awaitProgress();
    return clients;
  }

  private void createBuckets(NodeS3Client store) {
    store.createBucket(bucket);
    store.createBucket(bucketOf(VERSIONED));
    store
        .client()
        .putBucketVersioning(
            b -> b.bucket(bucketOf(VERSIONED)).versioningConfiguration(v -> v.status("Enabled")));
  }

  private String bucketOf(String key) {
    return key.startsWith(VERSIONED) ? bucket + "-" + VERSIONED : bucket;
  }

  public void addGateway(S3Gateway node) {
    for (int i = 0; i < CLIENTS_PER_NODE; i++) {
      var random = new Random(seeds.nextLong());
      threads.add(Thread.ofPlatform().start(() -> runClient(node, random)));
    }
  }

  /// Moves on to new keys. A failed DELETE could explain the loss of its key at any later time, so
  /// a long run would otherwise become less strict. The old keys are still verified.
  public synchronized void useNewKeys() {
    keySet++;
  }

  private NodeS3Client storeOf(S3Gateway node) {
    return storesByUrl.computeIfAbsent(node.s3Url(), _ -> node.openClient());
  }

  private void runClient(S3Gateway node, Random random) {
    try {
      boolean failed = false;
      while (!stopped) {
        // Requests to a stopped node would only add unknown outcomes.
        failed = (failed && !isListening(node)) || !sendRequest(node, random);
        Thread.sleep(random.nextInt(MAX_THINK_MILLIS));
      }
    } catch (InterruptedException | RuntimeException e) {
      violations.add("A client of " + node.name() + " ended: " + e);
    }
  }

  private static boolean isListening(S3Gateway node) {
    var url = URI.create(node.s3Url());
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(url.getHost(), url.getPort()), CONNECT_MILLIS);
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  /// Returns whether the outcome is known.
  private boolean sendRequest(S3Gateway node, Random random) {
    var prefix = (random.nextBoolean() ? VERSIONED : "plain") + "/set-" + keySet + "/";
    var key = prefix + random.nextInt(KEYS);
    var operation =
        switch (random.nextInt(20)) {
          case 0, 1, 2 -> delete(node, key);
          case 3, 4, 5 -> put(node, key, false);
          case 6, 7, 8, 9 -> put(node, key, true);
          case 10 -> uploadInParts(node, key);
          case 11, 12 -> list(node, prefix);
          default -> get(node, key);
        };
    return operation.outcome() != Outcome.UNKNOWN;
  }

  private KeyOperation get(S3Gateway node, String key) {
    return record(
        node,
        key,
        Kind.GET,
        ANY,
        ABSENT,
        store -> new Response(Outcome.SUCCEEDED, valueOf(key, store.find(bucketOf(key), key))));
  }

  private KeyOperation put(S3Gateway node, String key, boolean conditional) {
    long value = lastValue.incrementAndGet();
    var content = contentOf(value);
    valuesByEtag.put(etagOf(content, ""), value);
    var body = RequestBody.fromBytes(content);
    var request = PutObjectRequest.builder().bucket(bucketOf(key)).key(key);
    var recent = recentVersions.get(key);
    long expected = ANY;
    if (conditional && recent == null) {
      request.ifNoneMatch("*");
      expected = ABSENT;
    } else if (conditional && recent != null) {
      request.ifMatch(recent.etag());
      expected = recent.value();
    }
    return record(
        node,
        key,
        Kind.PUT,
        expected,
        value,
        store -> {
          try {
            var etag = store.client().putObject(request.build(), body).eTag();
            recentVersions.put(key, new Version(value, etag));
            return new Response(Outcome.SUCCEEDED, value);
          } catch (S3Exception e) {
            // If-Match on a missing key yields 404.
            if (e.statusCode() == 412 || e.statusCode() == 404) {
              return new Response(Outcome.REJECTED, value);
            }
            throw e;
          }
        });
  }

  private KeyOperation uploadInParts(S3Gateway node, String key) {
    long value = lastValue.incrementAndGet();
    var content = contentOf(value);
    valuesByEtag.put(etagOf(Md5Utils.computeMD5Hash(content), "-1"), value);
    return record(
        node,
        key,
        Kind.PUT,
        ANY,
        value,
        store -> {
          var s3 = store.client();
          var id = s3.createMultipartUpload(b -> b.bucket(bucketOf(key)).key(key)).uploadId();
          var part =
              s3.uploadPart(
                  b -> b.bucket(bucketOf(key)).key(key).uploadId(id).partNumber(1),
                  RequestBody.fromBytes(content));
          var parts = List.of(CompletedPart.builder().partNumber(1).eTag(part.eTag()).build());
          var completed =
              s3.completeMultipartUpload(b ->
                  b.bucket(bucketOf(key))
                      .key(key)
                      .uploadId(id)
                      .multipartUpload(u -> u.parts(parts)));
          recentVersions.put(key, new Version(value, completed.eTag()));
          return new Response(Outcome.SUCCEEDED, value);
        });
  }

  private static String etagOf(byte[] content, String suffix) {
    return '"' + HexFormat.of().formatHex(Md5Utils.computeMD5Hash(content)) + suffix + '"';
  }

  /// A listing is a read of each key. One of them stands for the request in the statistics.
  private KeyOperation list(S3Gateway node, String prefix) {
    var values = new HashMap<String, Long>();
    var listing =
        record(
            node,
            prefix + 0,
            Kind.GET,
            ANY,
            ABSENT,
            store -> {
              var page =
                  store.client().listObjectsV2(b -> b.bucket(bucketOf(prefix)).prefix(prefix));
              for (var object : page.contents()) {
                // No client wrote an object with an unknown ETag, so the checker rejects the read.
                values.put(object.key(), valuesByEtag.getOrDefault(object.eTag(), Long.MIN_VALUE));
              }
              return new Response(Outcome.SUCCEEDED, values.getOrDefault(prefix + 0, ABSENT));
            });
    for (int i = 1; i < KEYS; i++) {
      listedReads
          .computeIfAbsent(prefix + i, _ -> new ConcurrentLinkedQueue<>())
          .add(listing.withValue(values.getOrDefault(prefix + i, ABSENT)));
    }
    return listing;
  }

  private KeyOperation delete(S3Gateway node, String key) {
    return record(
        node,
        key,
        Kind.DELETE,
        ANY,
        ABSENT,
        store -> {
          recentVersions.remove(key);
          store.client().deleteObject(b -> b.bucket(bucketOf(key)).key(key));
          return new Response(Outcome.SUCCEEDED, ABSENT);
        });
  }

  private interface Request {
    Response send(NodeS3Client store);
  }

  private KeyOperation record(
      S3Gateway node, String key, Kind kind, long expected, long value, Request request) {
    var store = storeOf(node);
    long startNanos = System.nanoTime();
    Response response;
    try {
      response = request.send(store);
    } catch (SdkException e) {
      System.err.printf("%s %s through %s failed: %s%n", kind, key, node.name(), e.getMessage());
      response = new Response(Outcome.UNKNOWN, value);
    }
    var operation =
        new KeyOperation(
            node.name(),
            kind,
            expected,
            response.value(),
            response.outcome(),
            startNanos,
            System.nanoTime());
    histories.computeIfAbsent(key, _ -> new ConcurrentLinkedQueue<>()).add(operation);
    return operation;
  }

  private static byte[] contentOf(long value) {
    var bytes = NodeS3Client.randomBytes(value, SIZES.get(Math.floorMod(value, SIZES.size())));
    return ByteBuffer.wrap(bytes).putLong(value).array();
  }

  private long valueOf(String key, byte @Nullable [] content) {
    if (content == null) {
      return ABSENT;
    }
    long value = ByteBuffer.wrap(content).getLong();
    if (!Arrays.equals(content, contentOf(value))) {
      violations.add(key + " had content that no client wrote");
    }
    return value;
  }

  private Stream<KeyOperation> operations() {
    return histories.values().stream().flatMap(Queue::stream);
  }

  /// Waits until further requests of each kind have succeeded.
  public void awaitProgress() {
    long sinceNanos = System.nanoTime();
    await("client progress")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var succeeded =
              operations()
                  .filter(op -> op.startNanos() > sinceNanos && op.outcome() == Outcome.SUCCEEDED)
                  .collect(Collectors.groupingBy(KeyOperation::kind, Collectors.counting()));
          assertThat(succeeded.getOrDefault(Kind.GET, 0L)).isGreaterThanOrEqualTo(9);
          assertThat(succeeded.getOrDefault(Kind.PUT, 0L)).isGreaterThanOrEqualTo(12);
          assertThat(succeeded.getOrDefault(Kind.DELETE, 0L)).isGreaterThanOrEqualTo(3);
        });
  }

  /// Describes the requests that have ended since the given time, except for those to one node.
  public String describeSince(long sinceNanos, String excludedNode) {
    var recent =
        operations()
            .filter(op -> op.endNanos() > sinceNanos && !op.node().equals(excludedNode))
            .toList();
    return Arrays.stream(Kind.values())
        .map(kind -> describe(kind, recent, sinceNanos))
        .collect(Collectors.joining("; "));
  }

  private static String describe(Kind kind, List<KeyOperation> operations, long sinceNanos) {
    var ofKind = operations.stream().filter(op -> op.kind() == kind).toList();
    var durations =
        ofKind.stream().mapToLong(op -> op.endNanos() - op.startNanos()).summaryStatistics();
    var failures =
        ofKind.stream()
            .filter(op -> op.outcome() == Outcome.UNKNOWN)
            .mapToLong(op -> op.endNanos() - sinceNanos)
            .summaryStatistics();
    return "%d %s, slowest %.1f s, %d failed%s"
        .formatted(
            ofKind.size(),
            kind,
            Math.max(0, durations.getMax()) / 1e9,
            failures.getCount(),
            failures.getCount() == 0 ? "" : " until %.1f s".formatted(failures.getMax() / 1e9));
  }

  /// Stops the clients, prints what they saw, reads every key through each of the nodes and checks
  /// the histories.
  public void stopAndVerify(String fault, List<? extends S3Gateway> nodes) {
    stop();
    long firstNanos = operations().mapToLong(KeyOperation::startNanos).min().orElseThrow();
    System.err.println(fault + ": " + describeSince(firstNanos, ""));
    for (var node : nodes) {
      for (var key : histories.keySet()) {
        assertThat(get(node, key).outcome())
            .as("final read of %s through %s", key, node.name())
            .isEqualTo(Outcome.SUCCEEDED);
      }
    }
    listedReads.forEach((key, reads) ->
        histories.computeIfAbsent(key, _ -> new ConcurrentLinkedQueue<>()).addAll(reads));
    histories.forEach((key, history) -> {
      check(key, List.copyOf(history));
      if (key.startsWith(VERSIONED)) {
        VersionLedger.verify(key, history, readVersions(storeOf(nodes.getFirst()), key));
      }
    });
    assertThat(violations).isEmpty();
  }

  private List<Long> readVersions(NodeS3Client store, String key) {
    var s3 = store.client();
    return s3
        .listObjectVersionsPaginator(b -> b.bucket(bucketOf(key)).prefix(key))
        .versions()
        .stream()
        .map(version ->
            s3.getObjectAsBytes(
                b -> b.bucket(bucketOf(key)).key(key).versionId(version.versionId())))
        .map(content -> valueOf(key, content.asByteArray()))
        .toList();
  }

  private void check(String key, List<KeyOperation> history) {
    LinearizabilityChecker.findViolation(history)
        .ifPresent(violation ->
            violations.add(
                "%s is not linearizable at %s. History:%n%s"
                    .formatted(
                        key,
                        violation,
                        history.stream()
                            .filter(op -> op.startNanos() <= violation.endNanos())
                            .sorted(Comparator.comparingLong(KeyOperation::startNanos))
                            .map(KeyOperation::toString)
                            .collect(Collectors.joining("\n")))));
  }

  private void stop() {
    stopped = true;
    await("clients stopping")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(threads.stream().filter(Thread::isAlive).map(Thread::getStackTrace))
                .as("stacks of running clients")
                .isEmpty());
  }

  @Override
  public void close() {
    stop();
    storesByUrl.values().forEach(NodeS3Client::close);
  }
}
