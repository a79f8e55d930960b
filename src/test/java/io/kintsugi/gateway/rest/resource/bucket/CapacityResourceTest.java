package io.kintsugi.gateway.rest.resource.bucket;

import static io.kintsugi.testing.TestPools.GB;
import static io.kintsugi.testing.TestPools.bucket;
import static io.kintsugi.testing.TestPools.disk;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.AwaitingUpload;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.HealBacklog;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.StorageClassList;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.PoolForecast;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.RestFixture;
import io.kintsugi.testing.TestPools;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the capacity report, plans and the return of a bucket to an automatic layout.
class CapacityResourceTest extends RestFixture {
  private static final String PLAN = "/api/v1/pool/plan";

  /// Stores 120 GB in a bucket on three disks of 100 GB.
  private void givenBucket(String layout, LayoutMode mode) {
    var pool = TestPools.of(disk("a", 100, 60), disk("b", 100, 60), disk("c", 100, 60));
    stubs.respondWith(OriginCapacityContract.GET_POOL_SPACE, pool.space());
    var bucket = bucket("user-uploads", layout, mode, 120);
    stubs.respondWith(CatalogContract.GET_BUCKET, bucket);
    stubs.respondWith(CatalogContract.LIST_BUCKETS, new BucketList(List.of(bucket), Map.of()));
  }

  private JsonObject plan(String body) {
    var response = client.call("POST", PLAN, body.replace('\'', '"'));
    openApi.assertConforms("POST", PLAN, 200, response.json());
    return response.data().getJsonObject("planned");
  }

  private static JsonObject firstLayout(JsonObject report) {
    return report.getJsonArray("layouts").getJsonObject(0);
  }

  @Test
  void reportsUsableSpaceAndRawSpaceWithoutTheCatalog() {
    givenBucket("2+1", LayoutMode.AUTO);
    var response = client.get("/api/v1/pool/capacity");
    openApi.assertConforms("GET", "/api/v1/pool/capacity", 200, response.json());
    assertThat(firstLayout(response.data()).getLong("usable_bytes"))
        .isCloseTo(80 * GB, withinPercentage(1));
    stubs.fail(
        CatalogContract.LIST_BUCKETS, KintsugiException.of(FailureCode.UNAVAILABLE, "fenced"));
    assertThat(client.get("/api/v1/pool/capacity").data().getLong("free_bytes"))
        .isEqualTo(120 * GB);
  }

  /// The bucket writes to `fast`, which holds 120 GB of it. Another 500 GB are on the hard disks.
  private void givenClasses(boolean overflows) {
    var pool = TestPools.withFastClass(60, overflows);
    stubs.respondWith(OriginCapacityContract.GET_POOL_SPACE, pool.space());
    stubs.respondWith(
        CatalogStorageClassContract.LIST_STORAGE_CLASSES,
        new StorageClassList(pool.classes().defined()));
    var own = bucket("user-uploads", "4+2", LayoutMode.FIXED, 620);
    stubs.respondWith(
        CatalogContract.LIST_BUCKETS,
        new BucketList(List.of(own.inClass("fast", own.layout())), Map.of()));
    var fast = TestPools.layout("2+1");
    var shares =
        List.of(
            new ClassShare("STANDARD", own.layout(), 500, 500 * GB, 0, 0, 2, 3, 3 * GB),
            new ClassShare("fast", fast, 120, 120 * GB, 0, 0, 1, 0, 0));
    var durability =
        new BucketDurability(
            own.name(),
            fast,
            620,
            620 * GB,
            1,
            Map.of("1", 120L, "2", 500L),
            null,
            false,
            List.of(),
            null,
            null,
            AwaitingUpload.NONE,
            0,
            shares);
    stubs.respondWith(
        CatalogContract.GET_DURABILITY,
        new DurabilityReport(List.of(durability), 620, 620 * GB, Instant.EPOCH));
  }

  private JsonObject checkedGet(String path) {
    var response = client.get(path);
    openApi.assertConforms("GET", path, 200, response.json());
    return response.data();
  }

