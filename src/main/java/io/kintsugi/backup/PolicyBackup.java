package io.kintsugi.backup;

import io.kintsugi.backup.BackupArchive.SchemaDump;
import io.kintsugi.backup.BackupArchive.TableDump;
import io.kintsugi.common.stored.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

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

  private static final String CURRENT =
      """
      WITH owner AS (SELECT name, created FROM bucket UNION ALL SELECT name, created FROM tree),
      current AS (
        SELECT split_part(p.name, '/', 1) AS kind, split_part(p.name, '/', 2) AS bucket,
               (p.json::jsonb - 'version')::text AS content, p.version
          FROM policy p WHERE split_part(p.name, '/', 1) IN ('scan', 'heal', 'pool', 'retention')
        UNION ALL
        SELECT 'bucket-policy', bucket, content, 0 FROM bucket_document WHERE kind = 'policy')
      """;

  private static final String DUMP =
      CURRENT
          + """
          SELECT count(*), coalesce(json_agg(p), '[]') FROM (
            SELECT c.kind, c.bucket, o.created, c.content
              FROM current c LEFT JOIN owner o ON o.name = c.bucket) p
          """;

  private static final String CHANGED =
      CURRENT
          + """
          SELECT s.kind, s.bucket, s.content, coalesce(c.version, 0)
            FROM json_to_recordset(?::json)
                 AS s(kind text, bucket text, created timestamptz, content text)
            LEFT JOIN current c USING (kind, bucket)
           WHERE s.content IS DISTINCT FROM c.content
             AND (s.bucket = '' OR EXISTS (SELECT FROM owner o WHERE o.name = s.bucket
                    AND o.created <= s.created + interval '1 millisecond'))
           ORDER BY 1, 2
          """;

  /// A policy whose saved content differs from the current one.
  ///
  /// @param bucket empty for a global policy
  /// @param currentVersion 0 if the policy does not exist now
  record ChangedPolicy(String kind, String bucket, String content, long currentVersion) {
    String name() {
      return bucket.isEmpty() ? kind : kind + "/" + bucket;
    }
  }

  private PolicyBackup() {}

  /// Blocks.
  static SchemaDump dump(Connection connection) throws SQLException {
    try (var statement = connection.createStatement();
        var row = statement.executeQuery(DUMP)) {
      row.next();
      return new SchemaDump(
          FEATURE, VERSION, List.of(new TableDump("policy", row.getLong(1), row.getString(2))));
    }
  }

  /// Blocks.
  static List<ChangedPolicy> findChanged(Connection connection, SchemaDump dump)
      throws SQLException {
    try (var statement = connection.prepareStatement(CHANGED)) {
      statement.setString(1, dump.tables().getFirst().json());
      var changed = new ArrayList<ChangedPolicy>();
      try (var rows = statement.executeQuery()) {
        while (rows.next()) {
          changed.add(
              new ChangedPolicy(
                  rows.getString(1), rows.getString(2), rows.getString(3), rows.getLong(4)));
        }
      }
      return changed;
    }
  }

  static Future<Void> restore(RuntimeEnvironment env, List<ChangedPolicy> policies) {
    return SequentialFutures.forEach(policies, policy -> restore(env, policy));
  }

  private static Future<?> restore(RuntimeEnvironment env, ChangedPolicy policy) {
    if (policy.kind().equals(BUCKET_POLICY)) {
      return env.bus()
          .request(
              CatalogAttributeContract.SET_BUCKET_DOCUMENT,
              new SetBucketDocument(policy.bucket(), BucketDocumentKind.POLICY, policy.content()));
    }
    var json = new JsonObject(policy.content());
    if (!policy.kind().equals("pool")) {
      json.put("version", policy.currentVersion() + 1);
    }
    if (!policy.kind().equals(RETENTION)) {
      return env.bus()
          .request(
              CatalogPolicyContract.SAVE_POLICY_ROW,
              new SavePolicyRow(policy.kind(), json.encode(), policy.currentVersion()));
    }
    var saved = StoredPolicyCodec.decodeRetentionPolicy(json.encode());
    return env.bus()
        .request(
            RetentionContract.CHANGE_RETENTION_POLICY,
            new ChangeRetentionPolicy(
                policy.bucket().isEmpty() ? null : policy.bucket(),
                null,
                saved.rules(),
                saved.tasksMillis(),
                saved.alertsMillis(),
                saved.auditMillis(),
                saved.metricsMillis()));
  }
}
