package io.kintsugi.common.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.AwaitingUpload;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.StorageClassList;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.FakeCatalogStorageClasses;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests when the cluster probes of the S3 port fail (F6).
class QuorumCheckTest {
  private static final ErasureLayout LAYOUT = new ErasureLayout(4, 2);

  private final Vertx vertx = Vertx.vertx();
  private final RuntimeEnvironment env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @ParameterizedTest
  @CsvSource({"degrade, 3, true", "degrade, 2, false", "refuse, 6, true", "refuse, 5, false"})
  void writesNeedTheNarrowestLayoutOfEveryBucket(
      String onShortage, int writable, boolean expected) {
    var bucket =
        new Bucket(
            "b",
            LAYOUT,
            "",
            PlacementStrategy.ROUND_ROBIN,
            onShortage,
            null,
            Instant.EPOCH,
            1,
            null,
            BucketQuota.NONE,
            BucketUsage.ZERO,
            null,
            LayoutMode.FIXED,
            null,
            null,
            null);
    var placement =
        new Placement(
            Collections.nCopies(writable, new OriginRef("a", "0")), 8, 0, null, null, null);
    env.bus()
        .handle(
            CatalogContract.LIST_BUCKETS,
            _ -> Future.succeededFuture(new BucketList(List.of(bucket), Map.of())));
    new FakeCatalogStorageClasses(_ -> false).register(env.bus());
    env.bus().handle(OriginContract.PLACE_SHARDS, _ -> Future.succeededFuture(placement));
    env.bus().registered().await();

    assertThat(new QuorumCheck(env).canWrite().await()).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"2, false, true", "1, false, false", "0, false, false", "0, true, true"})
  void writesNeedTheOriginsOfTheClassOrOfItsOverflow(
      int fast, boolean overflows, boolean expected) {
    var classes = new StorageClassList(TestPools.withFastClass(0, overflows).classes().defined());
    var bucket = TestPools.bucket("b", "4+2", LayoutMode.FIXED, 0).inClass("fast", LAYOUT);
    var bus = env.bus();
    bus.handle(
        CatalogStorageClassContract.LIST_STORAGE_CLASSES, _ -> Future.succeededFuture(classes));
    bus.handle(
        CatalogContract.LIST_BUCKETS,
        _ -> Future.succeededFuture(new BucketList(List.of(bucket), Map.of())));
    bus.handle(
        OriginContract.PLACE_SHARDS,
        request -> {
          int count = "fast".equals(request.storageClass()) ? fast : 6;
          var origins = Collections.nCopies(count, new OriginRef("a", "0"));
          return Future.succeededFuture(new Placement(origins, count, 0, null, null, null));
        });
    bus.registered().await();

    assertThat(new QuorumCheck(env).canWrite().await()).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"UNHEALTHY, 0, true", "UNHEALTHY, -1, false", "HEALTHY, -1, true"})
  void readsFailIfAnOutageHidesObjects(HealthStatus health, int survivesLosses, boolean expected) {
    var origin =
        new OriginState(
            "a",
            OriginKind.LOCAL,
            "/a",
            "a",
            100,
            health,
            MarkerState.OURS,
            "0",
            true,
            1,
            1,
            1,
            1,
            1,
            0,
            Instant.EPOCH,
            null,
            null,
            List.of(),
            null,
            null,
            null,
            null,
            false);
    var bucket =
        new BucketDurability(
            "b",
            LAYOUT,
            1,
            1,
            survivesLosses,
            Map.of(),
            null,
            false,
            List.of(),
            null,
            null,
            AwaitingUpload.NONE,
            0);
    var report = new DurabilityReport(List.of(bucket), 1, 1, Instant.EPOCH);
    env.bus()
        .handle(
            OriginContract.LIST_ORIGINS, _ -> Future.succeededFuture(new Origins(List.of(origin))));
    env.bus().handle(CatalogContract.GET_DURABILITY, _ -> Future.succeededFuture(report));
    env.bus().registered().await();

    assertThat(new QuorumCheck(env).canRead().await()).isEqualTo(expected);
  }
}
