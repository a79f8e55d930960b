package io.kintsugi.gateway.rest.resource.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.gateway.rest.RestFixture;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the bucket and durability endpoints.
class BucketResourceTest extends RestFixture {
  @Test
  void putCreatesMissingBucket() {
    stubs.fail(
        LayoutContract.CHANGE_LAYOUT, KintsugiException.of(FailureCode.NOT_FOUND, "no bucket b-1"));
    var response =
        client.call(
            "PUT",
            "/api/v1/buckets/b-1?accept_risk=writes-stop",
            "{\"layout\":{\"k\":6,\"m\":2},\"class\":\"critical\"}");
    assertThat(response.status()).isEqualTo(201);
    assertThat(stubs.lastRequest(LayoutContract.CREATE_WITH_LAYOUT).change())
        .isEqualTo(
            new CatalogContract.UpdateBucket(
                "b-1", new ErasureLayout(6, 2), "critical", null, null, null, null));
  }

  @Test
  void setsAndReportsVersioning() {
    var bucket = RestBusStubs.bucket();
    stubs.respondWith(
        CatalogContract.UPDATE_BUCKET,
        new CatalogContract.Bucket(
            bucket.name(),
            bucket.layout(),
            bucket.bucketClass(),
            bucket.strategy(),
            bucket.onShortage(),
            null,
            bucket.created(),
            8,
            "Suspended",
            bucket.quota(),
            bucket.usage(),
            null,
            bucket.layoutMode(),
            null,
            null,
            null));
    var path = "/api/v1/buckets/user-uploads";
    var response = client.call("PUT", path, "{\"versioning\":\"Suspended\"}");
    openApi.assertConforms("PUT", "/api/v1/buckets/{name}", 200, response.json());
    assertThat(response.data().getString("versioning")).isEqualTo("Suspended");
    assertThat(stubs.lastRequest(CatalogContract.UPDATE_BUCKET))
        .isEqualTo(
            new CatalogContract.UpdateBucket(
                "user-uploads", null, null, null, null, null, "Suspended"));
    assertThat(client.get(path).data().getMap()).containsEntry("versioning", null);
    assertThat(client.call("PUT", path, "{\"versioning\":\"Off\"}").status()).isEqualTo(400);
  }

  @ParameterizedTest
  @ValueSource(strings = {"0s", "999ms", "7", "36501d", "on", ""})
  void rejectsInvalidSoftDelete(String period) {
    var response =
        client.call("PUT", "/api/v1/buckets/b-1", "{\"soft_delete\":\"" + period + "\"}");

    assertThat(response.status()).isEqualTo(400);
  }

  @Test
  void purgeNeedsConfirmationAndTheExactBucket() {
    var path = "/api/v1/buckets/user-uploads/purge";
    var confirmed = "{\"confirm_purge\":true}";

    assertThat(client.call("POST", path, "{}").status()).isEqualTo(409);
    assertThat(client.call("POST", "/api/v1/buckets/*/purge", confirmed).status()).isIn(400, 404);
    assertThat(client.call("POST", path, "{\"deleted_id\":5,\"confirm_purge\":true}").status())
        .isEqualTo(404);
    assertThat(client.call("POST", path, confirmed).data().getBoolean("done")).isTrue();
  }

  private @Nullable QuotaChange putQuota(String quota) {
    var response = client.call("PUT", "/api/v1/buckets/b-1", "{\"quota\":" + quota + "}");
    openApi.assertConforms("PUT", "/api/v1/buckets/{name}", 200, response.json());
    return stubs.lastRequest(CatalogContract.UPDATE_BUCKET).quota();
  }

