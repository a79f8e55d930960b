package io.kintsugi.storage.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.FindEntry;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.tree.TreeWriteContract.DeletedEntry;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChange;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChanged;
import io.kintsugi.contract.tree.TreeWriteContract.PutEntry;
import io.kintsugi.contract.tree.TreeWriteContract.StoredEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.tree.FakeTreeWrites.Step;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests writes and deletes in a tree against fake origins and a fake catalog (B2, F2, F13).
@Timeout(60)
class TreeWriteTest {
  private final KintsugiException outage =
      KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
  private final KintsugiException timeout = KintsugiException.of(FailureCode.TIMEOUT, "timed out");
  private final KintsugiException full =
      KintsugiException.of(FailureCode.STORAGE_ERROR, "no space left");

  private final Vertx vertx = Vertx.vertx();
  private final BlockingQueue<EntryChanged> changes = new LinkedBlockingQueue<>();
  private TestBusClient caller;
  private RuntimeEnvironment env;
  private FakeFileOrigins files;
  private FakeTreeWrites writes;

  @BeforeEach
  void setUp() {
    caller = TestBusClient.deploy(vertx);
    env = caller.env();
    files = caller.runOnContext(() -> Future.succeededFuture(new FakeFileOrigins(env)));
    writes = caller.runOnContext(() -> Future.succeededFuture(new FakeTreeWrites(env, files)));
    caller.runOnContext(() -> {
      env.bus().subscribe(TreeWriteContract.ENTRY_CHANGED, changes::add);
      for (var id : List.of("a", "b", "c")) {
        files.add(id);
        writes.add(id);
      }
      return env.bus().registered();
    });
    vertx.deployVerticle(TestVerticles.federation(new JsonObject())).await();
    request(TreeContract.PUT_TREE, tree("t", true));
  }

