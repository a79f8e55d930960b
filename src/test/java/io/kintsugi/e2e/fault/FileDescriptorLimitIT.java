package io.kintsugi.e2e.fault;

import static java.net.http.HttpClient.Version.HTTP_1_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.Main;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.spi.ToolProvider;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/// Exhausts a node's file descriptors (B4). Acknowledged writes must survive, other requests must
/// fail cleanly, and the node must recover. Runs only with `-Dkintsugi.long=true`.
@Tag("long")
@ExtendWith(NodeLogs.class)
class FileDescriptorLimitIT {
  /// Applies to the node and to each PostgreSQL process.
  private static final int MAX_OPEN_FILES = 500;

  /// Half of them write and half read.
  private static final int CLIENTS = 8;

  private static final int INITIAL_OBJECTS = 12;
  private static final int ROUNDS = 40;
  private static final int OK = 200;
  private static final int UNAVAILABLE = 503;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(30);
  private static final String BUCKET = "few";

  /// Lowers the limit and replaces the classes directory with a jar so that, as in production,
  /// loading a class needs no new descriptor.
  private static final String ULIMIT_WRAPPER =
      """
      ulimit -n %d
      classes=$1; jar=$2; shift 2
      for word; do
        shift
        set -- "$@" "$(printf %%s "$word" | sed "s#$classes#$jar#")"
      done
      exec "$@"
      """
          .formatted(MAX_OPEN_FILES);

  @TempDir private Path data;
  private final ExpectedObjects expected = new ExpectedObjects(BUCKET);
  private final Queue<String> rejections = new ConcurrentLinkedQueue<>();
  private final Queue<String> connectionErrors = new ConcurrentLinkedQueue<>();
  private final CountDownLatch connected = new CountDownLatch(CLIENTS);
  private final CountDownLatch exhausted = new CountDownLatch(1);
  private RunningNode node;

  /// A client with its own connection.
  private final class Client {
    private final HttpClient http = HttpClient.newBuilder().version(HTTP_1_1).build();
    private final S3Presigner presigner;
    private final int number;
    private boolean disconnected;

    Client(S3Presigner presigner, int number) {
      this.presigner = presigner;
      this.number = number;
    }

    /// Sends requests while descriptors are exhausted, until the connection drops.
    boolean run() throws Exception {
      sendRequest(-1);
      connected.countDown();
      exhausted.await();
      for (int round = 0; round < ROUNDS && !disconnected; round++) {
        sendRequest(round);
      }
      return true;
    }

    private void sendRequest(int round) throws Exception {
      if (number % 2 == 0) {
        put("put/" + number + "/" + round, content(100L * number + round, round));
      } else {
        get("before/" + Math.floorMod(number + round, INITIAL_OBJECTS));
      }
    }

    private void put(String key, Content content) throws Exception {
      expected.recordRequest(key, content);
      var signed =
          presigner.presignPutObject(
              b -> b.signatureDuration(TIMEOUT).putObjectRequest(r -> r.bucket(BUCKET).key(key)));
      var body = BodyPublishers.ofByteArray(content.bytes());
      if (send(HttpRequest.newBuilder(signed.url().toURI()).PUT(body)) != null) {
        expected.recordAcknowledged(key, content);
      }
    }

    private void get(String key) throws Exception {
      var signed =
          presigner.presignGetObject(
              b -> b.signatureDuration(TIMEOUT).getObjectRequest(r -> r.bucket(BUCKET).key(key)));
      var found = send(HttpRequest.newBuilder(signed.url().toURI()));
      if (found != null) {
        assertThat(found).as(key).isEqualTo(expected.contentOf(key).bytes());
      }
    }

    /// Returns the response body, or null if the request failed.
    private byte @Nullable [] send(HttpRequest.Builder request) throws InterruptedException {
      try {
        var response =
            http.send(request.timeout(REQUEST_TIMEOUT).build(), BodyHandlers.ofByteArray());
        if (response.statusCode() == OK) {
          return response.body();
        }
        rejections.add(response.statusCode() + " " + new String(response.body(), UTF_8));
      } catch (IOException e) {
        disconnected = true;
        connectionErrors.add(e.toString());
      }
      return null;
    }
  }

  @BeforeEach
  void start() throws Exception {
    var main = Main.class.getProtectionDomain().getCodeSource().getLocation();
    var classes = Path.of(main.toURI()).toString();
    var jar = data.resolve("kintsugi.jar").toString();
    var exitCode =
        ToolProvider.findFirst("jar")
            .orElseThrow()
            .run(System.out, System.err, "--create", "--file", jar, "-C", classes, ".");
    assertThat(exitCode).isZero();
    // The node looks for PostgreSQL beside its jar.
    Files.createSymbolicLink(data.resolve("lib"), Path.of(classes).resolveSibling("lib"));
    node = RunningNode.start(data, List.of("sh", "-c", ULIMIT_WRAPPER, "sh", classes, jar));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static Content content(long seed, int round) {
    return new Content(seed, List.of(round % 2 == 0 ? 700_000 : 20_000));
  }

  @Test
  @DisplayName("B4: descriptor exhaustion loses no acknowledged data and the node recovers")
  void recoversFromDescriptorExhaustion() throws Exception {
    try (var store = new NodeS3Client(node.s3Url());
        var presigner = NodeS3Client.presigner(node.s3Url());
        var threads = Executors.newFixedThreadPool(CLIENTS)) {
      prepare(store);
      var clients = new ArrayList<Future<Boolean>>();
      for (int i = 0; i < CLIENTS; i++) {
        clients.add(threads.submit(new Client(presigner, i)::run));
      }
      connected.await();
      // Clients cannot use up the descriptors, because their connections are limited.
      node.limitDescriptors(node.descriptors());
      exhausted.countDown();
      for (var client : clients) {
        assertThat(client.get()).isTrue();
      }
      System.err.println(
          "refused %d, for instance %s; lost %s"
              .formatted(rejections.size(), rejections.peek(), connectionErrors));
      node.limitDescriptors(MAX_OPEN_FILES);
      assertThat(rejections)
          .isNotEmpty()
          .allSatisfy(response -> assertThat(response).startsWith(UNAVAILABLE + " <"));
      assertRecovered(store);
    }
  }

  @Test
  void socketPollerStartsWithTheNode() throws Exception {
    assertThat(node.jcmd("Thread.print")).containsPattern("\"(Master|Read-)Poller\"");
  }

  private void prepare(NodeS3Client store) {
    store.createBucket(BUCKET);
    for (int i = 0; i < INITIAL_OBJECTS; i++) {
      var content = content(1000 + i, i);
      store.put(BUCKET, "before/" + i, content.bytes());
      expected.recordAcknowledged("before/" + i, content);
    }
  }

  private void assertRecovered(NodeS3Client store) throws Exception {
    var after = content(1, 0);
    await("writes succeed again")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .until(() -> {
          store.put(BUCKET, "after", after.bytes());
          return true;
        });
    expected.recordAcknowledged("after", after);
    assertThat(expected.findMismatches(store)).isEmpty();
    assertThat(node.rest().deepScanIssues()).isEmpty();
    await("all origins are healthy")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(node.rest().get("/api/v1/origins").path("origins"))
                .isNotEmpty()
                .allMatch(origin -> origin.path("health").asText().equals("healthy")));
  }
}
