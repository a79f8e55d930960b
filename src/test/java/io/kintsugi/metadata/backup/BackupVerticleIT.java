package io.kintsugi.metadata.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.contract.access.DeclaredKeyDescriptions;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingest;
import io.kintsugi.contract.analytics.AnalyticsContract.ListWorkers;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.analytics.AnalyticsContract.Summary;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.BackupContract.BackupSummary;
import io.kintsugi.contract.metadata.BackupContract.CreateBackup;
import io.kintsugi.contract.metadata.BackupContract.Refusal;
import io.kintsugi.contract.metadata.BackupContract.RestoreBackup;
import io.kintsugi.contract.metadata.BackupContract.RestoreReport;
import io.kintsugi.contract.metadata.BackupContract.TableRows;
import io.kintsugi.contract.metadata.BackupDifference.Action;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginViews;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.metadata.catalog.CatalogFenceStub;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the backup verticle alone, through its contract and with a real database (F11).
class BackupVerticleIT {
  private static final long HOUR_MILLIS = 3_600_000;
  private static final String USERS =
      "SELECT string_agg(name, ' ' ORDER BY name) FROM access.app_user";
  private static final String IDENTITIES =
      """
      SELECT string_agg(line, E'\\n' ORDER BY line) FROM (
        SELECT u::text FROM access.app_user u WHERE name <> 'admin'
        UNION ALL SELECT u::text FROM access.identity_user u
        UNION ALL SELECT g::text FROM access.identity_group g
        UNION ALL SELECT p::text FROM access.identity_policy p
        UNION ALL SELECT (to_jsonb(c) - 'former_grants')::text FROM access.credential c
        UNION ALL SELECT q::text FROM user_quota q) lines (line)
      """;

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final CatalogFenceStub catalog =
      client.create(() -> new CatalogFenceStub(client.env().bus()));
  private final PgConnectionConfig database = TestPostgres.freshCatalog();
  @TempDir private Path data;

  @BeforeEach
  void start() throws Exception {
    SchemaMigrator.migrateSchema(database, "access");
    sql(
        """
        INSERT INTO cluster (cluster_id) VALUES ('c1');
        UPDATE change_sequence SET written = true;
        INSERT INTO access.app_user (name, permissions) VALUES ('zoë', '{admin}');
        INSERT INTO access.credential (id, kind, user_name, description, secret, permissions, grants, created)
          VALUES ('k1', 's3-key', 'zoë', 'a "key"', 'hunter2', '{}', '{"photos": "read"}', now());
        INSERT INTO origin_secret VALUES ('lost', 'old'), ('rotated', 'old'), ('removed', 'old');
        """);
    client.runOnContext(() -> {
      var bus = client.env().bus();
      bus.handle(
          OriginRegistryContract.LIST_VIEWS,
          _ -> Future.succeededFuture(new OriginViews(List.of())));
      bus.handle(
          OriginCapacityContract.GET_POOL_SPACE,
          _ -> Future.succeededFuture(TestPools.ofSizes(100, 100).space()));
      return bus.registered();
    });
    writeNewKey();
    var settings =
        new BackupVerticle.Settings(
            database, data.resolve("key"), data.resolve("key.new"), data.resolve("key.rotated"));
    vertx
        .deployVerticle(
            new BackupVerticle().configure(TestVerticles.PROCESS, settings),
            TestVerticles.onVirtualThreads())
        .await();
  }

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  @Test
  void restoreAddsMissingUsersAndDryRunDoesNot() throws Exception {
    var credentials = "SELECT json_agg(c) FROM access.credential c";
    var original = sql(credentials);
    var backup = backup();
    assertThat(backup)
        .startsWith("kintsugi-backup version=5 cluster=c1 ")
        .doesNotContain("hunter2");
    loseIdentities();
    sql("INSERT INTO access.app_user VALUES ('later', '{}')");

    var dryRun = client.request(BackupContract.RESTORE_BACKUP, restoring(backup, true));
    assertThat(dryRun.summary().tables()).contains(new TableRows("access.app_user", 1));
    assertThat(sql(USERS)).isEqualTo("admin later");

    assertThat(restore(backup)).isEqualTo(dryRun);
    assertThat(sql(USERS)).isEqualTo("admin later zoë");
    assertThat(sql(credentials)).isEqualTo(original);
  }

  @Test
  void restoreForgetsNoUserNameAndNoEndedSession() throws Exception {
    sql(
        """
        DELETE FROM access.used_user_name;
        INSERT INTO access.used_user_name VALUES ('removed')
        """);
    var backup = backup();
    sql(
        """
        TRUNCATE access.used_user_name, access.audit_entry, access.app_user CASCADE;
        INSERT INTO access.app_user VALUES ('later', '{}');
        INSERT INTO access.ended_session VALUES ('s1', now())
        """);
    restore(backup);
    assertThat(sql("SELECT string_agg(name, ' ' ORDER BY name) FROM access.used_user_name"))
        .isEqualTo("admin later removed zoë");
    assertThat(sql("SELECT id FROM access.ended_session")).isEqualTo("s1");
  }

