package io.kintsugi.metadata.backup;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.contract.metadata.BackupContract.BackupPage;
import io.kintsugi.contract.metadata.BackupContract.BackupSummary;
import io.kintsugi.contract.metadata.BackupContract.RestoreReport;
import io.kintsugi.contract.metadata.BackupContract.TableRows;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// Reads and writes the tables of all [BackupScope]s in a single transaction. All methods block.
final class BackupRepository {
  private static final int NETWORK_TIMEOUT_MILLIS = 60_000;

  /// Lock waits are short, because queued table locks hold up the features' own writes.
  private static final String SETTINGS =
      "SET statement_timeout = '40s'; SET lock_timeout = '5s'; SET idle_in_transaction_session_timeout = '40s'";

  /// The lock under which `access` changes identities.
  private static final String LOCK_IDENTITIES =
      "SELECT pg_advisory_xact_lock(hashtext('access.identity'))";

  private final PgConnectionConfig database;

  /// A catalog without any change has a random id, which a rebuild replaces.
  private record ClusterIdentity(String id, boolean provisional) {}

  record Part(BackupArchive archive, @Nullable String next) {}

  BackupRepository(PgConnectionConfig database) {
    this.database = database;
  }

  Part read(Instant now, String cursor) {
    try (var connection = database.connect()) {
      begin(connection, Connection.TRANSACTION_REPEATABLE_READ);
      var schemas = new ArrayList<SchemaDump>();
      for (var scope : BackupScope.ALL) {
        var tables = new SchemaTables(connection, scope);
        if (cursor.isEmpty() && tables.exists()) {
          schemas.add(tables.dump());
        }
      }
      var next = PolicyBackup.dumpPage(connection, cursor, schemas);
      return new Part(new BackupArchive(cluster(connection).id(), now, schemas), next);
    } catch (SQLException e) {
      throw translate("create the backup", e);
    }
  }

  String clusterId() {
    try (var connection = database.connect()) {
      begin(connection, Connection.TRANSACTION_READ_COMMITTED);
      return cluster(connection).id();
    } catch (SQLException e) {
      throw translate("create the backup", e);
    }
  }

  /// Closing the connection without a commit discards a dry run or a failed restore.
  RestoreReport write(
      BackupArchive archive, RestorePlan plan, PoolState pool, KeyRing keys, Instant now) {
    try (var connection = database.connect()) {
      begin(connection, Connection.TRANSACTION_READ_COMMITTED);
      var cluster = cluster(connection);
      if (!cluster.provisional() && !cluster.id().equals(archive.clusterId())) {
        throw KintsugiException.conflict(
            "Cannot restore: the backup is from cluster %s, but this is cluster %s"
                .formatted(archive.clusterId(), cluster.id()));
      }
      var written = new ArrayList<TableRows>();
      var skipped = new ArrayList<String>();
      var policies = new ArrayList<String>();
      var identities = new IdentityRestore(plan);
      var targets =
          new SchemaTables(connection, BackupScope.find(BackupScope.CATALOG).orElseThrow())
              .read(NotificationRestore.TABLE);
      var notifications = new NotificationRestore(targets, keys, plan);
      BackupPage page = null;
      for (var dump : archive.schemas()) {
        if (dump.feature().equals(PolicyBackup.FEATURE) && dump.version() <= PolicyBackup.VERSION) {
          policies.addAll(PolicyBackup.plan(connection, dump, plan));
          written.add(new TableRows(dump.feature() + ".policy", policies.size()));
          BucketSettingsBackup.plan(connection, dump, pool, notifications, plan);
          page = PolicyBackup.findPage(dump).orElse(null);
          continue;
        }
        var scope =
            BackupScope.find(dump.feature())
                .orElseThrow(
                    () -> BackupArchive.newerVersion("it contains schema " + dump.feature()));
        var tables = new SchemaTables(connection, scope);
        if (!tables.exists()) {
          skipped.add(dump.feature());
          continue;
        }
        if (dump.feature().equals(BackupScope.ACCESS)) {
          tables.strings(LOCK_IDENTITIES);
          tables.lock(dump);
          written.addAll(identities.restoreIdentities(tables, dump, keys, now));
        } else {
          tables.lock(dump);
          written.addAll(identities.restoreQuotas(tables, dump));
        }
        written.addAll(tables.restore(dump, plan));
        tables
            .compare(dump, HealthOverrideRestore.TABLE)
            .ifPresent(table -> HealthOverrideRestore.plan(table, pool.enabledIds(), now, plan));
        tables
            .compare(dump, TreeRestore.TABLE)
            .ifPresent(table -> TreeRestore.plan(table, pool.originIds(), plan));
        tables
            .compare(dump, StorageClassRestore.TABLE)
            .ifPresent(table -> StorageClassRestore.plan(table, pool.originIds(), plan));
        tables.compare(dump, NotificationRestore.TABLE).ifPresent(notifications::planTargets);
      }
      plan.conclude();
      if (!plan.request().dryRun()) {
        connection.commit();
      }
      return new RestoreReport(
          new BackupSummary(archive.createdAt(), written, skipped),
          plan.differences(),
          policies,
          plan.warnings(),
          plan.refusals(),
          plan.review(),
          page);
    } catch (SQLException e) {
      throw translate("restore", e);
    }
  }

  private static void begin(Connection connection, int isolation) throws SQLException {
    connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MILLIS);
    try (var statement = connection.createStatement()) {
      statement.execute(SETTINGS);
    }
    connection.setTransactionIsolation(isolation);
    connection.setAutoCommit(false);
  }

  private static ClusterIdentity cluster(Connection connection) throws SQLException {
    try (var statement = connection.createStatement();
        var row =
            statement.executeQuery(
                "SELECT cluster_id, NOT written FROM cluster, change_sequence")) {
      if (!row.next()) {
        throw KintsugiException.unavailable("The catalog has not started yet");
      }
      return new ClusterIdentity(row.getString(1), row.getBoolean(2));
    }
  }

  /// Reports only the SQL state of a data error, because its message quotes the row.
  private static KintsugiException translate(String action, SQLException failure) {
    var state = String.valueOf(failure.getSQLState());
    if (state.startsWith("22") || state.startsWith("23")) {
      return KintsugiException.conflict(
          "Cannot %s: a row does not fit the current schema (SQL state %s). Nothing was changed."
              .formatted(action, state));
    }
    return KintsugiException.unavailable(
            "Cannot %s: the database failed with SQL state %s. Try again.".formatted(action, state))
        .withCause(failure);
  }
}
