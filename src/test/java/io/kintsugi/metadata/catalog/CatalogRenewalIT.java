package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.LeaseStatus;
import io.vertx.core.json.JsonObject;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests which renewals may skip the wait for the disk, and how long an idle node's leases last.
class CatalogRenewalIT {
  /// Records the setting that is in force when a write to one of the tables commits.
  private static final String OBSERVE_COMMITS =
      """
      CREATE TABLE observed (number serial, durable boolean);
      CREATE FUNCTION observe() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO observed (durable) VALUES (current_setting('synchronous_commit') = 'on');
        RETURN NULL;
      END $$;
      CREATE CONSTRAINT TRIGGER observe AFTER INSERT OR UPDATE ON lease
        INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION observe();
      CREATE CONSTRAINT TRIGGER observe AFTER INSERT OR UPDATE ON write_session
        INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION observe();
      """;

  private static boolean wasDurable(CatalogFixture catalog) {
    return catalog.sql("SELECT durable::int FROM observed ORDER BY number DESC LIMIT 1") == 1;
  }

  private static LeaseStatus acquire(CatalogFixture catalog, String holder, boolean idle) {
    return catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, new AcquireLease("x", holder, idle));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyOwnerOfDatabaseRenewsLazily(boolean embedded) {
    var config = new JsonObject().put("embedded", embedded).put("singletonLeaseMillis", 100_000);
    try (var catalog = new CatalogFixture(config)) {
      catalog.sql(OBSERVE_COMMITS);
      acquire(catalog, "a/1", false);
      assertThat(wasDurable(catalog)).isTrue();
      assertThat(acquire(catalog, "a/1", true).leaseMillis())
          .isEqualTo(embedded ? 120_000 : 100_000);
      assertThat(wasDurable(catalog)).isEqualTo(!embedded);
      assertThat(acquire(catalog, "b/1", false).acquired()).isFalse();
      assertThat(acquire(catalog, "a/1", false).leaseMillis()).isEqualTo(100_000);

      // The takeover uses the same connection as the renewals.
      catalog.sql("UPDATE lease SET lease_until = now() - interval '1 s'");
      assertThat(acquire(catalog, "b/1", true).epoch()).isEqualTo(2);
      assertThat(wasDurable(catalog)).isTrue();

      var session = catalog.openSession();
      assertThat(wasDurable(catalog)).isTrue();
      catalog.call(CatalogContract.RENEW_SESSION, new RenewSession(session, 5));
      assertThat(wasDurable(catalog)).as("a new low watermark").isTrue();
      catalog.call(CatalogContract.RENEW_SESSION, new RenewSession(session, 5));
      assertThat(wasDurable(catalog)).isEqualTo(!embedded);
    }
  }
}
