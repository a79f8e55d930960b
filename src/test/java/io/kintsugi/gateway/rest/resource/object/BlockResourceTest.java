package io.kintsugi.gateway.rest.resource.object;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.Cid;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.gateway.rest.RestFixture;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonArray;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the block endpoints against an in-memory object store (C4).
class BlockResourceTest extends RestFixture {
  private static final String RAW = "application/octet-stream";
  private static final String BLOCKS = "/api/v1/blocks";
  private static final Instant AT = Instant.parse("2026-01-02T03:04:05Z");

  private final InMemoryObjects store = new InMemoryObjects();
  private String deployment = "";

  @BeforeEach
  void deployStore() {
    store.objects.clear();
    store.hasBucket = false;
    store.cachedAt = null;
    deployment = vertx.deployVerticle(store).await();
  }

  @AfterEach
  void undeployStore() {
    vertx.undeploy(deployment).await();
  }

  private static Cid cid(String content) {
    return Cid.of(ByteBuffer.wrap(content.getBytes(UTF_8)));
  }

  private RestTestClient.Response put(String content) {
    return client.call("PUT", BLOCKS + "/" + cid(content).toBase32(), content, "Content-Type", RAW);
  }

  @Test
  @DisplayName("test_pool_basic: a stored block can be read back")
  void storedBlockCanBeReadBack() {
    var response = put("test data");
    assertThat(response.status()).isEqualTo(201);
    openApi.assertConforms("PUT", BLOCKS + "/{cid}", 201, response.json());
    assertThat(response.data().getJsonArray("backends"))
        .isEqualTo(new JsonArray(List.of("disk-1", "disk-3")));

    var path = BLOCKS + "/" + cid("test data").toBase32();
    var fetched = client.get(path);
    assertThat(fetched.response().body()).isEqualTo("test data");
    assertThat(fetched.header("content-type")).isEqualTo(RAW);
    assertThat(fetched.header("etag")).isEqualTo('"' + cid("test data").toBase32() + '"');
    assertThat(fetched.header("x-kintsugi-backends")).isEqualTo("disk-1,disk-3");
    var head = client.call("HEAD", path, null);
    assertThat(head.status()).isEqualTo(200);
    assertThat(head.header("content-length")).isEqualTo("9");
    assertThat(head.response().body()).isEmpty();
    assertThat(store.reads.get()).as("a HEAD reads nothing").isEqualTo(1);
  }

