package io.kintsugi.storage.origin.health;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.contract.origin.DeviceHealth.SmartStatus;
import io.kintsugi.core.JsonCodec;
import java.util.ArrayList;
import java.util.List;

/// The verdict derived from the output of `smartctl --json`.
///
/// A disk's own assessment often passes until it is dead, so sectors that it could not read also
/// count as failure. Sectors that it has already reallocated do not.
record SmartReport(SmartStatus status, List<String> problems) {
  static final SmartReport UNKNOWN = new SmartReport(SmartStatus.UNKNOWN, List.of());

  private static final int PENDING_SECTORS = 197;
  private static final int OFFLINE_UNCORRECTABLE = 198;

  static SmartReport parse(String json) {
    JsonNode report;
    try {
      report = JsonCodec.decode(json, JsonNode.class);
    } catch (IllegalArgumentException _) {
      return UNKNOWN;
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
      return new SmartReport(SmartStatus.FAILING, problems);
    }
    return passed.isBoolean() ? new SmartReport(SmartStatus.PASSED, List.of()) : UNKNOWN;
  }

  private static void addIfPositive(List<String> problems, String name, JsonNode count) {
    if (count.asLong() > 0) {
      problems.add(name + ": " + count.asLong());
    }
  }
}
