package io.kintsugi.e2e.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Sends invalid and boundary names, keys, sizes and layouts to a real node. Valid input must
/// round-trip exactly; invalid input must be rejected without changing the catalog (F4, F6).
@ExtendWith(NodeLogs.class)
class BadInputIT {
  private static final int BLOCK_BYTES = 262_016;
  private static final int MAX_PACKED_BYTES = 131_072;
  private static final int MAX_KEY_BYTES = 1024;
  private static final int RANDOM_KEYS = Boolean.getBoolean("kintsugi.long") ? 10 : 1;
  private static final int CLIENTS = 16;
  private static final String BUCKET = "bad-input";

  /// Row counts of all tables that a write touches.
  private static final String ROW_COUNTS =
      "SELECT (SELECT count(*) FROM version) || ' ' || (SELECT count(*) FROM object) || ' '"
          + " || (SELECT count(*) FROM segment) || ' ' || (SELECT count(*) FROM location) || ' '"
          + " || (SELECT count(*) FROM part) || ' ' || (SELECT count(*) FROM heal_task)";

  private static final String BUCKETS = "SELECT name FROM bucket ORDER BY 1";

  @TempDir private static Path data;
  private static RunningNode node;

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(data);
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

  @ParameterizedTest
  @CsvSource({"1,2", "2,1"})
  @DisplayName("F6: sizes around block, stripe and pack boundaries round-trip")
  void boundarySizesRoundTrip(int k, int m) throws Exception {
    assertBoundarySizesRoundTrip(k, m);
  }

  @ParameterizedTest
  @CsvSource({"4,2", "6,2"})
  @Tag("long")
  void boundarySizesRoundTripInWideLayouts(int k, int m) throws Exception {
    assertBoundarySizesRoundTrip(k, m);
  }

