package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CachedStripe;
import io.kintsugi.contract.origin.OriginContract.CellRange;
import io.kintsugi.contract.origin.OriginContract.ReadCachedStripe;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.MessageEnvelope;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.buffer.BufferInternal;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reads of stripes from the page cache. Messages are passed by reference, as in a node, and
/// a released block is overwritten, so that an early release shows as wrong bytes.
class CachedReadTest extends ObjectTestBase {
  /// The first stripe of the third request.
  private static final int MIDDLE = 3;

  private final Buffer body = ObjectFixture.randomBytes(1, 6 * STRIPE + 50_000);
  private final AtomicInteger leases = new AtomicInteger();
  private final AtomicInteger requests = new AtomicInteger();
  private final List<List<Integer>> loadBlocks = new CopyOnWriteArrayList<>();
  private final Map<String, Long> counters = new ConcurrentHashMap<>();
  private volatile Function<ReadCachedStripe, Future<CachedStripe>> middleHandler = this::hit;

  /// Replaces the codec before anything is deployed, so that no message finds it missing.
  CachedReadTest() {
    VertxMessageBus.installCodecs(vertx.eventBus());
    var codec = new MessageEnvelope.Codec(false);
    vertx.eventBus().unregisterCodec(codec.name()).registerCodec(codec);
  }

  @BeforeEach
  void serveCachedStripes() throws Exception {
    fixture.origins.forEach(origin -> origin.node = fixture.env().node());
    fixture.call(() -> {
      var bus = fixture.env().bus();
      bus.handle(
          OriginContract.READ_CACHED_STRIPE,
          request -> {
            requests.incrementAndGet();
            loadBlocks.add(request.cells().stream().map(CellRange::loadBlocks).toList());
            return request.stripe() == MIDDLE ? middleHandler.apply(request) : hit(request);
          });
      bus.subscribe(
          MetricsContract.USAGE_COUNTED,
          usage -> usage.increments().forEach((name, n) -> counters.merge(name, n, Long::sum)));
      return bus.registered();
    });
    redeploy(CONFIG);
    fixture.put("k", body);
  }

