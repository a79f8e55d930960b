package io.kintsugi.catalog.changelog;

import static io.kintsugi.contract.catalog.CatalogJournalContract.FORGET_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.MAKE_SNAPSHOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.House;
import io.kintsugi.contract.catalog.CatalogJournalContract.ForgetChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.MakeSnapshot;
import java.sql.SQLException;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests snapshots and truncations that need several statements.
class SnapshotRepositoryIT {
  private static final int ROWS = 60_000;

  @Test
  @DisplayName("G1: a slow snapshot contains exactly the rows that existed when it started")
  void aLongSnapshotIsOfOneMoment() throws SQLException {
    try (var house = new House();
        var holder = house.connect();
        var lock = holder.createStatement()) {
      house.bucket("aaa");
      var session = house.session();
      house.put(session, "aaa", "early");
      lock.execute(
          "INSERT INTO remnant SELECT gen_random_uuid(), 0, gen_random_uuid(), 'o1', 'x',"
              + " repeat('p', 600), 1, now() FROM generate_series(1, %d)".formatted(ROWS));
      long before = house.sql("SELECT seq FROM clock");
      // The tables after `policy` are copied only when this lock is released.
      holder.setAutoCommit(false);
      lock.execute("LOCK TABLE policy IN ACCESS EXCLUSIVE MODE");
      var making = house.bus.request(MAKE_SNAPSHOT, new MakeSnapshot());
      house.awaitWaiting(1);
      house.put(session, "aaa", "late");
      holder.commit();
      var made = House.await(making);

      assertThat(made.seq()).isEqualTo(before);
      assertThat(made.rows()).isEqualTo(house.sql("SELECT max(number) FROM snapshot_row"));
      assertThat(copied(house, "remnant", "true")).isEqualTo(ROWS);
      assertThat(copied(house, "object", "body ->> 'key' = 'early'")).isOne();
      assertThat(copied(house, "object", "body ->> 'key' = 'late'")).isZero();
    }
  }

  private static long copied(House house, String table, String which) {
    return house.sql(
        "SELECT count(*) FROM snapshot_row WHERE table_name = '%s' AND %s".formatted(table, which));
  }

  @Test
  void changesAreForgottenUpToTheOneThatWasNamedHoweverMany() {
    try (var house = new House()) {
      house.sql(
          "WITH a AS (INSERT INTO change (seq, kind, body) SELECT i, 'x', '{}'"
              + " FROM generate_series(1001, 31000) i RETURNING 1) SELECT count(*) FROM a");
      house.ask(FORGET_CHANGES, new ForgetChanges(30_990));
      assertThat(house.sql("SELECT count(*) FROM change")).isEqualTo(10);
      assertThat(house.sql("SELECT min(seq) FROM change")).isEqualTo(30_991);
    }
  }
}
