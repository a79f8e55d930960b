package io.kintsugi.e2e.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OriginFileAudit;
import io.kintsugi.e2e.support.RawPutRequest;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Sends bodies that do not match their Content-Length. The node must respond correctly and leak no
/// rows, descriptors, memory or files that garbage collection cannot delete (F2, F6).
@ExtendWith(NodeLogs.class)
class AbortedUploadIT {
  private static final int CLIENTS = 16;
  private static final int DISCONNECTING_CLIENTS = 200;
  private static final long MAX_HEAP_GROWTH_BYTES = 48L << 20;
  private static final String BUCKET = "broken-off";

  /// Row counts of all tables that a write touches.
  private static final String ROW_COUNTS =
      "SELECT (SELECT count(*) FROM version) || ' ' || (SELECT count(*) FROM object) || ' '"
          + " || (SELECT count(*) FROM segment) || ' ' || (SELECT count(*) FROM location) || ' '"
          + " || (SELECT count(*) FROM part) || ' ' || (SELECT count(*) FROM heal_task)";

  private static final String SESSIONS =
      "SELECT concat_ws(' ', session_id, holder, low_watermark, lease_until, closed) FROM"
          + " write_session";

  @TempDir private static Path data;
  private static RunningNode node;

  @BeforeAll
  static void startNode() throws Exception {
    // Shorten the idle timeout, but keep it above the JDK's 5 s keep-alive. The shorter lease makes
    // write sessions report their progress more often.
    var verticles =
        RunningNode.verticlesWithoutAnalytics()
            .replace("s3.S3Verticle\",", "s3.S3Verticle\", \"config\": {\"idleMillis\": 7000},")
            .replace(
                "catalog.CatalogVerticle\",",
                "catalog.CatalogVerticle\", \"config\": {\"leaseMillis\": 15000},");
    assertThat(verticles).contains("idleMillis", "leaseMillis");
    var file = Files.writeString(data.resolve("verticles.json"), verticles);
    node = RunningNode.start(data, "--verticles", file.toString());
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
    }
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  private static String rowCounts() throws Exception {
    return new NodeDatabase(data).query(ROW_COUNTS).getFirst();
  }

  private static <T> List<T> runConcurrently(List<Callable<T>> tasks) throws Exception {
    var results = new ArrayList<T>();
    try (var clients = Executors.newFixedThreadPool(CLIENTS)) {
      for (var future : clients.invokeAll(tasks)) {
        results.add(future.get());
      }
    }
    return results;
  }

  @Test
  @DisplayName("F6: an excessive length is rejected before the body is read")
  void rejectsInvalidContentLength() throws Exception {
    var before = rowCounts();
    for (var length : List.of("5497558138880", "5368709121")) {
      assertThat(responseForLength(length)).as(length).contains("EntityTooLarge");
    }
    for (var length :
        List.of(
            "9223372036854775807",
            "9223372036854775808",
            "99999999999999999999999",
            "-1",
            "1e3",
            "0x10")) {
      assertThat(responseForLength(length)).as(length).startsWith("HTTP/1.1 400 Bad Request");
    }
    awaitNoOpenWrites();
    assertThat(rowCounts()).isEqualTo(before);
  }

  private static String responseForLength(String length) throws Exception {
    try (var put =
        RawPutRequest.open(RawPutRequest.presignUrl(node.s3Url(), BUCKET, "long"), length)) {
      var response = put.readResponse();
      assertThat(response).as(length).startsWith("HTTP/1.1 400");
      return response;
    }
  }

