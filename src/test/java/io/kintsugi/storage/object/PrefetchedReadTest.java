package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.PrefetchShard;
import io.kintsugi.contract.origin.OriginContract.ShardPrefetched;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests which ranges a download asks the origins to prefetch, and how it waits for them.
class PrefetchedReadTest extends ObjectTestBase {
  private static final int STRIPES = 25;
  private static final ShardPrefetched CACHED = new ShardPrefetched(true);

  private final Buffer body = ObjectFixture.randomBytes(1, STRIPES * STRIPE);
  private final List<PrefetchShard> requests = new CopyOnWriteArrayList<>();
  private volatile Function<ObjectFakeOrigin, Future<ShardPrefetched>> disk =
      _ -> Future.succeededFuture(CACHED);

  @BeforeEach
  void servePrefetches() throws Exception {
    fixture.call(() -> {
      var bus = fixture.env().bus();
      for (var origin : fixture.origins) {
        bus.handle(
            OriginContract.PREFETCH_SHARD.at(origin.id),
            request -> {
              requests.add(request);
              return disk.apply(origin);
            });
      }
      return bus.registered();
    });
    redeployWith(4L << 30, 60_000);
  }

  @Test
  void prefetchesEachBlockOfALongRangeOnceAndNothingElse() {
    fixture.put("k", body);

    fixture.get("k", 0L, 7L * STRIPE - 1, null);
    assertThat(requests).isEmpty();

    fixture.get("k", 2L * STRIPE, 11L * STRIPE - 1, null);
    assertThat(requests).hasSize(3).allMatch(PrefetchShard::exact);
    assertThat(requestedBlocks()).isEqualTo(3 * 9);

    requests.clear();
    assertContent("k", body);
    assertThat(requests).hasSize(3 * 3).doesNotHaveDuplicates();
    assertThat(requestedBlocks()).isEqualTo(3 * STRIPES);
  }

  @Test
  void abandonedDownloadCostsTwoWindowsOfWhichOneIsInTheNextSegment() throws Exception {
    redeployWith(8L * STRIPE, 60_000);
    fixture.put("k", body);

    fixture.call(() -> fixture.cancelAfterFirstBuffer("k"));

    fixture.awaitUntil(() -> requests.size() >= 6);
    assertThat(requests).extracting(PrefetchShard::name).hasSize(6).doesNotHaveDuplicates();
  }

  @Test
  void busyDiskIsWaitedForWithoutOtherReads() {
    fixture.put("k", body);
    var busy = firstOrigin();
    var turn = Promise.<ShardPrefetched>promise();
    disk = origin -> origin.equals(busy) ? turn.future() : Future.succeededFuture(CACHED);

    int readsMeanwhile =
        fixture.call(() -> {
          var download = fixture.getAsync("k", null, null, null);
          return fixture
              .delay(300)
              .compose(_ -> {
                int reads = fixture.origins.stream().mapToInt(origin -> origin.reads.get()).sum();
                turn.complete(CACHED);
                return download.map(reads);
              });
        });

    assertThat(readsMeanwhile).isZero();
  }

  @Test
  void shardOfAPausedNodeIsReplacedInLaterWindows() throws Exception {
    fixture.put("k", body);
    var paused = firstOrigin();
    fixture.origins.forEach(origin -> origin.node = "node of " + origin.id);
    paused.fault = Fault.READ_HANGS;
    disk =
        origin ->
            origin.equals(paused)
                ? Promise.<ShardPrefetched>promise().future()
                : Future.succeededFuture(CACHED);
    redeployWith(4L << 30, 200);

    assertContent("k", body);

    var segment = fixture.segment("k", 0);
    var name = ObjectFixture.shardName(segment, segment.locations().getFirst());
    assertThat(requests).hasSize(9).filteredOn(request -> request.name().equals(name)).hasSize(2);
  }

  private void redeployWith(long maxSegmentBytes, long slowReadMillis) throws Exception {
    redeploy(
        new DataPathConfig(maxSegmentBytes, 1_500, 30_000, 1_000, slowReadMillis, 131_072, 2_000));
  }

  private ObjectFakeOrigin firstOrigin() {
    return fixture.origin(fixture.segment("k", 0).locations().getFirst().originId());
  }

  private int requestedBlocks() {
    long bytes = requests.stream().mapToLong(PrefetchShard::lengthBytes).sum();
    return (int) (bytes / StripeLayout.BLOCK_BYTES);
  }
}
