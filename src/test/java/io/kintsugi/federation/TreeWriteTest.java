package io.kintsugi.federation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.FindEntry;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeWriteContract;
import io.kintsugi.contract.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.TreeWriteContract.DeletedEntry;
import io.kintsugi.contract.TreeWriteContract.EntryChanged;
import io.kintsugi.contract.TreeWriteContract.PutEntry;
import io.kintsugi.contract.TreeWriteContract.StoredEntry;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.Asker;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests writes and deletes in a tree against fake origins and a fake catalog (B2, F2, F13).
@Timeout(60)
class TreeWriteTest {
  private final KintsugiException away = KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
  private final KintsugiException lost = KintsugiException.of(FailureCode.TIMEOUT, "no answer");
  private final KintsugiException full =
      KintsugiException.of(FailureCode.STORAGE_ERROR, "no space left");

  private final Vertx vertx = Vertx.vertx();
  private final BlockingQueue<EntryChanged> changes = new LinkedBlockingQueue<>();
  private Asker caller;
  private RuntimeEnvironment env;
  private PlayedFiles files;
  private PlayedWrites writes;

  @BeforeEach
  void begin() {
    caller = Asker.in(vertx);
    env = caller.env();
    files = caller.on(() -> Future.succeededFuture(new PlayedFiles(env)));
    writes = caller.on(() -> Future.succeededFuture(new PlayedWrites(env, files)));
    caller.on(() -> {
      env.bus().subscribe(TreeWriteContract.ENTRY_CHANGED, changes::add);
      for (var id : List.of("a", "b", "c")) {
        files.add(id);
        writes.add(id);
      }
      return env.bus().registered();
    });
    vertx.deployVerticle(new FederationVerticle()).await();
    ask(TreeContract.PUT_TREE, tree("t", true));
  }

