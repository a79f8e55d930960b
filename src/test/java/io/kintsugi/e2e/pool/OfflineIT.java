package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.SdkResponse;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Tests that cached data is served while all origins are down (B7).
@ExtendWith(NodeLogs.class)
class OfflineIT {
  private static final int DISKS = 8;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final String BUCKET = "offline";
  private static final String TREE = "/api/v1/trees/" + BUCKET;

  @TempDir private Path data;

  private static byte[] content(int seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  @Test
  @DisplayName("test_serve_cached_offline")
  @Tag("smoke")
  void servesCachedObjectsDuringOutage() throws Exception {
    try (var node = RunningNode.startCachingAll(data)) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
        store.put(BUCKET, "large", content(1, 3_000_000));
        store.put(BUCKET, "small", content(2, 3_000));
        store.put(BUCKET, "unread", content(3, 3_000));
        store.get(BUCKET, "large");
        store.get(BUCKET, "small");
      }
      assertThat(awaitCopies(node, 2)).isEqualTo(2);
    }
    try (var node = RunningNode.startCachingAll(data);
        var store = new NodeS3Client(node.s3Url())) {
      var outages = new OutageSimulator(node);
      for (int i = 1; i <= DISKS; i++) {
        outages.takeOffline("disk-" + i);
      }
      assertThat(store.get(BUCKET, "large")).isEqualTo(content(1, 3_000_000));
      assertThat(store.get(BUCKET, "small")).isEqualTo(content(2, 3_000));
      var head =
          store.client().getObject(b -> b.bucket(BUCKET).key("large").range("bytes=70000-70009"));
      try (head) {
        assertThat(head.readAllBytes())
            .isEqualTo(java.util.Arrays.copyOfRange(content(1, 3_000_000), 70_000, 70_010));
        var http = head.response().sdkHttpResponse();
        assertThat(http.firstMatchingHeader("x-kintsugi-served-from")).contains("cache");
        assertThat(http.firstMatchingHeader("x-kintsugi-cached-at")).isPresent();
      }
      // An uncached object must be reported as unavailable, not as missing.
      assertThatThrownBy(() -> store.get(BUCKET, "unread"))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(503));
      assertThat(node.rest().get("/api/v1/cache").path("hits").asInt()).isGreaterThanOrEqualTo(3);