  @ParameterizedTest
  @CsvSource({"false, 80", "true, 4080"})
  void bucketHasTheRoomOfItsClassAndItsOverflow(boolean overflows, long room) {
    givenClasses(overflows);
    stubs.respondWith(MetricsContract.GET_POOL_FORECAST, new PoolForecast(Map.of("2+1@fast", 9L)));

    var capacity = checkedGet("/api/v1/pool/capacity");
    assertThat(firstLayout(capacity).getString("layout")).isEqualTo("2+1@fast");
    var report = checkedGet("/api/v1/durability").getJsonArray("buckets").getJsonObject(0);
    assertThat(List.of(firstLayout(capacity), report))
        .allSatisfy(json ->
            assertThat(json.getLong("usable_bytes"))
                .isGreaterThanOrEqualTo(room * GB - GB)
                .isLessThan(room * GB * 11 / 10));
    var fast = capacity.getJsonArray("storage_classes").getJsonObject(1);
    assertThat(fast.getLong("usable_bytes")).isCloseTo(80 * GB, withinPercentage(1));
    assertThat(fast.getLong("full_in_seconds")).isEqualTo(9);
    assertThat(capacity.getJsonArray("storage_classes").getJsonObject(0).encode())
        .contains("\"waiting_objects\":3", "\"wait_code\":\"queued\"");

    stubs.fail(CatalogContract.GET_DURABILITY, KintsugiException.unavailable("counting"));
    var unknown = checkedGet("/api/v1/pool/capacity").getJsonArray("storage_classes");
    assertThat(unknown.getJsonObject(1).getMap()).containsEntry("contents", null);
  }

  @ParameterizedTest
  @CsvSource({"0, 'restripes are failing: disk error'", "1, queued for the background"})
  void movesThatOnlyFailAreNotCalledQueued(long completed, String reason) {
    givenClasses(false);
    stubs.respondWith(
        CatalogRepairHistoryContract.GET_HEAL_BACKLOG,
        new HealBacklog(
            List.of(new CauseBacklog(HealCause.RESTRIPE, 3, 0, completed, "disk error"))));

    var standard =
        checkedGet("/api/v1/pool/capacity").getJsonArray("storage_classes").getJsonObject(0);
    assertThat(standard.getJsonObject("contents").getString("wait_reason")).isEqualTo(reason);
  }

  @ParameterizedTest
  @CsvSource({
    "STANDARD, WAITING, blocked, h1 has only just returned",
    "STANDARD, FAILING, failing, 'restripes are failing: h1 has only just returned'",
    "fast,     FAILING, queued,  queued for the background"
  })
  void classHasTheReasonThatThePlannerGivesForIt(
      String name, TaskState state, String code, String reason) {
    givenClasses(false);
    var task = TaskSummary.of(TaskKind.RESTRIPE, name, state, "h1 has only just returned");
    var sweep = TaskSummary.of(TaskKind.BACKFILL, null, TaskState.IDLE, null);
    var job = JobContract.of(TaskKind.BACKFILL, null);
    stubs.stub(job, _ -> new JobReport(sweep, List.of()));
    stubs.respondWith(job, new JobReport(sweep, List.of(task)));
    stubs.respondWith(
        CatalogRepairHistoryContract.GET_HEAL_BACKLOG,
        new HealBacklog(List.of(new CauseBacklog(HealCause.RESTRIPE, 3, 0, 0, "of any class"))));

    var standard =
        checkedGet("/api/v1/pool/capacity").getJsonArray("storage_classes").getJsonObject(0);
    assertThat(standard.getJsonObject("contents").getMap())
        .containsEntry("wait_code", code)
        .containsEntry("wait_reason", reason);
  }

  @Test
  void layoutsAreComparedForTheDataThatHasNotMovedToAnotherClass() {
    givenClasses(false);
    var bucket = bucket("user-uploads", "1+0", LayoutMode.AUTO, 100_000);
    stubs.respondWith(CatalogContract.GET_BUCKET, bucket);
    stubs.respondWith(CatalogContract.LIST_BUCKETS, new BucketList(List.of(bucket), Map.of()));

    var automatic =
        client.get("/api/v1/pool/layouts?bucket=user-uploads").data().getJsonObject("automatic");

    assertThat(automatic.getMap()).containsEntry("m", 2).containsEntry("holds_bucket", true);
  }

  @Test
  void eachClassIsPlannedWithItsOwnOriginsAndData() {
    givenClasses(false);
    assertThat(plan("{}").getDouble("used_ratio")).isCloseTo(0.6, withinPercentage(1));
    assertThat(plan("{'remove':['s0']}").getBoolean("data_fits")).isFalse();
    assertThat(plan("{'remove':['s0'],'add':[{'size':'1TB'}]}").getBoolean("data_fits")).isFalse();
    assertThat(
            plan("{'remove':['s0'],'add':[{'size':'1TB','storage_class':'FAST'}]}")
                .getBoolean("data_fits"))
        .isTrue();
    assertThat(plan("{'replace':[{'id':'s0','size':'1TB'}]}").getBoolean("data_fits")).isTrue();
    var unknown = "{\"add\":[{\"size\":1,\"storage_class\":\"slow\"}]}";
    assertThat(client.call("POST", PLAN, unknown).status()).isEqualTo(400);
  }