  @Test
  void restoreDoesNotReviveRevokedCredential() throws Exception {
    var backup = backup();
    sql("DELETE FROM access.credential; INSERT INTO access.revoked_credential VALUES ('k1')");
    assertThat(restore(backup).summary().tables()).contains(new TableRows("access.credential", 0));
    assertThat(sql("SELECT count(*) FROM access.credential")).isEqualTo("0");
    assertThat(sql("SELECT id FROM access.revoked_credential")).isEqualTo("k1");
  }

  @Test
  void emptyStoreGetsEverythingBackInOneStep() throws Exception {
    addAnn();
    var original = sql(IDENTITIES);
    var backup = backup();
    loseIdentities();

    assertThat(restore(backup).differences()).allMatch(each -> each.action() == Action.RESTORE);
    assertThat(sql(IDENTITIES)).isEqualTo(original);
    assertThat(restore(backup).differences()).isEmpty();
  }

  @Test
  void dryRunListsWhatTheRestoreThenReturns() throws Exception {
    addAnn();
    var original = sql(IDENTITIES);
    var backup = backup();
    sql(
        """
        UPDATE access.app_user SET permissions = '{admin}' WHERE name = 'ann';
        UPDATE access.identity_user SET groups = '{}';
        DELETE FROM access.identity_group; DELETE FROM access.identity_policy WHERE name = 'logs';
        INSERT INTO access.removed_identity VALUES ('group', 'staff'), ('policy', 'logs');
        UPDATE user_quota SET max_bytes = 9000
        """);
    var changed = sql(IDENTITIES);

    var dryRun = client.request(BackupContract.RESTORE_BACKUP, restoring(backup, true));
    assertThat(list(dryRun))
        .containsExactly(
            "access-policy logs missing restore",
            "group staff missing restore widens",
            "user ann changed restore",
            "user ann changed restore widens",
            "user-quota ann changed restore");
    assertThat(dryRun.differences().getLast().detail())
        .isEqualTo("max_bytes: 9.0 kB now, 5.0 kB in the backup");
    assertThat(dryRun.refusals()).map(Refusal::risk).containsExactly(Risk.WIDER_ACCESS);
    assertThatThrownBy(() -> restore(backup)).hasMessageContaining("group staff");
    assertThatThrownBy(() -> restoreAccepting(backup, "other")).hasMessageContaining("dry run");
    assertThat(sql(IDENTITIES)).isEqualTo(changed);

    assertThat(restoreAccepting(backup, dryRun.review()).differences())
        .isEqualTo(dryRun.differences());
    assertThat(sql(IDENTITIES)).isEqualTo(original);
    assertThat(restore(backup).differences()).isEmpty();
  }

  @Test
  void removedUserWhoHadNoQuotaIsTheOnlyDifference() throws Exception {
    sql("INSERT INTO access.app_user VALUES ('bob', '{}')");
    var backup = backup();
    sql("DELETE FROM access.app_user WHERE name = 'bob'");
    sql("INSERT INTO user_quota VALUES ('bob', NULL, %s)".formatted(UserQuota.DEFAULT_MAX_BUCKETS));

    var dryRun = client.request(BackupContract.RESTORE_BACKUP, restoring(backup, true));

    assertThat(list(dryRun)).containsExactly("user bob missing restore widens");
    assertThat(dryRun.differences().getFirst().detail()).isEqualTo("no permissions or policies");
  }

  /// Each statement takes a right away, or adds a restriction.
  private static final List<String> WITHDRAWALS =
      List.of(
          "UPDATE access.app_user SET permissions = '{}' WHERE name = 'zoë'",
          "UPDATE access.identity_user SET policies = '{}'",
          "UPDATE access.identity_user SET policies = '{photos,deny}'",
          "UPDATE access.identity_user SET groups = '{}'",
          "UPDATE access.identity_group SET disabled = true",
          "UPDATE access.identity_group SET policies = '{}'",
          "UPDATE access.identity_group SET policies = '{logs,deny}'",
          "UPDATE access.identity_policy SET document = replace(document, 'photos/', 'photos/a/')",
          "UPDATE access.identity_policy SET document = replace(document, 'Allow', 'Deny')",
          "UPDATE access.credential SET grants = '{}'",
          "UPDATE access.credential SET expires = now() + interval '1 day'",
          "DELETE FROM access.credential",
          "DELETE FROM access.app_user WHERE name = 'ann'",
          "UPDATE access.identity_group SET permissions = '{admin}'; INSERT INTO access.removed_identity VALUES ('group', 'staff')");

  @Test
  void withdrawalIsUndoneOnlyIfItsRiskIsAccepted() throws Exception {
    addAnn();
    var original = sql(IDENTITIES);
    var backup = backup();
    for (var withdrawal : WITHDRAWALS) {
      sql(withdrawal);
      var withdrawn = sql(IDENTITIES);

      assertThatThrownBy(() -> restore(backup), withdrawal)
          .satisfies(e -> assertThat(Risk.refusedBy(e)).isEqualTo(Risk.WIDER_ACCESS));
      var keeping =
          new RestoreBackup(backup, false, false, true, null, "admin", AcceptedRisks.NONE);
      client.request(BackupContract.RESTORE_BACKUP, keeping);
      assertThat(sql(IDENTITIES)).as(withdrawal).isEqualTo(withdrawn);

      restoreAccepting(backup, null);
      assertThat(sql(IDENTITIES)).as(withdrawal).isEqualTo(original);
    }
  }

