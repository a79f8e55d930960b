package io.kintsugi.storage.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.ServiceProblem;
import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.object.CacheContract.AdmissionDecision;
import io.kintsugi.contract.object.CacheContract.CacheView;
import io.kintsugi.contract.object.CacheContract.CheckAdmission;
import io.kintsugi.contract.object.CacheContract.CopyOpened;
import io.kintsugi.contract.object.CacheContract.GetCache;
import io.kintsugi.contract.object.CacheContract.ReadCopy;
import io.kintsugi.contract.object.CacheContract.StoreCopy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.WorkerExecutor;
import io.vertx.core.buffer.Buffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the offline cache through its bus API (B7, F13).
@Timeout(60)
class CacheVerticleTest {
  private static final long LIMIT_BYTES = 4_000_000;

  @TempDir private Path directory;
  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient caller = TestBusClient.deploy(vertx);
  private String deployment = "";
  private FeatureVerticle<CacheSettings> verticle;

  @BeforeEach
  void setUp() {
    start("all");
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private void start(String mode) {
    var settings =
        new CacheSettings(
            directory.resolve("cache"),
            LabeledEnum.parse(CacheSettings.Mode.class, mode),
            LIMIT_BYTES);
    verticle = new CacheVerticle().configure(TestVerticles.PROCESS, settings);
    deployment = vertx.deployVerticle(verticle).await();
  }

  private void restart() {
    vertx.undeploy(deployment).await();
    start("all");
  }

  private static String version(int number) {
    return String.format("%032x", number);
  }

  private static byte[] content(int seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private void store(int number, byte[] content) {
    caller.runOnContext(() -> {
      var sink = caller.env().streams().offer();
      var request = new StoreCopy(version(number), content.length, sink.offer());
      var stored = caller.env().bus().requestWithBody(sink, CacheContract.STORE_COPY, request);
      for (int position = 0; position < content.length; position += 10_000) {
        sink.write(
            Buffer.buffer(
                Arrays.copyOfRange(
                    content, position, Math.min(content.length, position + 10_000))));
      }
      sink.end();
      return stored;
    });
  }

  private byte[] read(int number, long offset, long length) {
    return caller
        .runOnContext(() -> {
          var source = caller.env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
          source.pause();
          var all = Buffer.buffer();
          Promise<Buffer> completed = Promise.promise();
          source.exceptionHandler(completed::tryFail);
          source.endHandler(_ -> completed.tryComplete(all));
          source.handler(all::appendBuffer);
          var request = new ReadCopy(version(number), offset, length, source.ticket());
          return caller
              .env()
              .bus()
              .request(CacheContract.READ_COPY, request)
              .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
              .compose(_ -> {
                source.resume();
                return completed.future();
              });
        })
        .getBytes();
  }

  private CacheView view() {
    return caller.request(CacheContract.GET_CACHE, new GetCache());
  }

  private AdmissionDecision checkAdmission(int number, long sizeBytes) {
    return caller
        .runOnContext(() ->
            caller
                .env()
                .bus()
                .request(
                    CacheContract.CHECK_ADMISSION,
                    new CheckAdmission(version(number), sizeBytes, true)))
        .decision();
  }

  private Path file(int number) {
    return directory
        .resolve("cache")
        .resolve(version(number).substring(30))
        .resolve(version(number));
  }

  private void assertReadFails(int number, FailureCode code) {
    assertThatThrownBy(() -> read(number, 0, 1))
        .satisfies(e -> assertThat(KintsugiException.from(e).is(code)).as(e.toString()).isTrue());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 65_535, 65_536, 65_537, 300_000})
  void servesAnyRange(int length) {
    var content = content(length, length);
    store(7, content);
    assertThat(read(7, 0, length)).isEqualTo(content);
    var random = new Random(1);
    for (int i = 0; i < 20 && length > 0; i++) {
      int from = random.nextInt(length);
      int to = from + random.nextInt(length - from + 1);
      assertThat(read(7, from, to - from)).isEqualTo(Arrays.copyOfRange(content, from, to));
    }
    assertThatThrownBy(() -> read(7, length, 1))
        .satisfies(
            e -> assertThat(KintsugiException.from(e).is(FailureCode.INVALID_RANGE)).isTrue());
  }

  @Test
  void diskThatRefusesWritesIsReportedUntilAWriteSucceeds() throws Exception {
    var reports = new CopyOnWriteArrayList<ServiceProblem>();
    caller.create(
        () -> caller.env().bus().subscribe(MemberContract.SERVICE_PROBLEM_CHANGED, reports::add));
    var cache = directory.resolve("cache");
    Files.delete(cache);
    Files.createFile(cache);
    assertThatThrownBy(() -> store(1, content(1, 100))).isNotNull();
    Files.delete(cache);
    Files.createDirectory(cache);
    store(1, content(1, 100));

    await().until(() -> reports.size() == 2);
    assertThat(reports.getFirst().problem()).startsWith("cannot store copies");
    assertThat(reports.getLast().problem()).isNull();
  }

  @Test
  @DisplayName("B7: entries survive a restart and incomplete files are deleted")
  void entriesSurviveRestart() throws Exception {
    store(1, content(1, 100_000));
    Files.writeString(file(1).resolveSibling(version(2) + ".part"), "half");
    Files.writeString(directory.resolve("cache").resolve("readme"), "unrelated file");
    restart();
    assertThat(read(1, 0, 100_000)).isEqualTo(content(1, 100_000));
    assertThat(view().copies()).isEqualTo(1);
    assertThat(file(1).resolveSibling(version(2) + ".part")).doesNotExist();
    assertThat(directory.resolve("cache").resolve("readme")).exists();
    assertThat(Files.getPosixFilePermissions(directory.resolve("cache")))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 60, 64, 70, 200_000})
  @DisplayName("B7: a corrupt entry is dropped instead of served")
  void dropsCorruptEntry(int position) throws Exception {
    store(1, content(1, 300_000));
    var bytes = Files.readAllBytes(file(1));
    bytes[position] ^= 4;
    Files.write(file(1), bytes);
    assertThatThrownBy(() -> read(1, 0, 300_000))
        .satisfies(e -> assertThat(KintsugiException.from(e).is(FailureCode.CORRUPT)).isTrue());
    assertReadFails(1, FailureCode.NOT_FOUND);
    assertThat(view().damaged()).isEqualTo(1);
    assertThat(checkAdmission(1, 300_000)).isEqualTo(AdmissionDecision.ADMITTED);
    store(1, content(1, 300_000));
    assertThat(read(1, 0, 300_000)).isEqualTo(content(1, 300_000));
  }

