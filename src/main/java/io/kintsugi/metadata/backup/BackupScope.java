package io.kintsugi.metadata.backup;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Defines which tables of a feature a backup contains and how they are restored.
///
/// Tables and columns are discovered in the database, so a feature that owns a schema needs only an
/// entry in [#ALL].
///
/// @param feature the name in backup files, which is also the schema except for the catalog
/// @param defaultRule applies to the tables that `rules` does not name
@Pure
record BackupScope(String feature, TableRule defaultRule, Map<String, TableRule> rules) {
  static final String ACCESS = "access";
  static final String CATALOG = "catalog";
  static final String ONLY_LISTED = "a restore does not change this setting";

  private static final String ORIGIN_NOT_REMOVED =
      "origin_id NOT IN (SELECT origin_id FROM origin WHERE state = 'removed')";

  static final List<BackupScope> ALL =
      List.of(
          // Records of revocations and removals are merged, so that a restore undoes none.
          new BackupScope(
              ACCESS,
              new Replace(),
              Map.ofEntries(
                  Map.entry("app_user", new Planned()),
                  Map.entry("credential", new Planned()),
                  Map.entry("user_password", new Planned()),
                  Map.entry("credential_use", new AddMissing("true")),
                  Map.entry("revoked_credential", new AddMissing("true")),
                  Map.entry("temporary_key_revocation", new AddMissing("true")),
                  Map.entry("identity_user", new Planned()),
                  Map.entry("identity_group", new Planned()),
                  Map.entry("identity_policy", new Planned()),
                  Map.entry("shared_identity", new Omit()),
                  Map.entry("removed_identity", new AddMissing("true")),
                  Map.entry("declared_user", new AddMissing("true")),
                  Map.entry("node_declaration", new Omit()),
                  Map.entry("session_tag_test", new Omit()),
                  Map.entry("ldap_user", new Omit()),
                  Map.entry("bootstrap", new AddMissing("true")),
                  Map.entry(
                      "audit_entry", new MergeLog("time, seq", "user_name, credential_id, action")),
                  Map.entry("ended_session", new AddMissing("true")),
                  Map.entry("used_user_name", new AddMissing("true")))),
          // Restoring the outbox would send old notifications again.
          new BackupScope(
              "alert",
              new Replace(),
              Map.of(
                  "outbox",
                  new Omit(),
                  "channel",
                  new Overwrite("name", "true"),
                  "rule",
                  new Overwrite("name", "definition ->> 'builtIn' = 'false'"),
                  "alert",
                  new Overwrite("id", "state = 'resolved'"))),
          // The journal covers the rest of the catalog, or scans rediscover it.
          new BackupScope(
              CATALOG,
              new Omit(),
              Map.of(
                  "origin_secret",
                  new AddMissing(ORIGIN_NOT_REMOVED),
                  "user_quota",
                  new Planned(),
                  "tree",
                  new Delegated(),
                  "storage_class",
                  new Delegated(),
                  "notification_target",
                  new Delegated(),
                  "health_override",
                  new Delegated())));

  private static final Map<String, Listing> LISTINGS =
      Map.of(
          "alert.rule",
          new Listing("alert-rule", "name", ONLY_LISTED),
          "alert.channel",
          new Listing("alert-channel", "name", ONLY_LISTED),
          "alert.silence",
          new Listing("silence", "id", ONLY_LISTED),
          "catalog.origin_secret",
          new Listing("origin-credentials", "origin_id", "they were replaced or removed since"),
          "catalog.health_override",
          new Listing("health-override", "origin_id", "it has expired or was replaced"),
          "catalog.storage_class",
          new Listing("storage-class", "name", ONLY_LISTED),
          "catalog.tree",
          new Listing("tree", "name", ONLY_LISTED),
          "catalog.notification_target",
          new Listing("event-target", "name", ONLY_LISTED));

  /// How the differences in a table of settings are reported.
  ///
  /// @param key the column that names a row
  /// @param reasonToKeep why a saved row may not return
  record Listing(String kind, String key, String reasonToKeep) {}

  sealed interface TableRule {}

  /// [IdentityRestore] decides on each row.
  record Planned() implements TableRule {}

  /// The table is backed up, and a restore asks its feature to make each change.
  record Delegated() implements TableRule {}

  /// The table is not backed up.
  record Omit() implements TableRule {}

  /// A restore replaces all rows.
  record Replace() implements TableRule {}

  /// Like [Replace], but a row whose key the backup lacks stays if it meets an SQL condition.
  record Overwrite(String key, String keepCondition) implements TableRule {}

  /// A restore keeps existing rows, which may be newer, and adds those that meet an SQL condition.
  record AddMissing(String condition) implements TableRule {}

  /// For a log, which a restore must not erase. Only the newest rows are backed up. A restore adds
  /// those that violate no unique constraint and renumbers the identity column chronologically.
  ///
  /// @param order comma-separated columns that sort the log from oldest to newest
  /// @param source columns that name the cause of a row; the busiest causes lose their rows first
  record MergeLog(String order, String source) implements TableRule {}

  Optional<Listing> listingOf(String table) {
    return Optional.ofNullable(LISTINGS.get(feature + "." + table));
  }

  TableRule ruleFor(String table) {
    return table.equals("flyway_schema_history")
        ? new Omit()
        : rules.getOrDefault(table, defaultRule);
  }

  static Optional<BackupScope> find(String feature) {
    return ALL.stream().filter(scope -> scope.feature.equals(feature)).findFirst();
  }
}