  @Test
  void narrowingNeedsNoAcceptance() throws Exception {
    addAnn();
    var original = sql(IDENTITIES);
    var backup = backup();
    for (var grant :
        List.of(
            "UPDATE access.identity_user SET policies = '{readwrite}'",
            "UPDATE access.identity_group SET permissions = '{admin}'",
            "UPDATE access.identity_policy SET document = replace(replace(document, 'photos/', ''), 's3:GetObject', 's3:*') WHERE name = 'photos'",
            "UPDATE access.credential SET grants = '{\"*\": \"owner\"}'")) {
      sql(grant);
      assertThat(restore(backup).differences()).as(grant).isNotEmpty();
      assertThat(sql(IDENTITIES)).as(grant).isEqualTo(original);
    }
  }

  @Test
  void noAcceptanceRevivesACredentialOrReachesTheNextHolderOfAName() throws Exception {
    addAnn();
    var backup = backup();
    for (var change :
        List.of(
            "UPDATE access.credential SET disabled = true",
            "UPDATE access.credential SET secret = 'rotated'",
            "UPDATE access.credential SET expires = now() - interval '1 day'",
            "UPDATE access.identity_user SET disabled = true",
            "DELETE FROM access.app_user WHERE name = 'ann'; DELETE FROM user_quota; INSERT INTO access.app_user VALUES ('ann', '{}')")) {
      sql(change);
      var changed = sql(IDENTITIES);
      assertThat(restoreAccepting(backup, null).differences())
          .as(change)
          .isNotEmpty()
          .allMatch(each -> each.action() == Action.KEEP && each.reason() != null);
      assertThat(sql(IDENTITIES)).as(change).isEqualTo(changed);
    }

    sql("DELETE FROM access.app_user WHERE name = 'zoë'");
    restoreAccepting(backup, null);
    restoreAccepting(backup, null);
    assertThat(sql(USERS)).contains("zoë");
    assertThat(sql("SELECT count(*) FROM access.credential")).isEqualTo("0");
  }

  @Test
  void policyThatAKeyHasGotSinceIsARestriction() throws Exception {
    var backup = backup();
    sql("UPDATE access.credential SET policy = '{\"Statement\": []}'");

    assertThat(list(client.request(BackupContract.RESTORE_BACKUP, restoring(backup, true))))
        .containsExactly("s3-key k1 changed restore widens");
  }

  @Test
  void restoreLeavesTheLastAdministratorInPlace() throws Exception {
    addAnn();
    var backup = backup();
    var token =
        "INSERT INTO access.credential VALUES ('%1$s', 'token', '%1$s', '', '%1$s', '{admin}', '{}', now())";
    sql("UPDATE access.app_user SET permissions = '{admin}'; " + token.formatted("ann"));
    var byAnn = new RestoreBackup(backup, false, false, false, null, "ann", AcceptedRisks.NONE);

    assertThat(list(client.request(BackupContract.RESTORE_BACKUP, byAnn)))
        .contains("user ann changed keep");

    sql(token.formatted("admin"));
    assertThat(list(client.request(BackupContract.RESTORE_BACKUP, byAnn)))
        .contains("user ann changed restore");
  }

  @Test
  void bucketSettingsAreListedAndOnlyTheSafeOnesReturnUnasked() throws Exception {
    sql(
        """
        INSERT INTO bucket (name, k, m, class, strategy) SELECT unnest('{gone,kept,reused}'::text[]), 1, 1, 'standard', 'RoundRobin';
        INSERT INTO bucket_document VALUES ('kept', 'acl', 'ann;AllUsers=READ'), ('reused', 'acl', 'ann;AllUsers=READ')
        """);
    var backup = backup();
    sql(
        """
        DELETE FROM bucket_document;
        DELETE FROM bucket WHERE name = 'gone';
        INSERT INTO bucket (name, k, m, class, strategy) VALUES ('later', 1, 1, 'standard', '');
        UPDATE bucket SET created = now() + interval '1 second' WHERE name = 'reused';
        UPDATE bucket SET m = 2, quota_bytes = 5, soft_delete_seconds = 60, versioning = 'Enabled';
        INSERT INTO bucket_document VALUES ('kept', 'public-access-block', 'BlockPublicPolicy'), ('kept', 'policy',
          '{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::kept/*"}}');
        INSERT INTO tree (name, definition) VALUES ('files', '{}')
        """);

    assertThat(list(client.request(BackupContract.RESTORE_BACKUP, restoring(backup, true))))
        .containsExactly(
            "tree files only-here keep",
            "bucket-policy kept only-here remove widens",
            "bucket files only-here keep",
            "bucket gone missing keep",
            "bucket later only-here keep",
            "bucket reused changed keep",
            "bucket-acl kept missing restore widens",
            "bucket-placement kept changed keep",
            "bucket-public-access-block kept only-here remove widens",
            "bucket-quota kept only-here remove",
            "bucket-soft-delete kept only-here keep",
            "bucket-versioning kept only-here keep");
    // No catalog runs here, so the first change that needs it fails.
    assertThatThrownBy(() -> restoreAccepting(backup, null))
        .hasMessageContaining("incomplete: it made 0 of 4 changes and failed at bucket-quota kept");
  }

