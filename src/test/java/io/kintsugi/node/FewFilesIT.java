package io.kintsugi.node;

import static java.net.http.HttpClient.Version.HTTP_1_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.Main;
import io.kintsugi.node.Expected.Content;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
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
class FewFilesIT {
  /// Applies to the node and to each PostgreSQL process.
  private static final int FILES_MAX = 500;

  /// Half of them write and half read.
  private static final int CLIENTS = 8;

  private static final int BEFORE = 12;
  private static final int ROUNDS = 40;
  private static final int OK = 200;
  private static final int UNAVAILABLE = 503;
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration SILENCE = Duration.ofSeconds(30);
  private static final String BUCKET = "few";

  /// Lowers the limit and replaces the classes directory with a jar so that, as in production,
  /// loading a class needs no new descriptor.
  private static final String FEW =
      """
      ulimit -n %d
      classes=$1; jar=$2; shift 2
      for word; do
        shift
        set -- "$@" "$(printf %%s "$word" | sed "s#$classes#$jar#")"
      done
      exec "$@"
      """
          .formatted(FILES_MAX);

  @TempDir private static Path data;
  private final Expected expected = new Expected(BUCKET);
  private final Queue<String> refusals = new ConcurrentLinkedQueue<>();
  private final Queue<String> losses = new ConcurrentLinkedQueue<>();
  private final CountDownLatch connected = new CountDownLatch(CLIENTS);
  private final CountDownLatch taken = new CountDownLatch(1);
  private RunningNode node;

  /// A client with its own connection.
  private final class Client {
    private final HttpClient http = HttpClient.newBuilder().version(HTTP_1_1).build();
    private final S3Presigner signing;
    private final int number;
    private boolean isLost;

    Client(S3Presigner signing, int number) {
      this.signing = signing;
      this.number = number;
    }

    /// Sends requests while descriptors are exhausted, until the connection drops.
    boolean run() throws Exception {
      ask(-1);
      connected.countDown();
      taken.await();
      for (int round = 0; round < ROUNDS && !isLost; round++) {
        ask(round);
      }
      return true;
    }

    private void ask(int round) throws Exception {
      if (number % 2 == 0) {
        put("put/" + number + "/" + round, content(100L * number + round, round));
      } else {
        get("before/" + Math.floorMod(number + round, BEFORE));
      }
    }

    private void put(String key, Content content) throws Exception {
      expected.asked(key, content);
      var signed =
          signing.presignPutObject(
              b -> b.signatureDuration(LIMIT).putObjectRequest(r -> r.bucket(BUCKET).key(key)));
      var body = BodyPublishers.ofByteArray(content.whole());
      if (send(HttpRequest.newBuilder(signed.url().toURI()).PUT(body)) != null) {
        expected.answered(key, content);
      }
    }

    private void get(String key) throws Exception {
      var signed =
          signing.presignGetObject(
              b -> b.signatureDuration(LIMIT).getObjectRequest(r -> r.bucket(BUCKET).key(key)));
      var found = send(HttpRequest.newBuilder(signed.url().toURI()));
      if (found != null) {
        assertThat(found).as(key).isEqualTo(expected.only(key).whole());
      }
    }

    /// Returns the response body, or null if the request failed.
    private byte @Nullable [] send(HttpRequest.Builder request) throws InterruptedException {
      try {
        var response = http.send(request.timeout(SILENCE).build(), BodyHandlers.ofByteArray());
        if (response.statusCode() == OK) {
          return response.body();
        }
        refusals.add(response.statusCode() + " " + new String(response.body(), UTF_8));
      } catch (IOException e) {
        isLost = true;
        losses.add(e.toString());
      }
      return null;
    }
  }

  @BeforeEach
  void start() throws Exception {
    var main = Main.class.getProtectionDomain().getCodeSource().getLocation();
    var classes = Path.of(main.toURI()).toString();
    var jar = data.resolve("kintsugi.jar").toString();
    var made =
        ToolProvider.findFirst("jar")
            .orElseThrow()
            .run(System.out, System.err, "--create", "--file", jar, "-C", classes, ".");
    assertThat(made).isZero();
    node = RunningNode.start(data, List.of("sh", "-c", FEW, "sh", classes, jar));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static Content content(long seed, int round) {
    return new Content(seed, List.of(round % 2 == 0 ? 700_000 : 20_000));
  }

  @Test
  @DisplayName(
      "B4: descriptor exhaustion loses no acknowledged data and the node recovers")
  void clientsTakeAllThereIs() throws Exception {
    try (var store = new Store(node.s3Url());
        var signing = Store.presigner(node.s3Url());
        var threads = Executors.newFixedThreadPool(CLIENTS)) {
      prepare(store);
      var clients = new ArrayList<Future<Boolean>>();
      for (int i = 0; i < CLIENTS; i++) {
        clients.add(threads.submit(new Client(signing, i)::run));
      }
      connected.await();
      var greedy = takeAll();
      taken.countDown();
      for (var client : clients) {
        assertThat(client.get()).isTrue();
      }
      System.err.println(
          "refused %d, for instance %s; lost %s"
              .formatted(refusals.size(), refusals.peek(), losses));
      for (var socket : greedy) {
        socket.close();
      }
      assertThat(refusals)
          .isNotEmpty()
          .allSatisfy(said -> assertThat(said).startsWith(UNAVAILABLE + " <"));
      assertAllIsWell(store);
    }
  }

  private void prepare(Store store) {
    store.createBucket(BUCKET);
    for (int i = 0; i < BEFORE; i++) {
      var content = content(1000 + i, i);
      store.put(BUCKET, "before/" + i, content.whole());
      expected.answered("before/" + i, content);
    }
  }

  /// Connections beyond the limit wait in the accept backlog.
  private List<Socket> takeAll() throws Exception {
    var url = URI.create(node.httpUrl());
    var sockets = new ArrayList<Socket>();
    for (int i = 0; i < FILES_MAX; i++) {
      sockets.add(new Socket(InetAddress.ofLiteral(url.getHost()), url.getPort()));
    }
    await("no descriptor is left").atMost(LIMIT).until(() -> node.descriptors() >= FILES_MAX - 1);
    return sockets;
  }

  private void assertAllIsWell(Store store) throws Exception {
    var after = content(1, 0);
    await("writes succeed again")
        .atMost(LIMIT)
        .ignoreExceptions()
        .until(() -> {
          store.put(BUCKET, "after", after.whole());
          return true;
        });
    expected.answered("after", after);
    assertThat(expected.wrong(store)).isEmpty();
    assertThat(node.rest().wrong()).isEmpty();
    await("all origins are healthy")
        .atMost(LIMIT)
        .untilAsserted(() ->
            assertThat(node.rest().get("/api/v1/origins").path("origins"))
                .isNotEmpty()
                .allMatch(origin -> origin.path("health").asText().equals("healthy")));
  }
}
