package io.kintsugi.metadata.backup;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.BackupContract.RestoreBackup;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Backs up the scan, heal, pool and retention policies and the bucket policies.
///
/// They are read from the database together with the other tables, but restored through the
/// catalog, which locks and journals them like any other change. A bucket is identified by its name
/// and time of creation, so that an old expiry rule or grant cannot reach a new bucket of that
/// name.
final class PolicyBackup {
  static final String FEATURE = "policies";
  static final int VERSION = 1;

  private static final String RETENTION = "retention";
  private static final String BUCKET_POLICY = "bucket-policy";

  /// Tenants decide how large their policies are, so those that exceed this go into further parts.
  private static final int PAGE_BYTES = 1 << 20;

  private static final String OWNER =
      "WITH owner AS (SELECT name, created, revived_at IS NOT NULL AS revived FROM bucket"
          + " UNION ALL SELECT name, created, false FROM tree),";

  /// Has the policies of the buckets in `page`, where the empty name stands for the global ones.
  private static final String CURRENT =
      """
      current AS (
        SELECT split_part(p.name, '/', 1) AS kind, split_part(p.name, '/', 2) AS bucket,
               (p.json::jsonb - 'version')::text AS content, p.version
          FROM policy p WHERE split_part(p.name, '/', 1) IN ('scan', 'heal', 'pool', 'retention')
           AND split_part(p.name, '/', 2) IN (SELECT bucket FROM page)
        UNION ALL
        SELECT 'bucket-policy', bucket, content, 0 FROM bucket_document
         WHERE kind = 'policy' AND bucket IN (SELECT bucket FROM page))
      """;

  /// Includes the policies that are not set, so that a restore removes later ones.
  private static final String DUMP =
      OWNER
          + """
          rest AS (
            SELECT o.name AS bucket, ? > coalesce(
                     sum(256 + coalesce(octet_length(p.json), 0) + coalesce(octet_length(d.content), 0))
                     OVER (ORDER BY o.name ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), 0) AS fits
              FROM (SELECT name COLLATE "C" FROM owner WHERE name NOT LIKE '.%' UNION SELECT '') o
              LEFT JOIN policy p ON p.name = 'retention/' || o.name
              LEFT JOIN bucket_document d ON d.bucket = o.name AND d.kind = 'policy'
             WHERE o.name >= ?),
          page AS (SELECT bucket FROM rest WHERE fits),
          """
          + CURRENT
          + """
          SELECT count(content), coalesce(json_agg(p), '[]'), (SELECT min(bucket) FROM rest WHERE NOT fits)
            FROM (SELECT kind, bucket, created, content FROM current FULL JOIN (
              SELECT 'retention' AS kind, '' AS bucket, null::timestamptz AS created
              UNION ALL SELECT 'retention', name, created FROM bucket
              UNION ALL SELECT 'bucket-policy', name, created FROM owner
            ) possible USING (kind, bucket) WHERE bucket IN (SELECT bucket FROM page)) p
          """;

  /// A revived bucket does not get the policies of a newer one that had its name meanwhile.
  private static final String CHANGED =
      OWNER
          + """
          page AS (SELECT * FROM json_to_recordset(?::json)
                       AS s(kind text, bucket text, created timestamptz, content text)),
          """
          + CURRENT
          + """
          SELECT s.kind, s.bucket, coalesce(s.content, unset.content), coalesce(c.version, 0),
                 s.bucket <> '' AND site_write_fence(s.bucket) <> 'OPEN'
            FROM page s LEFT JOIN current c USING (kind, bucket)
            LEFT JOIN (SELECT 'retention' AS kind, (?::jsonb - 'version')::text AS content) unset
                 USING (kind)
           WHERE coalesce(s.content, unset.content) IS DISTINCT FROM coalesce(c.content, unset.content)
             AND (s.bucket = '' OR EXISTS (SELECT FROM owner o WHERE o.name = s.bucket
                    AND o.created <= s.created + interval '1 millisecond'
                    AND NOT (o.revived AND o.created < s.created - interval '1 millisecond')))
           ORDER BY 1, 2
          """;

  /// Finds a bucket without rules of its own that is not in this part of the backup.
  private static final String UNKNOWN_BUCKET =
      """
      SELECT min(b.name) FROM bucket b LEFT JOIN policy p ON p.name = 'retention/' || b.name
       WHERE NOT starts_with(b.name, '.') AND p.rules_digest IS NULL AND NOT EXISTS (
         SELECT FROM json_to_recordset(?::json) AS s(bucket text, created timestamptz)
          WHERE s.bucket = b.name AND b.created <= s.created + interval '1 millisecond')
      """;

  /// A policy whose saved content differs from the current one.
  ///
  /// @param bucket empty for a global policy
  /// @param content null for a bucket policy that is to be removed
  /// @param currentVersion 0 if the policy does not exist now
  record ChangedPolicy(String kind, String bucket, @Nullable String content, long currentVersion) {
    String name() {
      return bucket.isEmpty() ? kind : kind + "/" + bucket;
    }
  }

  private PolicyBackup() {}

  /// Adds the page that starts at a bucket, and returns the start of the next one. Blocks.
  static @Nullable String dumpPage(Connection connection, String first, List<SchemaDump> schemas)
      throws SQLException {
    try (var statement = connection.prepareStatement(DUMP)) {
      statement.setInt(1, PAGE_BYTES);
      statement.setString(2, first);
      try (var row = statement.executeQuery()) {
        row.next();
        var table = new TableDump("policy", row.getLong(1), row.getString(2));
        schemas.add(new SchemaDump(FEATURE, VERSION, List.of(table)));
        return row.getString(3);
      }
    }
  }

