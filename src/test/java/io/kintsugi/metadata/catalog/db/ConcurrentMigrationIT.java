package io.kintsugi.metadata.catalog.db;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/// Tests that prepared statements survive a migration by another node (F3).
@ExtendWith(VertxExtension.class)
class ConcurrentMigrationIT {
  private final PgConnectionConfig address = TestPostgres.freshCatalog();

  @Test
  void catalogStatementSurvivesANewColumn(Vertx vertx) throws Exception {
    var database =
        new Database(
            PgPoolFactory.open(vertx, address, 1),
            VertxEnvironment.of(vertx, TestVerticles.process("n1")),
            new CatalogRollbackDetector());
    assertSurvivesNewColumn("scan_issue", () -> database.query("SELECT * FROM scan_issue"));
  }

  @Test
  void featureStatementSurvivesANewColumn(Vertx vertx) throws Exception {
    var database = FeatureDatabase.open(vertx, address, "alert", 1).await();
    assertSurvivesNewColumn("alert.silence", () -> database.query("SELECT * FROM silence"));
  }

  private void assertSurvivesNewColumn(String table, Supplier<Future<RowSet<Row>>> query)
      throws Exception {
    query.get().await();
    try (var connection = address.connect();
        var sql = connection.createStatement()) {
      sql.execute("ALTER TABLE " + table + " ADD later integer");
    }
    assertThat(query.get().await().columnsNames()).contains("later");
  }
}
