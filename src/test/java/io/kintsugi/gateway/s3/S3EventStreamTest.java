package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.EventPage;
import io.kintsugi.contract.notification.CatalogNotificationContract.EventsAvailable;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.VertxMessageBus;
import io.vertx.core.Future;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Instant;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.core.sync.RequestBody;

/// Tests event streams against a change log that the test controls, and the requests that must not
/// be mistaken for other operations.
class S3EventStreamTest {
  private static final int PAGE_SIZE = 100;
  private static final String LISTEN = "/watched?events=s3%3AObjectCreated%3A%2A";

  private static S3GatewayFixture gateway;
  private static MessageBus bus;
  private static volatile long endSeq;

  @BeforeAll
  static void startGateway() {
    gateway = new S3GatewayFixture();
    bus = new VertxMessageBus(gateway.vertx);
    bus.handle(CatalogNotificationContract.READ_EVENTS, S3EventStreamTest::read);
    try (var s3 = gateway.client()) {
      s3.createBucket(b -> b.bucket("watched"));
      s3.putObject(b -> b.bucket("watched").key("key"), RequestBody.fromString("data"));
    }
  }

  @AfterAll
  static void stopGateway() {
    gateway.close();
  }

  private static Future<EventPage> read(ReadEvents request) {
    long end = endSeq;
    long after = requireNonNullElse(request.afterSeq(), end);
    long last = Math.min(end, after + PAGE_SIZE);
    var events =
        LongStream.rangeClosed(after + 1, last)
            .mapToObj(seq ->
                new BucketEvent(
                    seq,
                    BucketEventType.PUT,
                    Instant.ofEpochSecond(seq),
                    "watched",
                    "k".repeat(1_000) + "=" + seq + "=",
                    null,
                    null))
            .toList();
    return Future.succeededFuture(new EventPage(events, last, last < end));
  }

  private static Socket listen() throws IOException {
    var socket = new Socket();
    socket.setReceiveBufferSize(16 << 10);
    socket.setSoTimeout(60_000);
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), gateway.port));
    try (var signer = new RawS3Client(gateway.port)) {
      socket
          .getOutputStream()
          .write(signer.signedHead("GET", LISTEN, "UNSIGNED-PAYLOAD", Map.of()).getBytes(UTF_8));
    }
    assertThat(new String(socket.getInputStream().readNBytes(12), UTF_8)).isEqualTo("HTTP/1.1 200");
    return socket;
  }

  private static void assertReceives(Socket socket, long first, long last) throws IOException {
    var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
    for (long seq = first; seq <= last; ) {
      var line = requireNonNull(lines.readLine());
      if (line.contains("eventName")) {
        assertThat(line).contains("=" + seq++ + "=");
      }
    }
  }

  @Test
  void listenerThatDoesNotReadFallsBehindWithoutDelayingAnotherOrLosingEvents() throws Exception {
    long first = endSeq + 1;
    // Two gateway instances take connections in turn, so the third shares one with the first.
    try (var slow = listen();
        var _ = listen();
        var fast = listen()) {
      // More than the kernel buffers for a connection.
      long last = first + 6_000;
      endSeq = last;
      bus.publish(CatalogNotificationContract.EVENTS_AVAILABLE, new EventsAvailable());
      assertReceives(fast, first, last);
      assertReceives(slow, first, last);
    }
  }

  @Test
  void listenerGetsNoEventsOfAnEarlierBucketOfTheName() throws Exception {
    long own = endSeq + 2;
    gateway.storage.catalog.bucketsNamedAt = Instant.ofEpochSecond(own);
    var policy =
        """
        {"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*"}}
        """;
    try (var s3 = gateway.client();
        var socket = new Socket(InetAddress.getLoopbackAddress(), gateway.port)) {
      s3.putBucketPolicy(b -> b.bucket("watched").policy(policy));
      socket.setSoTimeout(60_000);
      var request = "GET " + LISTEN + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(UTF_8));
      assertThat(new String(socket.getInputStream().readNBytes(12), UTF_8)).endsWith("200");
      endSeq = own;
      bus.publish(CatalogNotificationContract.EVENTS_AVAILABLE, new EventsAvailable());
      assertReceives(socket, own, own);
    } finally {
      gateway.storage.catalog.bucketsNamedAt = null;
      try (var s3 = gateway.client()) {
        s3.deleteBucketPolicy(b -> b.bucket("watched"));
      }
    }
  }

  @Test
  void streamEndsWhenItsAccessKeyGetsAnotherSecret() throws Exception {
    try (var socket = listen()) {
      configureSecret("rotated-secret", 403);
      var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      long next = endSeq + 1;
      endSeq = next;
      bus.publish(CatalogNotificationContract.EVENTS_AVAILABLE, new EventsAvailable());

      for (var line = lines.readLine(); !"0".equals(line); line = lines.readLine()) {
        assertThat(line).doesNotContain("eventName");
      }
    } finally {
      configureSecret(S3GatewayFixture.SECRET_KEY, 200);
    }
  }

  /// Returns once both gateway instances answer the usual secret with this status.
  private static void configureSecret(String secret, int status) throws IOException {
    gateway.reloadSecret(secret);
    for (int inSequence = 0; inSequence < 2; ) {
      try (var client = new RawS3Client(gateway.port)) {
        client.send(client.signedHead("GET", "/watched/key", "UNSIGNED-PAYLOAD", Map.of()));
        inSequence = client.receive(false).status() == status ? inSequence + 1 : 0;
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "GET, /watched?events=s3%3ATypo, 400",
    "GET, /?events=, 400",
    "GET, /absent?events=s3%3AObjectCreated%3A%2A, 404",
    "HEAD, /watched?events=x, 501",
    "PUT, /created?events=x, 501",
    "DELETE, /watched?events=x, 501",
    "POST, /watched?events=x, 501",
    "DELETE, /watched?notification=, 501",
    "GET, /watched?replication-metrics=2, 501",
    "GET, /watched?replication-check=, 501",
    "GET, /watched?replication-reset-status=, 501",
    "PUT, /created?replication-reset=x, 501",
    "GET, /?usage=, 405",
    "GET, /watched/key?lambdaArn=arn, 501",
    "PUT, /watched/key?annotation=x, 501",
    "GET, /watched/key?notification=, 501",
    "GET, /watched/key?events=x, 200"
  })
  void subResourceIsNotMistakenForAnotherOperation(String method, String target, int status)
      throws Exception {
    try (var client = new RawS3Client(gateway.port)) {
      client.send(
          client.signedHead(method, target, "UNSIGNED-PAYLOAD", Map.of("content-length", "0")));
      assertThat(client.receive(method.equals("HEAD")).status()).isEqualTo(status);
    }
  }
}