  @Test
  void keyThatIsNoLongerDeclaredKeepsItsDescription() throws Exception {
    var describe = "UPDATE access.credential SET description = '%s'";
    sql(describe.formatted(DeclaredKeyDescriptions.DECLARED));
    var backup = backup();
    sql(describe.formatted(DeclaredKeyDescriptions.FORMER));

    assertThat(list(restore(backup))).containsExactly("s3-key k1 changed keep");
    assertThat(sql("SELECT description FROM access.credential"))
        .isEqualTo(DeclaredKeyDescriptions.FORMER);
  }

  private void addAnn() throws SQLException {
    sql(
        """
        INSERT INTO access.app_user VALUES ('ann', '{}');
        INSERT INTO access.identity_policy
        SELECT name, format('{"Statement": [{"Effect": "%s", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/*"}]}', effect, name)
          FROM (VALUES ('photos', 'Allow'), ('logs', 'Allow'), ('deny', 'Deny')) p (name, effect);
        INSERT INTO access.identity_group VALUES ('staff', false, '{}', '{logs}');
        INSERT INTO access.identity_user VALUES ('ann', false, '{staff}', '{photos}');
        INSERT INTO user_quota VALUES ('ann', 5000, 100)
        """);
  }

  /// Leaves what a new store has.
  private void loseIdentities() throws SQLException {
    sql(
        """
        TRUNCATE access.app_user, access.used_user_name, access.identity_group, access.identity_policy, user_quota CASCADE;
        INSERT INTO access.app_user VALUES ('admin', '{admin}')
        """);
  }

  private static List<String> list(RestoreReport report) {
    return report.differences().stream()
        .map(each ->
            String.join(" ", each.subject(), each.state().label(), each.action().label())
                + (each.widensAccess() ? " widens" : ""))
        .toList();
  }

  @Test
  void fencedCatalogIsNeitherBackedUpNorChanged() throws Exception {
    var backup = backup();
    sql("DELETE FROM access.app_user WHERE name <> 'admin'");
    catalog.setFence(FenceCode.LOST);
    assertRefused(backup, FailureCode.UNAVAILABLE, "stub");
    assertThatThrownBy(this::backup).hasMessageContaining("stub");
  }

  @Test
  void restoreRevivesOnlyAPasswordThatWasLost() throws Exception {
    sql(
        """
        INSERT INTO access.app_user VALUES ('lost', '{}'), ('changed', '{}'), ('removed', '{}');
        INSERT INTO access.user_password SELECT name, name, 'old' FROM access.app_user
         WHERE name IN ('lost', 'changed', 'removed')
        """);
    var backup = backup();
    sql(
        """
        UPDATE access.user_password SET id = 'new' WHERE user_name = 'changed';
        DELETE FROM access.app_user WHERE name = 'removed';
        TRUNCATE access.user_password
        """);
    restoreAccepting(backup, null);
    assertThat(sql("SELECT string_agg(user_name, ' ') FROM access.user_password"))
        .isEqualTo("lost");
  }

  @Test
  @Tag("long")
  void floodedAuditLogKeepsOtherEntriesInTheBackup() throws Exception {
    audit("important", 30);
    sql(
        """
        INSERT INTO access.audit_entry (id, time, node, user_name, credential_id, protocol, client, action, target)
        SELECT n, now(), '', 'eve', '', '', '', '', '' FROM generate_series(1, 100000) n
        """);
    var backup = backup();
    sql("DELETE FROM access.audit_entry WHERE id = 'important'");
    assertThat(restore(backup).summary().tables()).contains(new TableRows("access.audit_entry", 1));
  }

  @Test
  @Tag("long")
  void longAuditEntriesOfATenantDoNotBreakTheBackup() throws Exception {
    audit("important", 30);
    sql(
        """
        INSERT INTO access.audit_entry (id, time, node, user_name, credential_id, protocol, client, action, target)
        SELECT n, now(), '', 'eve', '', '', '', '', string_agg(encode(sha512((n || '/' || i)::bytea), 'base64'), '')
          FROM generate_series(1, 17000) n, generate_series(1, 13) i GROUP BY n
        """);
    var backup = backup();
    sql("DELETE FROM access.audit_entry WHERE id = 'important'");

    assertThat(restore(backup).summary().tables()).contains(new TableRows("access.audit_entry", 1));
  }

