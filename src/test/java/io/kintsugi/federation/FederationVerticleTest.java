package io.kintsugi.federation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.cache.CacheVerticle;
import io.kintsugi.contract.CacheContract;
import io.kintsugi.contract.CacheContract.GetCache;
import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.DeleteTree;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.FindEntry;
import io.kintsugi.contract.TreeContract.FoundEntry;
import io.kintsugi.contract.TreeContract.GetTree;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.OpenedEntry;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.ReadEntry;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.federation.lookup.TreeKeyOrder;
import io.kintsugi.testing.Asker;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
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
class FederationVerticleTest {
  private static final Instant LATER = PlayedFiles.AT.plusSeconds(60);

  private final Vertx vertx = Vertx.vertx();
  private Asker caller;
  private PlayedFiles played;

  @BeforeEach
  void begin() {
    caller = Asker.in(vertx);
    played = caller.on(() -> Future.succeededFuture(new PlayedFiles(caller.env())));
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private PlayedFiles.Place origin(String id) {
    return caller.on(() -> {
      var place = played.add(id);
      return caller.env().bus().registered().map(place);
    });
  }

  private void mount(String conflicts, Source... sources) {
    vertx
        .deployVerticle(
            new FederationVerticle(),
            new DeploymentOptions()
                .setConfig(
                    new JsonObject().put("hashBytesPerSecond", 0L).put("silenceMillis", 2_000L)))
        .await();
    ask(TreeContract.PUT_TREE, new PutTree("b-1", List.of(sources), conflicts, null));
  }

  private <Q extends Record, A extends Record> A ask(RpcMethod<Q, A> call, Q request) {
    return caller.ask(call, request);
  }

  private EntryPage list(
      String prefix, @Nullable String delimiter, @Nullable String after, int max) {
    return ask(TreeContract.LIST_ENTRIES, new ListEntries("b-1", prefix, delimiter, after, max));
  }

  private FoundEntry find(String key) {
    return ask(TreeContract.FIND_ENTRY, new FindEntry("b-1", key));
  }

  private record Got(OpenedEntry opened, Buffer content) {
    byte[] bytes() {
      return content.getBytes();
    }
  }

  private Got get(String key, @Nullable Long first, @Nullable Long last) {
    return caller.on(() -> {
      var source = caller.env().streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
      source.pause();
      var all = Buffer.buffer();
      Promise<Buffer> whole = Promise.promise();
      source.exceptionHandler(whole::tryFail);
      source.endHandler(_ -> whole.tryComplete(all));
      played.taken.set(first == null ? 0 : first);
      source.handler(bytes -> {
        all.appendBuffer(bytes);
        played.taken.addAndGet(bytes.length());
      });
      return caller
          .env()
          .bus()
          .request(
              TreeContract.READ_ENTRY,
              new ReadEntry("b-1", key, first, last, null, source.ticket()))
          .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
          .compose(opened -> {
            source.resume();
            return whole.future().map(bytes -> new Got(opened, bytes));
          });
    });
  }

  private byte[] get(String key) {
    return get(key, null, null).bytes();
  }

  private static void assertFails(FailureCode code, ThrowingCallable asking, String... words) {
    assertThatThrownBy(asking)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          for (var word : words) {
            assertThat(failure.text()).contains(word);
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
    var a = origin("a");
    var b = origin("b");
    a.put("music/x.flac", "same");
    a.put("only-a", "1");
    b.put("x.flac", "same");
    b.put("only-b", "22");
    mount("priority", new Source("a", "music", 10), new Source("b", "", 20));
    played.know("a", "music/x.flac");
    played.know("b", "x.flac");
    var page = list("", null, null, 1000);
    assertThat(keys(page)).containsExactly("only-b", "x.flac");
    assertThat(page.complete()).isTrue();
    var entry = page.entries().getLast();
    assertThat(entry.copies()).extracting(Copy::originId).containsExactly("a", "b");
    assertThat(entry.copies()).extracting(Copy::relation).containsExactly("chosen", "same");
    assertThat(find("x.flac").entry()).isEqualTo(entry);
    assertThat(get("x.flac")).asString().isEqualTo("same");
  }

  @Test
  @DisplayName("B2: a key exists until its last replica is removed")
  void removingOneCopyShowsTheNext() {
    var a = origin("a");
    var b = origin("b");
    a.put("k", "from a");
    b.put("k", "of b");
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).asString().isEqualTo("from a");
    a.files.clear();
    assertThat(get("k")).asString().isEqualTo("of b");
    b.files.clear();
    assertFails(FailureCode.NOT_FOUND, () -> get("k"), "k");
    assertThat(list("", null, null, 10).entries()).isEmpty();
  }

  @Test
  @DisplayName("B2: an incomplete listing names the unreachable origin")
  void aSilentOriginIsNamed() {
    origin("a").put("k", "1");
    var b = origin("b");
    b.put("l", "1");
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    b.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "the disk is gone");
    var page = list("", null, null, 10);
    assertThat(keys(page)).containsExactly("k");
    assertThat(page.complete()).isFalse();
    assertThat(page.silent()).containsExactly(new Silent("b", "the disk is gone"));
    b.failing = null;
    assertThat(list("", null, null, 10).complete()).isTrue();
  }