  /// Returns the changes to make, in an order in which an interruption exposes no bucket to the
  /// global expiry rules: buckets get their own rules before these change, and lose them after.
  /// Blocks, and throws the refusal of [ExpiryRestoreGuard].
  ///
  /// @param warnings receives the deviations from the backup that [ExpiryRestorePolicy] requires
  static List<ChangedPolicy> plan(
      Connection connection, SchemaDump dump, RestoreBackup request, List<String> warnings)
      throws SQLException {
    var guard = new ExpiryRestoreGuard(connection, request.disableExpiry(), request.accepted());
    var first = new ArrayList<ChangedPolicy>();
    var last = new ArrayList<ChangedPolicy>();
    var global = loadRetention(connection, RETENTION);
    for (var policy : findChanged(connection, dump, warnings)) {
      var json = policy.kind().equals(RETENTION) ? policy.content() : null;
      boolean isGlobal = policy.bucket().isEmpty();
      boolean hasOwnRules =
          json != null && !isGlobal && !new JsonObject(json).getJsonArray("rules").isEmpty();
      if (json == null || (hasOwnRules && !guard.hasContent(policy.bucket()))) {
        first.add(policy);
        continue;
      }
      var saved = decodeUnversioned(json);
      var current = loadRetention(connection, policy.name());
      RetentionPolicy target;
      if (isGlobal) {
        // It precedes the policies of the buckets.
        var unknown = queryText(connection, UNKNOWN_BUCKET, dump.tables().getFirst().json());
        global = ExpiryRestorePolicy.forGlobal(saved, current, unknown != null);
        if (!global.rules().equals(saved.rules())) {
          warnings.add(
              "Global expiry rules return disabled, because they would also delete from bucket %s. Enable them with 'kintsugi expiry add ID --prefix PREFIX --set FIELD=VALUE'."
                  .formatted(unknown));
        }
        global = guard.review("", global, current);
        target = global;
      } else if (hasOwnRules) {
        target = guard.review(policy.bucket(), saved, current);
      } else {
        target = ExpiryRestorePolicy.forBucketWithoutRules(saved, current, global);
        if (!target.rules().isEmpty()) {
          warnings.add(
              "Bucket %s keeps its later expiry rules, disabled, because the global ones would otherwise delete from it."
                  .formatted(policy.bucket()));
        }
      }
      if (!target.equals(current)) {
        var content = StoredPolicyCodec.encode(target);
        var change =
            new ChangedPolicy(RETENTION, policy.bucket(), content, policy.currentVersion());
        (hasOwnRules ? first : last).add(change);
      }
    }
    guard.conclude(warnings);
    first.addAll(last);
    return first;
  }

  private static RetentionPolicy loadRetention(Connection connection, String name)
      throws SQLException {
    var json = queryText(connection, "SELECT json FROM policy WHERE name = ?", name);
    return json == null ? RetentionPolicy.DEFAULT : decodeUnversioned(json);
  }

  private static RetentionPolicy decodeUnversioned(String json) {
    return StoredPolicyCodec.decodeRetentionPolicy(new JsonObject(json).put("version", 0).encode());
  }

  private static @Nullable String queryText(Connection connection, String sql, String parameter)
      throws SQLException {
    try (var statement = connection.prepareStatement(sql)) {
      statement.setString(1, parameter);
      try (var row = statement.executeQuery()) {
        return row.next() ? row.getString(1) : null;
      }
    }
  }

  private static List<ChangedPolicy> findChanged(
      Connection connection, SchemaDump dump, List<String> warnings) throws SQLException {
    try (var statement = connection.prepareStatement(CHANGED)) {
      statement.setString(1, dump.tables().getFirst().json());
      statement.setString(2, StoredPolicyCodec.encode(RetentionPolicy.DEFAULT));
      var changed = new ArrayList<ChangedPolicy>();
      try (var rows = statement.executeQuery()) {
        while (rows.next()) {
          var policy =
              new ChangedPolicy(
                  rows.getString(1), rows.getString(2), rows.getString(3), rows.getLong(4));
          if (rows.getBoolean(5)) {
            warnings.add(policy.name() + " is skipped, because only the primary site can set it.");
          } else {
            changed.add(policy);
          }
        }
      }
      return changed;
    }
  }

  static void restore(MessageBus bus, ChangedPolicy policy) {
    if (policy.kind().equals(BUCKET_POLICY)) {
      bus.call(
          CatalogAttributeContract.SET_BUCKET_DOCUMENT,
          new SetBucketDocument(policy.bucket(), BucketDocumentKind.POLICY, policy.content()));
      return;
    }
    var json = new JsonObject(Objects.requireNonNull(policy.content()));
    if (!policy.kind().equals("pool")) {
      json.put("version", policy.currentVersion() + 1);
    }
    if (!policy.kind().equals(RETENTION)) {
      bus.call(
          CatalogPolicyContract.SAVE_POLICY_ROW,
          new SavePolicyRow(policy.kind(), json.encode(), policy.currentVersion()));
      return;
    }
    var saved = StoredPolicyCodec.decodeRetentionPolicy(json.encode());
    bus.call(
        RetentionContract.RESTORE_RETENTION_POLICY,
        new ChangeRetentionPolicy(
            policy.bucket().isEmpty() ? null : policy.bucket(),
            null,
            saved.rules(),
            saved.tasksMillis(),
            saved.alertsMillis(),
            saved.auditMillis(),
            saved.metricsMillis(),
            saved.document()));
  }
}
