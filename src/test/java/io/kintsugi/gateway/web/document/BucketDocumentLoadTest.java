package io.kintsugi.gateway.web.document;

import static io.kintsugi.contract.catalog.BucketDocumentKind.ACL;
import static io.kintsugi.contract.catalog.BucketDocumentKind.POLICY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessRequest;
import io.kintsugi.common.authorization.BucketPolicy;
import io.kintsugi.common.authorization.CallerRules;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.document.CompiledDocumentCache;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.testing.FakeCatalogObjects;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests that documents of the largest size and number cost only the tenant who has set them.
class BucketDocumentLoadTest {
  private static final long BUDGET_BYTES = 4 << 20;
  private static final int BUCKETS = 100;
  private static final Principal CALLER = Principal.ANONYMOUS;

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private final CompiledDocumentCache cache = new CompiledDocumentCache(BUDGET_BYTES, time::nanos);
  private final Map<String, Map<BucketDocumentKind, String>> buckets = new ConcurrentHashMap<>();
  private final Queue<String> fetched = new ConcurrentLinkedQueue<>();
  private volatile Future<Void> annsFetches = Future.succeededFuture();

  private final BucketDocumentLoader loader =
      client.create(() -> {
        time.bus().handle(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, this::respond);
        return new BucketDocumentLoader(time, cache);
      });

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  private Future<CatalogAttributeContract.StoredBucketDocuments> respond(
      GetBucketDocuments request) {
    var stored =
        FakeCatalogObjects.describe(
            buckets.getOrDefault(request.bucket(), Map.of()), request.kinds());
    if (request.kinds().isEmpty()) {
      return Future.succeededFuture(stored);
    }
    fetched.add(request.bucket());
    return stored.owner().equals("ann") ? annsFetches.map(stored) : Future.succeededFuture(stored);
  }

  /// The first three letters of a bucket's name are its owner.
  private void set(String bucket, BucketDocumentKind kind, String text) {
    var documents = new HashMap<>(Map.of(ACL, bucket.substring(0, 3) + ";none"));
    documents.merge(kind, text, (acl, entries) -> acl + entries);
    buckets.put(bucket, documents);
  }

  private void setLargestPolicy(String bucket, int revision) {
    var resource = "arn:aws:s3:::" + bucket + "/" + revision + "x".repeat(20_300);
    var statement =
        JsonObject.of("Effect", "Deny", "Principal", "*", "Action", "s3:*", "Resource", resource);
    set(bucket, POLICY, JsonObject.of("Statement", statement).encode());
  }

  private BucketDocuments load(String bucket) {
    return client.runOnContext(() -> loader.loadAccessRules(bucket, CALLER));
  }

  private Future<BucketDocuments> start(String bucket, List<DocumentFormat<?>> formats) {
    return loader.lookUp(bucket).compose(documents -> loader.compile(documents, formats));
  }

  private static boolean isSlowDown(Throwable cause) {
    return KintsugiException.from(cause).is(FailureReason.SLOW_DOWN);
  }

  @Test
  void documentIsCompiledOncePerChangeAndOffTheEventLoop() {
    var onEventLoop = new ConcurrentLinkedQueue<Boolean>();
    var format =
        new DocumentFormat<>(
            POLICY, Boolean.class, 1, (_, _) -> onEventLoop.add(Context.isOnEventLoopThread()));
    for (int revision = 0; revision < 2; revision++) {
      setLargestPolicy("ann-0", revision);
      client.runOnContext(() ->
          Future.all(
              IntStream.range(0, 500).mapToObj(_ -> start("ann-0", List.of(format))).toList()));
    }

    assertThat(onEventLoop).containsExactly(false, false);
    assertThat(fetched).hasSize(2);
  }

