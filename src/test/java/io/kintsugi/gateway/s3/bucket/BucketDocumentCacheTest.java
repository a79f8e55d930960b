package io.kintsugi.gateway.s3.bucket;

import static io.kintsugi.contract.catalog.BucketDocumentKind.POLICY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.kintsugi.gateway.web.document.DocumentFormat;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BucketDocumentCacheTest {
  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private final AtomicInteger loads = new AtomicInteger();
  private volatile Future<StoredBucketDocuments> stored = policy("first");
  private final BucketDocumentCache cache =
      client.create(() -> {
        time.bus()
            .handle(
                CatalogAttributeContract.GET_BUCKET_DOCUMENTS,
                _ -> {
                  loads.incrementAndGet();
                  return stored;
                });
        return new BucketDocumentCache(time);
      });

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  private static Future<StoredBucketDocuments> policy(String text) {
    return Future.succeededFuture(
        new StoredBucketDocuments("ann", Map.of(POLICY, text), Map.of(), null, null));
  }

  private BucketDocuments get() {
    return client.runOnContext(() -> cache.get("bucket"));
  }

  @Test
  void requestsShareOneLoadAndOneParsedForm() {
    client.runOnContext(() -> Future.all(cache.get("bucket"), cache.get("bucket")));
    var format =
        new DocumentFormat<>(POLICY, StringBuilder.class, 1, (_, text) -> new StringBuilder(text));
    var parsed = get().compiled(format);
    assertThat(loads).hasValue(1);

    time.advance(CatalogAttributeContract.DOCUMENT_TTL);

    assertThat(get().compiled(format)).isNotNull().isSameAs(parsed);
    assertThat(loads).hasValue(2);
  }

  @Test
  void changeIsSeenAfterItsEventOrOnceTheEntryExpires() {
    assertThat(get().text(POLICY)).isEqualTo("first");
    stored = policy("event lost");
    assertThat(get().text(POLICY)).isEqualTo("first");
    time.advance(CatalogAttributeContract.DOCUMENT_TTL);
    assertThat(get().text(POLICY)).isEqualTo("event lost");

    stored = policy("announced");
    time.bus()
        .publish(
            CatalogAttributeContract.BUCKET_DOCUMENTS_CHANGED,
            new CatalogAttributeContract.BucketDocumentsChanged("bucket"));
    await().until(() -> "announced".equals(get().text(POLICY)));
  }

  @Test
  void loadThatBeganBeforeALocalChangeIsNotReused() {
    Promise<StoredBucketDocuments> slow = Promise.promise();
    stored = slow.future();
    var early = client.create(() -> cache.get("bucket"));
    await().until(() -> loads.get() == 1);
    stored = policy("changed");
    client.request(
        CatalogAttributeContract.INVALIDATE_BUCKET_DOCUMENTS,
        new CatalogAttributeContract.BucketDocumentsChanged("bucket"));
    assertThat(get().text(POLICY)).isEqualTo("changed");

    slow.handle(policy("first"));
    early.await();
    assertThat(get().text(POLICY)).isEqualTo("changed");
  }

  @Test
  void changeCompletesOnlyAfterEveryInstanceHasDroppedItsEntry() {
    var other = TestBusClient.deploy(vertx);
    var otherCache = other.create(() -> new BucketDocumentCache(new SimulatedTime(other.env())));
    assertThat(other.runOnContext(() -> otherCache.get("bucket")).text(POLICY)).isEqualTo("first");
    time.bus()
        .handle(
            CatalogAttributeContract.SET_BUCKET_DOCUMENT,
            request -> {
              stored = policy(String.valueOf(request.content()));
              return Future.succeededFuture(new EmptyResponse());
            });

    // No event is published and the clocks stand still, so only the invalidation can take effect.
    client.runOnContext(() -> cache.put("bucket", POLICY, "second").map(true));
    assertThat(other.runOnContext(() -> otherCache.get("bucket")).text(POLICY)).isEqualTo("second");
  }

  @Test
  void pendingLookupsOfMadeUpNamesDoNotEvictABucket() {
    // The entry fits only while nothing else is in the cache.
    stored = policy("x".repeat(128 * 1024 - 70));
    var cached = get();
    stored = Promise.<StoredBucketDocuments>promise().future();

    client.create(() -> {
      for (int i = 0; i < 2_000; i++) {
        cache.get("made-up-" + i / 20);
      }
      return true;
    });

    assertThat(client.create(() -> cache.get("bucket")).result()).isSameAs(cached);
  }

  @Test
  void policyIsWeighedByItsCompiledSize() {
    stored = policy("x".repeat(128 * 1024));
    assertThat(get()).isNotSameAs(get());
  }

  @Test
  void nameThatIsTooLongForABucketIsNotLookedUp() {
    assertThat(client.runOnContext(() -> cache.get("b".repeat(64))).exists()).isFalse();
    assertThat(loads).hasValue(0);
  }

  @Test
  void failedLoadFailsClosedAndIsNotCached() {
    get();
    time.advance(CatalogAttributeContract.DOCUMENT_TTL);
    stored = Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "catalog is down"));
    var unavailable = get();
    assertThat(unavailable.isAvailable()).isFalse();
    assertThatThrownBy(() -> unavailable.text(POLICY)).hasMessageContaining("catalog is down");

    stored = Future.failedFuture(KintsugiException.of(FailureCode.NOT_FOUND, "no such bucket"));
    assertThat(get().exists()).isFalse();
    stored = policy("created");
    assertThat(get().text(POLICY)).isEqualTo("created");
  }
}