  private static PutTree tree(String name, boolean writes) {
    return new PutTree(
        name,
        List.of(new Source("a", "", 10), new Source("b", "in", 20), new Source("c", "", 30)),
        "priority",
        null,
        writes,
        2);
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private <Q extends Record, A extends Record> A ask(RpcMethod<Q, A> call, Q request) {
    return caller.ask(call, request);
  }

  private StoredEntry put(String key, byte[] bytes, WritePrecondition condition) {
    return caller.on(() -> {
      var sink = env.streams().offer();
      var stored =
          env.bus()
              .requestWithBody(
                  sink,
                  TreeWriteContract.PUT_ENTRY,
                  new PutEntry("t", key, bytes.length, condition, sink.offer()));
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
  void whatNobodyWaitsForIsNotPublished() {
    put("k", "new");
    assertThatThrownBy(() ->
            caller.on(() -> {
              var sink = env.streams().offer();
              var request = new PutEntry("t", "k", 3, WritePrecondition.NONE, sink.offer());
              var stored = env.bus().requestWithBody(sink, TreeWriteContract.PUT_ENTRY, request);
              sink.write(Buffer.buffer("old"));
              sink.end();
              var forsaken = new ObjectContract.PutForsaken(sink.offer());
              env.bus().publish(ObjectContract.PUT_FORSAKEN, forsaken);
              return stored;
            }))
        .hasMessageContaining("abandoned");
    assertThat(at("a", "k")).isEqualTo("new");
  }

  private DeletedEntry delete(String key) {
    return ask(
            TreeWriteContract.DELETE_ENTRIES,
            new DeleteEntries("t", List.of(new DeleteEntry(key, WritePrecondition.NONE))))
        .entries()
        .getFirst();
  }

  private @Nullable String at(String origin, String path) {
    var file = files.place(origin).files.get(path);
    return file == null ? null : file.content().toString(UTF_8);
  }

  private PlayedWrites.Faults faults(String origin) {
    return Objects.requireNonNull(writes.faults.get(origin));
  }

  private List<String> listed() {
    return ask(TreeContract.LIST_ENTRIES, new ListEntries("t", "", null, null, 100))
        .entries()
        .stream()
        .map(TreeContract.Entry::key)
        .toList();
  }

  private List<String> shown(String key) {
    return ask(TreeContract.FIND_ENTRY, new FindEntry("t", key)).entry().copies().stream()
        .map(copy -> copy.originId() + " " + copy.relation())
        .toList();
  }

  private void assertLastSeen(String key, String... copies) {
    assertThat(shown(key)).containsExactly(copies);
    var found = ask(TreeContract.FIND_ENTRY, new FindEntry("t", key));
    assertThat(found.asOf()).isNotNull();
    assertThat(found.complete()).isFalse();
  }

  private static void assertFails(FailureCode code, ThrowingCallable asking, String... words) {
    assertThatThrownBy(asking)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          for (var word : words) {
            assertThat(failure.text() + failure.details()).contains(word);
          }
        });
  }

  private void unplug(String origin) {
    var place = files.place(origin);
    place.failing = away;
    place.health = "unhealthy";
    place.failures = 3;
    tell(origin);
  }

  private void plugIn(String origin) {
    var place = files.place(origin);
    place.failing = null;
    place.health = "healthy";
    place.failures = 0;
    tell(origin);
  }

  private void tell(String origin) {
    caller.on(() -> {
      env.bus()
          .publish(
              OriginFileReadContract.FILE_ORIGIN_CHANGED,
              PlayedFiles.state(origin, files.place(origin)));
      return Future.succeededFuture(true);
    });
  }

  private void awaitChange(String change) throws InterruptedException {
    EntryChanged heard;
    do {
      heard = changes.poll(30, TimeUnit.SECONDS);
      assertThat(heard).as("change event " + change).isNotNull();
    } while (!heard.change().equals(change));
  }

  @Test
  @DisplayName("C3: a file is replicated to the preferred origins")
  void aFileGoesToAsManyOriginsAsWanted() throws Exception {
    var bytes = new byte[3_000_000];
    new Random(1).nextBytes(bytes);
    var stored = put("x/film", bytes, WritePrecondition.NONE);
    assertThat(stored.copies()).isEqualTo(2);
    assertThat(stored.created()).isTrue();
    assertThat(stored.pending()).isEmpty();
    assertThat(Objects.requireNonNull(files.place("a").files.get("x/film")).bytes())
        .isEqualTo(bytes);
    assertThat(Objects.requireNonNull(files.place("b").files.get("in/x/film")).bytes())
        .isEqualTo(bytes);
    assertThat(files.place("c").files).isEmpty();
    assertThat(stored.entry().etag()).isEqualTo(PlayedFiles.sha256(bytes).substring(0, 40));
    assertThat(shown("x/film")).containsExactly("a chosen", "b same");
    assertThat(writes.deeds).isEmpty();
    awaitChange("written");
  }

  @Test
  @DisplayName(
      "an overwrite replaces all replicas, even beyond the replication factor")
  void everyOldCopyIsWrittenOver() {
    files.place("a").put("k", "old");
    files.place("b").put("in/k", "old");
    files.place("c").put("k", "older");
    assertThat(put("k", "new").created()).isFalse();
    assertThat(List.of("a k", "b in/k", "c k"))
        .allMatch(where -> "new".equals(at(where.substring(0, 1), where.substring(2))));
  }

  @Test
  void anEmptyFileIsAFile() {
    assertThat(put("empty", "").copies()).isEqualTo(2);
    assertThat(at("a", "empty")).isEmpty();
  }

  @Test
  @DisplayName(
      "a write fails if the replication factor cannot be met")
  void withTooFewOriginsNothingIsWritten() {
    unplug("a");
    faults("b").begin = full;
    assertFails(
        FailureCode.UNAVAILABLE, () -> put("k", "new"), "nothing was written", "no space left");
    assertThat(files.place("c").files).isEmpty();
    assertThat(writes.drafts()).isZero();
    assertThat(writes.deeds).isEmpty();
  }

  @Test
  @DisplayName(
      "a failing origin is dropped if enough others remain")
  void whatFailsOnTheWayIsLeftOut() {
    files.place("a").put("k", "old");
    files.place("b").put("in/k", "old");
    files.place("c").put("k", "old");
    faults("c").seal = lost;
    var stored = put("k", "new");
    assertThat(stored.copies()).isEqualTo(2);
    assertThat(stored.pending()).extracting(TreeContract.Silent::originId).containsExactly("c");
    assertThat(shown("k"))
        .as("the stale replica is hidden")
        .containsExactly("a chosen", "b same");
    assertThat(at("c", "k")).isEqualTo("old");
    assertThat(writes.deeds.get("k"))
        .satisfies(deed -> assertThat(deed.kind()).isEqualTo(Deed.WRITTEN));
  }

  @Test
  @DisplayName("an origin that becomes unreachable before publishing is skipped")
  void whoFallsSilentBeforePublishingGetsNothing() {
    for (var where : List.of("a k", "b in/k", "c k")) {
      files.place(where.substring(0, 1)).put(where.substring(2), "old");
    }
    faults("b").silentOnceSealed = lost;
    var stored = put("k", "new");
    assertThat(stored.copies()).isEqualTo(2);
    assertThat(stored.pending()).extracting(TreeContract.Silent::originId).containsExactly("b");
    assertThat(at("b", "in/k")).as("updated later by replay").isEqualTo("old");
    faults("a").silentOnceSealed = lost;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "newer"), "nothing was written");
    assertThat(at("c", "k")).isEqualTo("new");
    assertThat(writes.drafts()).isZero();
  }