      for (int i = 1; i <= DISKS; i++) {
        outages.bringOnline("disk-" + i);
      }
      outages.awaitHealthy();
      assertThat(store.get(BUCKET, "unread")).isEqualTo(content(3, 3_000));
      var online = store.client().getObjectAsBytes(b -> b.bucket(BUCKET).key("large")).response();
      assertThat(online.sdkHttpResponse().firstMatchingHeader("x-kintsugi-served-from")).isEmpty();
    }
  }

  private static RunningNode startNode(Path data, int metadataMegabytes) throws Exception {
    var file = data.resolve("kintsugi.toml");
    Files.writeString(
        file,
        """
        [cache]
        content_cache_gb = 1
        metadata_cache_mb = %d
        """
            .formatted(metadataMegabytes));
    return RunningNode.startCachingAll(data, "--config", file.toString(), "--origins", "2");
  }

  private static String header(SdkResponse response, String name) {
    return response.sdkHttpResponse().firstMatchingHeader(name).orElse("");
  }

  @Test
  @DisplayName("B7, B11: a tree can be listed and read while all origins are down")
  @Tag("long")
  void servesCachedTreeDuringOutage(@TempDir Path directories) throws Exception {
    var nas = Files.createDirectories(directories.resolve("nas"));
    var offlineDir = directories.resolve("away");
    Files.createDirectories(nas.resolve("photos"));
    Files.write(nas.resolve("photos/a.jpg"), content(1, 500_000));
    Files.writeString(nas.resolve("unread.txt"), "never read");
    try (var node = startNode(data, 10);
        var store = new NodeS3Client(node.s3Url())) {
      node.rest()
          .post(
              "/api/v1/origins",
              "{\"id\":\"nas\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                  .formatted(nas));
      node.rest().put(TREE, "{\"sources\":[{\"origin\":\"nas\"}],\"partial_listings\":true}");
      assertThat(store.get(BUCKET, "photos/a.jpg")).isEqualTo(content(1, 500_000));
      assertThat(node.rest().get(TREE + "/files").path("as_of").isNull()).isTrue();
      awaitCopies(node, 1);

      Files.move(nas, offlineDir);
      node.rest().post("/api/v1/origins/nas/check", "");
      assertServedByS3(store);
      assertServedByRest(node);
      assertThatThrownBy(() -> store.get(BUCKET, "unread.txt"))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(503));

      Files.move(offlineDir, nas);
      awaitComplete(node);
      var listing = store.client().listObjectsV2(l -> l.bucket(BUCKET));
      assertThat(header(listing, "x-kintsugi-as-of")).isEmpty();
      assertThat(store.get(BUCKET, "unread.txt")).asString().isEqualTo("never read");
    }
    try (var node = startNode(data, 0)) {
      awaitComplete(node);
      assertThat(node.rest().get(TREE + "/files").path("files")).hasSize(2);
      Files.move(nas, offlineDir);
      node.rest().post("/api/v1/origins/nas/check", "");
      assertThat(node.rest().expectError("GET", TREE + "/files", 503)).contains("nas");
    }
  }

  /// Probes the origin, because it is only used again after a successful check.
  private static void awaitComplete(RunningNode node) {
    await("listing is complete")
        .atMost(TIMEOUT)
        .until(() -> {
          node.rest().post("/api/v1/origins/nas/check", "");
          return node.rest().get(TREE + "/files").path("complete").asBoolean();
        });
  }

  private static void assertServedByS3(NodeS3Client store) {
    var page = store.client().listObjectsV2(l -> l.bucket(BUCKET));
    assertThat(page.contents())
        .extracting(S3Object::key)
        .containsExactly("photos/a.jpg", "unread.txt");
    assertThat(header(page, "x-kintsugi-complete")).isEqualTo("false");
    assertThat(header(page, "x-kintsugi-unreachable-origins")).isEqualTo("nas");
    assertThat(header(page, "x-kintsugi-as-of")).isNotEmpty();
    var head = store.client().headObject(h -> h.bucket(BUCKET).key("photos/a.jpg"));
    assertThat(header(head, "x-kintsugi-as-of")).isNotEmpty();
    var actual = store.client().getObjectAsBytes(g -> g.bucket(BUCKET).key("photos/a.jpg"));
    assertThat(actual.asByteArray()).isEqualTo(content(1, 500_000));
    assertThat(header(actual.response(), "x-kintsugi-served-from")).isEqualTo("cache");
    assertThat(header(actual.response(), "x-kintsugi-cached-at")).isNotEmpty();
  }

  private static void assertServedByRest(RunningNode node) throws Exception {
    var page = node.rest().get(TREE + "/files");
    assertThat(page.path("files")).hasSize(2);
    assertThat(page.path("complete").asBoolean()).isFalse();
    assertThat(page.path("as_of").isTextual()).isTrue();
    var file = node.rest().get(TREE + "/file?key=unread.txt");
    assertThat(file.path("as_of").isTextual()).isTrue();
    try (var client = HttpClient.newHttpClient()) {
      var uri = URI.create(node.httpUrl() + TREE + "/content?key=photos/a.jpg");
      var actual = client.send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofByteArray());
      assertThat(actual.body()).isEqualTo(content(1, 500_000));
      assertThat(actual.headers().firstValue("X-Kintsugi-Served-From")).contains("cache");
      assertThat(actual.headers().firstValue("X-Kintsugi-Cached-At")).isPresent();
    }
  }

  /// A cache entry is completed shortly after the client's read.
  private static int awaitCopies(RunningNode node, int expected) throws Exception {
    await()
        .atMost(TIMEOUT)
        .until(() -> node.rest().get("/api/v1/cache").path("copies").asInt() >= expected);
    return node.rest().get("/api/v1/cache").path("copies").asInt();
  }
}