  private static void assertBoundarySizesRoundTrip(int k, int m) throws Exception {
    var bucket = "sizes-" + k + "-" + m;
    node.rest().put("/api/v1/buckets/" + bucket, "{\"layout\":{\"k\":" + k + ",\"m\":" + m + "}}");
    var sizes = new TreeSet<>(List.of(0, 1, 2));
    for (int boundary :
        new int[] {MAX_PACKED_BYTES, BLOCK_BYTES, k * BLOCK_BYTES, 2 * k * BLOCK_BYTES}) {
      sizes.addAll(List.of(boundary - 1, boundary, boundary + 1));
    }
    try (var store = new NodeS3Client(node.s3Url())) {
      var tasks = new ArrayList<Callable<Boolean>>();
      for (int size : sizes) {
        tasks.add(() -> assertRoundTrip(store, bucket, size));
      }
      assertThat(runConcurrently(tasks)).containsOnly(true);
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static boolean assertRoundTrip(NodeS3Client store, String bucket, int size) {
    var key = "size-" + size;
    var body = NodeS3Client.randomBytes(size, size);
    store.put(bucket, key, body);
    assertThat(store.get(bucket, key)).as(key).isEqualTo(body);
    for (int boundary = MAX_PACKED_BYTES; boundary < size; boundary += MAX_PACKED_BYTES) {
      assertRange(store, bucket, body, boundary - 1, Math.min(size, boundary + 2));
    }
    for (int boundary = BLOCK_BYTES; boundary < size; boundary += BLOCK_BYTES) {
      assertRange(store, bucket, body, boundary - 1, Math.min(size, boundary + 1));
    }
    return true;
  }

  private static void assertRange(
      NodeS3Client store, String bucket, byte[] body, int from, int to) {
    var range = "bytes=" + from + "-" + (to - 1);
    var part =
        store
            .client()
            .getObjectAsBytes(b -> b.bucket(bucket).key("size-" + body.length).range(range));
    assertThat(part.asByteArray())
        .as("%s of %d", range, body.length)
        .isEqualTo(Arrays.copyOfRange(body, from, to));
  }

  @Test
  @DisplayName("F6: 1024-byte UTF-8 keys can be stored, listed, scanned and deleted")
  void supportsMaximumLengthUnicodeKeys() throws Exception {
    var keys = new ArrayList<String>();
    for (var piece : List.of("a", "é", "金", "𝄞", "\u0001", "\"\\", "%2F", "a/", "<&>", "\uFFFD")) {
      keys.add(maxLengthKey(piece));
    }
    for (long seed = 0; seed < RANDOM_KEYS; seed++) {
      keys.add(randomKey(seed));
    }
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("keys");
      for (var key : keys) {
        assertThat(key.getBytes(StandardCharsets.UTF_8)).hasSize(MAX_KEY_BYTES);
        store.put("keys", key, key.getBytes(StandardCharsets.UTF_8));
        store.put("keys", key, NodeS3Client.randomBytes(key.hashCode(), 200_000));
        assertThat(store.get("keys", key))
            .isEqualTo(NodeS3Client.randomBytes(key.hashCode(), 200_000));
      }
      var listed =
          store
              .client()
              .listObjectsV2(b -> b.bucket("keys").encodingType(EncodingType.URL))
              .contents()
              .stream()
              .map(object -> object.key())
              .toList();
      assertThat(listed).containsExactlyInAnyOrderElementsOf(keys);
      assertThat(node.rest().deepScanIssues()).isEmpty();
      for (var key : keys) {
        var request = "{\"bucket\":\"keys\",\"object\":%s}".formatted(toJsonString(key));
        var heal =
            node.rest().post("/admin/heal/request", request).path("heal_request_id").asText();
        assertThat(node.rest().awaitHeal(heal).path("status").asText()).isEqualTo("Completed");
        store.client().deleteObject(b -> b.bucket("keys").key(key));
        assertThat(store.find("keys", key)).isNull();
      }
      store.client().deleteBucket(b -> b.bucket("keys"));
    }
  }

  private static String maxLengthKey(String piece) {
    int bytes = piece.getBytes(StandardCharsets.UTF_8).length;
    var text = piece.repeat(MAX_KEY_BYTES / bytes);
    return text + "x".repeat(MAX_KEY_BYTES - bytes * (MAX_KEY_BYTES / bytes));
  }

  /// Uses any code point except NUL and surrogates.
  private static String randomKey(long seed) {
    var random = new Random(seed);
    var text = new StringBuilder();
    int bytes = 0;
    while (bytes < MAX_KEY_BYTES - 4) {
      int character = 1 + random.nextInt(random.nextBoolean() ? 0x7F : 0x10FFFF);
      if (character < 0xD800 || character > 0xDFFF) {
        text.appendCodePoint(character);
        bytes += Character.toString(character).getBytes(StandardCharsets.UTF_8).length;
      }
    }
    return text + "x".repeat(MAX_KEY_BYTES - bytes);
  }

  private static String toJsonString(String text) {
    var json = new StringBuilder("\"");
    for (int i = 0; i < text.length(); i++) {
      json.append("\\u%04x".formatted((int) text.charAt(i)));
    }
    return json.append('"').toString();
  }

  @ParameterizedTest
  @ValueSource(ints = {1025, 1026, 5000})
  void rejectsOverlongKeys(int bytes) throws Exception {
    var before = rowCounts();
    try (var store = new NodeS3Client(node.s3Url())) {
      var key = "k".repeat(bytes);
      for (var body : List.of(new byte[10], new byte[300_000])) {
        assertThatThrownBy(() -> store.put(BUCKET, key, body))
            .isInstanceOfSatisfying(
                S3Exception.class, e -> assertS3Error(e, 400, "KeyTooLongError"));
      }
      assertThatThrownBy(() -> store.client().createMultipartUpload(b -> b.bucket(BUCKET).key(key)))
          .isInstanceOfSatisfying(S3Exception.class, e -> assertS3Error(e, 400, "KeyTooLongError"));
    }
    assertThat(rowCounts()).isEqualTo(before);
  }

  private static void assertS3Error(S3Exception response, int status, String code) {
    assertThat(response.statusCode()).as(response.getMessage()).isEqualTo(status);
    assertThat(response.awsErrorDetails().errorCode()).isEqualTo(code);
  }

  @ParameterizedTest(name = "{index}")
  @ValueSource(
      strings = {
        "a",
        "ab",
        "Abc",
        "a_b",
        "a b",
        "-abc",
        "abc-",
        ".abc",
        "abc.",
        "a..b",
        "a.-b",
        "a-.b",
        "192.168.1.1",
        "ünder",
        "金継ぎ",
        "a\u0000b",
        "a\tb",
        "a%b",
        "a?b",
        "a+b",
        "..",
        "...",
        "abcdefghijklmnopqrstuvwxyz-abcdefghijklmnopqrstuvwxyz-0123456789"
      })
  @DisplayName("F4, F6: REST and S3 reject the same bucket names")
  void bothGatewaysRejectInvalidBucketNames(String name) throws Exception {
    var before = new NodeDatabase(data).query(BUCKETS);
    var encoded = URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    for (var method : List.of("PUT", "GET", "DELETE")) {
      var response =
          sendRest(method, "/api/v1/buckets/" + encoded, method.equals("PUT") ? "{}" : "");
      assertThat(response).as("%s %s", method, name).matches("(?s)4[0-9]{2} .*");
      assertThat(response).doesNotContain("INTERNAL_ERROR");
    }
    if (!name.equals("..") && !name.equals("...")) {
      try (var store = new NodeS3Client(node.s3Url())) {
        assertThatThrownBy(() -> store.createBucket(name)).isInstanceOf(RuntimeException.class);
      }
    }
    assertThat(new NodeDatabase(data).query(BUCKETS)).isEqualTo(before);
  }

  /// Returns the status code followed by the body.
  private static String sendRest(String method, String path, String body) throws Exception {
    try (var http = HttpClient.newHttpClient()) {
      var request =
          HttpRequest.newBuilder(URI.create(node.httpUrl() + path))
              .method(method, BodyPublishers.ofString(body))
              .header("Content-Type", "application/json")
              .build();
      var response = http.send(request, BodyHandlers.ofString());
      return response.statusCode() + " " + response.body();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"k\":0,\"m\":2}",
        "{\"k\":-1,\"m\":2}",
        "{\"k\":17,\"m\":2}",
        "{\"k\":6,\"m\":-1}",
        "{\"k\":6,\"m\":9}",
        "{\"k\":2147483648,\"m\":2}",
        "{\"k\":99999999999999999999,\"m\":2}",
        "{\"k\":1.5,\"m\":2}",
        "{\"k\":\"six\",\"m\":2}",
        "{\"k\":null,\"m\":2}",
        "{\"k\":6}",
        "[6,2]",
        "{\"k\":1e400,\"m\":2}",
        "\"6+2\""
      })
  @DisplayName("F4: an invalid k+m layout creates no bucket")
  void rejectsInvalidLayouts(String layout) throws Exception {
    var before = new NodeDatabase(data).query(BUCKETS);
    var response = sendRest("PUT", "/api/v1/buckets/absurd", "{\"layout\":" + layout + "}");
    assertThat(response).startsWith("400 ").contains("layout");
    assertThat(new NodeDatabase(data).query(BUCKETS)).isEqualTo(before);
  }

  @Test
  @DisplayName("F6: writes fail with 503 and leave no rows if the layout needs more origins")
  void rejectsWritesWhenLayoutExceedsOrigins() throws Exception {
    node.rest()
        .put("/api/v1/buckets/too-wide?accept_risk=writes-stop", "{\"layout\":{\"k\":16,\"m\":8}}");
    var before = rowCounts();
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int size : new int[] {0, 100, 1_000_000}) {
        assertThatThrownBy(() -> store.put("too-wide", "x", NodeS3Client.randomBytes(1, size)))
            .isInstanceOfSatisfying(
                S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(503));
      }
      assertThat(store.find("too-wide", "x")).isNull();
    }
    assertThat(rowCounts()).isEqualTo(before);
    node.rest().put("/api/v1/buckets/too-wide", "{\"layout\":{\"k\":2,\"m\":2}}");
  }
}
