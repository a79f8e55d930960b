package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.BucketKind;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RawPutRequest;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Sends a node with a small heap many times more data than it can hold. The node must serve every
/// client and keep running.
class OverloadIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final String BUCKET = "overload";
  private static final int CLIENTS = 600;
  private static final int UPLOADS = 200;
  private static final int UPLOAD_BYTES = 1 << 20;
  private static final int IDLE_CLIENTS = 5_000;
  private static final int TIMEOUT_MILLIS = 120_000;
  private static final byte[] OBJECT = NodeS3Client.randomBytes(1, 8 << 20);

  @TempDir private static Path data;
  @TempDir private static Path files;
  private static String tree;
  private static RunningNode node;
  private static NodeS3Client s3;

  @BeforeAll
  static void start() throws Exception {
    node = RunningNode.startWithJvmOption("-Xmx256m", data);
    s3 = new NodeS3Client(node.s3Url());
    s3.createBucket(BUCKET);
    s3.put(BUCKET, "stored", OBJECT);
    BucketKind.registerFileOrigins(node, files);
    tree = BucketKind.TREE.create(node, files, BUCKET);
    s3.put(tree, "stored", OBJECT);
  }

  @AfterAll
  static void stop() {
    s3.close();
    node.close();
  }

  @AfterEach
  void nodeServesRequestsAfterTheOverload() {
    await()
        .atMost(Duration.ofSeconds(30))
        .ignoreExceptions()
        .untilAsserted(() -> {
          s3.put(BUCKET, "after", OBJECT);
          assertThat(s3.get(BUCKET, "after")).isEqualTo(OBJECT);
        });
  }

  static List<BucketKind> uploadKinds() {
    return LONG ? List.of(BucketKind.values()) : List.of(BucketKind.REGULAR);
  }

  /// The shorter list still has both kinds of bucket and both gateways.
  static List<Arguments> downloads() {
    var cases =
        List.of(
            Arguments.of(BucketKind.REGULAR, false),
            Arguments.of(BucketKind.TREE, true),
            Arguments.of(BucketKind.REGULAR, true));
    return LONG ? cases : cases.subList(0, 2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void uploadsBeyondTheBudgetAreAllStored(boolean throughS3) throws Exception {
    var key = "uploaded-" + throughS3;
    var url = throughS3 ? RawPutRequest.presignUrl(node.s3Url(), BUCKET, key) : restUrl(key);

    assertThat(concurrently(() -> upload(url, UPLOAD_BYTES))).isSubsetOf(200, 201);

    assertThat(s3.get(BUCKET, key)).isEqualTo(Arrays.copyOf(OBJECT, UPLOAD_BYTES));
  }

  /// The upload is large enough to be staged in two segments.
  @ParameterizedTest
  @MethodSource("uploadKinds")
  void stalledUploadsDoNotStarveOthers(BucketKind kind) throws Exception {
    var bucket = kind == BucketKind.TREE ? tree : BUCKET;
    var url = RawPutRequest.presignUrl(node.s3Url(), bucket, "stalled");
    var large = NodeS3Client.randomBytes(2, 33 << 20);
    var sockets = new ArrayList<Socket>();
    try {
      for (int i = 0; i < CLIENTS; i++) {
        sockets.add(sendHead("PUT", url, OBJECT.length));
        sockets.getLast().getOutputStream().write(OBJECT, 0, 20_000);
      }

      try (var socket =
          sendHead("PUT", RawPutRequest.presignUrl(node.s3Url(), bucket, "large"), large.length)) {
        socket.getOutputStream().write(large);
        assertThat(readStatus(socket)).isEqualTo(200);
      }
      assertThat(s3.get(bucket, "large")).isEqualTo(large);
      assertThat(node.heapBytes()).isLessThan(200L << 20);
      sockets.getLast().getOutputStream().write(OBJECT, 20_000, OBJECT.length - 20_000);
      assertThat(readStatus(sockets.getLast())).isEqualTo(200);
    } finally {
      for (var socket : sockets) {
        socket.close();
      }
    }
  }

  /// The clients have tiny receive windows, so that the kernel buffers little.
  @ParameterizedTest
  @MethodSource("downloads")
  void clientsThatDoNotReadAreAllServedAndDoNotStarveOthers(BucketKind kind, boolean throughS3)
      throws Exception {
    var bucket = kind == BucketKind.TREE ? tree : BUCKET;
    var url = throughS3 ? presignDownload(bucket, "stored") : restUrl("stored");
    var sockets = new ArrayList<Socket>();
    try {
      for (int i = 0; i < CLIENTS; i++) {
        var socket = new Socket();
        sockets.add(socket);
        socket.setReceiveBufferSize(16 * 1024);
        sendHead(socket, "GET", url, 0);
      }
      for (var socket : sockets) {
        assertThat(readStatus(socket)).isEqualTo(200);
      }

      assertThat(upload(RawPutRequest.presignUrl(node.s3Url(), bucket, "meanwhile"), OBJECT.length))
          .isEqualTo(200);
      assertThat(s3.get(bucket, "meanwhile")).isEqualTo(OBJECT);
      assertThat(node.heapBytes()).isLessThan(200L << 20);
      assertThat(readBody(sockets.getFirst())).isEqualTo(OBJECT);
      assertThat(readBody(sockets.getLast())).isEqualTo(OBJECT);
    } finally {
      for (var socket : sockets) {
        socket.close();
      }
    }
  }

  @Test
  void idleConnectionsAndUnfinishedHeadsDoNotLockOutOthers() throws Exception {
    var url = URI.create(node.s3Url());
    var sockets = new ArrayList<Socket>();
    try {
      for (int i = 0; i < IDLE_CLIENTS; i++) {
        sockets.add(new Socket(url.getHost(), url.getPort()));
        // Parsed, these heads would be larger than the heap.
        if (i % 2 == 0) {
          var head = "GET / HTTP/1.1\r\n" + ("a:" + "b".repeat(60) + "\r\n").repeat(500);
          sockets.getLast().getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
        }
      }
      // The SDK would reuse an idle connection, which the node is entitled to close.
      assertThat(upload(RawPutRequest.presignUrl(node.s3Url(), BUCKET, "meanwhile"), OBJECT.length))
          .isEqualTo(200);
      assertThat(s3.get(BUCKET, "meanwhile")).isEqualTo(OBJECT);
      assertThat(node.heapBytes()).isLessThan(200L << 20);
    } finally {
      for (var socket : sockets) {
        socket.close();
      }
    }
  }

  private static URI restUrl(String key) {
    return URI.create(node.httpUrl() + "/api/v1/buckets/" + BUCKET + "/content?key=" + key);
  }

  private static URI presignDownload(String bucket, String key) throws Exception {
    try (var presigner = NodeS3Client.presigner(node.s3Url())) {
      return presigner
          .presignGetObject(p ->
              p.signatureDuration(Duration.ofMinutes(5))
                  .getObjectRequest(b -> b.bucket(bucket).key(key)))
          .url()
          .toURI();
    }
  }

  private static List<Integer> concurrently(Callable<Integer> request) throws Exception {
    try (var clients = Executors.newVirtualThreadPerTaskExecutor()) {
      var statuses = new ArrayList<Integer>();
      for (var result :
          clients.invokeAll(IntStream.range(0, UPLOADS).mapToObj(_ -> request).toList())) {
        statuses.add(result.get());
      }
      return statuses;
    }
  }

  /// Sends the body without waiting for 100 Continue, and reads the response at the same time.
  private static int upload(URI url, int sizeBytes) throws IOException {
    try (var socket = sendHead("PUT", url, sizeBytes)) {
      var output = socket.getOutputStream();
      Thread.ofVirtual().start(() -> sendBody(output, sizeBytes));
      return readStatus(socket);
    }
  }

  private static void sendBody(OutputStream output, int sizeBytes) {
    try {
      output.write(OBJECT, 0, sizeBytes);
    } catch (IOException expected) {
      // The connection is closed once the response has arrived.
    }
  }

  private static Socket sendHead(String method, URI url, int contentLength) throws IOException {
    return sendHead(new Socket(), method, url, contentLength);
  }

  private static Socket sendHead(Socket socket, String method, URI url, int contentLength)
      throws IOException {
    socket.connect(new InetSocketAddress(url.getHost(), url.getPort()), TIMEOUT_MILLIS);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    var target = url.getRawPath() + (url.getRawQuery() == null ? "" : "?" + url.getRawQuery());
    var head =
        "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n"
            .formatted(method, target, url.getAuthority(), contentLength);
    socket.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
    return socket;
  }

  /// Skips the rest of the head.
  private static byte[] readBody(Socket socket) throws IOException {
    var input = socket.getInputStream();
    var head = new StringBuilder();
    while (head.indexOf("\r\n\r\n") < 0) {
      head.append((char) input.readNBytes(1)[0]);
    }
    return input.readNBytes(OBJECT.length);
  }

  private static int readStatus(Socket socket) throws IOException {
    var line = new String(socket.getInputStream().readNBytes(12), StandardCharsets.US_ASCII);
    assertThat(line).startsWith("HTTP/1.1 ");
    return Integer.parseInt(line.substring(9));
  }
}