  @Test
  void policiesBeyondTheLimitOfAPartGoIntoFurtherParts() throws Exception {
    sql(
        """
        INSERT INTO bucket (name, k, m, class, strategy) SELECT 'b' || n, 1, 1, 'standard', '' FROM generate_series(10, 29) n;
        INSERT INTO policy (name, json, version)
        SELECT 'retention/' || name, json_build_object('rules', json_agg(sha512((name || i)::bytea)))::text, 1
          FROM bucket, generate_series(1, 10000) i GROUP BY name
        """);
    var parts = new ArrayList<String>();
    for (var cursor = ""; cursor != null; ) {
      var part = client.request(BackupContract.CREATE_BACKUP, new CreateBackup(cursor));
      parts.add(part.content());
      cursor = part.next();
    }
    sql("DELETE FROM policy");

    assertThat(parts.stream().mapToInt(String::length).sum())
        .isGreaterThan(BackupContract.MAX_BACKUP_BYTES);
    assertThat(parts)
        .flatMap(part ->
            client.request(BackupContract.RESTORE_BACKUP, restoring(part, true)).changedPolicies())
        .isEqualTo(IntStream.range(10, 30).mapToObj(n -> "retention/b" + n).toList());
  }

  @Test
  void dryRunComparesTheLimitsOfAnEarlierReleaseByTheirMeaning() throws Exception {
    var heal =
        new JsonObject(
            """
            {"version": 1, "maxConcurrentHeals": 2, "emergencyHealTimeoutMillis": 1000,
             "autoHealEnabled": true, "healVerificationRequired": true, "priorityMapping": {},
             "maxWorkers": 4, "queueCapacity": 5, "throttleMbps": 50}
            """);
    var scan =
        new JsonObject(
            """
            {"version": 1, "defaultScanMode": "Normal", "defaultScanIntervalMillis": 86400000,
             "deepScanProbability": 0.1, "bandwidthLimitMbps": 0, "concurrentScanners": 4,
             "skipSystemObjects": false, "priorityBuckets": [], "scanWindows": [],
             "maxVerificationAgeMillis": {}}
            """);
    savePolicies(heal, scan);
    var dryRun = restoring(backup(), true);
    heal.put("favorRepairs", false);
    scan.put("schedule", "auto");

    savePolicies(heal.copy().putNull("throttleMbps"), scan.copy().put("concurrentScanners", 0));
    assertThat(client.request(BackupContract.RESTORE_BACKUP, dryRun).differences()).isEmpty();

    savePolicies(heal, scan);
    assertThat(client.request(BackupContract.RESTORE_BACKUP, dryRun).differences())
        .map(difference -> difference.detail())
        .containsExactly(
            "throttle_mbps: 50 now, auto in the backup",
            "concurrent_scanners: 4 now, auto in the backup");
  }

  private void savePolicies(JsonObject heal, JsonObject scan) throws SQLException {
    sql(
        "DELETE FROM policy; INSERT INTO policy (name, json, version) VALUES ('heal', '%s', 1), ('scan', '%s', 1)"
            .formatted(heal, scan));
  }

  @Test
  void restoreKeepsChannelsRulesAndHistoryThatTheBackupLacks() throws Exception {
    SchemaMigrator.migrateSchema(database, "alert");
    sql("INSERT INTO alert.channel VALUES ('saved', '{}', 'old')");
    var backup = backup();
    sql(
        """
        UPDATE alert.channel SET secrets = 'mistake';
        INSERT INTO alert.channel VALUES ('later', '{}', 'only-copy');
        INSERT INTO alert.rule VALUES ('Custom', '{"builtIn": false}'), ('OriginDown', '{"builtIn": true}');
        INSERT INTO alert.alert (id, state, severity, source, title, message, action, labels, no_data, created_at)
        SELECT gen_random_uuid(), unnest('{firing,resolved}'::text[]), '', '', '', '', '', '{}', false, now()
        """);
    var report = restore(backup);
    assertThat(list(report))
        .containsExactly(
            "alert-channel later only-here keep",
            "alert-channel saved changed restore",
            "alert-rule Custom only-here keep",
            "alert-rule OriginDown only-here remove");
    assertThat(report.toString()).doesNotContain("mistake");
    assertThat(sql("SELECT string_agg(secrets, ' ' ORDER BY name) FROM alert.channel"))
        .isEqualTo("only-copy old");
    assertThat(sql("SELECT string_agg(name, ' ') FROM alert.rule")).isEqualTo("Custom");
    assertThat(sql("SELECT string_agg(state, ' ') FROM alert.alert")).isEqualTo("resolved");
  }

  @Test
  void restoreExposesNoBucketToGlobalExpiryRules() throws Exception {
    var changes = recordExpiryChanges();
    sql(
        "INSERT INTO bucket (name, k, m, class, strategy) SELECT unnest('{own,plain,reused}'::text[]), 1, 1, 'standard', ''");
    saveExpiryPolicy("retention", RetentionPolicy.DEFAULT.auditMillis(), "all");
    saveExpiryPolicy("retention/own", 1, "saved");
    var backup = backup();
    sql("DELETE FROM policy");
    saveExpiryPolicy("retention/plain", 1, "later");

    restore(backup);
    assertThat(changes)
        .map(BackupVerticleIT::describe)
        .containsExactly("own [saved=true]", "null [all=true]", "plain [later=false]");

    changes.clear();
    sql("UPDATE bucket SET created = now() + interval '1 second' WHERE name = 'reused'");
    assertThat(restore(backup).toString()).contains("would also delete from bucket reused");
    assertThat(changes)
        .map(BackupVerticleIT::describe)
        .containsExactly("own [saved=true]", "null [all=false]", "plain []");
  }