  @Test
  void hitsOpenNoStream() {
    assertDownload(0, body.length());
    assertDownload(STRIPE - 10, 4 * STRIPE + 300_000);
    assertDownload(300_000, 300_001);

    assertThat(streamReads()).isZero();
    awaitCounted("hit", requests.get());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void lostShardIsRebuiltWithoutStreams(int lost) {
    var entry = Objects.requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k"));
    var locations = new ArrayList<>(entry.segments().getFirst().locations());
    locations.removeIf(location -> location.index() == lost);
    fixture.catalog.objects.replace("k", ShardLocationEdits.withLocations(entry, locations));

    assertDownload(0, body.length());
    assertDownload(STRIPE - 10, 4 * STRIPE + 300_000);
    assertDownload(100_000, 300_000);
    assertDownload(300_000, 300_001);
    assertDownload(body.length() - 20_000, body.length());

    assertThat(streamReads()).isZero();
  }

  @Test
  void decryptionReleasesTheBlocks() {
    fixture.call(() -> fixture.putEncrypted("k", body, body.length()));

    assertDownload(0, body.length());
    assertDownload(STRIPE + 10, 2 * STRIPE);

    assertThat(streamReads()).isZero();
  }

  /// Any other buffer would be copied before it reaches a socket.
  @Test
  void plaintextArrivesInWholeBlocksOffTheHeap() {
    fixture.call(() -> fixture.putEncrypted("k", body, body.length()));

    var direct = assertDownload(1000, 1000 + 4 * STRIPE);

    assertThat(direct).containsOnly(true);
  }

  @Test
  void copyKeepsTheBlocksUntilItHasWrittenThem() throws Exception {
    var part = fixture.call(() -> fixture.copyPartAsync("k", 0, body.length() - 1));

    assertThat(part.etag()).isEqualTo(md5(body));
    assertThat(streamReads()).isZero();
    awaitReleased();
  }

  @Test
  void missSendsTheRestOfTheSegmentToStreams() {
    middleHandler = _ -> Future.succeededFuture(new CachedStripe(List.of(), false));

    assertDownload(0, body.length());

    assertThat(requests).hasValue(3);
    assertThat(streamReads()).isPositive();
    awaitCounted("hit", 2);
    awaitCounted("miss", 1);
  }

  @Test
  void shortReadLetsEachDiskLoadOnlyTheBlocksOfItsRange() {
    middleHandler = request -> hit(request).map(stripe -> new CachedStripe(stripe.cells(), true));

    assertDownload(STRIPE - 10, 3 * STRIPE + 10);

    assertThat(loadBlocks).containsExactly(List.of(3), List.of(3, 2, 2), List.of(1));
    assertThat(streamReads()).isZero();
    awaitCounted("loaded", 1);
  }

  @Test
  void longReadPrefetchesOnlyAfterAMissAndThenStaysWithThePageCache() {
    var large = ObjectFixture.randomBytes(2, 20 * STRIPE);
    fixture.put("k", large);
    var prefetches = new AtomicInteger();
    fixture.call(() -> {
      var bus = fixture.env().bus();
      for (var origin : fixture.origins) {
        bus.handle(
            OriginContract.PREFETCH_SHARD.at(origin.id),
            _ -> {
              prefetches.incrementAndGet();
              return Future.succeededFuture(new OriginContract.ShardPrefetched(true));
            });
      }
      return bus.registered();
    });
    assertContent("k", large);
    assertThat(prefetches).hasValue(0);

    middleHandler =
        request ->
            request.cold()
                ? hit(request)
                : Future.succeededFuture(new CachedStripe(List.of(), false));
    assertContent("k", large);

    assertThat(prefetches).hasValue(9);
    assertThat(loadBlocks).containsOnly(List.of(0, 0, 0));
    assertThat(streamReads()).isZero();
  }

  /// The bus drops a late reply, whose blocks are left to the garbage collector.
  @Test
  void lateReplyCountsAsErrorAndIsNotServed() {
    var wrong = InlineBytes.of(new byte[StripeLayout.PAYLOAD_BYTES]);
    fixture.origins.forEach(origin -> origin.chunkDelayMillis = 10);
    middleHandler =
        _ ->
            fixture
                .pollUntil(() -> streamReads() > 0, 1500)
                .map(new CachedStripe(List.of(wrong, wrong, wrong), false));

    assertDownload(0, body.length());

    awaitCounted("error", 1);
    assertNoDamage();
  }

  @Test
  void closeDuringARequestReleasesItsBlocks() {
    fixture.call(() -> {
      var source = fixture.env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
      var replied = Promise.<CachedStripe>promise();
      middleHandler =
          request -> {
            source.cancel(KintsugiException.cancelled("The client disconnected"));
            return fixture.delay(20).compose(_ -> hit(request)).onSuccess(replied::complete);
          };
      source.handler(BufferLease::release);
      return open(source, ByteRange.ALL).compose(_ -> replied.future());
    });

    awaitReleased();
    assertThat(streamReads()).isZero();
  }

  private Future<CachedStripe> hit(ReadCachedStripe request) {
    var cells = new ArrayList<InlineBytes>();
    for (int row = 0; row < request.stripeCount(); row++) {
      int payload =
          StripeLayout.FILE_HEADER_BYTES
              + (request.stripe() + row) * StripeLayout.BLOCK_BYTES
              + StripeLayout.BLOCK_HEADER_BYTES;
      for (var cell : request.cells()) {
        var file = fixture.shardFile(fixture.segment("k", 0), cell.location());
        cells.add(lease(file.getBytes(payload + cell.from(), payload + cell.to())));
      }
    }
    return Future.succeededFuture(new CachedStripe(cells, false));
  }

  private InlineBytes lease(byte[] bytes) {
    leases.incrementAndGet();
    Runnable overwrite =
        () -> {
          Arrays.fill(bytes, (byte) 0);
          leases.decrementAndGet();
        };
    try (var lease = new BufferLease(overwrite)) {
      return InlineBytes.of(lease.share(ByteBuffer.wrap(bytes)));
    }
  }

  /// Holds all buffers until the end, like a slow socket. Returns which were off the heap.
  private List<Boolean> assertDownload(int from, int to) {
    var buffers = new ArrayList<Buffer>();
    fixture.call(() -> {
      var source = fixture.env().streams().listen(8 * StripeLayout.PAYLOAD_BYTES);
      var ended = Promise.<Boolean>promise();
      source.handler(buffers::add);
      source.endHandler(_ -> ended.tryComplete(true));
      source.exceptionHandler(ended::tryFail);
      return open(source, new ByteRange((long) from, to - 1L, null)).compose(_ -> ended.future());
    });
    var received = Buffer.buffer();
    buffers.forEach(received::appendBuffer);
    assertThat(Arrays.mismatch(received.getBytes(), body.getBytes(from, to))).isEqualTo(-1);
    var direct =
        buffers.stream().map(bytes -> ((BufferInternal) bytes).getByteBuf().isDirect()).toList();
    buffers.forEach(BufferLease::release);
    awaitReleased();
    return direct;
  }

  private Future<?> open(ByteStreamSource source, ByteRange range) {
    var request = new GetObject(ObjectFixture.BUCKET, "k", null, range, source.ticket());
    return fixture.env().bus().request(ObjectContract.GET_OBJECT, request);
  }

  private int streamReads() {
    return fixture.origins.stream().mapToInt(origin -> origin.reads.get()).sum();
  }

  private void awaitReleased() {
    fixture.awaitUntil(() -> leases.get() == 0);
  }

  private void awaitCounted(String result, long count) {
    var series = "cached_reads_total{result=\"" + result + "\"}";
    fixture.awaitUntil(() -> counters.getOrDefault(series, 0L) == count);
  }
}
