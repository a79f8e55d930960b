package io.kintsugi.maintenance.heal.backfill;

import static io.kintsugi.testing.TestPools.bucket;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestPools;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests when layouts are changed, in simulated time.
class LayoutFollowerTest {
  private static final List<Bucket> BUCKETS =
      List.of(
          bucket("bare", "1+0", LayoutMode.AUTO, 1),
          bucket("chosen", "1+0", LayoutMode.FIXED, 1),
          bucket("mirrored", "1+1", LayoutMode.AUTO, 1));

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private final LayoutFollower follower = new LayoutFollower(time, () -> true);
  private final List<UpdateBucket> updates = new CopyOnWriteArrayList<>();
  private volatile PoolCapacity pool = TestPools.ofSizes(100);

  @BeforeEach
  void serve() {
    client.runOnContext(() -> {
      var bus = client.env().bus();
      bus.handle(OriginCapacityContract.GET_POOL_SPACE, _ -> Future.succeededFuture(pool.space()));
      bus.handle(
          CatalogContract.LIST_BUCKETS,
          _ -> Future.succeededFuture(new BucketList(BUCKETS, Map.of())));
      bus.handle(
          CatalogContract.UPDATE_BUCKET,
          update -> {
            updates.add(update);
            return Future.succeededFuture(BUCKETS.getFirst());
          });
      bus.handle(
          LayoutContract.CHANGE_LAYOUT,
          request -> bus.request(CatalogContract.UPDATE_BUCKET, request.change()));
      return bus.registered();
    });
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  /// Returns the changes that are requested while the time passes.
  private List<String> pass(Duration duration) {
    updates.clear();
    client.create(() -> {
      follower.observe(pool.space().states(), false);
      time.advance(duration);
      return time;
    });
    // Each round trip lets the follower, which shares the event loop, make at least one.
    for (int i = 0; i < 2 * BUCKETS.size(); i++) {
      client.request(CatalogContract.LIST_BUCKETS, new ListBuckets());
    }
    return updates.stream().map(update -> update.name() + " " + update.layout()).toList();
  }

  @Test
  void onlyAutomaticBucketsFollowAndOnlyUnprotectedOnesBeforeThePoolHasSettled() {
    pool = TestPools.ofSizes(100, 100, 100, 100);
    assertThat(pass(LayoutFollower.URGENT_SETTLE_TIME)).containsExactly("bare 2+2");
    assertThat(pass(LayoutFollower.SETTLE_TIME)).containsExactly("bare 2+2", "mirrored 2+2");
    assertThat(updates)
        .allMatch(update -> update.layoutMode() == LayoutMode.AUTO && update.ifVersion() != null);
  }

  @Test
  void furtherDiskRestartsTheWait() {
    pool = TestPools.ofSizes(100, 100, 100);
    pass(LayoutFollower.URGENT_SETTLE_TIME);
    assertThat(pass(LayoutFollower.SETTLE_TIME.minusSeconds(1))).isEmpty();
    pool = TestPools.ofSizes(100, 100, 100, 100);
    assertThat(pass(LayoutFollower.URGENT_SETTLE_TIME)).containsExactly("bare 2+2");
  }
}
