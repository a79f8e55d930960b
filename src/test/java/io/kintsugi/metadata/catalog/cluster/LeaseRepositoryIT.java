package io.kintsugi.metadata.catalog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.LeaseStatus;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests the leases of a cluster node, whose attempts are sent in batches (F3).
class LeaseRepositoryIT {
  private static final long LEASE_MILLIS = 3_600_000;
  private static final String COUNT_HELD = "SELECT count(*) FROM lease WHERE lease_until > now()";

  private final CatalogFixture catalog = new CatalogFixture();
  private final InProcessCluster cluster = new InProcessCluster();
  private final Vertx vertx = cluster.addNode("n1");
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final LeaseRepository leases =
      new LeaseRepository(
          new Database(
              Pool.pool(vertx, catalog.address.connectOptions(), new PoolOptions().setMaxSize(1)),
              client.env(),
              new CatalogRollbackDetector()),
          client.env().bus(),
          LEASE_MILLIS,
          false);

  @AfterEach
  void close() {
    cluster.close();
    catalog.close();
  }

  private List<LeaseStatus> acquire(String holder, String... names) {
    return client.runOnContext(() -> {
      var attempts =
          Stream.of(names).map(name -> leases.acquire(new AcquireLease(name, holder))).toList();
      return Future.all(attempts).map(_ -> attempts.stream().map(Future::result).toList());
    });
  }

  @Test
  void waitingAttemptsShareOneCommitAndKeepTheirOwnOutcomes() {
    acquire("n1/1", "a", "b", "c", "d");
    acquire("n2/1", "held", "expired");
    catalog.sql("UPDATE lease SET lease_until = now() WHERE name <> 'held'");

    var renewed = new LeaseStatus(true, 1, LEASE_MILLIS, "n1/1");
    assertThat(acquire("n1/1", "a", "b", "held", "c", "expired", "d"))
        .containsExactly(
            renewed,
            renewed,
            new LeaseStatus(false, 1, LEASE_MILLIS, "n2/1"),
            renewed,
            new LeaseStatus(true, 2, LEASE_MILLIS, "n1/1"),
            renewed);
    assertThat(catalog.sql(COUNT_HELD)).isEqualTo(6);
    assertThat(catalog.sql("SELECT count(DISTINCT xmin::text) FROM lease WHERE name ~ '^[bcd]$'"))
        .isEqualTo(1);
  }

  @Test
  void nodeInMinorityNeitherRenewsNorTakes() {
    acquire("n1/1", "a");
    catalog.sql("UPDATE lease SET lease_until = now()");
    catalog.sql(
        """
        INSERT INTO node (name, generation, location, version, started, last_seen, running,
                          expiry_seconds)
        SELECT 'n' || i, 1, '', '', now(), now(), true, 3600 FROM generate_series(1, 3) i
        """);

    assertThatThrownBy(() -> acquire("n1/1", "a", "b")).hasMessageContaining("only 1 of 3 live");
    assertThat(catalog.sql(COUNT_HELD)).isZero();
  }
}
