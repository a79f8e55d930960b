package io.kintsugi.tool.cli.command.recovery;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.LinkedHashMap;

/// Describes the content of a backup in the user's terms instead of by database table.
final class BackupSummary {
  static final String SAMPLES = "analytics.samples";

  private BackupSummary() {}

  static TextTable table(Iterable<JsonNode> tables) {
    var counts = new LinkedHashMap<String, Long>();
    for (var table : tables) {
      counts.merge(describe(table.path("table").asText()), table.path("rows").asLong(), Long::sum);
    }
    counts.remove("");
    var summary = new TextTable("CONTENT", "COUNT");
    counts.forEach((content, count) -> summary.row(content, count.toString()));
    return summary;
  }

  /// Like [#table], without the settings, whose differences a restore lists one by one.
  static TextTable historyTable(JsonNode tables) {
    return table(
        tables
            .valueStream()
            .filter(table ->
                table.path("table").asText().matches("access.audit_entry|alert.alert|analytics.*"))
            .toList());
  }

  /// Returns an empty string for internal bookkeeping, and the name of a table that is unknown.
  private static String describe(String table) {
    return switch (table) {
      case "access.app_user" -> "Users";
      case "access.credential" -> "Tokens and S3 keys";
      case "access.identity_group" -> "Groups";
      case "access.identity_policy" -> "Access policies";
      case "access.user_password" -> "Passwords";
      case "access.audit_entry" -> "Audit entries";
      case "alert.alert" -> "Alerts";
      case "alert.channel" -> "Notification channels";
      case "alert.rule" -> "Custom alert rules";
      case "alert.silence" -> "Silences";
      case "catalog.health_override" -> "Health overrides";
      case "catalog.origin_secret" -> "Origin credentials";
      case "catalog.user_quota" -> "Quotas of users";
      case "catalog.notification_target" -> "Event targets";
      case "origins.origin" -> "Settings of origins";
      case "catalog.storage_class" -> "Storage classes";
      case "catalog.tree" -> "Trees";
      case "policies.bucket" -> "Settings of buckets";
      case "policies.policy" -> "Policies";
      case SAMPLES -> "Samples of user metrics";
      case "access.bootstrap",
          "access.credential_use",
          "access.ended_session",
          "access.used_user_name",
          "access.identity_user",
          "access.removed_identity",
          "access.declared_user",
          "access.revoked_credential",
          "access.temporary_key_revocation",
          "alert.notified_alert",
          "policies.page" ->
          "";
      default -> table.startsWith("analytics.history_") ? "Hourly metric values" : table;
    };
  }
}