  @Test
  void restoreDoesNotShortenHistoryThatTheBackupHasNoPeriodFor() throws Exception {
    var changes = recordExpiryChanges();
    var backup = backup();
    long tenYearsMillis = Duration.ofDays(3_650).toMillis();
    saveExpiryPolicy("retention", tenYearsMillis, "mistake");
    restore(backup);
    assertThat(changes.getFirst().rules()).isEmpty();
    assertThat(changes.getFirst().auditMillis()).isEqualTo(tenYearsMillis);
  }

  @Test
  void expiryOfExistingDataReturnsOnlyIfItsRiskIsAccepted() throws Exception {
    var changes = recordExpiryChanges();
    sql(
        """
        INSERT INTO bucket (name, k, m, class, strategy) SELECT unnest('{own,plain}'::text[]), 1, 1, 'standard', '';
        INSERT INTO object (bucket_id, key, version_id, size_bytes, etag, created, marker, null_version)
        SELECT bucket_id, 'k' || n, gen_random_uuid(), 0, '', now(), false, true FROM bucket, generate_series(1, 2) n
        """);
    saveExpiryPolicy("retention", Duration.ofDays(2).toMillis(), "all");
    saveExpiryPolicy("retention/own", 1, "old");
    var backup = backup();
    sql("DELETE FROM policy");
    loseIdentities();

    assertRefused(backup, FailureCode.CONFLICT, "Rule old of bucket own covers 2 existing objects");
    assertRefused(backup, FailureCode.CONFLICT, "audit entries for 2d instead of 400d");
    assertThat(changes).isEmpty();

    var disabling =
        new RestoreBackup(backup, false, true, false, null, "admin", AcceptedRisks.NONE);
    assertThat(client.request(BackupContract.RESTORE_BACKUP, disabling).toString())
        .contains("so it returns disabled");
    assertThat(changes.getLast().auditMillis()).isEqualTo(RetentionPolicy.DEFAULT.auditMillis());
    var accepting =
        new RestoreBackup(
            backup, false, false, false, null, "admin", AcceptedRisks.of(Risk.OBJECT_EXPIRY));
    client.request(BackupContract.RESTORE_BACKUP, accepting);
    assertThat(changes)
        .map(BackupVerticleIT::describe)
        .containsExactly(
            "own [old=false]", "null [all=false]", "own [old=true]", "null [all=true]");
  }

  private List<ChangeRetentionPolicy> recordExpiryChanges() {
    return client.create(() -> {
      var changes = new CopyOnWriteArrayList<ChangeRetentionPolicy>();
      client
          .env()
          .bus()
          .handle(
              RetentionContract.RESTORE_RETENTION_POLICY,
              change -> {
                changes.add(change);
                return Future.succeededFuture(RetentionPolicy.DEFAULT);
              });
      return changes;
    });
  }

  @Test
  void rulesThatNameAMissingClassReturnUnchangedWithAWarning() throws Exception {
    var changes = recordExpiryChanges();
    saveExpiryPolicy("retention", RetentionPolicy.DEFAULT.auditMillis(), "old");
    sql(
        """
        UPDATE policy SET json = jsonb_set(json::jsonb, '{rules,0,transitions}',
          '[{"storageClass": "TAPE", "noncurrent": false, "afterMillis": 0, "keepNoncurrent": 0}]')::text
         WHERE name = 'retention'
        """);
    var backup = backup();
    sql("DELETE FROM policy WHERE name = 'retention'");

    assertThat(restore(backup).toString()).contains("storage class tape, which does not exist");
    assertThat(changes.getFirst().rules())
        .singleElement()
        .matches(rule ->
            rule.enabled() && rule.expireAfterMillis() != null && rule.transitions().size() == 1);
  }

  private static String describe(ChangeRetentionPolicy change) {
    var rules = Objects.requireNonNull(change.rules()).stream();
    return change.bucket() + " " + rules.map(rule -> rule.id() + "=" + rule.enabled()).toList();
  }

  private void saveExpiryPolicy(String name, long auditMillis, String ruleId) throws SQLException {
    var rule =
        new RetentionRule(ruleId, true, "", HOUR_MILLIS, null, 0, false, null, null, null, false);
    var usual = RetentionPolicy.DEFAULT;
    var policy =
        new RetentionPolicy(
            1,
            List.of(rule),
            usual.tasksMillis(),
            usual.alertsMillis(),
            auditMillis,
            usual.metricsMillis(),
            null);
    sql(
        "INSERT INTO policy (name, json, version) VALUES ('%s', '%s', 1)"
            .formatted(name, StoredPolicyCodec.encode(policy)));
  }

  @Test
  void restoreMergesAuditLogChronologically() throws Exception {
    audit("first", 30);
    audit("second", 20);
    var backup = backup();
    sql("TRUNCATE access.audit_entry RESTART IDENTITY");
    audit("after-loss", 10);
    restore(backup);
    audit("after-restore", 0);
    restore(backup);
    assertThat(sql("SELECT string_agg(id, ' ' ORDER BY seq) FROM access.audit_entry"))
        .isEqualTo("first second after-loss after-restore");
  }

