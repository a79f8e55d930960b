package io.kintsugi.gateway.rest.resource.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.health.SafetyAssessmentTest;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.KeptDiscarded;
import io.kintsugi.contract.importer.KeptVersionContract.KeptPage;
import io.kintsugi.contract.importer.KeptVersionContract.KeptVersion;
import io.kintsugi.contract.importer.KeptVersionContract.OverwrittenChange;
import io.kintsugi.contract.importer.KeptVersionContract.OverwrittenPage;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.IssuedInvitation;
import io.kintsugi.contract.importer.ReplicationContract.JoinSite;
import io.kintsugi.contract.importer.ReplicationContract.PromoteSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteOptions;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.importer.ReplicationContract.StoredSite;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.gateway.rest.RestFixture;
import io.vertx.core.json.JsonObject;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the endpoints of site replication against stubbed features.
class ReplicationResourceTest extends RestFixture {
  private static final String PATH = "/api/v1/replication";
  private static final SiteStatus STATUS =
      SafetyAssessmentTest.site(SiteRole.REPLICA, 1_000, SiteProblemCode.UNREACHABLE);

  private JsonObject call(String method, String suffix, @Nullable String body) {
    var response = client.call(method, PATH + suffix, body);
    assertThat(response.status()).as("%s", response.json()).isEqualTo(200);
    openApi.assertConforms(method, PATH + suffix, 200, response.json());
    return response.data();
  }

  @Test
  void joinKeepsOmittedOptionsAndNeverRepeatsTheInvitation() {
    stubs.stub(ReplicationContract.GET_SITE_STATUS, _ -> STATUS);
    stubs.stub(ReplicationContract.JOIN_SITE, _ -> STATUS);

    var joined = call("POST", "/join", "{\"invitation\": \"s3cret\\n\", \"rejoin\": true}");

    assertThat(stubs.lastRequest(ReplicationContract.JOIN_SITE))
        .isEqualTo(new JoinSite("s3cret", SiteOptions.DEFAULT, true, AcceptedRisks.NONE));
    assertThat(joined.encode()).contains("{rejoin=true}").doesNotContain("s3cret");
    var refused =
        client.call("POST", PATH + "/join", "{\"invitation\": \"x\", \"soft_delete\": \"0s\"}");
    assertThat(refused.json().encode()).contains("INVALID_REQUEST", "soft_delete");
  }

  @Test
  void changesReachTheImportService() {
    stubs.stub(ReplicationContract.INVITE_SITE, _ -> new IssuedInvitation("s3cret", List.of()));
    stubs.stub(ReplicationContract.PROMOTE_SITE, _ -> STATUS);
    stubs.stub(ReplicationContract.CONTROL_SITE, _ -> STATUS);

    var invited = call("POST", "/invite", "{\"endpoint\": \"https://a\", \"buckets\": [\"b\"]}");
    assertThat(invited.getString("replication_change")).isEqualTo("{endpoint=https://a, bucket=b}");
    call("POST", "/promote", "{\"force\": true, \"endpoint\": null}");
    assertThat(stubs.lastRequest(ReplicationContract.PROMOTE_SITE))
        .isEqualTo(new PromoteSite(null, AcceptedRisks.of(Risk.INCOMPLETE_COPY)));
    for (var action : List.of("demote", "pause", "resume", "stop")) {
      call("POST", "/" + action, null);
      assertThat(stubs.lastRequest(ReplicationContract.CONTROL_SITE).action().label())
          .isEqualTo(action);
    }
    call("POST", "/resume", "{\"confirm_deletions\": \"photos:140\"}");
    assertThat(stubs.lastRequest(ReplicationContract.CONTROL_SITE).decision())
        .isEqualTo(new HoldDecision("photos", true, 140));
  }

  @Test
  void lagAndKeptVersionsAreShownAndReachTheVerdict() {
    var version = new KeptVersion("b~1", "k", "v", 1, null, STATUS.now(), STATUS.now(), false);
    stubs.stub(ReplicationContract.GET_SITE_STATUS, _ -> STATUS);
    stubs.stub(KeptVersionContract.LIST_KEPT, _ -> new KeptPage(List.of(version), 1, null));
    var change = new OverwrittenChange("b", null, null, "policy", "");
    stubs.stub(
        KeptVersionContract.LIST_OVERWRITTEN, _ -> new OverwrittenPage(List.of(change), null));
    stubs.stub(KeptVersionContract.DISCARD_OVERWRITTEN, _ -> new KeptDiscarded(2, 0, null));
    stubs.stub(KeptVersionContract.DISCARD_KEPT, _ -> new KeptDiscarded(1, 0, null));
    stubs.respondWith(ReplicationContract.GET_SITE_ROW, new StoredSite(STATUS.site(), null));

    assertThat(call("GET", "", null).getInstant("now")).isEqualTo(STATUS.now());
    assertThat(call("GET", "/kept", null).getJsonArray("versions")).hasSize(1);
    assertThat(call("GET", "/kept", null).getJsonArray("changes")).hasSize(1);
    var discarded = call("POST", "/kept/discard", "{\"bucket\": \"b\", \"changes\": true}");
    assertThat(discarded.getInteger("discarded")).isEqualTo(2);
    call("POST", "/kept/discard", "{\"bucket\": \"b~1\"}");
    assertThat(client.get("/status/health").data().encode())
        .contains("complete only up to 1970-01-01T00:00:00Z", "versions-kept");
  }
}
