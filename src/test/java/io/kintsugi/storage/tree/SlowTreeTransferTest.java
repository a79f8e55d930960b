package io.kintsugi.storage.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.object.CacheContract.GetCache;
import io.kintsugi.contract.tree.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.ReadEntry;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.PutEntry;
import io.kintsugi.contract.tree.TreeWriteContract.StoredEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BusStreamSource;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Runs many more transfers of a tree than the memory budget could hold at once (F2).
@Tag("slow")
@Timeout(60)
class SlowTreeTransferTest {
  private static final int CLIENTS = 8;
  private static final long BUDGET_BYTES = 2_400_000;

  /// Smaller than a block, and not a divisor of it.
  private static final int WINDOW_BYTES = 50_001;

  private static final int FIRST_FRAME_BYTES = 20_000;

  private final Vertx vertx = Vertx.vertx();
  private final Buffer content = randomBytes(1, 1_500_000);
  private final KintsugiException outage =
      KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
  @TempDir private Path directory;
  private TestBusClient caller;
  private RuntimeEnvironment env;
  private FakeFileOrigins files;
  private FakeTreeWrites writes;

  private record Upload(ByteStreamSink sink, Future<StoredEntry> stored) {}

  @BeforeEach
  void addOrigins() {
    caller = TestBusClient.deploy(vertx);
    env = caller.env();
    files = caller.runOnContext(() -> Future.succeededFuture(new FakeFileOrigins(env)));
    writes = caller.runOnContext(() -> Future.succeededFuture(new FakeTreeWrites(env, files)));
    caller.runOnContext(() -> {
      for (var id : List.of("a", "b")) {
        files.add(id).hashGate = Promise.<Void>promise().future();
        writes.add(id);
      }
      return env.bus().registered();
    });
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private void deploy(long budgetBytes) {
    var config =
        JsonObject.of(
            "streamBudgetBytes",
            budgetBytes,
            "spoolDirectory",
            directory.resolve("spool").toString());
    vertx.deployVerticle(TestVerticles.federation(config)).await();
    var sources = List.of(new Source("a", "", 10), new Source("b", "", 20));
    caller.request(
        TreeContract.PUT_TREE,
        new PutTree("t", sources, ConflictPolicy.PRIORITY, null, true, 2, null, false, List.of()));
  }

  private static Buffer randomBytes(int seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return Buffer.buffer(bytes);
  }

  private void store(String origin, Buffer bytes) {
    files.origin(origin).put("k", bytes.getBytes(), FakeFileOrigins.AT);
  }

  private ByteStreamSource open(long offset, int windowBytes) {
    return caller.runOnContext(() -> {
      var source = env.streams().listen(windowBytes);
      source.pause();
      var range = new ByteRange(offset, null, null);
      return env.bus()
          .request(TreeContract.READ_ENTRY, new ReadEntry("t", "k", range, source.ticket(), null))
          .map(source);
    });
  }

  /// The first download has lost its memory to the later ones.
  private List<ByteStreamSource> openStalled(long offset) {
    return IntStream.range(0, CLIENTS).mapToObj(_ -> open(offset, WINDOW_BYTES)).toList();
  }

  private Buffer readToEnd(ByteStreamSource source) {
    return caller.runOnContext(() -> {
      var bytes = Buffer.buffer();
      Promise<Buffer> ended = Promise.promise();
      source.exceptionHandler(ended::tryFail);
      source.endHandler(_ -> ended.tryComplete(bytes));
      source.handler(bytes::appendBuffer);
      source.resume();
      return ended.future();
    });
  }

  private void assertAllReceive(List<ByteStreamSource> downloads, Buffer expected) {
    for (var download : downloads) {
      assertThat(readToEnd(download).equals(expected)).isTrue();
      assertThat(((BusStreamSource) download).peakBufferedBytes())
          .isLessThanOrEqualTo(WINDOW_BYTES);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 77_777})
  void stalledDownloadsCloseTheirFilesAndReadOnVerified(int offset) {
    store("a", content);
    files.recordHash("a", "k");
    deploy(BUDGET_BYTES);

    var downloads = openStalled(offset);

    await().until(() -> files.openReads.get() <= 2);
    assertAllReceive(downloads, content.slice(offset, content.length()));
    assertThat(files.unverifiedReads).hasValue(0);
    assertThat(files.checksumRequests).hasSize(CLIENTS);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void interruptedDownloadContinuesOnAnotherReplica(boolean hashed) {
    for (var id : List.of("a", "b")) {
      store(id, content);
      if (hashed) {
        files.recordHash(id, "k");
      }
    }
    deploy(BUDGET_BYTES);
    var downloads = openStalled(7);

    files.origin("a").failure = outage;

    assertAllReceive(downloads, content.slice(7, content.length()));
  }

  @Test
  void interruptedDownloadIsNotContinuedWithOtherContent() {
    store("a", content);
    store("b", randomBytes(2, content.length()));
    deploy(BUDGET_BYTES);
    var download = openStalled(0).getFirst();

    files
        .origin("a")
        .put("k", randomBytes(3, content.length()).getBytes(), FakeFileOrigins.AT.plusSeconds(1));

    assertThatThrownBy(() -> readToEnd(download)).hasMessageContaining("changed");
  }

  @Test
  void interruptedDownloadFillsTheCacheWhichServesStalledClients() {
    vertx.deployVerticle(TestVerticles.cacheOfEverything(directory.resolve("cache"))).await();
    store("a", content);
    deploy(BUDGET_BYTES);
    assertAllReceive(openStalled(0), content);
    await().until(() -> caller.request(CacheContract.GET_CACHE, new GetCache()).copies() == 1);

    files.origin("a").failure = outage;
    files.origin("b").failure = outage;

    assertAllReceive(openStalled(0), content);
    assertThat(caller.request(CacheContract.GET_CACHE, new GetCache()).hits())
        .isGreaterThan(CLIENTS);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void checksumsArePagedOnlyIfTheyDoNotFit(boolean fit) {
    var large = randomBytes(4, (33 << 20) + 5);
    store("a", large);
    files.recordHash("a", "k");
    deploy(fit ? BUDGET_BYTES : 1_000);

    assertThat(readToEnd(open(300_000, 1 << 20)).equals(large.slice(300_000, large.length())))
        .isTrue();

    assertThat(files.unverifiedReads).hasValue(0);
    assertThat(files.checksumRequests)
        .extracting(GetBlockChecksums::blockCount)
        .isEqualTo(fit ? List.of(132) : List.of(128, 4));
  }

  /// Returns when the tree has taken the first frame.
  private Upload startUpload(String key) {
    return caller.runOnContext(() -> {
      var sink = env.streams().offer();
      var request =
          new PutEntry(
              "t", key, content.length(), WritePrecondition.NONE, null, sink.offer(), null, null);
      var stored = env.bus().requestWithBody(sink, TreeWriteContract.PUT_ENTRY, request);
      return sink.write(content.slice(0, FIRST_FRAME_BYTES)).map(new Upload(sink, stored));
    });
  }

  private StoredEntry finish(Upload upload, Buffer body) {
    return caller.runOnContext(() -> {
      for (int at = FIRST_FRAME_BYTES; at < body.length(); at += 100_000) {
        upload.sink().write(body.slice(at, Math.min(body.length(), at + 100_000)));
      }
      upload.sink().end();
      return upload.stored();
    });
  }

  /// Leaves too little memory for another direct upload.
  private Upload stallDirectUpload() {
    deploy(BUDGET_BYTES);
    var upload = startUpload("direct");
    await().until(() -> writes.stagedCount() == 2);
    return upload;
  }

  private void assertStored(String key) {
    for (var id : List.of("a", "b")) {
      var file = Objects.requireNonNull(files.origin(id).files.get(key));
      assertThat(file.content().equals(content)).as(key + " on " + id).isTrue();
    }
  }

  @Test
  void stalledUploadsOpenNoFilesOnOriginsAndDoNotStarveOthers() {
    var direct = stallDirectUpload();
    var stalled = IntStream.range(0, CLIENTS).mapToObj(i -> startUpload("k" + i)).toList();

    finish(startUpload("meanwhile"), content);

    assertStored("meanwhile");
    assertThat(writes.stagedCount()).isEqualTo(2);
    var etag = finish(direct, content).entry().etag();
    for (int i = 0; i < CLIENTS; i++) {
      assertThat(finish(stalled.get(i), content).entry().etag()).isEqualTo(etag);
      assertStored("k" + i);
    }
  }

  @Test
  void failedUploadsStoreNothingAndReturnTheirMemory() {
    var direct = stallDirectUpload();

    assertThatThrownBy(() -> finish(startUpload("k"), content.slice(0, 300_000)))
        .hasMessageContaining("shorter");
    assertThatThrownBy(() -> finish(startUpload("k"), content.copy().appendByte((byte) 1)))
        .hasMessageContaining("longer");
    assertThatThrownBy(() ->
            caller.runOnContext(() -> {
              direct.sink().abort(outage);
              return direct.stored();
            }))
        .hasMessageContaining("unplugged");

    await().until(() -> writes.stagedCount() == 0);
    assertThat(files.origin("a").files).isEmpty();
    startUpload("next");
    await().until(() -> writes.stagedCount() == 2);
  }
}