  @Test
  @DisplayName("F2: a truncated 5 GiB upload creates no object and leaks nothing")
  void truncatedBodyLeaksNothing() throws Exception {
    var before = rowCounts();
    var url = RawPutRequest.presignUrl(node.s3Url(), BUCKET, "early");
    try (var put = RawPutRequest.open(url, "5368709120")) {
      put.send(new byte[4_000_000]);
    }
    awaitNoOpenWrites();
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.find(BUCKET, "early")).isNull();
    }
    assertThat(rowCounts()).isEqualTo(before);
  }

  @Test
  @DisplayName("F2: stalled clients get RequestTimeout and leak nothing")
  @Tag("long")
  void stalledClientsLeakNothing() throws Exception {
    var before = rowCounts();
    List<String> responses =
        runConcurrently(
            List.of(
                () -> stall(1_000, 10),
                () -> stall(100_000, 99_999),
                () -> stall(40_000_000, 0),
                () -> stall(40_000_000, 3_000_000)));
    assertThat(responses)
        .allSatisfy(response ->
            assertThat(response)
                .startsWith("HTTP/1.1 400")
                .contains("<Code>RequestTimeout</Code>"));
    awaitNoOpenWrites();
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.client().listObjectsV2(l -> l.bucket(BUCKET).prefix("stalled")).contents())
          .isEmpty();
    }
    assertThat(rowCounts()).isEqualTo(before);
  }

  private static String stall(int declared, int sent) throws Exception {
    var key = "stalled-" + declared + "-" + sent;
    try (var put =
        RawPutRequest.open(RawPutRequest.presignUrl(node.s3Url(), BUCKET, key), "" + declared)) {
      put.send(new byte[sent]);
      return put.readResponse();
    }
  }

  @Test
  @DisplayName("F2: hundreds of disconnecting clients leak no rows, memory or files")
  @Tag("long")
  void disconnectedClientsLeakNothing() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put(BUCKET, "there", NodeS3Client.randomBytes(1, 1_000_000));
    }
    awaitNoOpenWrites();
    var before = rowCounts();
    long heapBefore = node.heapBytes();
    var tasks = new ArrayList<Callable<Boolean>>();
    for (int i = 0; i < DISCONNECTING_CLIENTS; i++) {
      int number = i;
      tasks.add(() -> disconnectMidBody(number));
    }
    assertThat(runConcurrently(tasks)).containsOnly(true);
    awaitNoOpenWrites();
    assertThat(rowCounts()).isEqualTo(before);
    assertThat(node.heapBytes() - heapBefore).as("heap growth").isLessThan(MAX_HEAP_GROWTH_BYTES);
    // These large concurrent writes would stall if memory permits had leaked.
    try (var store = new NodeS3Client(node.s3Url())) {
      var puts = new ArrayList<Callable<Boolean>>();
      for (int i = 0; i < 8; i++) {
        var key = "after-" + i;
        puts.add(() -> {
          store.put(BUCKET, key, NodeS3Client.randomBytes(key.hashCode(), 12_000_000));
          return true;
        });
      }
      assertThat(runConcurrently(puts)).containsOnly(true);
    }
    awaitAllFilesAccountedFor();
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static boolean disconnectMidBody(int number) throws Exception {
    var url = RawPutRequest.presignUrl(node.s3Url(), BUCKET, "vanished-" + number);
    int declared = number % 3 == 0 ? 100_000 : 40_000_000;
    try (var put = RawPutRequest.open(url, "" + declared)) {
      put.send(new byte[number % 3 == 0 ? 50_000 : 2_500_000]);
    } catch (IOException e) {
      // The node rejected the request with SlowDown before the client disconnected.
      return true;
    }
    return true;
  }

  private static void awaitNoOpenWrites() {
    await("no write in flight")
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> {
          assertThat(node.openFiles(data.resolve("origins")))
              .noneMatch(file -> file.toString().contains("/objects/"));
          assertThat(node.classHistogram())
              .doesNotContain(
                  "io.kintsugi.storage.object.write.ObjectDataWriter;",
                  "io.kintsugi.storage.object.write.StripedSegmentWriter;",
                  "io.kintsugi.storage.object.write.SmallSegmentWriter;",
                  "io.kintsugi.gateway.s3.http.RequestBodyPump;");
        });
  }

  /// Waits for the sessions' low-water marks to pass the abandoned writes, without a restart.
  private static void awaitAllFilesAccountedFor() {
    await("all files accounted for")
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofSeconds(2))
        .untilAsserted(() ->
            assertThat(OriginFileAudit.run(data, Instant.EPOCH, false).leakedFiles())
                .as("%s", new NodeDatabase(data).query(SESSIONS))
                .isEmpty());
  }
}