  private static PutTree tree(String name, boolean writes) {
    return new PutTree(
        name,
        List.of(new Source("a", "", 10), new Source("b", "in", 20), new Source("c", "", 30)),
        ConflictPolicy.PRIORITY,
        null,
        writes,
        2,
        null,
        false,
        List.of());
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private <Q extends Record, A extends Record> A request(RpcMethod<Q, A> call, Q request) {
    return caller.request(call, request);
  }

  private StoredEntry put(String key, byte[] bytes, WritePrecondition condition) {
    return caller.runOnContext(() -> {
      var sink = env.streams().offer();
      var stored =
          env.bus()
              .requestWithBody(
                  sink,
                  TreeWriteContract.PUT_ENTRY,
                  new PutEntry("t", key, bytes.length, condition, null, sink.offer(), null, null));
      for (int at = 0; at < bytes.length; at += 200_000) {
        sink.write(
            Buffer.buffer(Arrays.copyOfRange(bytes, at, Math.min(at + 200_000, bytes.length))));
      }
      sink.end();
      return stored;
    });
  }

  private StoredEntry put(String key, String text) {
    return put(key, text.getBytes(UTF_8), WritePrecondition.NONE);
  }

  @Test
  @DisplayName("F6: an abandoned upload does not replace a newer file")
  void abandonedUploadIsNotPublished() {
    put("k", "new");
    assertThatThrownBy(() ->
            caller.runOnContext(() -> {
              var sink = env.streams().offer();
              var request =
                  new PutEntry("t", "k", 3, WritePrecondition.NONE, null, sink.offer(), null, null);
              var stored = env.bus().requestWithBody(sink, TreeWriteContract.PUT_ENTRY, request);
              sink.write(Buffer.buffer("old"));
              sink.end();
              var abandoned = new ObjectContract.PutAbandoned(sink.offer());
              env.bus().publish(ObjectContract.PUT_ABANDONED, abandoned);
              return stored;
            }))
        .hasMessageContaining("abandoned");
    assertThat(contentAt("a", "k")).isEqualTo("new");
  }

  private DeletedEntry delete(String key) {
    return request(
            TreeWriteContract.DELETE_ENTRIES,
            new DeleteEntries("t", List.of(new DeleteEntry(key, WritePrecondition.NONE))))
        .entries()
        .getFirst();
  }

  private @Nullable String contentAt(String origin, String path) {
    var file = files.origin(origin).files.get(path);
    return file == null ? null : file.content().toString(UTF_8);
  }

  private FakeTreeWrites.Faults faults(String origin) {
    return Objects.requireNonNull(writes.faults.get(origin));
  }

  private List<String> listKeys() {
    return request(TreeContract.LIST_ENTRIES, new ListEntries("t", "", null, null, 100))
        .entries()
        .stream()
        .map(TreeContract.Entry::key)
        .toList();
  }

  private List<String> visibleReplicas(String key) {
    return request(TreeContract.FIND_ENTRY, new FindEntry("t", key)).entry().copies().stream()
        .map(copy -> copy.originId() + " " + copy.relation())
        .toList();
  }

  private void assertServedFromCache(String key, String... copies) {
    assertThat(visibleReplicas(key)).containsExactly(copies);
    var found = request(TreeContract.FIND_ENTRY, new FindEntry("t", key));
    assertThat(found.asOf()).isNotNull();
    assertThat(found.complete()).isFalse();
  }

  private static void assertFails(
      FailureCode code, ThrowingCallable action, String... expectedTexts) {
    assertThatThrownBy(action)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          for (var expectedText : expectedTexts) {
            assertThat(failure.text() + failure.details()).contains(expectedText);
          }
        });
  }

  private void unplug(String origin) {
    var fake = files.origin(origin);
    fake.failure = outage;
    fake.health = HealthStatus.UNHEALTHY;
    fake.failures = 3;
    publishState(origin);
  }

  private void plugIn(String origin) {
    var fake = files.origin(origin);
    fake.failure = null;
    fake.health = HealthStatus.HEALTHY;
    fake.failures = 0;
    publishState(origin);
  }

  private void publishState(String origin) {
    caller.runOnContext(() -> {
      env.bus()
          .publish(
              OriginFileReadContract.FILE_ORIGIN_CHANGED,
              FakeFileOrigins.state(origin, files.origin(origin)));
      return Future.succeededFuture(true);
    });
  }

  private void awaitChange(EntryChange change) throws InterruptedException {
    EntryChanged event;
    do {
      event = changes.poll(30, TimeUnit.SECONDS);
      assertThat(event).as("change event " + change).isNotNull();
    } while (!event.change().equals(change));
  }

  @Test
  @DisplayName("C3: a file is replicated to the preferred origins")
  void writeMeetsReplicationFactor() throws Exception {
    var bytes = new byte[3_000_000];
    new Random(1).nextBytes(bytes);
    var stored = put("x/film", bytes, WritePrecondition.NONE);
    assertThat(stored.copies()).isEqualTo(2);
    assertThat(stored.created()).isTrue();
    assertThat(stored.pending()).isEmpty();
    assertThat(Objects.requireNonNull(files.origin("a").files.get("x/film")).bytes())
        .isEqualTo(bytes);
    assertThat(Objects.requireNonNull(files.origin("b").files.get("in/x/film")).bytes())
        .isEqualTo(bytes);
    assertThat(files.origin("c").files).isEmpty();
    assertThat(stored.entry().etag())
        .isEqualTo(HexFormat.of().formatHex(Digests.newDigest("MD5").digest(bytes)));
    assertThat(visibleReplicas("x/film")).containsExactly("a chosen", "b same");
    assertThat(writes.intents).isEmpty();
    awaitChange(EntryChange.WRITTEN);
  }

  @Test
  @DisplayName("an overwrite replaces all replicas, even beyond the replication factor")
  void overwriteReplacesAllReplicas() {
    files.origin("a").put("k", "old");
    files.origin("b").put("in/k", "old");
    files.origin("c").put("k", "older");
    assertThat(put("k", "new").created()).isFalse();
    assertThat(List.of("a k", "b in/k", "c k"))
        .allMatch(where -> "new".equals(contentAt(where.substring(0, 1), where.substring(2))));
  }

  @Test
  void writesEmptyFile() {
    assertThat(put("empty", "").copies()).isEqualTo(2);
    assertThat(contentAt("a", "empty")).isEmpty();
  }

  @Test
  @DisplayName("a write fails if the replication factor cannot be met")
  void writeFailsWithTooFewOrigins() {
    unplug("a");
    faults("b").begin = full;
    assertFails(
        FailureCode.UNAVAILABLE, () -> put("k", "new"), "nothing was written", "no space left");
    assertThat(files.origin("c").files).isEmpty();
    assertThat(writes.stagedCount()).isZero();
    assertThat(writes.intents).isEmpty();
  }

  @Test
  @DisplayName("a failing origin is dropped if enough others remain")
  void dropsOriginThatFailsDuringWrite() {
    files.origin("a").put("k", "old");
    files.origin("b").put("in/k", "old");
    files.origin("c").put("k", "old");
    faults("c").seal = timeout;
    var stored = put("k", "new");
    assertThat(stored.copies()).isEqualTo(2);
    assertThat(stored.pending())
        .extracting(TreeContract.UnreachableOrigin::originId)
        .containsExactly("c");
    assertThat(visibleReplicas("k"))
        .as("the stale replica is hidden")
        .containsExactly("a chosen", "b same");
    assertThat(contentAt("c", "k")).isEqualTo("old");
    assertThat(writes.intents.get("k"))
        .satisfies(intent -> assertThat(intent.kind()).isEqualTo(IntentKind.WRITTEN));
  }

  @Test
  @DisplayName("an origin that becomes unreachable before publishing is skipped")
  void skipsOriginUnreachableBeforePublish() {
    for (var where : List.of("a k", "b in/k", "c k")) {
      files.origin(where.substring(0, 1)).put(where.substring(2), "old");
    }
    faults("b").statFailureAfterSeal = timeout;
    var stored = put("k", "new");
    assertThat(stored.copies()).isEqualTo(2);
    assertThat(stored.pending())
        .extracting(TreeContract.UnreachableOrigin::originId)
        .containsExactly("b");
    assertThat(contentAt("b", "in/k")).as("updated later by replay").isEqualTo("old");
    faults("a").statFailureAfterSeal = timeout;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "newer"), "nothing was written");
    assertThat(contentAt("c", "k")).isEqualTo("new");
    assertThat(writes.stagedCount()).isZero();
  }

  @Test
  void refusalReachesTheClientUnlessARetryCanSucceed() {
    var denied = outage.withDetails(OriginRefusal.details(FailureCode.FORBIDDEN));
    faults("a").begin = denied;
    faults("b").begin = denied;
    assertFails(FailureCode.FORBIDDEN, () -> put("k", "new"), "nothing was written");
    faults("a").begin = full;
    faults("b").begin = full;
    assertFails(FailureCode.STORAGE_ERROR, () -> put("k", "new"), "no space left");
    faults("a").begin = outage;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "new"), "unplugged");

    for (var id : List.of("a", "b")) {
      faults(id).begin = null;
      faults(id).publish = denied;
    }
    assertFails(FailureCode.FORBIDDEN, () -> put("k", "new"), "nothing was written");
    assertThat(writes.intents).isEmpty();
  }

  @Test
  @DisplayName("a partly published new key is rolled back")
  void partialCreateRollsBack() {
    faults("b").publish = full;
    assertFails(FailureCode.STORAGE_ERROR, () -> put("k", "new"), "rolled back", "no space left");
    assertThat(contentAt("a", "k")).isNull();
    assertThat(writes.intents).isEmpty();
    assertThat(listKeys()).isEmpty();
  }

  @Test
  @DisplayName("a partly published overwrite is rolled forward")
  void partialOverwriteRollsForward() {
    files.origin("a").put("k", "old");
    files.origin("b").put("in/k", "old");
    faults("b").publish = timeout;
    assertFails(
        FailureCode.UNAVAILABLE, () -> put("k", "new"), "the new content was published on 1");
    assertThat(visibleReplicas("k")).containsExactly("a chosen");
    unplug("a");
    assertServedFromCache("k", "a chosen");
  }

  @Test
  @DisplayName("an unknown publish outcome is not guessed")
  void unknownOutcomeStaysInDoubt() {
    files.origin("a").put("k", "old");
    files.origin("b").put("in/k", "old");
    faults("a").publish = timeout;
    faults("b").publish = timeout;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "new"), "not known yet");
    assertThat(visibleReplicas("k")).as("all origins still report the old file").hasSize(2);
    unplug("b");
    assertServedFromCache("k", "a chosen", "b unverified");
  }

  @Test
  @DisplayName("a recovered origin receives the writes it missed")
  void recoveredOriginCatchesUp() throws Exception {
    files.origin("c").put("k", "old");
    unplug("c");
    var stored = put("k", "new");
    assertThat(stored.pending())
        .extracting(TreeContract.UnreachableOrigin::originId)
        .containsExactly("c");
    assertThat(writes.intents).containsKey("k");
    plugIn("c");
    awaitChange(EntryChange.REPLICATED);
    assertThat(contentAt("c", "k")).isEqualTo("new");
    assertThat(writes.intents).isEmpty();
    assertThat(visibleReplicas("k")).containsExactly("a chosen", "b same", "c same");
  }

  @Test
  @DisplayName("replay tries every donor and preserves its modification time")
  void replayTriesEveryDonor() throws Exception {
    files.origin("c").put("k", "old");
    unplug("c");
    put("k", "new");
    var written = Objects.requireNonNull(files.origin("b").files.get("in/k")).modified();
    files.origin("a").put("k", "odd".getBytes(UTF_8), FakeFileOrigins.AT.plusSeconds(100_000));
    files.records.clear();
    plugIn("c");
    awaitChange(EntryChange.REPLICATED);
    var replayed = Objects.requireNonNull(files.origin("c").files.get("k"));
    assertThat(replayed.content().toString(UTF_8)).isEqualTo("new");
    assertThat(replayed.modified()).isEqualTo(written);
  }

  @Test
  @DisplayName("pending deletes survive making the tree read-only")
  void intentsSurviveDisablingWrites() throws Exception {
    for (var where : List.of("a", "c")) {
      files.origin(where).put("k", "old");
    }
    unplug("c");
    delete("k");
    request(TreeContract.PUT_TREE, tree("t", false));
    writes.catalogFailure = timeout;
    files.origin("c").failure = null;
    files.origin("c").health = HealthStatus.DEGRADED;
    publishState("c");
    assertFails(
        FailureCode.TIMEOUT, () -> request(TreeContract.FIND_ENTRY, new FindEntry("t", "k")), "");
    assertFails(FailureCode.TIMEOUT, this::listKeys, "");
    writes.catalogFailure = null;
    assertThat(listKeys()).isEmpty();
    unplug("c");
    plugIn("c");
    awaitChange(EntryChange.REPLICATED);
    assertThat(contentAt("c", "k")).isNull();
    // With no intents left, the tree is readable without the catalog.
    request(TreeContract.PUT_TREE, tree("t", false));
    writes.catalogFailure = timeout;
    assertThat(listKeys()).isEmpty();
  }

  @Test
  @DisplayName("only one of several overlapping trees may modify files")
  void rejectsOverlappingWritableTrees() {
    var inner = List.of(new Source("b", "in/deeper", 1));
    assertFails(
        FailureCode.CONFLICT,
        () ->
            request(
                TreeContract.PUT_TREE,
                new PutTree(
                    "u", inner, ConflictPolicy.PRIORITY, null, true, 1, null, false, List.of())),
        "Tree t already modifies the files in b:in/deeper",
        "tree-overlap",
        "hint");
    request(
        TreeContract.PUT_TREE,
        new PutTree(
            "u", inner, ConflictPolicy.PRIORITY, null, false, null, null, false, List.of()));
    request(TreeContract.PUT_TREE, tree("t", true));
    request(TreeContract.PUT_TREE, tree("t", false));
    request(
        TreeContract.PUT_TREE,
        new PutTree("u", inner, ConflictPolicy.PRIORITY, null, true, 1, null, false, List.of()));
    assertFails(
        FailureCode.CONFLICT, () -> request(TreeContract.PUT_TREE, tree("t", true)), "Tree u");
  }

  @Test
  @DisplayName("a writable tree rejects sources nested across origins")
  void rejectsNestedSources() {
    files.add("b/in/deep");
    var nested = List.of(new Source("b", "in", 1), new Source("b/in/deep", "", 2));
    assertFails(
        FailureCode.VALIDATION_ERROR,
        () ->
            request(
                TreeContract.PUT_TREE,
                new PutTree(
                    "u", nested, ConflictPolicy.PRIORITY, null, true, 2, null, false, List.of())),
        "sources[1]",
        "is nested in another source");
    request(
        TreeContract.PUT_TREE,
        new PutTree(
            "u", nested, ConflictPolicy.PRIORITY, null, false, null, null, false, List.of()));
  }

  @Test
  @DisplayName("a deleted key does not reappear when an origin recovers")
  void deletedKeyStaysDeleted() throws Exception {
    for (var where : List.of("a", "c")) {
      files.origin(where).put("k", "old");
    }
    unplug("c");
    assertThat(delete("k").existed()).isTrue();
    assertThat(contentAt("a", "k")).isNull();
    assertFails(
        FailureCode.NOT_FOUND,
        () -> request(TreeContract.FIND_ENTRY, new FindEntry("t", "k")),
        "Key k not found");
    files.origin("c").failure = null;
    files.origin("c").health = HealthStatus.DEGRADED;
    assertThat(listKeys()).as("before the recovery event").isEmpty();
    plugIn("c");
    awaitChange(EntryChange.REPLICATED);
    assertThat(contentAt("c", "k")).isNull();
    assertThat(writes.intents).isEmpty();
  }

  @Test
  @DisplayName("a file written externally during an outage is kept")
  void keepsNewerExternalFile() throws Exception {
    files.origin("a").put("k", "old");
    files.origin("c").put("k", "old");
    unplug("c");
    delete("k");
    files.origin("c").put("k", "theirs".getBytes(UTF_8), FakeFileOrigins.AT.plusSeconds(100_000));
    plugIn("c");
    awaitChange(EntryChange.REPLICATED);
    assertThat(contentAt("c", "k")).isEqualTo("theirs");
    assertThat(visibleReplicas("k")).containsExactly("c chosen");
  }

  @Test
  @DisplayName("a write replaces a tombstone")
  void deletedKeyCanBeRewritten() {
    files.origin("c").put("k", "old");
    unplug("c");
    delete("k");
    put("k", "new");
    files.origin("c").failure = null;
    files.origin("c").health = HealthStatus.HEALTHY;
    assertThat(visibleReplicas("k")).doesNotContain("c chosen").contains("a chosen");
  }

  @Test
  void deleteFailsIfEveryOriginRefusesIt() {
    put("k", "old");
    faults("a").remove = outage.withDetails(OriginRefusal.details(FailureCode.FORBIDDEN));
    faults("b").remove = faults("a").remove;
    assertThat(delete("k").errorCode()).isEqualTo("FORBIDDEN");
    assertThat(listKeys()).containsExactly("k");

    faults("b").remove = null;
    assertThat(delete("k").errorCode()).isNull();
    assertThat(listKeys()).isEmpty();
  }

  @Test
  void deleteFailsIfAnOriginCannotOpenItsReplicaByName() {
    files.origin("a").put("k", "old");
    files.origin("c").failure = KintsugiException.of(FailureCode.CONFLICT, "name conflict");
    assertThat(delete("k").errorMessage()).contains("name conflict");
    assertThat(contentAt("a", "k")).isEqualTo("old");
    assertThat(writes.intents).isEmpty();
  }

  @Test
  void enforcesWritePreconditions() {
    put("k", "one");
    assertFails(
        FailureCode.PRECONDITION_FAILED,
        () -> put("k", "two".getBytes(UTF_8), new WritePrecondition(null, "*")));
    assertFails(
        FailureCode.PRECONDITION_FAILED,
        () -> put("l", "two".getBytes(UTF_8), new WritePrecondition("*", null)));
    assertThat(contentAt("a", "k")).isEqualTo("one");
    var etag = request(TreeContract.FIND_ENTRY, new FindEntry("t", "k")).entry().etag();
    put("k", "two".getBytes(UTF_8), new WritePrecondition(etag, null));
    assertThat(contentAt("a", "k")).isEqualTo("two");
  }

  @Test
  void rejectsInvalidKeys() {
    for (var key : List.of("../x", "a//b", "a//", "/a", "a/./b", "x".repeat(300))) {
      assertFails(FailureCode.INVALID_REQUEST, () -> put(key, "new"), "not a valid file path");
      assertThat(delete(key).existed()).isFalse();
    }
  }

  @Test
  @DisplayName("a read-only tree rejects writes and deletes")
  void readOnlyTreeRejectsChanges() {
    files.origin("a").put("k", "old");
    request(
        TreeContract.PUT_TREE,
        new PutTree(
            "t",
            List.of(new Source("a", "", 10)),
            ConflictPolicy.PRIORITY,
            null,
            false,
            1,
            null,
            false,
            List.of()));
    assertFails(FailureCode.FORBIDDEN, () -> put("k", "new"), "read-only");
    assertFails(FailureCode.FORBIDDEN, () -> delete("k"), "read-only");
    assertThat(contentAt("a", "k")).isEqualTo("old");
  }

  @Test
  void replicationFactorCannotExceedOriginCount() {
    assertFails(
        FailureCode.VALIDATION_ERROR,
        () ->
            request(
                TreeContract.PUT_TREE,
                new PutTree(
                    "t",
                    List.of(new Source("a", "", 1)),
                    ConflictPolicy.PRIORITY,
                    null,
                    true,
                    2,
                    null,
                    false,
                    List.of())),
        "replication_factor");
  }

  private void hang(String origin, Step step) {
    faults(origin).hangsAt = step;
    files.origin(origin).statGate = faults(origin).pass(Step.LOOKUP);
  }

  private void thaw(String origin) {
    faults(origin).hangsAt = null;
    files.origin(origin).stalled = false;
    caller.runOnContext(() -> Future.succeededFuture(faults(origin).thawed.tryComplete()));
    publishState(origin);
  }

  @ParameterizedTest
  @Timeout(25)
  @EnumSource(names = {"LOOKUP", "BEGIN", "DATA", "SEAL"})
  @DisplayName("B9: an overwrite leaves a stalled origin behind, which catches up later")
  void overwriteFinishesWithoutStalledOrigin(Step step) throws Exception {
    put("k", "old");
    files.origin("c").put("k", "old");
    hang("a", step);
    var text = "n".repeat(3_000_000);

    put("k", text);

    assertThat(files.origin("a").stalled).isTrue();
    assertThat(contentAt("a", "k")).isEqualTo("old");
    assertThat(text.equals(contentAt("b", "in/k")) && text.equals(contentAt("c", "k"))).isTrue();
    thaw("a");
    awaitChange(EntryChange.REPLICATED);
    assertThat(text.equals(contentAt("a", "k"))).isTrue();
    assertThat(writes.stagedCount()).isZero();
  }

  @Test
  void newFilesGoToSpareOriginWhileOneIsStalled() {
    hang("a", Step.BEGIN);

    put("first", "1");
    faults("a").hangsAt = Step.SEAL;
    put("second", "2");

    assertThat(files.origin("a").files).isEmpty();
    assertThat(files.origin("c").files).containsOnlyKeys("first", "second");
  }

  @Test
  void writeWaitsForStalledOriginThatItNeeds() {
    hang("a", Step.SEAL);
    var stored = CompletableFuture.supplyAsync(() -> put("k", "new"));
    await().during(Duration.ofSeconds(1)).until(() -> files.origin("a").stalled);

    thaw("a");

    stored.join();
    assertThat(contentAt("a", "k")).isEqualTo("new");
  }

  @Test
  void deleteFinishesWithoutStalledOrigin() throws Exception {
    put("first", "1");
    put("second", "2");
    hang("a", Step.REMOVE);

    delete("first");
    delete("second");

    assertThat(listKeys()).isEmpty();
    assertThat(files.origin("a").files).hasSize(2);
    thaw("a");
    await().until(() -> files.origin("a").files.isEmpty() && writes.intents.isEmpty());
  }

  @Test
  void keyThatAnAbsentSourceMayHoldPrivatelyIsWrittenPrivately() {
    put("d/first", "text");
    assertThat(writes.lastBegun().counterpart().levels()).isEmpty();

    files.origin("a").failure = outage;
    put("d/second", "text");

    assertThat(writes.lastBegun().counterpart().levels())
        .isEqualTo(Map.of(0, UserFileAttributes.OWNER_ONLY, 1, UserFileAttributes.OWNER_ONLY));
  }
}
