package io.kintsugi.e2e.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.SignedForm;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;

/// Sends each input of the table in SECURITY.md at its maximum size, on many connections whose
/// responses are never read. Another tenant must be served without a retry, and the node, which
/// exits if its small heap is exhausted, must keep running.
class TenantIsolationIT {

  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final int PAGE = 1_000;

  /// More than the S3 port of this node admits.
  private static final int ALL_CONNECTIONS = 1_500;

  private static final String UNSIGNED = "UNSIGNED-PAYLOAD";
  private static final String HOST = " HTTP/1.1\r\nHost: localhost\r\n";
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 300_000);

  private record Tenant(String accessKey, String secretKey, String token) {

    NodeS3Client connect() {
      var credentials = AwsBasicCredentials.create(accessKey, secretKey);
      return new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials));
    }
  }

  /// @param status the response to a single request, or 0 if the request is never complete
  /// @param connections how many send the request in the short run
  record Input(String name, int port, String request, int status, int connections) {

    @Override
    public String toString() {
      return name;
    }
  }

  @TempDir private static Path data;
  private static RunningNode node;
  private static Tenant attacker;
  private static NodeS3Client victim;
  private static NodeRestClient victimRest;
  private static int s3Port;
  private static int restPort;

  @BeforeAll
  static void start() throws Exception {
    node = RunningNode.startWithJvmOption("-Xmx256m", data);
    s3Port = URI.create(node.s3Url()).getPort();
    restPort = URI.create(node.httpUrl()).getPort();
    attacker = createTenant("attacker");
    var other = createTenant("victim");
    victim = other.connect();
    victimRest = new NodeRestClient(node.httpUrl(), HttpClient.newBuilder(), other.token());
    victim.createBucket("victim");
    try (var s3 = attacker.connect();
        var writers = Executors.newFixedThreadPool(16)) {
      s3.createBucket("attacker");
      s3.client()
          .putBucketVersioning(
              r -> r.bucket("attacker").versioningConfiguration(c -> c.status("Enabled")));
      s3.put("attacker", "object", CONTENT);
      for (int i = 0; i < PAGE; i++) {
        var key = longKey(i);
        writers.execute(() -> s3.put("attacker", key, new byte[0]));
      }
    }
  }

  @AfterAll
  static void stop() {
    victim.close();
    node.close();
  }

  private static Tenant createTenant(String name) throws Exception {
    node.rest().post("/api/v1/users", JsonObject.of("name", name).encode());
    var grants = JsonObject.of(name, "owner", ".blocks", "write");
    var body = JsonObject.of("user", name, "grants", grants).encode();
    var key = node.rest().post("/api/v1/keys", body);
    var token = node.rest().post("/api/v1/tokens", body).get("token").asText();
    return new Tenant(key.get("access_key").asText(), key.get("secret_key").asText(), token);
  }

  /// Has 1,024 bytes, which take six times as many in XML.
  private static String longKey(int number) {
    return "%04d%s/k".formatted(number, "\"".repeat(1_018));
  }

  static List<Input> inputs() throws Exception {
    var fields = new HashMap<String, String>();
    IntStream.range(0, 490).forEach(i -> fields.put("x-" + i, "v".repeat(45)));
    var stored = new HashMap<String, String>();
    IntStream.range(0, 480).forEach(i -> stored.put("x-amz-meta-" + i, "a"));
    stored.putAll(
        Map.of(
            "content-disposition", "a".repeat(2_000),
            "x-amz-tagging", repeat(10, i -> i + "k".repeat(127) + "=" + "v".repeat(256), "&"),
            "x-amz-grant-read", repeat(99, i -> "id=" + "u".repeat(60) + i, ",")));
    var key = "/attacker/" + "k".repeat(1_024);
    var keys = repeat(PAGE, i -> "<Object><Key>" + "m".repeat(1_020) + i + "</Key></Object>", "");
    var delete = "<Delete>" + keys + "</Delete>";
    var md5 = MessageDigest.getInstance("MD5").digest(delete.getBytes(UTF_8));
    var part = "<Part><PartNumber>%d</PartNumber><ETag>" + "0".repeat(32) + "</ETag></Part>";
    var parts = repeat(10_000, i -> part.formatted(i + 1), "");
    var complete = "<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>";
    var upload = "/attacker/k?uploadId=" + "0".repeat(32);
    var chunked = Map.of("x-amz-decoded-content-length", "100000");
    var form =
        new String(
            SignedForm.body(Map.of("key", "k", "a", "a".repeat(19_000)), new byte[1]), UTF_8);
    var sts = "Action=AssumeRole&Version=2011-06-15&Policy=" + "a".repeat(32_000);
    var json = repeat(100, i -> "{\"key\":\"" + "m".repeat(1_000) + i + "\"}", ",");
    var bucket = "/api/v1/buckets/attacker";
    return List.of(
        s3("headers", signed("GET /attacker/object", fields, ""), 200, 200),
        s3(
            "query",
            signed("GET /attacker/object?" + repeat(512, i -> "x-" + i + "=1", "&")),
            200,
            200),
        s3(
            "ranges",
            signed(
                "GET /attacker/object",
                Map.of("range", "bytes=" + "0-0,".repeat(7_000) + "1-"),
                ""),
            200,
            100),
        s3("versions with metadata, tags and grants", signed("PUT " + key, stored, "x"), 200, 100),
        s3(
            "uploads with metadata, tags and grants",
            signed("POST " + key + "?uploads", stored, ""),
            200,
            100),
        s3(
            "stored headers above their limit",
            signed("PUT " + key, Map.of("cache-control", "a".repeat(8_193)), "x"),
            400,
            20),
        s3("listing of uploads", signed("GET /attacker?uploads"), 200, 100),
        s3("listing of common prefixes", signed("GET /attacker?delimiter=/"), 200, 100),
        s3("listing on all connections", signed("GET /attacker?list-type=2"), 200, ALL_CONNECTIONS),
        s3(
            "DeleteObjects",
            signed(
                "POST /attacker?delete",
                Map.of("content-md5", Base64.getEncoder().encodeToString(md5)),
                delete),
            200,
            20),
        s3("listing of versions and delete markers", signed("GET /attacker?versions"), 200, 100),
        s3("10,000 parts", signed("POST " + upload, Map.of(), complete), 404, 40),
        s3(
            "documents that never arrive",
            signed("POST " + upload, Map.of("content-length", "100000"), ""),
            0,
            700),
        s3("pipelined requests", signed("HEAD " + key).repeat(1_000), 200, 20),
        s3(
            "copies",
            signed("PUT /attacker/copy", Map.of("x-amz-copy-source", "attacker/object"), ""),
            200,
            100),
        s3(
            "tiny chunks",
            signed(
                "PUT /attacker/k",
                "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
                chunked,
                "1\r\nx\r\n".repeat(100_000)),
            400,
            50),
        s3(
            "anonymous form",
            unsigned("POST /attacker", "Content-Type: " + SignedForm.CONTENT_TYPE, form),
            403,
            200),
        s3(
            "anonymous STS request",
            unsigned("POST /", "Content-Type: application/x-www-form-urlencoded", sts),
            400,
            200),
        rest("listing", "GET " + bucket + "/versions?limit=1000", "", 200, 100),
        rest("deletion", "POST " + bucket + "/delete", "{\"objects\":[" + json + "]}", 200, 20),
        rest(
            "JSON tokens",
            "POST " + bucket + "/delete",
            "{\"a\":[" + "{},".repeat(49_000) + "1]}",
            400,
            100),
        rest(
            "share links",
            "POST " + bucket + "/share?key=object",
            "{\"expires_in\":\"1h\"}",
            200,
            100),
        rest("blocks", "POST /api/v1/blocks", "a".repeat(4 << 20), 201, 20));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("inputs")
  void floodLeavesAnotherTenantServed(Input input) throws Exception {
    var request = input.request().getBytes(UTF_8);
    if (input.status() != 0) {
      // The previous flood may still hold the attacker's share of the memory.
      var status =
          await()
              .pollDelay(Duration.ZERO)
              .atMost(Duration.ofMinutes(1))
              .until(() -> statusOf(input, request), code -> code != 503);
      assertThat(status).isEqualTo(input.status());
    }
    int count = LONG ? Math.min(10 * input.connections(), ALL_CONNECTIONS) : input.connections();
    var clients = new ArrayList<RawS3Client>();
    var sent = new CountDownLatch(count);
    try {
      for (int i = 0; i < count; i++) {
        var client = new RawS3Client(input.port(), 4_096);
        clients.add(client);
        Thread.ofVirtual().start(() -> send(client, request, sent));
      }
      // The node need not read everything.
      var _ = sent.await(1, TimeUnit.SECONDS);

      for (int round = 0; round < (LONG ? 10 : 1); round++) {
        assertVictimIsServed();
      }
    } finally {
      for (var client : clients) {
        client.close();
      }
    }
    assertThat(node.isAlive()).isTrue();
  }

  private static void assertVictimIsServed() throws Exception {
    victim.put("victim", "k", CONTENT);
    assertThat(victim.get("victim", "k")).isEqualTo(CONTENT);
    assertThat(victim.client().listObjectsV2(r -> r.bucket("victim")).contents()).hasSize(1);
    assertThat(victimRest.get("/api/v1/buckets/victim/objects").get("objects")).hasSize(1);
    var entry = ObjectIdentifier.builder().key("k").build();
    var result =
        victim.client().deleteObjects(r -> r.bucket("victim").delete(d -> d.objects(entry)));
    assertThat(result.deleted()).hasSize(1);
  }

  private static int statusOf(Input input, byte[] request) throws IOException {
    try (var client = new RawS3Client(input.port())) {
      Thread.ofVirtual().start(() -> send(client, request, new CountDownLatch(1)));
      return client.receive(true).status();
    }
  }

  private static void send(RawS3Client client, byte[] request, CountDownLatch sent) {
    try {
      client.send(request);
    } catch (IOException _) {
      // Either side may close the connection.
    }
    sent.countDown();
  }

  private static Input s3(String name, String request, int status, int connections) {
    return new Input("S3: " + name, s3Port, request, status, connections);
  }

  private static Input rest(String name, String line, String body, int status, int connections) {
    var headers = "Content-Type: application/json\r\nAuthorization: Bearer " + attacker.token();
    return new Input("REST: " + name, restPort, unsigned(line, headers, body), status, connections);
  }

  private static String unsigned(String line, String headers, String body) {
    return line + HOST + headers + "\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
  }

  private static String signed(String line) throws IOException {
    return signed(line, Map.of(), "");
  }

  private static String signed(String line, Map<String, String> headers, String body)
      throws IOException {
    return signed(line, UNSIGNED, headers, body);
  }

  private static String signed(
      String line, String payload, Map<String, String> headers, String body) throws IOException {
    var all = new HashMap<>(headers);
    all.putIfAbsent("content-length", Integer.toString(body.length()));
    var words = line.split(" ", 2);
    try (var client = new RawS3Client(s3Port)) {
      return client
              .signingAs(attacker.accessKey(), attacker.secretKey())
              .signedHead(words[0], words[1], payload, all)
          + body;
    }
  }

  private static String repeat(int count, IntFunction<String> text, String separator) {
    return IntStream.range(0, count).mapToObj(text).collect(joining(separator));
  }
}
