package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a wider layout and a smaller pool, which are each harmless, do not both pass.
@ExtendWith(VertxExtension.class)
class LayoutChangeLockTest {
  private static final ErasureLayout NARROW = new ErasureLayout(1, 0);
  private static final ErasureLayout WIDE = new ErasureLayout(2, 0);
  private static final DrainOrigin DRAIN = new DrainOrigin("b", DrainAction.START);
  private static final ChangeLayout WIDEN =
      new ChangeLayout(
          new UpdateBucket("photos", WIDE, null, null, null, null, null), AcceptedRisks.NONE);

  private final Promise<Void> updating = Promise.promise();
  private final Promise<Void> commit = Promise.promise();
  private OriginFixture fixture;

  @BeforeEach
  void start(Vertx vertx, @TempDir Path directory) throws Exception {
    fixture = new OriginFixture(vertx, directory).origin("a").origin("b");
    store(NARROW);
    fixture.onContext(() -> {
      var bus = fixture.env().bus();
      bus.handle(
          CatalogContract.GET_BUCKET,
          _ -> Future.succeededFuture(fixture.registry.buckets.getFirst()));
      bus.handle(
          CatalogContract.UPDATE_BUCKET,
          _ -> {
            updating.complete();
            return commit.future().map(_ -> store(WIDE));
          });
      return bus.registered();
    });
    fixture.start();
  }

  @Test
  void changeOfThePoolWaitsForALayoutThatIsBeingStored() throws Exception {
    var widened = send(LayoutContract.CHANGE_LAYOUT, WIDEN);
    OriginFixture.await(updating.future());
    var drained = send(OriginRegistryContract.DRAIN_ORIGIN, DRAIN);
    // The verticle takes requests in order, so the drain has arrived when this one returns.
    fixture.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    fixture.onContext(() -> Future.succeededFuture(commit.tryComplete()));

    OriginFixture.await(widened);
    assertThatThrownBy(() -> OriginFixture.await(drained))
        .extracting(Risk::refusedBy)
        .isEqualTo(Risk.WRITES_STOP);
  }

  @Test
  void layoutIsJudgedWithAChangeOfThePoolThatArrivedJustBefore() throws Exception {
    commit.complete();
    var both =
        fixture.onContext(() -> {
          var bus = fixture.env().bus();
          return Future.succeededFuture(
              List.<Future<?>>of(
                  bus.request(OriginRegistryContract.DRAIN_ORIGIN, DRAIN),
                  bus.request(LayoutContract.CHANGE_LAYOUT, WIDEN)));
        });

    OriginFixture.await(both.getFirst());
    assertThatThrownBy(() -> OriginFixture.await(both.getLast()))
        .extracting(Risk::refusedBy)
        .isEqualTo(Risk.WRITES_STOP);
  }

  private <Q extends Record, A extends Record> Future<A> send(RpcMethod<Q, A> method, Q request)
      throws Exception {
    return fixture.onContext(
        () -> Future.succeededFuture(fixture.env().bus().request(method, request)));
  }

  private Bucket store(ErasureLayout layout) {
    var bucket =
        new Bucket(
            "photos",
            layout,
            "standard",
            PlacementStrategy.ROUND_ROBIN,
            "refuse",
            null,
            OriginFixture.CREATED,
            1,
            null,
            BucketQuota.NONE,
            BucketUsage.ZERO,
            null,
            LayoutMode.FIXED,
            null,
            null,
            null);
    fixture.registry.buckets = List.of(bucket);
    return bucket;
  }
}
