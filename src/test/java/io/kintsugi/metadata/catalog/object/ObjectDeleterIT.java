package io.kintsugi.metadata.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.testing.TestVerticles;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests deletes that wait behind a blocked batch.
class ObjectDeleterIT {
  @Test
  void expiredDeleteDoesNotRemoveALaterWrite() throws SQLException {
    try (var catalog = new CatalogFixture();
        var lockHolder = catalog.connect();
        var statement = lockHolder.createStatement()) {
      catalog.createBucket("aaa");
      var session = catalog.openSession();
      catalog.put(session, "aaa", "locked");
      var time = new SimulatedTime(VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS));
      var pool = PgPoolFactory.open(catalog.vertx, catalog.address, 4);
      var deleter =
          new ObjectDeleter(new Database(pool, time, new CatalogRollbackDetector()), time);
      lockHolder.setAutoCommit(false);
      statement.execute("SELECT FROM object WHERE key = 'locked' FOR UPDATE");
      var _ = deleter.delete(request("locked"));
      catalog.awaitLockWaiters(1);

      var abandoned = deleter.delete(request("key"));
      time.advance(Duration.ofSeconds(30));
      var written = catalog.put(session, "aaa", "key");
      lockHolder.rollback();

      assertThatThrownBy(() -> CatalogFixture.await(abandoned)).hasMessageContaining("not applied");
      var found = catalog.call(CatalogContract.FIND_OBJECT, new FindObject("aaa", "key", null));
      assertThat(found.versionId()).isEqualTo(written.versionId());
    }
  }

  @Test
  void deletesThatArriveDuringABatchShareOneTransaction() throws SQLException {
    try (var catalog = new CatalogFixture();
        var lockHolder = catalog.connect();
        var statement = lockHolder.createStatement()) {
      catalog.createBucket("aaa");
      var session = catalog.openSession();
      var keys = List.of("locked", "a", "b", "c");
      keys.forEach(key -> catalog.put(session, "aaa", key));
      lockHolder.setAutoCommit(false);
      statement.execute("SELECT FROM object WHERE key = 'locked' FOR UPDATE");

      var deletes =
          keys.stream()
              .map(key -> catalog.bus.request(CatalogContract.DELETE_OBJECTS, request(key)))
              .toList();
      // The catalog has received the deletes once it answers a later request.
      catalog.call(CatalogContract.FIND_OBJECT, new FindObject("aaa", "c", null));
      lockHolder.rollback();
      deletes.forEach(CatalogFixture::await);

      assertThat(
              catalog.sql("SELECT count(DISTINCT xmin::text) FROM version WHERE deleted_seq > 0"))
          .isEqualTo(2);
    }
  }

  private static DeleteObjects request(String key) {
    return new DeleteObjects("aaa", List.of(new DeleteKey(key, null, WritePrecondition.NONE)));
  }
}
