package io.kintsugi.metadata.catalog;

import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;

/// Stores policies as named JSON documents with optimistic locking.
final class PolicyRepository {
  private final Database db;

  PolicyRepository(Database db) {
    this.db = db;
  }

  Future<PolicyRows> list(ListPolicyRows request) {
    return db.query(
            "SELECT name, json, version FROM policy WHERE name NOT LIKE 'retention/%'"
                + " ORDER BY name")
        .map(rows -> new PolicyRows(SqlRows.map(rows, PolicyRepository::toPolicy)));
  }

  /// Saves a policy. A retry with the same content returns the same result.
  Future<PolicyRow> save(SavePolicyRow request) {
    SqlIds.requireText("policy", request.json());
    return db.inTransaction(tx ->
        compareAndSet(tx, request)
            .compose(rows ->
                rows.size() == 0
                    ? findAlreadySaved(tx, request)
                    : JournaledTables.append(tx).map(toPolicy(rows.iterator().next()))));
  }

  private static Future<RowSet<Row>> compareAndSet(SqlConnection tx, SavePolicyRow request) {
    if (request.expectedVersion() == 0) {
      return Database.run(
          tx,
          "INSERT INTO policy (name, json, version) VALUES ($1, $2, 1)"
              + " ON CONFLICT DO NOTHING RETURNING name, json, version",
          request.name(),
          request.json());
    }
    return Database.run(
        tx,
        "UPDATE policy SET json = $2, version = version + 1"
            + " WHERE name = $1 AND version = $3 RETURNING name, json, version",
        request.name(),
        request.json(),
        request.expectedVersion());
  }

  private static Future<PolicyRow> findAlreadySaved(SqlConnection tx, SavePolicyRow request) {
    return Database.run(
            tx,
            "SELECT name, json, version FROM policy"
                + " WHERE name = $1 AND json = $2 AND version = $3",
            request.name(),
            request.json(),
            request.expectedVersion() + 1)
        .map(rows -> {
          if (rows.size() == 0) {
            throw KintsugiException.conflict(
                "Cannot save policy %s: expected version %s, but it was modified concurrently"
                    .formatted(request.name(), request.expectedVersion()),
                FailureReason.POLICY);
          }
          return toPolicy(rows.iterator().next());
        });
  }

  private static PolicyRow toPolicy(Row row) {
    return new PolicyRow(row.getString("name"), row.getString("json"), row.getLong("version"));
  }
}
