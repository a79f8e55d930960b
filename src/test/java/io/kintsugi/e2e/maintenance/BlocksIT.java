package io.kintsugi.e2e.maintenance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.core.format.Cid;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that content-addressed blocks are erasure-coded, scanned and healed like objects (C4).
@ExtendWith(NodeLogs.class)
class BlocksIT {
  private static final ObjectMapper JSON = new ObjectMapper();

  /// Large enough to be stored in shard files instead of packs.
  private static final int LARGE_BYTES = 300_000;

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir private static Path data;
  private static RunningNode node;
  private static HttpClient http;

  @BeforeAll
  static void startNode() {
    node = RunningNode.start(data);
    http = HttpClient.newHttpClient();
  }

  @AfterAll
  static void stopNode() {
    http.close();
    node.close();
  }

  private static HttpResponse<byte[]> call(String method, String path, byte[] body)
      throws Exception {
    return http.send(
        HttpRequest.newBuilder(URI.create(node.httpUrl() + "/api/v1/blocks" + path))
            .method(method, BodyPublishers.ofByteArray(body))
            .build(),
        BodyHandlers.ofByteArray());
  }

  private static HttpResponse<byte[]> call(String method, String path) throws Exception {
    return call(method, path, new byte[0]);
  }

  private static JsonNode data(HttpResponse<byte[]> response) throws Exception {
    return JSON.readTree(response.body()).path("data");
  }

  private static byte[] random(int seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private static Cid put(byte[] block) throws Exception {
    var cid = Cid.of(ByteBuffer.wrap(block));
    assertThat(call("PUT", "/" + cid.toBase32(), block).statusCode()).isEqualTo(201);
    return cid;
  }

  @Test
  @DisplayName("C4: put, get, has, list, length, delete")
  void storesBlocksByCid() throws Exception {
    var small = put("kintsugi".getBytes(UTF_8));
    var large = put(random(1, LARGE_BYTES));
    assertThat(call("GET", "/" + large.toBase32()).body()).isEqualTo(random(1, LARGE_BYTES));
    assertThat(call("HEAD", "/" + small.toBase32()).headers().firstValueAsLong("content-length"))
        .hasValue(8);
    var cids = new HashSet<String>();
    var list = data(call("GET", "?limit=1000"));
    list.path("blocks")
        .forEach(block -> {
          cids.add(block.path("cid").asText());
          assertThat(block.path("backends").size()).isGreaterThan(1);
        });
    assertThat(cids).contains(small.toBase32(), large.toBase32());
    assertThat(data(call("GET", "/count")).path("count").asInt()).isEqualTo(cids.size());
    assertThat(data(call("DELETE", "/" + small.toBase32())).path("deleted").asBoolean()).isTrue();
    assertThat(call("GET", "/" + small.toBase32()).statusCode()).isEqualTo(404);

    node.close();
    node = RunningNode.start(data);
    assertThat(call("GET", "/" + large.toBase32()).body()).isEqualTo(random(1, LARGE_BYTES));
    assertThat(data(call("GET", "/count")).path("count").asInt()).isEqualTo(cids.size() - 1);
  }

  @Test
  @DisplayName("C4: a corrupt block is never returned, and is restored by healing or another PUT")
  void neverReturnsCorruptBlock() throws Exception {
    var block = random(2, LARGE_BYTES);
    var cid = put(block);
    // A write may skip a slow origin, whose shard is healed afterwards.
    node.rest().awaitFullRedundancy();
    var shards = new NodeShardFiles(data).shards(".blocks", cid.toBase32());
    assertThat(shards).hasSize(8);
    flipBit(shards.get(0));
    flipBit(shards.get(3));
    assertThat(call("GET", "/" + cid.toBase32()).body()).isEqualTo(block);
    // A read reports damage shortly after it responds.
    await("both shards are healed")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(new NodeShardFiles(data).shards(".blocks", cid.toBase32()))
                .hasSize(8)
                .doesNotContain(shards.get(0), shards.get(3)));
    node.rest().awaitFullRedundancy();

    for (var shard : new NodeShardFiles(data).shards(".blocks", cid.toBase32()).subList(0, 3)) {
      flipBit(shard);
    }
    HttpResponse<byte[]> response = null;
    try {
      response = call("GET", "/" + cid.toBase32());
    } catch (java.io.IOException e) {
      assertThat(e).as("aborted response").isNotNull();
    }
    if (response != null) {
      assertThat(response.statusCode()).isGreaterThanOrEqualTo(500);
      assertThat(response.body()).isNotEqualTo(block).hasSizeLessThan(2000);
    }
    assertThat(call("PUT", "/" + cid.toBase32(), block).statusCode()).isEqualTo(201);
    assertThat(call("GET", "/" + cid.toBase32()).body()).isEqualTo(block);
  }

  private static void flipBit(Path shard) throws Exception {
    var bytes = Files.readAllBytes(shard);
    bytes[5000] ^= 1;
    Files.write(shard, bytes);
  }

  @Test
  @DisplayName("C4: the block bucket is hidden from S3 clients")
  void blockBucketIsHiddenFromS3() throws Exception {
    put("hidden".getBytes(UTF_8));
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.client().listBuckets().buckets())
          .noneMatch(bucket -> bucket.name().startsWith("."));
      assertThatThrownBy(() -> store.put(".blocks", "bafk", new byte[1]))
          .isInstanceOf(Exception.class);
    }
    assertThat(node.rest().get("/api/v1/buckets/.blocks").path("layout").path("k").asInt())
        .isEqualTo(6);
  }
}