  @Test
  void restoreAddsOnlyMissingOriginState() throws Exception {
    var backup = backup();
    sql(
        """
        TRUNCATE origin_secret;
        INSERT INTO origin_secret VALUES ('rotated', 'new');
        INSERT INTO origin (origin_id, kind, path, state, incarnation) VALUES ('removed', 's3', '', 'removed', '')
        """);
    restore(backup);
    assertThat(
            sql(
                "SELECT string_agg(origin_id || '=' || wrapped, ' ' ORDER BY origin_id) FROM origin_secret"))
        .isEqualTo("lost=old rotated=new");
  }

  @Test
  void newTablesAndColumnsNeedNoChange() throws Exception {
    sql(
        "CREATE TABLE access.a_child (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, owner text REFERENCES access.app_user);"
            + "INSERT INTO access.a_child (owner) VALUES ('zoë'), ('admin')");
    var backup = backup();
    sql(
        "TRUNCATE access.a_child RESTART IDENTITY; ALTER TABLE access.a_child ADD added text NOT NULL DEFAULT 'default'");
    restore(backup);
    restore(backup);
    sql("INSERT INTO access.a_child (added) VALUES ('new')");
    assertThat(sql("SELECT string_agg(added, ' ' ORDER BY id) FROM access.a_child"))
        .isEqualTo("default default new");
  }

  @Test
  void refusesDamagedNewerAndForeignBackupsWithoutChangingAnything() throws Exception {
    var backup = backup();
    loseIdentities();
    int middle = backup.length() / 2;
    var flipped =
        backup.substring(0, middle)
            + (backup.charAt(middle) == 'A' ? 'B' : 'A')
            + backup.substring(middle + 1);
    assertRefused("", FailureCode.INVALID_REQUEST, "not a complete");
    assertRefused(flipped, FailureCode.INVALID_REQUEST, "damaged");
    assertRefused(backup.substring(0, middle), FailureCode.INVALID_REQUEST, "damaged");
    assertRefused(
        backup.replace("cluster=c1", "cluster=c2"), FailureCode.INVALID_REQUEST, "damaged");
    assertRefused(backup.replace("version=5", "version=6"), FailureCode.CONFLICT, "newer store");
    assertRefused(
        backup.replace("version=5", "version=2"), FailureCode.CONFLICT, "kintsugi import");

    sql("UPDATE cluster SET cluster_id = 'c2'");
    assertRefused(backup, FailureCode.CONFLICT, "from cluster c1, but this is cluster c2");
    sql("UPDATE cluster SET cluster_id = 'c1'");

    // The catalog is restored last, so these fail after the users have been written.
    sql("TRUNCATE origin_secret; ALTER TABLE origin_secret ADD CHECK (wrapped <> 'old')");
    assertRefused(backup, FailureCode.CONFLICT, "does not fit");
    sql("ALTER TABLE origin_secret RENAME wrapped TO other");
    assertRefused(backup, FailureCode.CONFLICT, "no column origin_secret.wrapped");
    sql("UPDATE flyway_schema_history SET version = '0'");
    assertRefused(backup, FailureCode.CONFLICT, "newer version");

    writeNewKey();
    assertRefused(backup, FailureCode.INVALID_REQUEST, "another cluster key");
  }

  @Test
  void reportsSchemaWhoseFeatureIsNotDeployed() throws Exception {
    var backup = backup();
    sql("DROP SCHEMA access CASCADE");
    assertThat(restore(backup).summary().skippedSchemas()).containsExactly("access");
  }

  @Test
  void backupWithoutAnalyticsSucceedsAndSaysSo() {
    var file = client.request(BackupContract.CREATE_BACKUP, new CreateBackup(""));
    assertThat(file.summary().skippedSchemas()).containsExactly("analytics");
    assertThat(restore(file.content()).summary().skippedSchemas()).isEmpty();
  }

  @Test
  void restoreAddsOnlyMissingHoursOfOwnHistory() {
    var deployments = startAnalytics("lost");
    ingest(sample(0, 1), sample(1, 3), sample(HOUR_MILLIS, 10), new Sample("user", 1, 0, Map.of()));
    var backup = backup();
    restore(backup);
    assertThat(history()).isEqualTo(new Summary(3, 14, 1, 10, 0, 0, 0));

    deployments.forEach(id -> vertx.undeploy(id).await());
    assertThat(restore(backup).summary().skippedSchemas()).containsExactly("analytics");

    startAnalytics("new");
    ingest(sample(HOUR_MILLIS + 5, 20));
    client.request(BackupContract.RESTORE_BACKUP, restoring(backup, true));
    assertThat(history().count()).isEqualTo(1);
    for (int round = 0; round < 2; round++) {
      var summary = restore(backup).summary();
      assertThat(summary.skippedSchemas()).isEmpty();
      assertThat(historyRows(summary)).isEqualTo(2);
      assertThat(history()).isEqualTo(new Summary(3, 24, 1, 20, 0, 0, 0));
    }
  }

