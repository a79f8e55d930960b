package io.kintsugi.gateway.rest.resource.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.gateway.rest.RestFixture;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the policy and outage endpoints (A8).
class PolicyResourceTest extends RestFixture {
  @Test
  @DisplayName("A8: PUT returns the full scan policy and its version")
  void updatesScanPolicy() {
    var response =
        client.call(
            "PUT",
            "/admin/policy/scan",
            """
            {"default_scan_interval": "12h", "deep_scan_probability": 0.1,
             "bandwidth_limit_mbps": 100, "concurrent_scanners": 4,
             "skip_system_objects": true, "priority_buckets": ["critical-data", "user-data"]}
            """,
            "If-Match",
            "\"2\"");
    assertThat(response.status()).isEqualTo(200);
    assertThat(response.header("ETag")).isEqualTo("\"3\"");
    assertThat(response.data().getMap())
        .containsEntry("default_scan_interval", "12h")
        .containsEntry("default_scan_interval_seconds", 43_200.0)
        .containsEntry("version", 3);
    assertThat(stubs.lastRequest(RuntimeSettingsContract.CHANGE_SCAN_POLICY))
        .isEqualTo(
            new RuntimeSettingsContract.ChangeScanPolicy(
                2L,
                null,
                43_200_000L,
                0.1,
                100L,
                4,
                true,
                List.of("critical-data", "user-data"),
                null,
                null,
                null));
  }

  @Test
  @DisplayName("A8: PUT updates the heal policy")
  void updatesHealPolicy() {
    var response =
        client.call(
            "PUT",
            "/admin/policy/heal",
            """
            {"max_concurrent_heals": 8, "emergency_heal_timeout": "5m", "auto_heal_enabled": true,
             "heal_verification_required": true,
             "priority_mapping": {"critical_buckets": "Emergency", "important_buckets": "High",
                                  "standard_buckets": "Normal"}}
            """);
    assertThat(response.data().getString("emergency_heal_timeout")).isEqualTo("5m");
    assertThat(response.data().getJsonObject("priority_mapping").getString("critical_buckets"))
        .isEqualTo("Emergency");
    assertThat(
            stubs
                .lastRequest(RuntimeSettingsContract.CHANGE_HEAL_POLICY)
                .emergencyHealTimeoutMillis())
        .isEqualTo(300_000);
  }

  @Test
  void limitsAndScheduleCanBeAutomatic() {
    client.call(
        "PUT", "/admin/policy/scan", "{\"concurrent_scanners\":\"auto\",\"schedule\":\"full\"}");
    var scan = stubs.lastRequest(RuntimeSettingsContract.CHANGE_SCAN_POLICY);
    assertThat(scan.concurrentScanners()).isEqualTo(RuntimeSettingsContract.AUTO);
    assertThat(scan.schedule()).isEqualTo(ScanSchedule.FULL);
    var response =
        client.call(
            "PUT", "/admin/policy/heal", "{\"throttle_mbps\":\"auto\",\"favor_repairs\":true}");
    assertThat(response.data().getValue("throttle_mbps")).isEqualTo("auto");
    var heal = stubs.lastRequest(RuntimeSettingsContract.CHANGE_HEAL_POLICY);
    assertThat(heal.throttleMbps()).isEqualTo(RuntimeSettingsContract.AUTO);
    assertThat(heal.favorRepairs()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"scan, concurrent_scanners", "heal, throttle_mbps", "scan, schedule"})
  void nothingElseStandsForAutomatic(String policy, String field) {
    for (var value : List.of("-1", "0", "\"fast\"", "\"20\"", "\"auto\\n\"", "true", "20.5")) {
      var body = "{\"%s\":%s}".formatted(field, value);
      assertThat(client.call("PUT", "/admin/policy/" + policy, body).status())
          .as(body)
          .isEqualTo(400);
    }
  }

  @ParameterizedTest
  @CsvSource({"2h, 7200000", "never, 0", "90s, 90000"})
  @DisplayName("A8: rebuild_after is a duration or never")
  void parsesRebuildAfter(String text, long millis) {
    client.call("PUT", "/admin/policy/heal", "{\"rebuild_after\": \"" + text + "\"}");
    assertThat(stubs.lastRequest(RuntimeSettingsContract.CHANGE_HEAL_POLICY).rebuildAfterMillis())
        .isEqualTo(millis);
    var read = client.get("/admin/policy/heal").data();
    assertThat(read.getString("rebuild_after")).isEqualTo("30m");
    assertThat(read.getDouble("rebuild_after_seconds")).isEqualTo(1_800);
    var refused = client.call("PUT", "/admin/policy/heal", "{\"rebuild_after\": \"soon\"}");
    assertThat(refused.status()).isEqualTo(400);
  }

  @Test
  @DisplayName("outages are listed and origins can be marked lost")
  void listsOutagesAndMarksOriginLost() {
    var outages = client.get("/api/v1/outages").data();
    assertThat(outages.getString("blocked_by")).isEqualTo("NO_SPARE_DOMAIN");
    assertThat(outages.getJsonArray("origins").getJsonObject(0).getString("state"))
        .isEqualTo("out");
    assertThat(client.call("POST", "/api/v1/origins/disk-2/mark-lost", "").status()).isEqualTo(200);
    assertThat(stubs.lastRequest(OutageContract.SET_LOST))
        .isEqualTo(new OutageContract.SetLost("disk-2", true));
    assertThat(client.call("POST", "/api/v1/origins/disk-2/unmark-lost", "").status())
        .isEqualTo(200);
  }

  @ParameterizedTest
  @CsvSource({"scan", "heal"})
  void getResponseIsValidPutBody(String name) {
    var read = client.get("/admin/policy/" + name).data();
    assertThat(client.call("PUT", "/admin/policy/" + name, read.encode()).status()).isEqualTo(200);
  }
}
