package io.kintsugi.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.BackupContract;
import io.kintsugi.contract.BackupContract.BackupSummary;
import io.kintsugi.contract.BackupContract.CreateBackup;
import io.kintsugi.contract.BackupContract.RestoreBackup;
import io.kintsugi.contract.BackupContract.TableRows;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.SchemaMigrator;
import io.kintsugi.sql.TestPostgres;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.SQLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the backup verticle alone, through its contract and with a real database (F11).
class BackupVerticleIT {
  private static final String USERS =
      "SELECT string_agg(name, ' ' ORDER BY name) FROM access.app_user";

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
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
    writeNewKey();
    Files.writeString(data.resolve("uri"), database.revealUri());
    var config =
        new JsonObject()
            .put("postgresFile", data.resolve("uri").toString())
            .put("keyFile", data.resolve("key").toString());
    vertx.deployVerticle(new BackupVerticle(), new DeploymentOptions().setConfig(config)).await();
  }

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  @Test
  void restoreReplacesFeatureTablesAndDryRunDoesNot() throws Exception {
    var credentials = "SELECT json_agg(c) FROM access.credential c";
    var original = sql(credentials);
    var backup = backup();
    assertThat(backup)
        .startsWith("kintsugi-backup version=1 cluster=c1 ")
        .doesNotContain("hunter2");
    sql("DELETE FROM access.app_user; INSERT INTO access.app_user VALUES ('later', '{}')");

    var dryRun = client.request(BackupContract.RESTORE_BACKUP, new RestoreBackup(backup, true));
    assertThat(dryRun.tables()).contains(new TableRows("access.app_user", 2));
    assertThat(sql(USERS)).isEqualTo("later");

    assertThat(restore(backup)).isEqualTo(dryRun);
    assertThat(sql(USERS)).isEqualTo("admin zoë");
    assertThat(sql(credentials)).isEqualTo(original);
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
    sql(
        "INSERT INTO health_override VALUES ('a', 'unhealthy', now() + interval '1 hour'), ('expired', 'healthy', now())");
    var backup = backup();
    sql(
        """
        TRUNCATE origin_secret, health_override;
        INSERT INTO origin_secret VALUES ('rotated', 'new');
        INSERT INTO origin (origin_id, kind, path, state, incarnation) VALUES ('removed', 's3', '', 'removed', '')
        """);
    restore(backup);
    assertThat(
            sql(
                "SELECT string_agg(origin_id || '=' || wrapped, ' ' ORDER BY origin_id) FROM origin_secret"))
        .isEqualTo("lost=old rotated=new");
    assertThat(sql("SELECT string_agg(origin_id, ' ') FROM health_override")).isEqualTo("a");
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
    sql("DELETE FROM access.app_user WHERE name <> 'admin'");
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
    assertRefused(backup.replace("version=1", "version=2"), FailureCode.CONFLICT, "newer version");

    sql("UPDATE cluster SET cluster_id = 'c2'");
    assertRefused(backup, FailureCode.CONFLICT, "from cluster c1, but this is cluster c2");
    sql("UPDATE cluster SET cluster_id = 'c1'");

    // The catalog is restored last, so these fail after the users have been written.
    sql("TRUNCATE origin_secret; ALTER TABLE origin_secret ADD CHECK (wrapped <> 'old')");
    assertRefused(backup, FailureCode.CONFLICT, "does not fit");
    sql("ALTER TABLE origin_secret RENAME wrapped TO other");
    assertRefused(backup, FailureCode.CONFLICT, "no column origin_secret.wrapped");
    sql("DELETE FROM flyway_schema_history WHERE version <> '1'");
    assertRefused(backup, FailureCode.CONFLICT, "newer version");

    writeNewKey();
    assertRefused(backup, FailureCode.INVALID_REQUEST, "another cluster key");
  }

  @Test
  void reportsSchemaWhoseFeatureIsNotDeployed() throws Exception {
    var backup = backup();
    sql("DROP SCHEMA access CASCADE");
    assertThat(restore(backup).skippedSchemas()).containsExactly("access");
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

  private String backup() {
    return client.request(BackupContract.CREATE_BACKUP, new CreateBackup()).content();
  }

  private BackupSummary restore(String backup) {
    return client.request(BackupContract.RESTORE_BACKUP, new RestoreBackup(backup, false));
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
