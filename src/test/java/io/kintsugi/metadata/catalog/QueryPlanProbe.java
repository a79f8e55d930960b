package io.kintsugi.metadata.catalog;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;

/// Measures how many rows PostgreSQL reads for a statement, using EXPLAIN ANALYZE.
public record QueryPlanProbe(CatalogFixture catalog) {
  /// Returns SQL parameters that report damage for the most recent heal tasks.
  public String newestDamageParameters(int count) throws SQLException {
    var sql =
        "SELECT format('%L, %L, %L, %L, %L, %L, %L', array_agg(write_id), array_agg(shard_index),"
            + " array_agg(attempt_id), array_agg(origin_id), array_agg('MISSING'::text),"
            + " array_agg(false), array_agg('gone'::text))"
            + " FROM (SELECT l.* FROM heal_task t JOIN location l USING (write_id)"
            + " WHERE t.state = 'open' ORDER BY t.task_id DESC LIMIT "
            + count
            + ") d";
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      rows.next();
      return rows.getString(1);
    }
  }

  /// Runs the statement with a generic plan, rolls it back and returns the rows read by all plan
  /// nodes.
  public long rowsTouched(String sql, String types, String parameters) throws SQLException {
    return rowsTouched(sql, types, parameters, "SET LOCAL plan_cache_mode = force_generic_plan");
  }

  /// Measures the statement with bitmap scans disabled.
  long rowsTouchedInOrder(String sql, String types, String parameters) throws SQLException {
    return rowsTouched(
        sql,
        types,
        parameters,
        "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off");
  }

  private long rowsTouched(String sql, String types, String parameters, String settings)
      throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute(settings);
      // The planner settings of all catalog transactions.
      statement.execute("SET LOCAL enable_seqscan = off");
      statement.execute("SET LOCAL enable_hashjoin = off");
      statement.execute("SET LOCAL enable_mergejoin = off");
      statement.execute("PREPARE probe(" + types + ") AS " + sql);
      try (var rows =
          statement.executeQuery(
              "EXPLAIN (ANALYZE, FORMAT JSON) EXECUTE probe(" + parameters + ")")) {
        rows.next();
        var plan = new JsonArray(rows.getString(1)).getJsonObject(0).getJsonObject("Plan");
        return sumRows(plan);
      } finally {
        connection.rollback();
      }
    }
  }

  private static long sumRows(JsonObject node) {
    double rowsPerLoop =
        node.getDouble("Actual Rows")
            + node.getDouble("Rows Removed by Filter", 0.0)
            + node.getDouble("Rows Removed by Join Filter", 0.0);
    long sum = (long) (rowsPerLoop * node.getDouble("Actual Loops"));
    for (var child : node.getJsonArray("Plans", new JsonArray())) {
      sum += sumRows((JsonObject) child);
    }
    return sum;
  }
}
