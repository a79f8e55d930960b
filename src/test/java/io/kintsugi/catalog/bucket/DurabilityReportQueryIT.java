package io.kintsugi.catalog.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.House;
import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.contract.catalog.CatalogContract.GetStanding;
import io.kintsugi.contract.catalog.CatalogContract.Standing;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.sql.PgPoolFactory;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the caching of a durability report that takes minutes to compute.
class DurabilityReportQueryIT {
  @Test
  @DisplayName("G5: the previous report is returned during a slow refresh")
  void theLastCountIsToldWhileTheNextOneLasts() throws SQLException {
    try (var house = new House();
        var holder = house.connect()) {
      house.bucket("aaa");
      var time = new SimulatedTime(VertxEnvironment.of(house.vertx, new JsonObject()));
      var pool = PgPoolFactory.open(house.vertx, house.address, 4);
      var standings =
          new DurabilityReportQuery(new Database(pool, time, new CatalogRollbackDetector()), time);

      var first = begun(house, holder, standings);
      time.pass(Duration.ofMinutes(1));
      holder.commit();
      var counted = House.await(first);

      time.pass(Duration.ofMinutes(11));
      assertThat(House.await(begun(house, holder, standings))).isSameAs(counted);
      time.pass(Duration.ofMinutes(1));
      assertThat(House.await(standings.get(new GetStanding()))).isSameAs(counted);
      house.awaitWaiting(1);
      holder.commit();
    }
  }

  private static Future<Standing> begun(
      House house, Connection holder, DurabilityReportQuery standings) throws SQLException {
    holder.setAutoCommit(false);
    try (var lock = holder.createStatement()) {
      lock.execute("LOCK TABLE object IN ACCESS EXCLUSIVE MODE");
    }
    var asked = standings.get(new GetStanding());
    house.awaitWaiting(1);
    return asked;
  }
}