  @Test
  void acceptsSizesFromZeroToLimit() {
    assertThat(put("").status()).isEqualTo(201);
    assertThat(client.get(BLOCKS + "/" + cid("").toBase32()).response().body()).isEmpty();
    var large = "x".repeat(4 << 20);
    assertThat(put(large).status()).isEqualTo(201);
    var response = client.call("POST", BLOCKS, large + "x", "Content-Type", RAW);
    assertThat(response.status()).isEqualTo(413);
    assertThat(response.json().getJsonObject("details").getString("limit_bytes"))
        .isEqualTo("4194304");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"application/x-www-form-urlencoded", "multipart/form-data; boundary=x", "text/x"})
  @DisplayName("C4: the content type of an upload is ignored")
  void ignoresContentType(String type) {
    var content = "a%zz&=" + "b".repeat(10_000);
    var response = client.call("POST", BLOCKS, content, "Content-Type", type);
    assertThat(response.status()).isEqualTo(201);
    assertThat(response.data().getString("cid")).isEqualTo(cid(content).toBase32());
  }

  @Test
  void postReturnsCid() {
    var response = client.call("POST", BLOCKS, "hello", "Content-Type", RAW);
    assertThat(response.status()).isEqualTo(201);
    openApi.assertConforms("POST", BLOCKS, 201, response.json());
    assertThat(response.data().getString("cid"))
        .isEqualTo("bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq");
  }

  @Test
  void existingBlockIsNotRewritten() {
    put("twice");
    var again = put("twice");
    assertThat(again.status()).isEqualTo(200);
    openApi.assertConforms("PUT", BLOCKS + "/{cid}", 200, again.json());
    assertThat(again.data().getBoolean("created")).isFalse();
    assertThat(store.writes.get()).isEqualTo(1);
  }

  @Test
  void corruptBlockIsRejectedAndRepairedByPut() {
    put("sound");
    store.objects.put(cid("sound").toBase32(), Buffer.buffer("wrong"));
    var path = BLOCKS + "/" + cid("sound").toBase32();
    var damaged = client.get(path);
    assertThat(damaged.status()).isEqualTo(500);
    assertThat(damaged.json().getString("code")).isEqualTo("CORRUPT");
    assertThat(damaged.json().getJsonObject("details").getString("found"))
        .isEqualTo(cid("wrong").toBase32());
    assertThat(put("sound").status()).isEqualTo(201);
    assertThat(client.get(path).response().body()).isEqualTo("sound");
  }

  @Test
  @DisplayName("B7: a block that is only cached is flagged on GET and rewritten on PUT")
  void cachedCopyDoesNotCountAsStored() {
    put("cached");
    store.cachedAt = AT;
    var fetched = client.get(BLOCKS + "/" + cid("cached").toBase32());
    assertThat(fetched.response().body()).isEqualTo("cached");
    assertThat(fetched.header("x-kintsugi-served-from")).isEqualTo("cache");
    assertThat(fetched.header("x-kintsugi-cached-at")).isEqualTo(AT.toString());
    assertThat(put("cached").status()).isEqualTo(201);
    assertThat(store.writes.get()).isEqualTo(2);
  }

  @Test
  void rejectsCidMismatch() {
    var response = client.call("PUT", BLOCKS + "/" + cid("a").toBase32(), "b", "Content-Type", RAW);
    assertThat(response.status()).isEqualTo(400);
    assertThat(response.json().getString("code")).isEqualTo("INVALID_REQUEST");
    assertThat(response.json().getJsonObject("details").getString("found"))
        .isEqualTo(cid("b").toBase32());
    assertThat(store.objects).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWKPbdG",
        "bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi",
        "hello",
        "b..%2f..%2fetc"
      })
  void rejectsInvalidCid(String text) {
    for (var method : List.of("GET", "HEAD", "PUT", "DELETE")) {
      var response = client.call(method, BLOCKS + "/" + text, null);
      assertThat(response.status()).as(method).isEqualTo(400);
    }
  }

  @Test
  void distinguishesNotFoundFromUnavailable() {
    var path = BLOCKS + "/" + cid("never").toBase32();
    assertThat(client.get(path).status()).isEqualTo(404);
    store.hasBucket = true;
    assertThat(client.get(path).status()).isEqualTo(404);
    put("there");
    store.unavailable = true;
    try {
      assertThat(client.get(BLOCKS + "/" + cid("there").toBase32()).status()).isEqualTo(503);
    } finally {
      store.unavailable = false;
    }
  }

  @Test
  void listsCountsAndDeletesBlocks() {
    var empty = client.get(BLOCKS);
    openApi.assertConforms("GET", BLOCKS, 200, empty.json());
    assertThat(empty.data().getJsonArray("blocks")).isEmpty();
    assertThat(client.get(BLOCKS + "/count").data().getLong("count")).isZero();
    for (int i = 0; i < 5; i++) {
      put("block " + i);
    }
    var count = client.get(BLOCKS + "/count");
    openApi.assertConforms("GET", BLOCKS + "/count", 200, count.json());
    assertThat(count.data().getLong("count")).isEqualTo(5);

    var first = client.get(BLOCKS + "?limit=3");
    openApi.assertConforms("GET", BLOCKS, 200, first.json());
    assertThat(first.data().getJsonArray("blocks")).hasSize(3);
    var rest = client.get(BLOCKS + "?limit=3&after=" + first.data().getString("next"));
    assertThat(rest.data().getJsonArray("blocks")).hasSize(2);
    assertThat(rest.data().getString("next")).isNull();

    var path = BLOCKS + "/" + cid("block 3").toBase32();
    var deleted = client.call("DELETE", path, null);
    openApi.assertConforms("DELETE", BLOCKS + "/{cid}", 200, deleted.json());
    assertThat(deleted.data().getBoolean("deleted")).isTrue();
    assertThat(client.call("DELETE", path, null).data().getBoolean("deleted")).isFalse();
    assertThat(client.get(path).status()).isEqualTo(404);
  }

  /// Reports each object as one segment with durable shards on two origins.
  private static final class InMemoryObjects extends VerticleBase {
    final NavigableMap<String, Buffer> objects = new ConcurrentSkipListMap<>();
    volatile boolean hasBucket;
    volatile boolean unavailable;
    volatile @Nullable Instant cachedAt;
    final AtomicInteger reads = new AtomicInteger();
    final AtomicInteger writes = new AtomicInteger();

    @Override
    public Future<?> start() {
      reads.set(0);
      writes.set(0);
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      var bus = env.bus();
      bus.handle(CatalogContract.FIND_OBJECT, request -> find(request.key()));
      bus.handle(ObjectContract.GET_OBJECT, request -> read(env, request));
      bus.handle(ObjectContract.PUT_OBJECT, request -> write(env, request));
      bus.handle(
          CatalogContract.GET_BUCKET,
          _ ->
              hasBucket
                  ? Future.succeededFuture(
                      RestBusStubs.bucket(
                          BucketQuota.NONE, new BucketUsage(objects.size(), 0, 0, 0, 0, 0)))
                  : Future.failedFuture(missing("bucket")));
      bus.handle(CatalogContract.LIST_OBJECTS, this::list);
      bus.handle(CatalogContract.DELETE_OBJECTS, this::delete);
      return env.bus().registered();
    }

    private static KintsugiException missing(String what) {
      return KintsugiException.of(FailureCode.NOT_FOUND, "no " + what, "what", what);
    }

    private Future<ObjectEntry> find(String key) {
      var bytes = objects.get(key);
      if (!hasBucket || bytes == null) {
        return Future.failedFuture(missing(hasBucket ? "key" : "bucket"));
      }
      var locations =
          List.of(
              new ShardLocation(1, "cd".repeat(16), "disk-3", "1".repeat(16), true),
              new ShardLocation(0, "cd".repeat(16), "disk-1", "1".repeat(16), true),
              new ShardLocation(2, "cd".repeat(16), "disk-2", "1".repeat(16), false));
      var segment =
          new Segment(
              0,
              "ab".repeat(16),
              0,
              bytes.length(),
              new ErasureLayout(1, 2),
              0,
              "0".repeat(64),
              List.of(),
              0,
              locations);
      return Future.succeededFuture(
          new ObjectEntry(
              ".blocks", key, "ab".repeat(16), info(bytes), List.of(segment), null, null));
    }

    private static ObjectInfo info(Buffer bytes) {
      return new ObjectInfo(bytes.length(), "e", null, Map.of(), Map.of(), AT);
    }

    private Future<ObjectContract.ObjectOpened> read(
        RuntimeEnvironment env, ObjectContract.GetObject request) {
      if (unavailable) {
        return Future.failedFuture(
            KintsugiException.of(FailureCode.UNAVAILABLE, "no origin answers"));
      }
      reads.incrementAndGet();
      var bytes = objects.getOrDefault(request.key(), Buffer.buffer());
      var sink = env.streams().connect(request.destination());
      sink.write(bytes);
      sink.end();
      return Future.succeededFuture(
          new ObjectContract.ObjectOpened(
              "ab".repeat(16), info(bytes), 0, bytes.length(), null, cachedAt));
    }

    private Future<ObjectContract.ObjectStored> write(
        RuntimeEnvironment env, ObjectContract.PutObject request) {
      var source = env.streams().accept(request.body(), StreamTransport.OBJECT_WINDOW_BYTES);
      Promise<ObjectContract.ObjectStored> stored = Promise.promise();
      var bytes = Buffer.buffer();
      source.exceptionHandler(stored::tryFail);
      source.handler(bytes::appendBuffer);
      source.endHandler(_ -> {
        writes.incrementAndGet();
        objects.put(request.key(), bytes);
        stored.tryComplete(
            new ObjectContract.ObjectStored("ab".repeat(16), info(bytes), null, null));
      });
      hasBucket = true;
      return stored.future();
    }

    private Future<CatalogContract.ObjectPage> list(CatalogContract.ListObjects request) {
      if (!hasBucket) {
        return Future.failedFuture(missing("bucket"));
      }
      var after = request.after();
      var all = after == null ? objects : objects.tailMap(after, false);
      var page =
          all.entrySet().stream()
              .limit(request.max())
              .map(e -> new ListedObject(e.getKey(), "ab".repeat(16), 1, "e", AT, null, null))
              .toList();
      return Future.succeededFuture(
          new CatalogContract.ObjectPage(
              page, List.of(), page.size() < all.size() ? page.getLast().key() : null));
    }

    private Future<CatalogContract.DeleteResult> delete(CatalogContract.DeleteObjects request) {
      var key = request.keys().getFirst().key();
      boolean existed = objects.remove(key) != null;
      return Future.succeededFuture(
          new CatalogContract.DeleteResult(
              List.of(new CatalogContract.DeletedKey(key, existed, null, null, null))));
    }
  }
}