  @Test
  void absentLimitIsKeptAndNoneRemovesIt() {
    long none = QuotaChange.NO_LIMIT;
    assertThat(putQuota("{\"max_bytes\":\"1.5kB\"}")).isEqualTo(new QuotaChange(1_500L, null));
    assertThat(putQuota("{\"max_bytes\":\"none\",\"max_objects\":5000000000}"))
        .isEqualTo(new QuotaChange(none, 5_000_000_000L));
    assertThat(putQuota("{\"max_objects\":\"none\"}")).isEqualTo(new QuotaChange(null, none));
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "-1", "1.5", "\"0GB\"", "\"much\"", "1e30"})
  void rejectsInvalidLimit(String limit) {
    for (var field : List.of("max_bytes", "max_objects")) {
      var body = "{\"quota\":{\"%s\":%s}}".formatted(field, limit);
      var response = client.call("PUT", "/api/v1/buckets/b-1", body);
      assertThat(response.status()).isEqualTo(400);
      assertThat(response.response().body()).contains("quota." + field);
    }
  }

  @Test
  void reportsQuotaAndUsage() {
    stubs.respondWith(
        CatalogContract.GET_BUCKET,
        RestBusStubs.bucket(new BucketQuota(100L, null), new BucketUsage(2, 80, 30, 4, 1, 3)));
    var response = client.get("/api/v1/buckets/user-uploads");
    openApi.assertConforms("GET", "/api/v1/buckets/{name}", 200, response.json());
    assertThat(response.response().body())
        .contains("\"quota\":{\"max_bytes\":100,\"max_objects\":null}")
        .contains(
            "\"usage\":{\"bytes\":80,\"objects\":2,\"part_bytes\":30,\"delete_markers\":4,\"uploads\":1,");
  }

  @Test
  void createsBucketWithVersioning() {
    stubs.fail(
        CatalogContract.UPDATE_BUCKET,
        KintsugiException.of(FailureCode.NOT_FOUND, "no bucket b-1"));
    client.call("PUT", "/api/v1/buckets/b-1", "{\"versioning\":\"Enabled\"}");
    assertThat(stubs.lastRequest(CatalogContract.UPDATE_BUCKET))
        .isEqualTo(
            new CatalogContract.UpdateBucket("b-1", null, null, null, null, null, "Enabled"));
  }

  @Test
  @DisplayName("G5: the durability report warns about unreachable origins")
  void durabilityWarnsAboutUnreachableOrigins() {
    var durability = durability("photos", 0);
    stubs.respondWith(
        CatalogContract.GET_DURABILITY,
        new DurabilityReport(List.of(durability), 1, 9, Instant.parse("2026-01-02T03:04:05Z")));
    var response = client.get("/api/v1/durability");
    openApi.assertConforms("GET", "/api/v1/durability", 200, response.json());
    assertThat(response.data().getJsonArray("buckets").getJsonObject(0).getMap())
        .containsEntry("unreachable_origins", List.of("disk-7"))
        .containsEntry(
            "warning", "Cannot reach disk-7; the integrity of the shards there is unknown");
  }

  private static BucketDurability durability(String bucket, int losses) {
    return new BucketDurability(
        bucket,
        new ErasureLayout(6, 2),
        1,
        9,
        losses,
        Map.of(Integer.toString(losses), 1L),
        null,
        false,
        List.of("disk-7"),
        null,
        null,
        CatalogContract.AwaitingUpload.NONE,
        0);
  }

  @Test
  void limitedDurabilityExaminesOnlyTheBucketsThatItLists() {
    var buckets = List.of(durability("a", 2), durability("b", 1), durability("c", -1));
    stubs.respondWith(
        CatalogContract.GET_DURABILITY, new DurabilityReport(buckets, 3, 27, Instant.EPOCH));
    var response = client.get("/api/v1/durability?order=risk&limit=2");
    openApi.assertConforms("GET", "/api/v1/durability", 200, response.json());
    assertThat(response.data().getInteger("bucket_count")).isEqualTo(3);
    assertThat(response.data().getJsonArray("buckets")).hasSize(2);
    assertThat(stubs.lastRequest(CatalogContract.SAMPLE_VERIFICATION).buckets())
        .containsExactly("c", "b");
  }

  @Test
  void durabilityDoesNotWarnAboutUnencryptedDataOnLocalOrigins() {
    assertThat(client.get("/api/v1/durability").data().getJsonArray("warnings")).isEmpty();
  }

  @Test
  void ifMatchPreventsCreation() {
    stubs.fail(
        CatalogContract.UPDATE_BUCKET,
        KintsugiException.of(FailureCode.NOT_FOUND, "no bucket b-1"));
    var response = client.call("PUT", "/api/v1/buckets/b-1", "{}", "If-Match", "\"1\"");
    assertThat(response.status()).isEqualTo(412);
    assertThat(stubs.wasCalled(CatalogContract.CREATE_BUCKET)).isFalse();
  }
}
