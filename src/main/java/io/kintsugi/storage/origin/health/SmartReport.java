package io.kintsugi.storage.origin.health;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.contract.origin.DeviceHealth.SmartStatus;
import io.kintsugi.core.JsonCodec;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The verdict derived from the output of `smartctl --json`.
///
/// A disk's own assessment often passes until it is dead, so sectors that it could not read also
/// count as failure. Sectors that it has already reallocated do not.
///
/// @param reason why the status is unknown; otherwise null
record SmartReport(SmartStatus status, @Nullable String reason, List<String> problems) {
  private static final int PENDING_SECTORS = 197;
  private static final int OFFLINE_UNCORRECTABLE = 198;

  static SmartReport unknown(String cause) {
    return new SmartReport(SmartStatus.UNKNOWN, "No SMART data: " + cause, List.of());
  }

  static SmartReport parse(String json) {
    JsonNode report;
    try {
      report = JsonCodec.decode(json, JsonNode.class);
    } catch (IllegalArgumentException _) {
      return unknown("smartctl timed out, or is older than version 7.");
    }
    var problems = new ArrayList<String>();
    var passed = report.at("/smart_status/passed");
    if (passed.isBoolean() && !passed.asBoolean()) {
      problems.add("the SMART self-assessment failed");
    }
    for (var attribute : report.at("/ata_smart_attributes/table")) {
      int id = attribute.path("id").asInt();
      if (id == PENDING_SECTORS || id == OFFLINE_UNCORRECTABLE) {
        addIfPositive(problems, attribute.path("name").asText(), attribute.at("/raw/value"));
      }
    }
    addIfPositive(
        problems,
        "NVMe media errors",
        report.at("/nvme_smart_health_information_log/media_errors"));
    addIfPositive(
        problems,
        "uncorrected read errors",
        report.at("/scsi_error_counter_log/read/total_uncorrected_errors"));
    if (!problems.isEmpty()) {
      return new SmartReport(SmartStatus.FAILING, null, problems);
    }
    return passed.isBoolean()
        ? new SmartReport(SmartStatus.PASSED, null, List.of())
        : unknown(report.at("/smartctl/messages/0/string").asText("the disk reports no status."));
  }

  private static void addIfPositive(List<String> problems, String name, JsonNode count) {
    if (count.asLong() > 0) {
      problems.add(name + ": " + count.asLong());
    }
  }
}