  @Test
  @DisplayName("B2: NOT_FOUND and UNAVAILABLE are distinguished")
  void notFoundIsNotUnknown() {
    var a = origin("a");
    var b = origin("b");
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertFails(FailureCode.NOT_FOUND, () -> find("k"));
    assertFails(FailureCode.NOT_FOUND, () -> find("../k"));
    b.failing = KintsugiException.of(FailureCode.TIMEOUT, "no answer");
    assertFails(FailureCode.UNAVAILABLE, () -> find("k"), "b: no answer");
    assertFails(FailureCode.UNAVAILABLE, () -> get("k"), "b: no answer");
    a.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "hangs");
    assertFails(FailureCode.UNAVAILABLE, () -> list("", null, null, 10), "a: hangs", "b: no");
    assertFails(FailureCode.NOT_FOUND, () -> ask(TreeContract.GET_TREE, new GetTree("b-2")));
  }

  @Test
  void anOriginThatIsIllIsNotEvenAsked() {
    origin("a").put("k", "1");
    var b = origin("b");
    b.put("k", "1");
    b.health = "unhealthy";
    b.failures = 3;
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    var page = list("", null, null, 10);
    assertThat(page.silent()).containsExactly(new Silent("b", "unplugged"));
    assertThat(played.listings).hasSize(1);
  }

  @Test
  @DisplayName("B5: an unhealthy origin that responds is used as a last resort")
  void anOriginThatAnswersThoughIllIsAsked() {
    for (var id : List.of("a", "b")) {
      origin(id).put("k", "same");
      played.know(id, "k");
    }
    var a = played.place("a");
    a.put("only", "1");
    a.health = "unhealthy";
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(list("", null, null, 10).complete()).isTrue();
    assertThat(get("k", null, null).opened().servedFrom()).isEqualTo("b");
    assertThat(get("only", null, null).opened().servedFrom()).isEqualTo("a");
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6})
  @DisplayName("B2: listings do not depend on the page size")
  void pagesMakeTheListing(long seed) {
    var random = new Random(seed);
    var all = new TreeSet<>(TreeKeyOrder.INSTANCE);
    var sources = new ArrayList<Source>();
    for (var id : List.of("a", "b", "c")) {
      var place = origin(id);
      sources.add(new Source(id, "", 10));
      for (int i = 0; i < 40; i++) {
        var key =
            "dir" + random.nextInt(4) + (random.nextBoolean() ? "/" : "-") + random.nextInt(30);
        place.put(key, "x");
        all.add(key);
      }
    }
    mount("priority", sources.toArray(Source[]::new));
    for (var prefix : List.of("", "dir1", "dir1/", "dir2/1", "nothing")) {
      for (var delimiter : Arrays.asList(null, "/", "-")) {
        var expected = new TreeSet<>(TreeKeyOrder.INSTANCE);
        for (var key : all) {
          if (key.startsWith(prefix)) {
            int at = delimiter == null ? -1 : key.indexOf(delimiter, prefix.length());
            expected.add(at < 0 ? key : key.substring(0, at + 1));
          }
        }
        int max = 1 + random.nextInt(7);
        assertThat(walked(prefix, delimiter, max))
            .as("prefix=%s delimiter=%s max=%d", prefix, delimiter, max)
            .containsExactlyElementsOf(expected);
      }
    }
  }

  private List<String> walked(String prefix, @Nullable String delimiter, int max) {
    var told = new ArrayList<String>();
    String after = null;
    do {
      var page = list(prefix, delimiter, after, max);
      var units = new ArrayList<>(keys(page));
      units.addAll(page.commonPrefixes());
      units.sort(TreeKeyOrder.INSTANCE);
      assertThat(units).hasSizeLessThanOrEqualTo(max);
      told.addAll(units);
      after = page.next();
    } while (after != null);
    return told;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 1000})
  @DisplayName("B2: keep_both lists conflicting replicas under aliases")
  void bothAreKept(int max) {
    var a = origin("a");
    var b = origin("b");
    a.put("k", "one");
    b.put("k", "other!");
    a.put("k !", "between");
    a.put("k (from b)", "a real file");
    a.put("z", "last");
    mount("keep_both", new Source("a", "", 10), new Source("b", "", 20));
    if (max == 1000) {
      assertThat(walked("", null, max))
          .containsExactly("k", "k !", "k (from b)", "k (from b) (from b)", "z");
    }
    assertThat(get("k")).asString().isEqualTo("one");
    assertThat(get("k (from b)")).asString().isEqualTo("a real file");
    assertThat(get("k (from b) (from b)")).asString().isEqualTo("other!");
    a.files.remove("k (from b)");
    assertThat(walked("", null, max)).containsExactly("k", "k !", "k (from b)", "z");
    assertThat(get("k (from b)")).asString().isEqualTo("other!");
    assertThat(find("k (from b)").entry().conflictOf()).isEqualTo("k");
    assertFails(FailureCode.NOT_FOUND, () -> get("k (from a)"));
  }

  @Test
  void theNewestIsShownWhereThePolicySaysSo() {
    origin("a").put("k", new byte[] {1}, PlayedFiles.AT);
    origin("b").put("k", new byte[] {2, 2}, LATER);
    mount("newest", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).containsExactly(2, 2);
  }

  @Test
  @DisplayName(
      "B2, B3: replicas are chosen by health, priority and latency")
  void theNearestIsRead() {
    for (var id : List.of("a", "b", "c")) {
      origin(id).put("k", "same");
      played.know(id, "k");
    }
    played.place("b").latencyMillis = 50;
    played.place("a").health = "degraded";
    mount("priority", new Source("a", "", 5), new Source("b", "", 10), new Source("c", "", 10));
    assertThat(get("k", null, null).opened().servedFrom()).isEqualTo("c");
    assertThat(played.reads).containsExactly("c 0");
  }

  @Test
  @DisplayName("B6: a read fails over to an identical replica at the same offset")
  void aReadGoesOnElsewhere() {
    var bytes = random(1, 1_000_000);
    origin("a").put("k", bytes, PlayedFiles.AT);
    origin("b").put("k", bytes, LATER);
    played.know("a", "k");
    played.know("b", "k");
    played.place("a").breaksAfter = 300_000;
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).isEqualTo(bytes);
    assertThat(played.reads).hasSize(2).first().isEqualTo("a 0");
    assertThat(played.reads.getLast()).startsWith("b ").isNotEqualTo("b 0");
    assertThat(get("k", 100_000L, 799_999L).bytes())
        .isEqualTo(Arrays.copyOfRange(bytes, 100_000, 800_000));
  }

  @ParameterizedTest
  @CsvSource({"0, 999999, 300000", "100000, 799999, 300000", "0, 999999, 1000000", "7, 7, 1"})
  @DisplayName("B6: a read fails over to an unverified replica with a matching prefix")
  void aReadGoesOnFromACopyThatProvesToBeTheSame(long first, long last, long breaksAfter) {
    var bytes = random(6, 1_000_000);
    for (var id : List.of("a", "b", "c", "d")) {
      var place = origin(id);
      place.put("k", bytes, PlayedFiles.AT);
      place.hashing = Promise.<Void>promise().future();
    }
    // Replica b has a different prefix, and c fails during the comparison.
    played.place("b").put("k", random(7, 1_000_000), PlayedFiles.AT);
    played.place("c").breaksAfter = Math.min(breaksAfter, 200_000);
    played.place("a").breaksAfter = breaksAfter;
    mount(
        "priority",
        new Source("a", "", 10),
        new Source("b", "", 20),
        new Source("c", "", 30),
        new Source("d", "", 40));
    assertThat(get("k", first, last).bytes())
        .isEqualTo(Arrays.copyOfRange(bytes, (int) first, (int) last + 1));
    assertThat(played.reads).last().isEqualTo("d " + first);
  }

  @Test
  @DisplayName("B6: failover rejects a replica with a different prefix")
  void aCopyWithOtherBytesDoesNotGoOn() {
    var bytes = random(8, 1_000_000);
    var other = bytes.clone();
    other[299_999]++;
    for (var id : List.of("a", "b")) {
      origin(id).hashing = Promise.<Void>promise().future();
    }
    played.place("a").put("k", bytes, PlayedFiles.AT);
    played.place("b").put("k", other, PlayedFiles.AT);
    played.place("a").breaksAfter = 300_000;
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertFails(FailureCode.UNAVAILABLE, () -> get("k"), "connection reset");
    assertThat(played.reads).containsExactly("a 0", "b 0");
  }

  @Test
  @DisplayName("B6: differing replicas are never spliced")
  void whatIsNotKnownToBeTheSameIsNeverSpliced() {
    var bytes = random(2, 1_000_000);
    var a = origin("a");
    a.put("k", bytes, PlayedFiles.AT);
    origin("b").put("k", random(3, 900_000), LATER);
    a.breaksAfter = 300_000;
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertFails(FailureCode.UNAVAILABLE, () -> get("k"), "connection reset");
    assertThat(played.reads).containsExactly("a 0");
  }

  @Test
  void aFileThatIsWrittenToMeanwhileBreaksTheReadOffThoughAnotherIsTheSame() {
    var bytes = random(4, 500_000);
    for (var id : List.of("a", "b")) {
      origin(id).put("k", bytes, PlayedFiles.AT);
      played.know(id, "k");
    }
    played.place("a").breaksAfter = 100_000;
    played.place("a").breaksWith =
        KintsugiException.of(FailureCode.CONFLICT, "it was changed", "what", "file-changed");
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertFails(FailureCode.CONFLICT, () -> get("k"), "changed");
  }

  @Test
  @DisplayName("B6: a stalled read fails over")
  void aCopyThatFallsSilentIsGivenUp() {
    for (var id : List.of("a", "b")) {
      origin(id).put("k", "same");
      played.know(id, "k");
    }
    played.place("a").silences.set(9);
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    var got = get("k", null, null);
    assertThat(got.bytes()).asString().isEqualTo("same");
    assertThat(got.opened().servedFrom()).isEqualTo("b");
    assertThat(got.opened().silent()).extracting(Silent::originId).containsExactly("a");
  }

  @Test
  @DisplayName("B6: the first replica is retried when all stall")
  void slowCopiesAreBetterThanNone() {
    for (var id : List.of("a", "b")) {
      origin(id).put("k", "same");
      played.know(id, "k");
      played.place(id).silences.set(1);
    }
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    var got = get("k", null, null);
    assertThat(got.bytes()).asString().isEqualTo("same");
    assertThat(got.opened().servedFrom()).isEqualTo("a");
    assertThat(played.reads).containsExactly("a 0", "b 0", "a 0");
  }

  @Test
  @DisplayName("B6: a stalled replica is retried after the others fail")
  void whoWasOnlySilentGoesOn() {
    var bytes = random(5, 1_000_000);
    for (var id : List.of("a", "b")) {
      origin(id).put("k", bytes, PlayedFiles.AT);
      played.know(id, "k");
    }
    played.place("a").bytesBeforeSilence = 100_000;
    played.place("a").silences.set(1);
    played.place("b").breaksAfter = 200_000;
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).isEqualTo(bytes);
    assertThat(played.reads).containsExactly("a 0", "b 100000", "a 300000");
  }

  @Test
  @DisplayName(
      "B2: duplicates are hashed in the background")
  void whatLiesTwiceIsHashed() {
    origin("a").put("k", new byte[] {1, 2}, PlayedFiles.AT);
    origin("b").put("k", new byte[] {1, 2}, LATER);
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(find("k").entry().copies().getLast().relation()).isEqualTo("unverified");
    until(() -> played.records.size() == 2);
    assertThat(find("k").entry().copies().getLast().relation()).isEqualTo("same");
  }

  @Test
  void bytesThatRottedAreNeverRead() {
    var a = origin("a");
    a.put("k", "rot");
    origin("b").put("k", "rat");
    played.know("b", "k");
    var stamp = Objects.requireNonNull(a.files.get("k")).stamp();
    var right = PlayedFiles.sha256("rat".getBytes(java.nio.charset.StandardCharsets.UTF_8));
    var name = new io.kintsugi.contract.catalog.CatalogTreeContract.FileName("a", "k");
    played.records.put(
        name,
        new io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord(
            "a", "k", stamp, right, PlayedFiles.AT, "f".repeat(64)));
    mount("priority", new Source("a", "", 10), new Source("b", "", 20));
    assertThat(get("k")).asString().isEqualTo("rat");
    played.place("b").files.clear();
    assertFails(FailureCode.CORRUPT, () -> get("k"));
  }

  @Test
  void rangesAndFilesWithoutBytes() {
    var a = origin("a");
    a.put("empty", "");
    a.put("k", "0123456789");
    mount("priority", new Source("a", "", 10));
    assertThat(get("empty")).isEmpty();
    assertThat(get("k", 3L, 5L).bytes()).asString().isEqualTo("345");
    assertThat(get("k", 8L, null).bytes()).asString().isEqualTo("89");
    assertFails(FailureCode.INVALID_RANGE, () -> get("k", 10L, null));
  }

  @Test
  void aTreeThatCannotBeIsRefusedAndOneThatIsForgottenIsGone() {
    origin("a").put("k", "1");
    mount("priority", new Source("a", "", 10));
    assertFails(
        FailureCode.VALIDATION_ERROR,
        () ->
            ask(
                TreeContract.PUT_TREE,
                new PutTree("b-2", List.of(new Source("x", "", 1)), "priority", null)),
        "role files, not x");
    ask(TreeContract.DELETE_TREE, new DeleteTree("b-1"));
    assertFails(FailureCode.NOT_FOUND, () -> list("", null, null, 1), "b-1");
  }

  private void until(BooleanSupplier thing) {
    while (!thing.getAsBoolean()) {
      vertx.timer(10, TimeUnit.MILLISECONDS).await();
    }
  }

  @Test
  @DisplayName(
      "B7: cached metadata and content are served during an outage")
  void whileNobodyCanTellItIsAsItWasLastSeen(@TempDir Path directory) {
    var cache = new JsonObject().put("folder", directory.toString()).put("mode", "all");
    vertx.deployVerticle(new CacheVerticle(), new DeploymentOptions().setConfig(cache)).await();
    var bytes = random(5, 300_000);
    var a = origin("a");
    a.put("dir/k", bytes, PlayedFiles.AT);
    a.put("l", "never read");
    mount("priority", new Source("a", "", 10));
    assertThat(get("dir/k")).isEqualTo(bytes);
    assertThat(list("", "/", null, 10).asOf()).isNull();
    until(() -> ask(CacheContract.GET_CACHE, new GetCache()).copies() == 1);

    a.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "it sleeps");
    var page = list("", "/", null, 10);
    assertThat(keys(page)).containsExactly("l");
    assertThat(page.commonPrefixes()).containsExactly("dir/");
    assertThat(page.complete()).isFalse();
    assertThat(page.silent()).containsExactly(new Silent("a", "it sleeps"));
    assertThat(page.asOf()).isNotNull();
    assertThat(find("l").asOf()).isNotNull();
    var got = get("dir/k", null, null);
    assertThat(got.bytes()).isEqualTo(bytes);
    assertThat(got.opened().servedFrom()).isEqualTo(OpenedEntry.CACHE);
    assertThat(got.opened().asOf()).isNotNull();
    assertThat(get("dir/k", 100L, 199L).bytes()).isEqualTo(Arrays.copyOfRange(bytes, 100, 200));
    assertFails(FailureCode.UNAVAILABLE, () -> get("l"), "it sleeps");
    assertFails(FailureCode.UNAVAILABLE, () -> find("never seen"), "it sleeps");

    a.failing = null;
    assertThat(list("", "/", null, 10).asOf()).isNull();
    assertThat(get("dir/k", null, null).opened().servedFrom()).isEqualTo("a");
    a.files.clear();
    assertFails(FailureCode.NOT_FOUND, () -> find("dir/k"));
    a.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "it sleeps");
    assertFails(FailureCode.UNAVAILABLE, () -> get("dir/k"), "it sleeps");
  }
}