  @Test
  void layoutsAreComparedWithThatOfTheBucket() {
    givenBucket("1+2", LayoutMode.FIXED);
    stubs.respondWith(
        CatalogContract.GET_BUCKET, bucket("user-uploads", "1+2", LayoutMode.FIXED, 120));
    var response = client.get("/api/v1/pool/layouts?bucket=user-uploads&k=3&m=2");
    openApi.assertConforms("GET", "/api/v1/pool/layouts", 200, response.json());
    var layouts = response.data().getJsonArray("layouts");
    assertThat(layouts.stream().map(JsonObject.class::cast))
        .map(layout ->
            "%s+%s fits=%s lowers=%s"
                .formatted(
                    layout.getValue("k"),
                    layout.getValue("m"),
                    layout.getValue("fits"),
                    layout.getValue("lowers_protection")))
        .containsExactly(
            "2+1 fits=true lowers=true",
            "3+2 fits=false lowers=false",
            "1+2 fits=true lowers=false");
    assertThat(layouts.getJsonObject(0).getLong("usable_bytes"))
        .isCloseTo(80 * GB, withinPercentage(1));
    assertThat(layouts.getJsonObject(2).getBoolean("holds_bucket")).isFalse();
    assertThat(client.get("/api/v1/pool/layouts?k=3").status()).isEqualTo(400);
  }

  @Test
  void addedDisksRaiseTheToleranceOfAutomaticBuckets() {
    givenBucket("2+1", LayoutMode.AUTO);
    var layout = firstLayout(plan("{'add':[{'size':'100GB'},{'size':'100GB'}]}"));
    assertThat(layout.getMap()).containsEntry("layout", "3+2").containsEntry("survives_losses", 2);
    assertThat(layout.getLong("usable_bytes")).isCloseTo(180 * GB, withinPercentage(1));
  }

  @Test
  void planTellsWhetherThePresentDataFits() {
    givenBucket("2+1", LayoutMode.FIXED);
    assertThat(plan("{'replace':[{'id':'a','size':'70GB'}]}").getBoolean("data_fits")).isTrue();
    assertThat(plan("{'replace':[{'id':'a','size':'50GB'}]}").getBoolean("data_fits")).isFalse();
    var smaller = plan("{'remove':['a']}");
    assertThat(smaller.getBoolean("data_fits")).isFalse();
    assertThat(firstLayout(smaller).getMap())
        .containsEntry("fits", false)
        .containsEntry("survives_losses", 0);
    assertThat(firstLayout(plan("{'remove':['a','b','c']}")).getInteger("survives_losses"))
        .isEqualTo(-1);
  }

  @Test
  void planRejectsUnknownOriginsAndBadSizes() {
    assertThat(client.call("POST", PLAN, "{\"remove\":[\"z\"]}").status()).isEqualTo(404);
    assertThat(client.call("POST", PLAN, "{\"add\":[{\"size\":0}]}").status()).isEqualTo(400);
    assertThat(client.call("POST", PLAN, "{\"add\":[{\"size\":\"big\"}]}").status()).isEqualTo(400);
  }

  @Test
  void automaticLayoutKeepsTheParityUnlessConfirmed() {
    givenBucket("1+2", LayoutMode.FIXED);
    var path = "/api/v1/buckets/user-uploads";
    client.call("PUT", path, "{\"layout\":\"auto\"}");
    var update = stubs.lastRequest(CatalogContract.UPDATE_BUCKET);
    assertThat(update.layoutMode()).isEqualTo(LayoutMode.AUTO);
    assertThat(update.layout()).isNull();
    client.call("PUT", path, "{\"layout\":\"auto\",\"confirm_lower_protection\":true}");
    assertThat(stubs.lastRequest(LayoutContract.CHANGE_LAYOUT).change().layout())
        .hasToString("2+1");
    assertThat(client.call("PUT", path, "{\"layout\":\"2+1\"}").status()).isEqualTo(400);
  }

  @Test
  void durabilityWarnsAboutABucketThatCouldBeSafer() {
    givenBucket("1+0", LayoutMode.FIXED);
    var response = client.get("/api/v1/durability");
    openApi.assertConforms("GET", "/api/v1/durability", 200, response.json());
    assertThat(response.response().body()).contains("could survive 1 as 2+1", "usable_bytes");
  }
}