  @Test
  void documentThatARequestDoesNotNeedIsNotFetched() {
    set("ann-0", BucketDocumentKind.LIFECYCLE, "x".repeat(1 << 20));

    assertThat(load("ann-0").has(BucketDocumentKind.LIFECYCLE)).isTrue();
    assertThat(fetched).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "POLICY, 20480, 16",
    "ACL, 7800, 12",
    "CORS, 65536, 6",
    "TAGGING, 65536, 2",
    "LIFECYCLE, 524288, 3"
  })
  void overflowCostsOnlyTheTenantWhoCausesIt(
      BucketDocumentKind kind, int length, int bytesPerChar) {
    List<DocumentFormat<?>> formats =
        List.of(new DocumentFormat<>(kind, String.class, bytesPerChar, (_, text) -> text));
    setLargestPolicy("bob-0", 0);
    setLargestPolicy("bob-1", 0);
    var bobs = load("bob-0");

    var failures = new ArrayList<Throwable>();
    for (int i = 0; i < 2 * BUCKETS; i++) {
      var bucket = "ann-" + i % BUCKETS;
      set(bucket, kind, i + "x".repeat(length));
      client.runOnContext(() -> start(bucket, formats).onFailure(failures::add).otherwiseEmpty());
      buckets.remove(bucket);
      assertThat(cache.usedBytes()).isLessThanOrEqualTo(BUDGET_BYTES);
    }

    assertThat(failures).isNotEmpty().allMatch(BucketDocumentLoadTest::isSlowDown);
    assertThat((long) fetched.size() * length * bytesPerChar).isLessThan(5 * BUDGET_BYTES);
    assertThat(bobs.compiled(DocumentFormat.POLICY)).isNotNull();
    assertThat(load("bob-1").compiled(DocumentFormat.POLICY)).isNotNull();

    time.advance(Duration.ofSeconds(10));
    setLargestPolicy("ann-0", 0);
    assertThat(load("ann-0").compiled(DocumentFormat.POLICY)).isNotNull();
  }

  @Test
  void policyOfShortValuesOrWildcardsTakesItsRealShareOfTheBudget() {
    for (var values :
        List.of(List.of("a*".repeat(10_000)), IntStream.range(0, 4_000).boxed().toList())) {
      var statement =
          JsonObject.of(
              "Effect",
              "Deny",
              "Principal",
              "*",
              "Action",
              "s3:*",
              "Resource",
              "*",
              "Condition",
              JsonObject.of("StringLike", JsonObject.of("s3:prefix", values)));
      var policy = JsonObject.of("Statement", statement).encode();
      set("ann-0", POLICY, policy);
      long before = cache.usedBytes();

      load("ann-0");

      assertThat(cache.usedBytes() - before).isGreaterThan(48L * policy.length());
    }
  }

  @Test
  void slowRequestKeepsNoReplacedPolicyAndFailsClosed() {
    setLargestPolicy("ann-0", 0);
    var slow = load("ann-0");
    var rules = slow.accessRules();
    var policy = new WeakReference<>(slow.compiled(DocumentFormat.POLICY));
    var request = new AccessRequest(CALLER, S3Action.GET_OBJECT, "ann-0", "k", _ -> List.of());
    assertThat(rules.decide(request, Map.of())).isEqualTo(AccessDecision.DENIED_BY_DEFAULT);

    for (int revision = 1; revision < 20; revision++) {
      setLargestPolicy("ann-0", revision);
      load("ann-0");
    }
    System.gc();

    assertThat(policy.refersTo(null)).isTrue();
    assertThatThrownBy(() -> rules.decide(request, Map.of()))
        .matches(BucketDocumentLoadTest::isSlowDown);
  }

  @Test
  void idleDocumentsGiveWayToThoseInUse() {
    for (int i = 0; i < 12; i++) {
      setLargestPolicy("u%02d-0".formatted(i), 0);
      load("u%02d-0".formatted(i));
    }
    time.advance(Duration.ofMinutes(2));
    fetched.clear();

    for (int i = 0; i < 20; i++) {
      setLargestPolicy("ann-" + i % 10, 0);
      load("ann-" + i % 10);
    }

    assertThat(fetched).hasSize(10);
  }

  @Test
  void backlogOfOneTenantDelaysNoOtherAndIsDroppedWhenItIsOld() {
    Promise<Void> stalled = Promise.promise();
    annsFetches = stalled.future();
    var backlog = new ArrayList<Future<BucketDocuments>>();
    for (int i = 0; i < BUCKETS; i++) {
      var bucket = "ann-" + i;
      setLargestPolicy(bucket, 0);
      var documents = client.runOnContext(() -> loader.lookUp(bucket));
      backlog.add(client.create(() -> loader.compile(documents, DocumentFormat.ACCESS_RULES)));
    }
    setLargestPolicy("bob-0", 0);

    assertThat(load("bob-0").accessRules().hasPolicy()).isTrue();

    time.advance(Duration.ofSeconds(30));
    client.runOnContext(() -> {
      stalled.complete();
      return Future.join(backlog).otherwiseEmpty();
    });
    assertThat(fetched).containsExactly("ann-0", "bob-0");
    assertThat(backlog.subList(1, BUCKETS)).allMatch(load -> isSlowDown(load.cause()));
  }

  @Test
  void sessionPoliciesOfOneUserDoNotEvictThoseOfAnother() {
    var shared = CompiledDocumentCache.SHARED;
    var bob = withSessionPolicy("bob", 0);
    client.runOnContext(() -> loader.compilePolicies(bob));

    long budgetBytes = MemoryBudgets.PROCESS.compiledDocumentBytes();
    for (int i = 0; i < 2 * budgetBytes / (2_000 * BucketPolicy.BYTES_PER_CHAR); i++) {
      CallerRules.of(withSessionPolicy("flood", i));
    }

    assertThat(shared.usedBytes()).isLessThanOrEqualTo(budgetBytes);
    assertThat(CallerRules.isCached(bob)).isTrue();
    assertThat(CallerRules.isCached(withSessionPolicy("flood", 0))).isFalse();
  }

  private static Principal withSessionPolicy(String user, int number) {
    var policy = JsonObject.of("Id", number + "x".repeat(2_000), "Statement", JsonArray.of());
    return new Principal(user, "key", List.of(), Map.of(), null).narrowedBy(policy.encode());
  }
}