  @Test
  @DisplayName("a partly published new key is rolled back")
  void aNewKeyIsTakenBack() {
    faults("b").publish = full;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "new"), "rolled back", "no space left");
    assertThat(at("a", "k")).isNull();
    assertThat(writes.deeds).isEmpty();
    assertThat(listed()).isEmpty();
  }

  @Test
  @DisplayName("a partly published overwrite is rolled forward")
  void anOldKeyGoesOn() {
    files.place("a").put("k", "old");
    files.place("b").put("in/k", "old");
    faults("b").publish = lost;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "new"), "the new content was published on 1");
    assertThat(shown("k")).containsExactly("a chosen");
    unplug("a");
    assertLastSeen("k", "a chosen");
  }

  @Test
  @DisplayName("an unknown publish outcome is not guessed")
  void anUnknownOutcomeIsNotGuessed() {
    files.place("a").put("k", "old");
    files.place("b").put("in/k", "old");
    faults("a").publish = lost;
    faults("b").publish = lost;
    assertFails(FailureCode.UNAVAILABLE, () -> put("k", "new"), "not known yet");
    assertThat(shown("k")).as("all origins still report the old file").hasSize(2);
    unplug("b");
    assertLastSeen("k", "a chosen", "b unverified");
  }

  @Test
  @DisplayName(
      "a recovered origin receives the writes it missed")
  void anOriginThatWasAwayCatchesUp() throws Exception {
    files.place("c").put("k", "old");
    unplug("c");
    var stored = put("k", "new");
    assertThat(stored.pending()).extracting(TreeContract.Silent::originId).containsExactly("c");
    assertThat(writes.deeds).containsKey("k");
    plugIn("c");
    awaitChange(EntryChanged.SETTLED);
    assertThat(at("c", "k")).isEqualTo("new");
    assertThat(writes.deeds).isEmpty();
    assertThat(shown("k")).containsExactly("a chosen", "b same", "c same");
  }

  @Test
  @DisplayName("replay tries every donor and preserves its modification time")
  void everyLaterCopyIsTried() throws Exception {
    files.place("c").put("k", "old");
    unplug("c");
    put("k", "new");
    var written = Objects.requireNonNull(files.place("b").files.get("in/k")).modified();
    files.place("a").put("k", "odd".getBytes(UTF_8), PlayedFiles.AT.plusSeconds(100_000));
    files.records.clear();
    plugIn("c");
    awaitChange(EntryChanged.SETTLED);
    var brought = Objects.requireNonNull(files.place("c").files.get("k"));
    assertThat(brought.content().toString(UTF_8)).isEqualTo("new");
    assertThat(brought.modified()).isEqualTo(written);
  }

  @Test
  @DisplayName("pending deletes survive making the tree read-only")
  void deedsOutliveThatTheTreeTakesWrites() throws Exception {
    for (var where : List.of("a", "c")) {
      files.place(where).put("k", "old");
    }
    unplug("c");
    delete("k");
    ask(TreeContract.PUT_TREE, tree("t", false));
    writes.catalogAway = lost;
    files.place("c").failing = null;
    files.place("c").health = "degraded";
    tell("c");
    assertFails(
        FailureCode.TIMEOUT, () -> ask(TreeContract.FIND_ENTRY, new FindEntry("t", "k")), "");
    assertFails(FailureCode.TIMEOUT, this::listed, "");
    writes.catalogAway = null;
    assertThat(listed()).isEmpty();
    unplug("c");
    plugIn("c");
    awaitChange(EntryChanged.SETTLED);
    assertThat(at("c", "k")).isNull();
    // With no intents left, the tree is readable without the catalog.
    ask(TreeContract.PUT_TREE, tree("t", false));
    writes.catalogAway = lost;
    assertThat(listed()).isEmpty();
  }

  @Test
  @DisplayName("only one of several overlapping trees may modify files")
  void noTwoTreesChangeTheSameFiles() {
    var inner = List.of(new Source("b", "in/deeper", 1));
    assertFails(
        FailureCode.CONFLICT,
        () -> ask(TreeContract.PUT_TREE, new PutTree("u", inner, "priority", null, true, 1)),
        "Tree t already modifies the files in b:in/deeper",
        "tree-overlap",
        "hint");
    ask(TreeContract.PUT_TREE, new PutTree("u", inner, "priority", null));
    ask(TreeContract.PUT_TREE, tree("t", true));
    ask(TreeContract.PUT_TREE, tree("t", false));
    ask(TreeContract.PUT_TREE, new PutTree("u", inner, "priority", null, true, 1));
    assertFails(FailureCode.CONFLICT, () -> ask(TreeContract.PUT_TREE, tree("t", true)), "Tree u");
  }

  @Test
  @DisplayName(
      "a writable tree rejects sources nested across origins")
  void noFolderOfATreeLiesWithinAnother() {
    files.add("b/in/deep");
    var nested = List.of(new Source("b", "in", 1), new Source("b/in/deep", "", 2));
    assertFails(
        FailureCode.VALIDATION_ERROR,
        () -> ask(TreeContract.PUT_TREE, new PutTree("u", nested, "priority", null, true, 2)),
        "sources[1]",
        "is nested in another source");
    ask(TreeContract.PUT_TREE, new PutTree("u", nested, "priority", null));
  }

  @Test
  @DisplayName(
      "a deleted key does not reappear when an origin recovers")
  void aDeletedKeyStaysDeleted() throws Exception {
    for (var where : List.of("a", "c")) {
      files.place(where).put("k", "old");
    }
    unplug("c");
    assertThat(delete("k").existed()).isTrue();
    assertThat(at("a", "k")).isNull();
    assertFails(
        FailureCode.NOT_FOUND, () -> ask(TreeContract.FIND_ENTRY, new FindEntry("t", "k")), "Key k not found");
    files.place("c").failing = null;
    files.place("c").health = "degraded";
    assertThat(listed()).as("before the recovery event").isEmpty();
    plugIn("c");
    awaitChange(EntryChanged.SETTLED);
    assertThat(at("c", "k")).isNull();
    assertThat(writes.deeds).isEmpty();
  }

  @Test
  @DisplayName("a file written externally during an outage is kept")
  void aNewFileOfOthersIsKept() throws Exception {
    files.place("a").put("k", "old");
    files.place("c").put("k", "old");
    unplug("c");
    delete("k");
    files.place("c").put("k", "theirs".getBytes(UTF_8), PlayedFiles.AT.plusSeconds(100_000));
    plugIn("c");
    awaitChange(EntryChanged.SETTLED);
    assertThat(at("c", "k")).isEqualTo("theirs");
    assertThat(shown("k")).containsExactly("c chosen");
  }

  @Test
  @DisplayName("a write replaces a tombstone")
  void aDeletedKeyCanBeWrittenAnew() {
    files.place("c").put("k", "old");
    unplug("c");
    delete("k");
    put("k", "new");
    files.place("c").failing = null;
    files.place("c").health = "healthy";
    assertThat(shown("k")).doesNotContain("c chosen").contains("a chosen");
  }

  @Test
  void conditionsHoldOrNothingIsWritten() {
    put("k", "one");
    assertFails(
        FailureCode.PRECONDITION_FAILED,
        () -> put("k", "two".getBytes(UTF_8), new WritePrecondition(null, "*")));
    assertFails(
        FailureCode.PRECONDITION_FAILED,
        () -> put("l", "two".getBytes(UTF_8), new WritePrecondition("*", null)));
    assertThat(at("a", "k")).isEqualTo("one");
    var etag = ask(TreeContract.FIND_ENTRY, new FindEntry("t", "k")).entry().etag();
    put("k", "two".getBytes(UTF_8), new WritePrecondition(etag, null));
    assertThat(at("a", "k")).isEqualTo("two");
  }

  @Test
  void keysThatNoFileCanBearAreRefused() {
    for (var key : List.of("../x", "a//b", "a/", "/a", "a/./b", "x".repeat(300))) {
      assertFails(FailureCode.INVALID_REQUEST, () -> put(key, "new"), "not a valid file path");
      assertThat(delete(key).existed()).isFalse();
    }
  }

  @Test
  @DisplayName(
      "a read-only tree rejects writes and deletes")
  void aTreeIsReadOnlyUnlessItSaysSo() {
    files.place("a").put("k", "old");
    ask(
        TreeContract.PUT_TREE,
        new PutTree("t", List.of(new Source("a", "", 10)), "priority", null, false, 1));
    assertFails(FailureCode.FORBIDDEN, () -> put("k", "new"), "read-only");
    assertFails(FailureCode.FORBIDDEN, () -> delete("k"), "read-only");
    assertThat(at("a", "k")).isEqualTo("old");
  }

  @Test
  void asManyCopiesAsOriginsAndNoMore() {
    assertFails(
        FailureCode.VALIDATION_ERROR,
        () ->
            ask(
                TreeContract.PUT_TREE,
                new PutTree("t", List.of(new Source("a", "", 1)), "priority", null, true, 2)),
        "replication_factor");
  }
}