  /// Blocks both disk threads until the returned latch is released.
  private static CountDownLatch blockExecutor(WorkerExecutor diskExecutor) {
    var latch = new CountDownLatch(1);
    for (int thread = 0; thread < 2; thread++) {
      diskExecutor.executeBlocking(() -> latch.await(30, TimeUnit.SECONDS), false);
    }
    return latch;
  }

  @Test
  @DisplayName("B7: a corrupt entry is not replaced until it is deleted")
  void doesNotReplaceEntryWhileDeletingIt() throws Exception {
    store(1, content(1, 1000));
    Files.write(file(1), content(2, 1000));
    var diskExecutor = vertx.createSharedWorkerExecutor("cache", 2);
    var beforeReading = blockExecutor(diskExecutor);
    Promise<CopyOpened> opened = Promise.promise();
    caller.runOnContext(() -> {
      var ticket = caller.env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES).ticket();
      var request = new ReadCopy(version(1), 0, 1, ticket);
      caller.env().bus().request(CacheContract.READ_COPY, request).onComplete(opened);
      return Future.succeededFuture(true);
    });
    assertThat(view().damaged()).isZero();
    var beforeRemoving = blockExecutor(diskExecutor);
    beforeReading.countDown();
    while (view().damaged() == 0) {
      vertx.timer(10, TimeUnit.MILLISECONDS).await();
    }
    assertThat(checkAdmission(1, 1000)).isEqualTo(AdmissionDecision.ALREADY_CACHED);
    beforeRemoving.countDown();
    assertThatThrownBy(() -> opened.future().await())
        .satisfies(e -> assertThat(KintsugiException.from(e).is(FailureCode.CORRUPT)).isTrue());
    assertThat(checkAdmission(1, 1000)).isEqualTo(AdmissionDecision.ADMITTED);
  }

  @Test
  void dropsTruncatedMissingOrForeignFile() throws Exception {
    store(1, content(1, 100_000));
    store(2, content(2, 100_000));
    store(3, content(3, 100_000));
    Files.write(file(1), Arrays.copyOf(Files.readAllBytes(file(1)), 70_000));
    Files.delete(file(2));
    Files.write(file(3), content(9, 10));
    for (int number = 1; number <= 3; number++) {
      assertReadFails(number, FailureCode.CORRUPT);
      assertReadFails(number, FailureCode.NOT_FOUND);
    }
  }

  @Test
  void cancelledReadKeepsEntry() {
    var content = content(1, 3_900_000 / CacheAdmissionPolicy.MAX_ENTRY_DIVISOR);
    for (int i = 0; i < 20; i++) {
      store(i, Arrays.copyOf(content, content.length - i));
      int number = i;
      caller.runOnContext(() -> {
        var source = caller.env().streams().listen(StreamTransport.SHARD_WINDOW_BYTES / 8);
        source.pause();
        var request = new ReadCopy(version(number), 0, content.length - number, source.ticket());
        return caller
            .env()
            .bus()
            .request(CacheContract.READ_COPY, request)
            .onComplete(_ ->
                source.cancel(KintsugiException.of(FailureCode.CANCELLED, "client disconnected")));
      });
    }
    assertThat(read(19, 0, content.length - 19)).hasSize(content.length - 19);
    assertThat(view().damaged()).isZero();
  }

  @Test
  @DisplayName("B7: a temporarily unreadable entry is kept")
  void keepsTemporarilyUnreadableEntry() throws Exception {
    store(1, content(1, 1000));
    var aside = file(1).resolveSibling("aside");
    Files.move(file(1), aside);
    Files.createDirectory(file(1));
    assertReadFails(1, FailureCode.UNAVAILABLE);
    Files.delete(file(1));
    Files.move(aside, file(1));
    assertThat(read(1, 0, 1000)).isEqualTo(content(1, 1000));
  }

  @Test
  void evictsLeastRecentlyUsed() {
    for (int i = 0; i < 10; i++) {
      store(i, content(i, 400_000 - 100));
    }
    // Reading entry 0 makes entry 1 the least recently used.
    read(0, 0, 1);
    store(10, content(10, 400_000));
    assertThat(view().bytes()).isLessThanOrEqualTo(LIMIT_BYTES);
    assertThat(read(0, 0, 10)).hasSize(10);
    assertReadFails(1, FailureCode.NOT_FOUND);
    assertThat(file(1)).doesNotExist();
    assertThat(view().evicted()).isPositive();
  }

  @Test
  @DisplayName("F14: a reload to a smaller limit evicts at once")
  void reloadShrinksTheCache() {
    store(0, content(0, 400_000));
    store(1, content(1, 400_000));
    verticle
        .reload(new CacheSettings(directory.resolve("cache"), CacheSettings.Mode.REMOTE, 500_000))
        .await();
    assertThat(file(0)).doesNotExist();
    assertThat(read(1, 0, 10)).hasSize(10);
  }

  @Test
  @DisplayName("B7: the LRU order survives a restart")
  void lruOrderSurvivesRestart() throws Exception {
    for (int i = 0; i < 9; i++) {
      store(i, content(i, 400_000));
      Files.setLastModifiedTime(file(i), FileTime.from(Instant.ofEpochSecond(1_000_000L - i)));
    }
    restart();
    store(20, content(20, 400_000));
    store(21, content(21, 400_000));
    assertReadFails(8, FailureCode.NOT_FOUND);
    assertThat(read(0, 0, 10)).hasSize(10);
  }

  @Test
  void abortedOrWrongSizeBodyLeavesNoEntry() {
    for (long declaredSize : new long[] {99, 101}) {
      assertThatThrownBy(() ->
              caller.runOnContext(() -> {
                var sink = caller.env().streams().offer();
                var request = new StoreCopy(version(1), declaredSize, sink.offer());
                var stored =
                    caller.env().bus().requestWithBody(sink, CacheContract.STORE_COPY, request);
                sink.write(Buffer.buffer(new byte[100]));
                sink.end();
                return stored;
              }))
          .isInstanceOf(Exception.class);
    }
    assertThatThrownBy(() ->
            caller.runOnContext(() -> {
              var sink = caller.env().streams().offer();
              var request = new StoreCopy(version(1), 1000, sink.offer());
              var stored =
                  caller.env().bus().requestWithBody(sink, CacheContract.STORE_COPY, request);
              sink.write(Buffer.buffer(new byte[100]));
              sink.abort(KintsugiException.of(FailureCode.CANCELLED, "client disconnected"));
              return stored;
            }))
        .isInstanceOf(Exception.class);
    assertReadFails(1, FailureCode.NOT_FOUND);
    assertThat(checkAdmission(1, 100)).isEqualTo(AdmissionDecision.ADMITTED);
  }

  @Test
  void reportsAdmissionReasons() {
    assertThat(checkAdmission(1, 100)).isEqualTo(AdmissionDecision.ADMITTED);
    store(1, content(1, 100));
    assertThat(checkAdmission(1, 100)).isEqualTo(AdmissionDecision.ALREADY_CACHED);
    assertThat(checkAdmission(2, LIMIT_BYTES)).isEqualTo(AdmissionDecision.TOO_LARGE);
  }
}
