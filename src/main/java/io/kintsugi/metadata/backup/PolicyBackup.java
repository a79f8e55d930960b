package io.kintsugi.metadata.backup;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.BackupContract.BackupPage;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangePool;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Backs up the scan, heal, pool and retention policies and the bucket policies.
///
/// They are read from the database together with the other tables, but restored through the
/// catalog, which locks and journals them like any other change. A bucket is identified by its name
/// and time of creation, so that an old expiry rule or grant cannot reach a new bucket of that
/// name.
final class PolicyBackup {
  static final String FEATURE = "policies";
  static final int VERSION = 2;

  private static final String PAGE = "page";
  private static final String SCAN = "scan";
  private static final String HEAL = "heal";
  private static final String RETENTION = "retention";
  private static final String BUCKET_POLICY = "bucket-policy";

  private static final String DELETES_MORE = "the saved policy would delete existing data";

  /// Tenants decide how large their policies are, so those that exceed this go into further parts.
  static final int PAGE_BYTES = 1 << 20;

  static final String OWNER =
      "WITH owner AS (SELECT name, created, revived_at IS NOT NULL AS revived FROM bucket"
          + " UNION ALL SELECT name, created, false FROM tree),";

  /// Whether `o`, a row of `owner`, is the saved bucket `s`. A revived bucket is not the newer one
  /// that had its name meanwhile.
  static final String IS_SAME_BUCKET =
      "o.created <= s.created + interval '1 millisecond'"
          + " AND NOT (o.revived AND o.created < s.created - interval '1 millisecond')";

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
                     sum(512 + coalesce(octet_length(p.json), 0) + coalesce(d.bytes, 0) + coalesce(n.bytes, 0))
                     OVER (ORDER BY o.name ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), 0) AS fits
              FROM (SELECT name COLLATE "C" FROM owner WHERE name NOT LIKE '.%' UNION SELECT '') o
              LEFT JOIN policy p ON p.name = 'retention/' || o.name
              LEFT JOIN (SELECT bucket, sum(octet_length(content)) AS bytes
                           FROM bucket_document GROUP BY 1) d ON d.bucket = o.name
              LEFT JOIN (SELECT bucket, sum(256 + octet_length(rule_id || prefix || suffix)) AS bytes
                           FROM notification_rule GROUP BY 1) n ON n.bucket = o.name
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

  private static final String CHANGED =
      OWNER
          + """
          page AS (SELECT * FROM json_to_recordset(?::json)
                       AS s(kind text, bucket text, created timestamptz, content text)),
          """
          + CURRENT
          + """
          SELECT s.kind, s.bucket, coalesce(s.content, unset.content), coalesce(c.version, 0),
                 s.bucket <> '' AND site_write_fence(s.bucket) <> 'OPEN',
                 coalesce(c.content, unset.content),
                 EXISTS (SELECT FROM site_bucket WHERE name = s.bucket AND names_peers IS NOT NULL)
            FROM page s LEFT JOIN current c USING (kind, bucket)
            LEFT JOIN (SELECT 'retention' AS kind, (?::jsonb - 'version')::text AS content) unset
                 USING (kind)
           WHERE coalesce(s.content, unset.content) IS DISTINCT FROM coalesce(c.content, unset.content)
             AND (s.bucket = '' OR EXISTS (SELECT FROM owner o WHERE o.name = s.bucket AND %s))
           ORDER BY 1, 2
          """
              .formatted(IS_SAME_BUCKET);

  /// Finds a bucket without rules of its own that is not in this part of the backup.
  private static final String UNKNOWN_BUCKET =
      """
      SELECT min(b.name) FROM bucket b LEFT JOIN policy p ON p.name = 'retention/' || b.name
       WHERE NOT starts_with(b.name, '.') AND p.rules_digest IS NULL AND NOT EXISTS (
         SELECT FROM json_to_recordset(?::json) AS s(bucket text, created timestamptz)
          WHERE s.bucket = b.name AND b.created <= s.created + interval '1 millisecond')
      """;

  private static final String FIND_CLASS =
      "SELECT name FROM storage_class, (SELECT ?::text) given(wanted) WHERE name = wanted OR upper(wanted) = ANY(s3_names)";

  private static final String NEWER_POOL_POLICY =
      """
      SELECT name FROM policy WHERE name = 'pool' AND (
        SELECT bool_or(bucket = '') AND NOT bool_or(kind = 'pool')
          FROM json_to_recordset(?::json) AS s(kind text, bucket text))
      """;

  /// A policy whose saved content differs from the current one.
  ///
  /// @param bucket empty for a global policy
  /// @param content null for a bucket policy that is to be removed
  /// @param currentVersion 0 if the policy does not exist now
  /// @param namesPeers whether the bucket's rules name users of the other site, until they are set
  private record ChangedPolicy(
      String kind,
      String bucket,
      @Nullable String content,
      long currentVersion,
      @Nullable String currentContent,
      boolean namesPeers) {
    Finding toFinding() {
      if (kind.equals(BUCKET_POLICY)) {
        var detail =
            PolicyStatements.of(content).describeChangeFrom(PolicyStatements.of(currentContent));
        return new Finding(kind, bucket, State.of(content, currentContent), detail);
      }
      return new Finding(
          kind.equals(RETENTION) ? "expiry-policy" : kind + "-policy",
          bucket,
          currentVersion == 0 ? State.MISSING : State.CHANGED,
          DifferenceText.ofFields(toFields(content), toFields(currentContent)));
    }

    private JsonObject toFields(@Nullable String json) {
      var fields = new JsonObject(Objects.requireNonNullElse(json, "{}"));
      fields.remove("document");
      fields.remove("version");
      if (json != null && kind.equals(SCAN)) {
        fields.put(
            "concurrentScanners",
            orAuto(StoredPolicyCodec.decodeScanPolicy(json).concurrentScanners()));
      } else if (json != null && kind.equals(HEAL)) {
        fields.put("throttleMbps", orAuto(StoredPolicyCodec.decodeHealPolicy(json).throttleMbps()));
      }
      return fields;
    }

    private static Object orAuto(@Nullable Number limit) {
      return limit == null ? "auto" : limit;
    }

    ChangedPolicy withContent(String value) {
      return new ChangedPolicy(kind, bucket, value, currentVersion, currentContent, namesPeers);
    }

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
        var next = row.getString(3);
        var settings = BucketSettingsBackup.dump(connection, new BackupPage(first, next));
        var range = JsonArray.of(JsonObject.of("first", first, "next", next));
        var page = new TableDump(PAGE, 1, range.encode());
        schemas.add(new SchemaDump(FEATURE, VERSION, List.of(table, settings, page)));
        return next;
      }
    }
  }

  /// Releases up to 1.0.0-rc.3 did not record the range of a page.
  static Optional<BackupPage> findPage(SchemaDump dump) {
    return dump.find(PAGE)
        .map(table -> new JsonArray(table.json()).getJsonObject(0))
        .map(row -> new BackupPage(row.getString("first"), row.getString("next")));
  }

  /// Returns the range of the buckets in a page. It has no end if the page is far from full.
  static BackupPage estimatePage(SchemaDump dump) {
    var json = dump.tables().getFirst().json();
    var names =
        new JsonArray(json)
            .stream().map(row -> ((JsonObject) row).getString("bucket")).sorted().toList();
    return names.isEmpty()
        ? new BackupPage("", "")
        : new BackupPage(names.getFirst(), json.length() < PAGE_BYTES / 4 ? null : names.getLast());
  }

  /// Plans the changes, in an order in which an interruption exposes no bucket to the global expiry
  /// rules: buckets get their own rules before these change, and lose them after. Returns the names
  /// of the policies that change. Blocks.
  static List<String> plan(Connection connection, SchemaDump dump, RestorePlan plan)
      throws SQLException {
    var guard = new ExpiryRestoreGuard(connection, plan);
    var first = new ArrayList<Change>();
    var last = new ArrayList<Change>();
    var global = loadRetention(connection, RETENTION);
    for (var policy : findChanged(connection, dump, plan)) {
      var json = policy.kind().equals(RETENTION) ? policy.content() : null;
      boolean isGlobal = policy.bucket().isEmpty();
      if (json != null) {
        warnOfMissingClasses(connection, policy.bucket(), json, plan);
      }
      boolean hasOwnRules =
          json != null && !isGlobal && !new JsonObject(json).getJsonArray("rules").isEmpty();
      if (json == null || (hasOwnRules && !guard.hasContent(policy.bucket()))) {
        first.add(new Change(policy.toFinding(), policy, true));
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
          plan.warn(
              "Global expiry rules return disabled, because they would also delete from bucket %s. Enable those that you still want ('kintsugi expiry add ID --prefix PREFIX --set FIELD=VALUE')."
                  .formatted(unknown));
        }
        global = guard.review("", global, current);
        target = global;
      } else if (hasOwnRules) {
        target = guard.review(policy.bucket(), saved, current);
      } else {
        target = ExpiryRestorePolicy.forBucketWithoutRules(saved, current, global);
        if (!target.rules().isEmpty()) {
          plan.warn(
              "Bucket %s keeps its later expiry rules, disabled, because the global ones would otherwise delete from it."
                  .formatted(policy.bucket()));
        }
      }
      if (target.equals(current)) {
        if (!saved.equals(current)) {
          plan.keep(policy.toFinding(), DELETES_MORE);
        }
      } else {
        var next = policy.withContent(StoredPolicyCodec.encode(target));
        (hasOwnRules ? first : last)
            .add(new Change(policy.toFinding(), next, target.equals(saved)));
      }
    }
    guard.conclude();
    first.addAll(last);
    listNewerPoolPolicy(connection, dump, plan);
    return first.stream()
        .filter(change -> add(change, plan))
        .map(change -> change.next().name())
        .toList();
  }

  /// Such rules are restored as they are, so that their expiry applies.
  private static void warnOfMissingClasses(
      Connection connection, String bucket, String json, RestorePlan plan) throws SQLException {
    if (!json.contains("\"transitions\"")) {
      return;
    }
    var names = new TreeSet<String>();
    for (var rule : decodeUnversioned(json).rules()) {
      rule.transitions()
          .forEach(transition -> names.add(StorageClass.normalize(transition.storageClass())));
    }
    names.remove(StorageClass.STANDARD);
    for (var name : names) {
      if (queryText(connection, FIND_CLASS, name) == null) {
        plan.warn(
            "The %s move data to storage class %s, which does not exist here yet. Until it does, they apply without those transitions."
                .formatted(bucket.isEmpty() ? "global rules" : "rules of bucket " + bucket, name));
      }
    }
  }

  /// @param exact whether `next` is what the backup has
  private record Change(Finding finding, ChangedPolicy next, boolean exact) {}

  private static boolean add(Change change, RestorePlan plan) {
    var next = change.next();
    Consumer<MessageBus> restore = bus -> restore(bus, next, plan.request().accepted());
    if (change.exact()) {
      return plan.restoreLater(change.finding(), widensAccess(next), restore);
    }
    plan.restorePartlyLater(change.finding(), "except where " + DELETES_MORE, restore);
    return true;
  }

  /// A block can cancel a public policy, and does not cancel the private one that replaces it.
  private static boolean widensAccess(ChangedPolicy policy) {
    if (!policy.kind().equals(BUCKET_POLICY)) {
      return false;
    }
    var saved = PolicyStatements.of(policy.content());
    return policy.namesPeers()
        || saved.widens(PolicyStatements.of(policy.currentContent()))
        || (!saved.allows().isEmpty()
            && isPublic(policy.bucket(), policy.currentContent())
            && !isPublic(policy.bucket(), policy.content()));
  }

  private static boolean isPublic(String bucket, @Nullable String policy) {
    return policy != null && BucketPolicyParser.parse(bucket, policy).isPublic();
  }

  /// Without a row, the configuration file decides, and no call leads back to that.
  private static void listNewerPoolPolicy(Connection connection, SchemaDump dump, RestorePlan plan)
      throws SQLException {
    if (queryText(connection, NEWER_POOL_POLICY, dump.tables().getFirst().json()) != null) {
      plan.keep(new Finding("pool-policy", "", State.ONLY_HERE, ""), RestorePlan.NEWER);
    }
  }

  private static RetentionPolicy loadRetention(Connection connection, String name)
      throws SQLException {
    var json = queryText(connection, "SELECT json FROM policy WHERE name = ?", name);
    return json == null ? RetentionPolicy.DEFAULT : decodeUnversioned(json);
  }

  private static RetentionPolicy decodeUnversioned(String json) {
    return StoredPolicyCodec.decodeRetentionPolicy(versioned(json));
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
      Connection connection, SchemaDump dump, RestorePlan plan) throws SQLException {
    try (var statement = connection.prepareStatement(CHANGED)) {
      statement.setString(1, dump.tables().getFirst().json());
      statement.setString(2, StoredPolicyCodec.encode(RetentionPolicy.DEFAULT));
      var changed = new ArrayList<ChangedPolicy>();
      try (var rows = statement.executeQuery()) {
        while (rows.next()) {
          var policy =
              new ChangedPolicy(
                  rows.getString(1),
                  rows.getString(2),
                  inCurrentFormat(rows.getString(1), rows.getString(3)),
                  rows.getLong(4),
                  inCurrentFormat(rows.getString(1), rows.getString(6)),
                  rows.getBoolean(7));
          if (Objects.equals(policy.content(), policy.currentContent())) {
            continue;
          }
          if (rows.getBoolean(5)) {
            plan.keep(policy.toFinding(), RestorePlan.REPLICATED);
          } else {
            changed.add(policy);
          }
        }
      }
      return changed;
    }
  }

  /// In a scan or heal policy of an earlier release, the same number can have another meaning.
  private static @Nullable String inCurrentFormat(String kind, @Nullable String content) {
    if (content == null) {
      return null;
    }
    return switch (kind) {
      case SCAN -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeScanPolicy(versioned(content)));
      case HEAL -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeHealPolicy(versioned(content)));
      default -> content;
    };
  }

  private static String versioned(String json) {
    return new JsonObject(json).put("version", 0).encode();
  }

  private static void restore(MessageBus bus, ChangedPolicy policy, AcceptedRisks accepted) {
    if (policy.kind().equals(BUCKET_POLICY)) {
      bus.call(
          CatalogAttributeContract.SET_BUCKET_DOCUMENT,
          new SetBucketDocument(
              policy.bucket(),
              BucketDocumentKind.POLICY,
              policy.content(),
              Objects.requireNonNullElse(policy.currentContent(), "")));
      return;
    }
    var json = new JsonObject(Objects.requireNonNull(policy.content()));
    if (policy.kind().equals("pool")) {
      var pool = StoredPolicyCodec.decodePoolConfig(json.encode());
      bus.call(
          OriginRegistryContract.CHANGE_POOL,
          new ChangePool(
              pool.strategy(),
              pool.replicationFactor(),
              pool.healthCheckIntervalMillis(),
              pool.autoFailover(),
              pool.minHealthyBackends(),
              accepted));
      return;
    }
    json.put("version", policy.currentVersion() + 1);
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
