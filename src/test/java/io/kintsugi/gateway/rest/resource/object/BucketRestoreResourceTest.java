package io.kintsugi.gateway.rest.resource.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.Activity;
import io.kintsugi.contract.retention.BucketRestoreContract.ActivityStep;
import io.kintsugi.contract.retention.BucketRestoreContract.Burst;
import io.kintsugi.contract.retention.BucketRestoreContract.Bursts;
import io.kintsugi.contract.retention.BucketRestoreContract.HistoryPage;
import io.kintsugi.contract.retention.BucketRestoreContract.PastObject;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreId;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.contract.retention.BucketRestoreContract.Restores;
import io.kintsugi.gateway.rest.RestFixture;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the endpoints for history and restores against stubbed features.
class BucketRestoreResourceTest extends RestFixture {
  private static final Instant TIME = Instant.parse("2030-01-15T09:59:00.123456Z");

  private JsonObject call(String method, String suffix, @Nullable String body, int status) {
    var response =
        client.call(method, "/api/v1/buckets/photos" + suffix.replace("{id}", "1"), body);
    assertThat(response.status()).as(suffix).isEqualTo(status);
    openApi.assertConforms(method, "/api/v1/buckets/{name}" + suffix, status, response.json());
    return response.data();
  }

  @Test
  void restoreNamesTheCommandThatUndoesIt() {
    var counts = new HashMap<String, Long>();
    LabeledEnum.labels(RestoreEffect.class).forEach(effect -> counts.put(effect, 0L));
    var scope = new RestoreScope(TIME, List.of("-a/"), List.of("it's $x"), null, false, false);
    var restore =
        new Restore(
            new RestoreId("photos", "1"),
            scope,
            RestoreState.RUNNING,
            counts,
            List.of(),
            false,
            true,
            true,
            true,
            TIME,
            null,
            null);
    stubs.stub(BucketRestoreContract.START_RESTORE, _ -> restore);
    stubs.stub(BucketRestoreContract.GET_RESTORE, _ -> restore);
    stubs.stub(BucketRestoreContract.CANCEL_RESTORE, _ -> restore);
    stubs.stub(BucketRestoreContract.LIST_RESTORES, _ -> new Restores(List.of(restore)));

    var started = call("POST", "/restores", "{\"to\":\"2h\"}", 202);

    assertThat(started.getString("undo_command"))
        .isEqualTo(
            "kintsugi buckets restore photos --prefix=-a/ --key='it'\\''s $x' --to "
                + TIME
                + " --remove-newer");
    assertThat(started.getJsonArray("warnings")).hasSize(4);
    var zoneless =
        client.call("POST", "/api/v1/buckets/photos/restores", "{\"to\":\"2027-01-05 10:00\"}");
    assertThat(zoneless.json().getJsonArray("notes"))
        .containsExactly("to has no time zone, so it was read as UTC: 2027-01-05T10:00:00Z");
    call("GET", "/restores", null, 200);
    call("GET", "/restores/{id}", null, 200);
    call("DELETE", "/restores/{id}", null, 200);
  }

  @Test
  void historyAndActivityConformToTheDocument() {
    var object = new PastObject("a", "1", 1, "e", TIME, TIME, RestoreEffect.RETURNED);
    stubs.stub(
        BucketRestoreContract.LIST_HISTORY,
        _ -> new HistoryPage(List.of(object), List.of("b/"), null, true));
    stubs.stub(
        BucketRestoreContract.GET_ACTIVITY,
        _ -> new Activity(TIME, TIME, TIME, 1, List.of(new ActivityStep(TIME, 1, 2, false))));
    stubs.stub(
        BucketRestoreContract.LIST_BURSTS,
        _ -> new Bursts(List.of(new Burst(TIME, TIME, TIME, 1, 2, false)), null, TIME));

    call("GET", "/history", null, 200);
    assertThat(call("GET", "/bursts", null, 200).getInstant("before_emptying")).isEqualTo(TIME);
    assertThat(call("GET", "/activity", null, 200).getInstant("earliest")).isEqualTo(TIME);
  }

  @Test
  void invalidTimeIsRefused() {
    for (var time : List.of("", "yesterday", "01/02/2030", "99999999999d")) {
      var body = JsonObject.of("to", time).encode();
      assertThat(client.call("POST", "/api/v1/buckets/photos/restores", body).status())
          .as(time)
          .isEqualTo(400);
    }
  }
}
