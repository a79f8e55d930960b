package io.kintsugi.storage.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.object.CacheContract.GetCache;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.DeleteTree;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FindEntry;
import io.kintsugi.contract.tree.TreeContract.FoundEntry;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.OpenedEntry;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.ReadEntry;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileMetadataLoader;
import io.kintsugi.storage.tree.lookup.TreeMetadataCache;
import io.kintsugi.storage.tree.maintenance.BackgroundFileHasher;
import io.kintsugi.storage.tree.maintenance.CorruptReplicaRegistry;
import io.kintsugi.storage.tree.maintenance.ReplicaVerifier;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests listing and reading a tree against fake origins and a fake catalog (B2, F13).
@Timeout(60)
class TreeVerticleTest {
  private static final Instant LATER = FakeFileOrigins.AT.plusSeconds(60);

  private final KintsugiException permanentFailure =
      KintsugiException.of(FailureCode.STORAGE_ERROR, "broken");

  private final Vertx vertx = Vertx.vertx();
  private TestBusClient caller;
  private FakeFileOrigins files;

  @BeforeEach
  void setUp() {
    caller = TestBusClient.deploy(vertx);
    files = caller.runOnContext(() -> Future.succeededFuture(new FakeFileOrigins(caller.env())));
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private FakeFileOrigins.InMemoryOrigin addOrigin(String id) {
    return caller.runOnContext(() -> {
      var origin = files.add(id);
      return caller.env().bus().registered().map(origin);
    });
  }

  private void createTree(ConflictPolicy conflicts, Source... sources) {
    vertx
        .deployVerticle(
            TestVerticles.federation(
                new JsonObject().put("hashBytesPerSecond", 0L).put("stallTimeoutMillis", 2_000L)))
        .await();
    request(
        TreeContract.PUT_TREE,
        new PutTree("b-1", List.of(sources), conflicts, null, false, null, null, false, List.of()));
  }

  private <Q extends Record, A extends Record> A request(RpcMethod<Q, A> call, Q request) {
    return caller.request(call, request);
  }

  private EntryPage list(
      String prefix, @Nullable String delimiter, @Nullable String after, int max) {
    return request(
        TreeContract.LIST_ENTRIES, new ListEntries("b-1", prefix, delimiter, after, max));
  }

  private FoundEntry find(String key) {
    return request(TreeContract.FIND_ENTRY, new FindEntry("b-1", key));
  }

  private record ReadResult(OpenedEntry opened, Buffer content) {
    byte[] bytes() {
      return content.getBytes();
    }
  }

  private ReadResult get(String key, @Nullable Long first, @Nullable Long last) {
    return caller.runOnContext(() -> {
      var source = caller.env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
      source.pause();
      var all = Buffer.buffer();
      Promise<Buffer> completed = Promise.promise();
      source.exceptionHandler(completed::tryFail);
      source.endHandler(_ -> completed.tryComplete(all));
      files.consumedOffset.set(first == null ? 0 : first);
      source.handler(bytes -> {
        all.appendBuffer(bytes);
        files.consumedOffset.addAndGet(bytes.length());
      });
      return caller
          .env()
          .bus()
          .request(
              TreeContract.READ_ENTRY,
              new ReadEntry("b-1", key, new ByteRange(first, last, null), source.ticket(), null))
          .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
          .compose(opened -> {
            source.resume();
            return completed.future().map(bytes -> new ReadResult(opened, bytes));
          });
    });
  }

  private byte[] get(String key) {
    return get(key, null, null).bytes();
  }

  private static void assertFails(
      FailureCode code, ThrowingCallable action, String... expectedTexts) {
    assertThatThrownBy(action)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          for (var expectedText : expectedTexts) {
            assertThat(failure.text()).contains(expectedText);
          }
        });
  }

  private static List<String> keys(EntryPage page) {
    return page.entries().stream().map(Entry::key).toList();
  }

  private static byte[] random(int seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  @Test
  @DisplayName("B2: duplicates are listed as one entry with all sources")
  void duplicatesAreOneEntryWithAllSources() {
    var a = addOrigin("a");
    var b = addOrigin("b");
    a.put("music/x.flac", "same");
    a.put("only-a", "1");
    b.put("x.flac", "same");
    b.put("only-b", "22");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "music", 10), new Source("b", "", 20));
    files.recordHash("a", "music/x.flac");
    files.recordHash("b", "x.flac");
    var page = list("", null, null, 1000);
    assertThat(keys(page)).containsExactly("only-b", "x.flac");
    assertThat(page.complete()).isTrue();
    var entry = page.entries().getLast();
    assertThat(entry.copies()).extracting(Copy::originId).containsExactly("a", "b");
    assertThat(entry.copies())
        .extracting(Copy::relation)
        .containsExactly(ReplicaRelation.CHOSEN, ReplicaRelation.SAME);
    assertThat(find("x.flac").entry()).isEqualTo(entry);
    assertThat(get("x.flac")).asString().isEqualTo("same");
  }

  @Test
  @DisplayName("B2: a key exists until its last replica is removed")
  void removingReplicaExposesTheNext() {
    var a = addOrigin("a");
    var b = addOrigin("b");
    a.put("k", "from a");
    b.put("k", "of b");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).asString().isEqualTo("from a");
    a.files.clear();
    assertThat(get("k")).asString().isEqualTo("of b");
    b.files.clear();
    assertFails(FailureCode.NOT_FOUND, () -> get("k"), "k");
    assertThat(list("", null, null, 10).entries()).isEmpty();
  }

  @Test
  @DisplayName("B2: an incomplete listing names the unreachable origin")
  void listingReportsUnreachableOrigin() {
    addOrigin("a").put("k", "1");
    var b = addOrigin("b");
    b.put("l", "1");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    b.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "the disk is gone");
    var page = list("", null, null, 10);
    assertThat(keys(page)).containsExactly("k");
    assertThat(page.complete()).isFalse();
    assertThat(page.unreachable()).containsExactly(new UnreachableOrigin("b", "the disk is gone"));
    b.failure = null;
    assertThat(list("", null, null, 10).complete()).isTrue();
  }

  @Test
  void catalogIsAskedAgainOnlyAboutAFileThatMayBeNew() {
    var origin = addOrigin("a");
    origin.put("hashed", "1");
    origin.put("plain", "2");
    origin.edit("untagged", "3", null);
    files.recordHash("a", "hashed");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));

    assertThat(countCatalogLookups(() -> find("hashed"))).isEqualTo(1);
    assertThat(countCatalogLookups(() -> find("plain"))).isEqualTo(2);
    assertThat(countCatalogLookups(() -> find("plain"))).isEqualTo(1);
    origin.edit("plain", "4", "replaced");
    assertThat(countCatalogLookups(() -> find("plain"))).isEqualTo(2);
    assertThat(countCatalogLookups(() -> list("", null, null, 10))).isEqualTo(1);
    assertThat(countCatalogLookups(() -> find("untagged"))).isEqualTo(2);
  }

  @Test
  void listingReadsLittleMoreThanItsPage() {
    var origin = addOrigin("a");
    IntStream.range(1000, 4000).forEach(i -> origin.put("k" + i, "1"));
    // Like directories, these entries add no row.
    IntStream.range(0, 100).forEach(i -> origin.put("a//" + i, "1"));
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));

    assertThat(list("", null, null, 1000).entries()).hasSize(1000);

    assertThat(files.listings.stream().mapToInt(listing -> listing.max()).sum()).isLessThan(1250);
  }

  private int countCatalogLookups(Runnable action) {
    int before = files.keyLookups.get();
    action.run();
    return files.keyLookups.get() - before;
  }

  @Test
  void knownFileIsNotServedWhileTheCatalogIsUnavailable() {
    addOrigin("a").put("k", "1");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));
    find("k");

    files.catalogReadFailure = KintsugiException.unavailable("no catalog");

    assertFails(FailureCode.UNAVAILABLE, () -> get("k"), "no catalog");
  }

  @Test
  void smallFileComesWithItsLookupUnlessItDiffersFromItsHash() {
    var origin = addOrigin("a");
    origin.readsWithLookup = true;
    origin.put("k", "intact");
    files.recordHash("a", "k");
    caller.runOnContext(() -> {
      var bus = caller.env().bus();
      bus.handle(
          CacheContract.CHECK_ADMISSION,
          _ ->
              Future.succeededFuture(
                  new CacheContract.AdmissionResult(CacheContract.AdmissionDecision.NOT_REMOTE)));
      return bus.registered();
    });
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));
    // The first read learns that the offline cache takes no local files.
    get("k");
    files.reads.clear();
    files.checksumRequests.clear();

    assertThat(get("k")).asString().isEqualTo("intact");
    assertThat(get("k", 2L, 4L).bytes()).asString().isEqualTo("tac");
    assertThat(files.reads).isEmpty();
    assertThat(files.checksumRequests).isEmpty();

    origin.put("k", "rotten");
    origin.failAfterBytes = 0;
    origin.readFailure = KintsugiException.of(FailureCode.CORRUPT, "checksum mismatch");
    assertThatThrownBy(() -> get("k")).hasMessageContaining("checksum mismatch");
  }

  @Test
  void listingGivesUpOnSourceThatNeverFillsThePage() {
    var origin = addOrigin("a");
    // These names sort after the position to which a listing skips for their common prefix.
    var stem = "same-" + Character.toString(Character.MAX_CODE_POINT);
    IntStream.range(0, 100).forEach(i -> origin.put(stem + i, "1"));
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));
    var tree = Objects.requireNonNull(files.trees.get("b-1"));
    var env = withMinutePerRequest(caller.env());
    var origins = new FileOriginStateCache(env);
    var corruptReplicas = new CorruptReplicaRegistry(env);
    var locator =
        new FileLocator(
            env,
            origins,
            new FileMetadataLoader(env, corruptReplicas),
            new BackgroundFileHasher(
                new ReplicaVerifier(env, corruptReplicas), FileRateLimit.fixed(0)),
            new TreeRegistry(env, origins),
            new TreeMetadataCache(env.clock(), 0));
    var request = new ListEntries("b-1", "", "-", null, 1);
    assertFails(
        FailureCode.UNAVAILABLE,
        () ->
            caller.runOnContext(
                () -> origins.start().compose(_ -> locator.newLister(tree, request).listPage())),
        "do not fill the page");
    assertThat(files.listings).hasSizeLessThan(5);
    assertThat(files.listings.getLast().timeoutMillis()).isNotNull();

    files.listings.clear();
    assertFails(
        FailureCode.TIMEOUT,
        () ->
            caller.runOnContext(
                () -> locator.newLister(tree, request).listPage(Duration.ofSeconds(90))),
        "took too long");
    assertThat(files.listings).hasSize(1);
  }

  /// Returns an environment whose clock advances by a minute whenever it is read.
  private static RuntimeEnvironment withMinutePerRequest(RuntimeEnvironment env) {
    var nanos = new AtomicLong();
    return (RuntimeEnvironment)
        Proxy.newProxyInstance(
            env.getClass().getClassLoader(),
            new Class<?>[] {RuntimeEnvironment.class},
            (_, method, arguments) ->
                method.getName().equals("nanos")
                    ? nanos.addAndGet(Duration.ofMinutes(1).toNanos())
                    : method.invoke(env, arguments));
  }

  @Test
  @DisplayName("B2: NOT_FOUND and UNAVAILABLE are distinguished")
  void distinguishesNotFoundFromUnavailable() {
    var a = addOrigin("a");
    var b = addOrigin("b");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertFails(FailureCode.NOT_FOUND, () -> find("k"));
    assertFails(FailureCode.NOT_FOUND, () -> find("../k"));
    b.failure = KintsugiException.of(FailureCode.TIMEOUT, "timed out");
    assertFails(FailureCode.UNAVAILABLE, () -> find("k"), "b: timed out");
    assertFails(FailureCode.UNAVAILABLE, () -> get("k"), "b: timed out");
    a.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "hangs");
    assertFails(
        FailureCode.UNAVAILABLE, () -> list("", null, null, 10), "a: hangs", "b: timed out");
    assertFails(FailureCode.NOT_FOUND, () -> request(TreeContract.GET_TREE, new GetTree("b-2")));
  }

  @Test
  void skipsFailingOrigin() {
    addOrigin("a").put("k", "1");
    var b = addOrigin("b");
    b.put("k", "1");
    b.health = HealthStatus.UNHEALTHY;
    b.failures = 3;
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    var page = list("", null, null, 10);
    assertThat(page.unreachable()).containsExactly(new UnreachableOrigin("b", "unplugged"));
    assertThat(files.listings).hasSize(1);
  }

  @Test
  @DisplayName("B5: an unhealthy origin that responds is used as a last resort")
  void usesUnhealthyOriginThatResponds() {
    for (var id : List.of("a", "b")) {
      addOrigin(id).put("k", "same");
      files.recordHash(id, "k");
    }
    var a = files.origin("a");
    a.put("only", "1");
    a.health = HealthStatus.UNHEALTHY;
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(list("", null, null, 10).complete()).isTrue();
    assertThat(get("k", null, null).opened().servedFrom()).isEqualTo("b");
    assertThat(get("only", null, null).opened().servedFrom()).isEqualTo("a");
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6})
  @DisplayName("B2: listings do not depend on the page size")
  void listingIsIndependentOfPageSize(long seed) {
    var random = new Random(seed);
    var all = new TreeSet<>(Utf8Order.COMPARATOR);
    var sources = new ArrayList<Source>();
    for (var id : List.of("a", "b", "c")) {
      var origin = addOrigin(id);
      sources.add(new Source(id, "", 10));
      for (int i = 0; i < 40; i++) {
        var key =
            "dir" + random.nextInt(4) + (random.nextBoolean() ? "/" : "-") + random.nextInt(30);
        origin.put(key, "x");
        all.add(key);
      }
    }
    createTree(ConflictPolicy.PRIORITY, sources.toArray(Source[]::new));
    for (var prefix : List.of("", "dir1", "dir1/", "dir2/1", "nothing")) {
      for (var delimiter : Arrays.asList(null, "/", "-")) {
        var expected = new TreeSet<>(Utf8Order.COMPARATOR);
        for (var key : all) {
          if (key.startsWith(prefix)) {
            int at = delimiter == null ? -1 : key.indexOf(delimiter, prefix.length());
            expected.add(at < 0 ? key : key.substring(0, at + 1));
          }
        }
        int max = 1 + random.nextInt(7);
        assertThat(listAllPages(prefix, delimiter, max))
            .as("prefix=%s delimiter=%s max=%d", prefix, delimiter, max)
            .containsExactlyElementsOf(expected);
      }
    }
  }

  private List<String> listAllPages(String prefix, @Nullable String delimiter, int max) {
    var result = new ArrayList<String>();
    String after = null;
    do {
      var page = list(prefix, delimiter, after, max);
      var rows = new ArrayList<>(keys(page));
      rows.addAll(page.commonPrefixes());
      rows.sort(Utf8Order.COMPARATOR);
      assertThat(rows).hasSizeLessThanOrEqualTo(max);
      result.addAll(rows);
      after = page.next();
    } while (after != null);
    return result;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 1000})
  @DisplayName("B2: keep_both lists conflicting replicas under aliases")
  void keepBothListsConflictAliases(int max) {
    var a = addOrigin("a");
    var b = addOrigin("b");
    a.put("k", "one");
    b.put("k", "other!");
    a.put("k !", "between");
    a.put("k (from b)", "a real file");
    a.put("z", "last");
    createTree(ConflictPolicy.KEEP_BOTH, new Source("a", "", 10), new Source("b", "", 20));
    if (max == 1000) {
      assertThat(listAllPages("", null, max))
          .containsExactly("k", "k !", "k (from b)", "k (from b) (from b)", "z");
    }
    assertThat(get("k")).asString().isEqualTo("one");
    assertThat(get("k (from b)")).asString().isEqualTo("a real file");
    assertThat(get("k (from b) (from b)")).asString().isEqualTo("other!");
    a.files.remove("k (from b)");
    assertThat(listAllPages("", null, max)).containsExactly("k", "k !", "k (from b)", "z");
    assertThat(get("k (from b)")).asString().isEqualTo("other!");
    assertThat(find("k (from b)").entry().conflictOf()).isEqualTo("k");
    assertFails(FailureCode.NOT_FOUND, () -> get("k (from a)"));
  }

  @Test
  void newestPolicyServesLatestReplica() {
    addOrigin("a").put("k", new byte[] {1}, FakeFileOrigins.AT);
    addOrigin("b").put("k", new byte[] {2, 2}, LATER);
    createTree(ConflictPolicy.NEWEST, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).containsExactly(2, 2);
  }

  @Test
  @DisplayName("B2, B3: replicas are chosen by health, priority and latency")
  void readsFromPreferredReplica() {
    for (var id : List.of("a", "b", "c")) {
      addOrigin(id).put("k", "same");
      files.recordHash(id, "k");
    }
    files.origin("b").latencyMillis = 50;
    files.origin("a").health = HealthStatus.DEGRADED;
    createTree(
        ConflictPolicy.PRIORITY,
        new Source("a", "", 5),
        new Source("b", "", 10),
        new Source("c", "", 10));
    assertThat(get("k", null, null).opened().servedFrom()).isEqualTo("c");
    assertThat(files.reads).containsExactly("c 0");
  }

  @Test
  @DisplayName("B6: a read fails over to an identical replica at the same offset")
  void readFailsOverAtSameOffset() {
    var bytes = random(1, 1_000_000);
    addOrigin("a").put("k", bytes, FakeFileOrigins.AT);
    addOrigin("b").put("k", bytes, LATER);
    files.recordHash("a", "k");
    files.recordHash("b", "k");
    files.origin("a").failAfterBytes = 300_000;
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).isEqualTo(bytes);
    assertThat(files.reads).hasSize(2).first().isEqualTo("a 0");
    assertThat(files.reads.getLast()).startsWith("b ").isNotEqualTo("b 0");
    assertThat(get("k", 100_000L, 799_999L).bytes())
        .isEqualTo(Arrays.copyOfRange(bytes, 100_000, 800_000));
  }

  @ParameterizedTest
  @CsvSource({"0, 999999, 300000", "100000, 799999, 300000", "0, 999999, 1000000", "7, 7, 1"})
  @DisplayName("B6: a read fails over to an unverified replica with a matching prefix")
  void readFailsOverToUnverifiedReplicaWithMatchingPrefix(
      long first, long last, long failAfterBytes) {
    var bytes = random(6, 1_000_000);
    for (var id : List.of("a", "b", "c", "d")) {
      var origin = addOrigin(id);
      origin.put("k", bytes, FakeFileOrigins.AT);
      origin.hashGate = Promise.<Void>promise().future();
    }
    // Replica b has a different prefix, and c fails during the comparison.
    files.origin("b").put("k", random(7, 1_000_000), FakeFileOrigins.AT);
    files.origin("c").failAfterBytes = Math.min(failAfterBytes, 200_000);
    files.origin("a").failAfterBytes = failAfterBytes;
    createTree(
        ConflictPolicy.PRIORITY,
        new Source("a", "", 10),
        new Source("b", "", 20),
        new Source("c", "", 30),
        new Source("d", "", 40));
    assertThat(get("k", first, last).bytes())
        .isEqualTo(Arrays.copyOfRange(bytes, (int) first, (int) last + 1));
    assertThat(files.reads).contains("d " + first).last().asString().startsWith("d ");
  }

  @Test
  @DisplayName("B6: failover rejects a replica with a different prefix")
  void failoverRejectsDifferentPrefix() {
    var bytes = random(8, 1_000_000);
    var other = bytes.clone();
    other[299_999]++;
    for (var id : List.of("a", "b")) {
      addOrigin(id).hashGate = Promise.<Void>promise().future();
    }
    files.origin("a").put("k", bytes, FakeFileOrigins.AT);
    files.origin("b").put("k", other, FakeFileOrigins.AT);
    files.origin("a").failAfterBytes = 300_000;
    files.origin("a").readFailure = permanentFailure;
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));

    assertFails(permanentFailure.code(), () -> get("k"), "broken");
    assertThat(files.reads).containsExactly("a 0", "b 0");
  }

  @Test
  @DisplayName("B6: differing replicas are never spliced")
  void neverSplicesDifferingReplicas() {
    var bytes = random(2, 1_000_000);
    var a = addOrigin("a");
    a.put("k", bytes, FakeFileOrigins.AT);
    addOrigin("b").put("k", random(3, 900_000), LATER);
    a.failAfterBytes = 300_000;
    a.readFailure = permanentFailure;
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));

    assertFails(permanentFailure.code(), () -> get("k"), "broken");
    assertThat(files.reads).containsExactly("a 0");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readResumesAfterEachLostConnection(boolean hashed) {
    var bytes = random(9, 1_000_000);
    var a = addOrigin("a");
    a.put("k", bytes, FakeFileOrigins.AT);
    if (hashed) {
      files.recordHash("a", "k");
    }
    a.failAfterBytes = 300_000;
    a.onReadFailed =
        () -> {
          a.failure = a.readFailure;
          caller.env().after(Duration.ofMillis(50), () -> a.failure = null);
        };
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));

    assertThat(get("k", 7L, 989_999L).bytes()).isEqualTo(Arrays.copyOfRange(bytes, 7, 990_000));
    assertThat(files.reads).containsSubsequence("a 7", "a 300007", "a 600007", "a 900007");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void readDoesNotResumeOnAnotherVersion(int secondsLater) {
    var a = addOrigin("a");
    a.put("k", random(10, 500_000), FakeFileOrigins.AT);
    a.failAfterBytes = 300_000;
    a.onReadFailed =
        () -> a.put("k", random(11, 500_000), FakeFileOrigins.AT.plusSeconds(secondsLater));
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));

    assertFails(FailureCode.CONFLICT, () -> get("k"));
  }

  @Test
  void readGivesUpOnAFileThatStaysUnreadable() {
    var a = addOrigin("a");
    a.put("k", random(12, 500_000), FakeFileOrigins.AT);
    a.failAfterBytes = 300_000;
    a.onReadFailed = () -> a.unreadable.put("k", "I/O error: k");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));

    assertFails(FailureCode.UNAVAILABLE, () -> get("k"), "I/O error");
  }

  @Test
  void concurrentModificationAbortsRead() {
    var bytes = random(4, 500_000);
    for (var id : List.of("a", "b")) {
      addOrigin(id).put("k", bytes, FakeFileOrigins.AT);
      files.recordHash(id, "k");
    }
    files.origin("a").failAfterBytes = 100_000;
    files.origin("a").readFailure =
        KintsugiException.of(FailureCode.CONFLICT, "it was changed", "what", "file-changed");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertFails(FailureCode.CONFLICT, () -> get("k"), "changed");
  }

  @Test
  @DisplayName("B6: a stalled read fails over")
  void stalledReadFailsOver() {
    for (var id : List.of("a", "b")) {
      addOrigin(id).put("k", "same");
      files.recordHash(id, "k");
    }
    files.origin("a").readsToStall.set(9);
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    var result = get("k", null, null);
    assertThat(result.bytes()).asString().isEqualTo("same");
    assertThat(result.opened().servedFrom()).isEqualTo("b");
    assertThat(result.opened().unreachable())
        .extracting(UnreachableOrigin::originId)
        .containsExactly("a");
  }

  @Test
  @DisplayName("B6: the first replica is retried when all stall")
  void retriesFirstReplicaWhenAllStall() {
    for (var id : List.of("a", "b")) {
      addOrigin(id).put("k", "same");
      files.recordHash(id, "k");
      files.origin(id).readsToStall.set(1);
    }
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    var result = get("k", null, null);
    assertThat(result.bytes()).asString().isEqualTo("same");
    assertThat(result.opened().servedFrom()).isEqualTo("a");
    assertThat(files.reads).containsExactly("a 0", "b 0", "a 0");
  }

  @Test
  @DisplayName("B6: a stalled replica is retried after the others fail")
  void resumesStalledReplicaAfterOthersFail() {
    var bytes = random(5, 1_000_000);
    for (var id : List.of("a", "b")) {
      addOrigin(id).put("k", bytes, FakeFileOrigins.AT);
      files.recordHash(id, "k");
    }
    files.origin("a").bytesBeforeStall = 100_000;
    files.origin("a").readsToStall.set(1);
    files.origin("b").failAfterBytes = 200_000;
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).isEqualTo(bytes);
    assertThat(files.reads).containsExactly("a 0", "b 100000", "a 300000");
  }

  @Test
  @DisplayName("B2: duplicates are hashed in the background")
  void hashesDuplicatesInBackground() {
    addOrigin("a").put("k", new byte[] {1, 2}, FakeFileOrigins.AT);
    addOrigin("b").put("k", new byte[] {1, 2}, LATER);
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(find("k").entry().copies().getLast().relation())
        .isEqualTo(ReplicaRelation.UNVERIFIED);
    awaitCondition(() -> files.records.size() == 2);
    assertThat(find("k").entry().copies().getLast().relation()).isEqualTo(ReplicaRelation.SAME);
  }

  @Test
  void neverServesCorruptReplica() {
    var a = addOrigin("a");
    a.put("k", "rot");
    addOrigin("b").put("k", "rat");
    files.recordHash("b", "k");
    var fingerprint = Objects.requireNonNull(a.files.get("k")).fingerprint();
    var right = FakeFileOrigins.sha256("rat".getBytes(java.nio.charset.StandardCharsets.UTF_8));
    var name = new io.kintsugi.contract.tree.CatalogTreeContract.FileName("a", "k");
    files.records.put(
        name,
        new io.kintsugi.contract.tree.CatalogTreeContract.FileRecord(
            "a", "k", fingerprint, right, FakeFileOrigins.AT, "f".repeat(64)));
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).asString().isEqualTo("rat");
    files.origin("b").files.clear();
    assertFails(FailureCode.CORRUPT, () -> get("k"));
  }

  @Test
  void readsRangesAndEmptyFiles() {
    var a = addOrigin("a");
    a.put("empty", "");
    a.put("k", "0123456789");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));
    assertThat(get("empty")).isEmpty();
    assertThat(get("k", 3L, 5L).bytes()).asString().isEqualTo("345");
    assertThat(get("k", 8L, null).bytes()).asString().isEqualTo("89");
    assertFails(FailureCode.INVALID_RANGE, () -> get("k", 10L, null));
  }

  @Test
  void rejectsInvalidTreeAndDeletesTree() {
    addOrigin("a").put("k", "1");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));
    assertFails(
        FailureCode.VALIDATION_ERROR,
        () ->
            request(
                TreeContract.PUT_TREE,
                new PutTree(
                    "b-2",
                    List.of(new Source("x", "", 1)),
                    ConflictPolicy.PRIORITY,
                    null,
                    false,
                    null,
                    null,
                    false,
                    List.of())),
        "role=files, not x");
    request(TreeContract.DELETE_TREE, new DeleteTree("b-1"));
    assertFails(FailureCode.NOT_FOUND, () -> list("", null, null, 1), "b-1");
  }

  private void awaitCondition(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      vertx.timer(10, TimeUnit.MILLISECONDS).await();
    }
  }

  @Test
  @DisplayName("B7: cached metadata and content are served during an outage")
  void servesFromCacheDuringOutage(@TempDir Path directory) {
    vertx.deployVerticle(TestVerticles.cacheOfEverything(directory)).await();
    var bytes = random(5, 300_000);
    var a = addOrigin("a");
    a.put("dir/k", bytes, FakeFileOrigins.AT);
    a.put("l", "never read");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10));
    assertThat(get("dir/k")).isEqualTo(bytes);
    assertThat(list("", "/", null, 10).asOf()).isNull();
    awaitCondition(() -> request(CacheContract.GET_CACHE, new GetCache()).copies() == 1);

    a.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "offline");
    var page = list("", "/", null, 10);
    assertThat(keys(page)).containsExactly("l");
    assertThat(page.commonPrefixes()).containsExactly("dir/");
    assertThat(page.complete()).isFalse();
    assertThat(page.unreachable()).containsExactly(new UnreachableOrigin("a", "offline"));
    assertThat(page.asOf()).isNotNull();
    assertThat(find("l").asOf()).isNotNull();
    var result = get("dir/k", null, null);
    assertThat(result.bytes()).isEqualTo(bytes);
    assertThat(result.opened().servedFrom()).isEqualTo(OpenedEntry.CACHE);
    assertThat(result.opened().asOf()).isNotNull();
    assertThat(get("dir/k", 100L, 199L).bytes()).isEqualTo(Arrays.copyOfRange(bytes, 100, 200));
    assertFails(FailureCode.UNAVAILABLE, () -> get("l"), "offline");
    assertFails(FailureCode.UNAVAILABLE, () -> find("never seen"), "offline");

    a.failure = null;
    assertThat(list("", "/", null, 10).asOf()).isNull();
    assertThat(get("dir/k", null, null).opened().servedFrom()).isEqualTo("a");
    a.files.clear();
    assertFails(FailureCode.NOT_FOUND, () -> find("dir/k"));
    a.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "offline");
    assertFails(FailureCode.UNAVAILABLE, () -> get("dir/k"), "offline");
  }

  @Test
  void replicaWithHashButNoChecksumsIsVerifiedBeforeItIsServed() {
    for (var id : List.of("a", "b")) {
      addOrigin(id).put("k", "good");
      files.recordHash(id, "k");
    }
    files.checksums.clear();
    files.origin("a").put("k", "evil");
    createTree(ConflictPolicy.PRIORITY, new Source("a", "", 10), new Source("b", "", 20));

    assertThat(get("k")).asString().isEqualTo("good");
    assertThat(get("k")).asString().isEqualTo("good");
    assertThat(files.hashed).containsExactly("a k", "b k");
  }

  @Test
  void listingSkipsTheFilesUnderACommonPrefixOfAnyDelimiter() {
    var origin = addOrigin("a");
    for (int i = 0; i < 200; i++) {
      origin.put("d/a-" + i, "x");
    }
    origin.put("d/b", "x");
    createTree(ConflictPolicy.KEEP_BOTH, new Source("a", "", 10));

    var page = list("d/", "-", null, 2);

    assertThat(page.commonPrefixes()).containsExactly("d/a-");
    assertThat(page.entries()).extracting(TreeContract.Entry::key).containsExactly("d/b");
    assertThat(files.listings).filteredOn(request -> request.directory().equals("d")).hasSize(2);
  }
}