  @Test
  void backupKeepsNewestHoursThatFit() {
    var deployments = startAnalytics("lost");
    int hours = 70_000;
    ingest(
        IntStream.range(0, hours).mapToObj(i -> sample(i * HOUR_MILLIS, i)).toArray(Sample[]::new));
    var backup = backup();
    deployments.forEach(id -> vertx.undeploy(id).await());

    startAnalytics("new");
    long rows = historyRows(restore(backup).summary());

    assertThat(rows).isBetween(59_000L, 60_000L);
    assertThat(history().count()).isEqualTo(rows);
    assertThat(history().min()).isEqualTo((double) (hours - rows));
  }

  @Test
  void userMetricsAreRestoredExactlyAndOnlyOnce() {
    var deployments = startAnalytics("lost");
    // More than one page arrives at the same time, with runs of equal samples.
    ingest(
        IntStream.range(0, 100_000)
            .mapToObj(i ->
                new Sample("user", Math.floorDiv(i, 2), 7 + i / 4, Map.of("half", "" + i / 50_000)))
            .toArray(Sample[]::new));
    var original = userMetric();
    var parts = new ArrayList<String>();
    for (var from = MetricCursor.START; from != null; ) {
      var part = client.request(BackupContract.BACK_UP_METRICS, from);
      parts.add(part.content());
      from = part.next();
    }
    parts.removeIf(String::isEmpty);
    assertThat(parts).hasSize(2);
    restore(parts.getFirst());
    assertThat(userMetric()).isEqualTo(original);
    deployments.forEach(id -> vertx.undeploy(id).await());

    startAnalytics("new");
    parts.forEach(this::restore);
    restore(parts.getLast());

    assertThat(userMetric()).isEqualTo(original);
    assertThat(original.count()).isEqualTo(100_000 - 4);
  }

  private Summary userMetric() {
    var filter = SampleFilter.of("user", 8, Long.MAX_VALUE, Map.of());
    return client
        .request(AnalyticsContract.AGGREGATE, new AggregateQuery(filter, List.of(), 0, 0, false))
        .aggregates()
        .total()
        .summary();
  }

  private List<String> startAnalytics(String directory) {
    var verticle = TestVerticles.worker("node-1", data.resolve(directory), new JsonObject());
    var deployments =
        List.of(
            vertx.deployVerticle(TestVerticles.control("node-1", null)).await(),
            vertx.deployVerticle(verticle).await());
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() ->
            client.request(AnalyticsContract.LIST_WORKERS, new ListWorkers()).live().stream()
                    .flatMap(worker -> worker.replicas().stream())
                    .filter(ReplicaStatus::leads)
                    .count()
                == AnalyticsContract.PARTITIONS);
    return deployments;
  }

  private static Sample sample(long epochMillis, double value) {
    return new Sample("kintsugi.load", value, epochMillis, Map.of("instance", "zoë"));
  }

  private void ingest(Sample... samples) {
    client.request(AnalyticsContract.INGEST, new Ingest("batch", List.of(samples)));
  }

  private Summary history() {
    var filter = SampleFilter.of("kintsugi.load", 0, Long.MAX_VALUE, Map.of("instance", "zoë"));
    return client
        .request(AnalyticsContract.AGGREGATE, new AggregateQuery(filter, List.of(), 0, 0, false))
        .aggregates()
        .total()
        .summary();
  }

  private static long historyRows(BackupSummary summary) {
    return summary.tables().stream()
        .filter(table -> table.table().startsWith("analytics."))
        .mapToLong(TableRows::rows)
        .sum();
  }

  private void assertRefused(String backup, FailureCode code, String message) throws SQLException {
    assertThatThrownBy(() -> restore(backup))
        .hasMessageContaining(message)
        .isInstanceOfSatisfying(KintsugiException.class, e -> assertThat(e.code()).isEqualTo(code));
    assertThat(sql(USERS)).isEqualTo("admin");
  }

  private void writeNewKey() throws Exception {
    Files.writeString(data.resolve("key"), ClusterKey.generate(new SecureRandom()).revealHex());
  }

  private static RestoreBackup restoring(String backup, boolean dryRun) {
    return new RestoreBackup(backup, dryRun, false, false, null, "admin", AcceptedRisks.NONE);
  }

  private String backup() {
    return client.request(BackupContract.CREATE_BACKUP, new CreateBackup("")).content();
  }

  private RestoreReport restoreAccepting(String backup, @Nullable String review) {
    var accepted = AcceptedRisks.of(Risk.WIDER_ACCESS);
    return client.request(
        BackupContract.RESTORE_BACKUP,
        new RestoreBackup(backup, false, false, false, review, "admin", accepted));
  }

  private RestoreReport restore(String backup) {
    return client.request(BackupContract.RESTORE_BACKUP, restoring(backup, false));
  }

  private void audit(String id, int minutesAgo) throws SQLException {
    sql(
        ("INSERT INTO access.audit_entry (id, time, node, user_name, credential_id, protocol, client, action, target)"
                + " VALUES ('%s', now() - interval '%s minutes', '', '', '', '', '', '', '')")
            .formatted(id, minutesAgo));
  }

  /// Returns the first value of the result, or an empty string if there is no result.
  private String sql(String sql) throws SQLException {
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      if (!statement.execute(sql)) {
        return "";
      }
      try (var rows = statement.getResultSet()) {
        rows.next();
        return rows.getString(1);
      }
    }
  }
}
