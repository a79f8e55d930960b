package io.kintsugi.node.cluster;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.sql.DatabaseRequirements;
import io.kintsugi.common.sql.PgConnectionConfig;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Blocking access to the register of nodes during startup. Reading works before the schema is
/// migrated, so a refused node leaves the database unchanged.
final class NodeRegister implements AutoCloseable {
  /// The schema may be that of any earlier release.
  private static final String LIST =
      """
      SELECT name, location, address, version, last_seen, level, certificate_expires,
             running AND abs(extract(epoch FROM clock_timestamp() - last_seen)) < expiry_seconds AS live,
             coalesce(issuers, ARRAY[ca_fingerprint]) AS issuers,
             coalesce(trusted_authorities, ARRAY[ca_fingerprint]) AS trusted
        FROM node ORDER BY name
      """;

  private static final String STORE_ID =
      "SELECT coalesce(max(cluster_id), '') FROM cluster, change_sequence WHERE seq > 0";

  /// Removes single nodes that ran under another name, and former names of this node (see
  /// [NodeIdentity#hasSameDataDirectory]). Frees the leases of the node's previous process, so that
  /// a restart need not wait for them to expire.
  private static final String REGISTER =
      """
      WITH new (name, location, address, version, level, issuers, trusted, expires) AS (
        VALUES (?, ?, ?::text, ?, ?::integer, ?::text[], ?::text[], ?::timestamptz)
      ), renamed AS (
        DELETE FROM node n USING new
         WHERE n.name <> new.name
           AND (n.address IS NULL OR (n.location = new.location AND (new.address IS NULL
                OR substring(n.address, '^.*:') = substring(new.address, '^.*:'))))
        RETURNING n.name
      ), recorded AS (
        UPDATE journaled_node SET removed = true WHERE name IN (SELECT name FROM renamed)
      ), freed AS (
        UPDATE lease SET lease_until = '-infinity', holder = ''
         WHERE split_part(holder, '/', 1) IN (SELECT name FROM new UNION SELECT name FROM renamed)
      )
      INSERT INTO node AS n (name, location, address, version, level, issuers,
                             trusted_authorities, certificate_expires, ca_fingerprint, generation,
                             started, last_seen, running)
      SELECT *, issuers[1], 1, clock_timestamp(), clock_timestamp(), true FROM new
      ON CONFLICT (name) DO UPDATE
         SET (location, address, version, level, issuers, trusted_authorities,
              certificate_expires, ca_fingerprint, generation, started, last_seen, running)
           = (excluded.location, excluded.address, excluded.version, excluded.level,
              excluded.issuers, excluded.trusted_authorities, excluded.certificate_expires,
              excluded.ca_fingerprint, n.generation + 1, excluded.started, excluded.last_seen, true)
      RETURNING generation
      """;

  /// A registered node.
  ///
  /// @param live whether it renewed its registration recently. It may have been killed since. A
  ///   renewal in the future was made while the clock was ahead, and is not recent
  record Entry(NodeIdentity node, OffsetDateTime lastSeen, boolean live) {}

  private interface SqlWork<T> {
    T run() throws SQLException;
  }

  private final PgConnectionConfig database;
  private final Connection connection;

  NodeRegister(PgConnectionConfig database) throws SQLException {
    this.database = database;
    connection = database.connect();
  }

  private <T> T run(SqlWork<T> work) {
    try {
      return work.run();
    } catch (SQLException e) {
      var refusal = DatabaseRequirements.explainRefusal(database, e);
      if (refusal != null) {
        throw refusal;
      }
      throw new StartupException(
          "Cannot access the register of nodes in " + database + ": " + e.getMessage(), e);
    }
  }

  private @Nullable String queryText(String sql) throws SQLException {
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      return rows.next() ? rows.getString(1) : null;
    }
  }

  private boolean exists() throws SQLException {
    return queryText("SELECT to_regclass('database_identity')") != null;
  }

  /// Returns null if the schema has not been created yet.
  @Nullable String databaseId() {
    var id = run(() -> exists() ? "" + queryText("SELECT database_id FROM database_identity") : "");
    return id.isEmpty() ? null : id;
  }

  /// Returns the id of the store in the database, or null if the catalog is empty.
  @Nullable String storeId() {
    var id =
        run(() ->
            queryText("SELECT to_regclass('change_sequence')") == null
                ? ""
                : "" + queryText(STORE_ID));
    return id.isEmpty() ? null : id;
  }

  List<Entry> list() {
    return run(() -> exists() ? readEntries() : List.<Entry>of());
  }

  private List<Entry> readEntries() throws SQLException {
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(LIST)) {
      var entries = new ArrayList<Entry>();
      while (rows.next()) {
        var node =
            new NodeIdentity(
                rows.getString("name"),
                rows.getString("location"),
                rows.getString("address"),
                rows.getString("version"),
                rows.getInt("level"),
                rows.getString("address") == null ? null : readCertificates(rows));
        var lastSeen = rows.getObject("last_seen", OffsetDateTime.class);
        entries.add(new Entry(node, lastSeen, rows.getBoolean("live")));
      }
      return entries;
    }
  }

  private static ClusterCertificates.Summary readCertificates(ResultSet row) throws SQLException {
    var expires = row.getObject("certificate_expires", OffsetDateTime.class);
    return new ClusterCertificates.Summary(
        Arrays.asList((String[]) row.getArray("issuers").getArray()),
        Arrays.asList((String[]) row.getArray("trusted").getArray()),
        expires == null ? ClusterCertificates.NO_EXPIRY : expires.toInstant());
  }

  /// Starts a transaction that excludes other registrations, but not renewals, and lists the nodes.
  List<Entry> lockAndList() {
    return run(() -> {
      connection.setAutoCommit(false);
      queryText("SELECT set_config('idle_in_transaction_session_timeout', '8s', true)");
      // Ends the wait before the read timeout does, which would leave the session behind.
      queryText("SELECT set_config('lock_timeout', '50s', true)");
      queryText("SELECT database_id FROM database_identity FOR UPDATE");
      return readEntries();
    });
  }

  /// Registers the node, ends the transaction of [#lockAndList] and returns the node's generation.
  long commit(NodeIdentity node) {
    return run(() -> {
      try (var statement = connection.prepareStatement(REGISTER)) {
        statement.setString(1, node.name());
        statement.setString(2, node.location());
        statement.setString(3, node.address());
        statement.setString(4, node.version());
        statement.setInt(5, node.level());
        var tls = node.certificates();
        statement.setObject(6, tls == null ? null : tls.issuers().toArray(String[]::new));
        statement.setObject(7, tls == null ? null : tls.trusted().toArray(String[]::new));
        statement.setString(8, tls == null ? null : tls.expiresAt().toString());
        try (var rows = statement.executeQuery()) {
          rows.next();
          long generation = rows.getLong(1);
          connection.setAutoCommit(true);
          return generation;
        }
      }
    });
  }

  /// Ends the transaction of [#lockAndList] without registering.
  void unlock() {
    run(() -> {
      connection.setAutoCommit(true);
      return true;
    });
  }

  @Override
  public void close() throws SQLException {
    connection.close();
  }
}
