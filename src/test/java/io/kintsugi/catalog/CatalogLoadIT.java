package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ChangeBucket;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests concurrent writers, two catalogs on one database and database outages.
class CatalogLoadIT {
  private static final int CALLERS = 64;
  private House house = new House();
  private String session = "";

  @BeforeEach
  void open() {
    session = house.session();
    house.bucket("load");
  }

  @AfterEach
  void close() {
    house.close();
  }

  /// Commits keys until all callers together have reached `total`.
  private Future<Void> ask(AtomicInteger next, int total, List<Committed> done) {
    int n = next.getAndIncrement();
    if (n >= total) {
      return Future.succeededFuture();
    }
    var small = new ErasureLayout(1, 2);
    List<Segment> segments = List.of(house.segment(session, 0, 0, 4096, small));
    var key = "dir/" + n % 97 + "/" + n;
    return commit(House.commitment(session, "load", key, WritePrecondition.NONE, segments), 100)
        .compose(committed -> {
          done.add(committed);
          return ask(next, total, done);
        });
  }

  /// Retries on UNAVAILABLE and TIMEOUT, as a real writer does.
  private Future<Committed> commit(CommitObject request, int tries) {
    return house
        .bus
        .request(COMMIT_OBJECT, request)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean again = failure.is(FailureCode.UNAVAILABLE) || failure.is(FailureCode.TIMEOUT);
          return again && tries > 0 ? commit(request, tries - 1) : Future.failedFuture(failure);
        });
  }

  private void commit(int total) {
    var next = new AtomicInteger();
    var done = new CopyOnWriteArrayList<Committed>();
    Promise<Void> all = Promise.promise();
    house.vertx.runOnContext(_ ->
        Future.all(IntStream.range(0, CALLERS).mapToObj(_ -> ask(next, total, done)).toList())
            .<Void>mapEmpty()
            .onComplete(all));
    House.await(all.future());
  }

  @Test
  void sixtyFourWritersGetTheirAnswersAndEachItsOwnPlace() {
    commit(6000);
    assertThat(house.sql("SELECT count(DISTINCT seq) FROM version")).isEqualTo(6000);
  }

  /// A reader that resumes from its last sequence number must see each change once and in order.
  @Test
  void whoReadsOnFromTheLastSeqMissesNothing() throws SQLException {
    var other = House.second(house);
    var next = new AtomicInteger();
    var done = new CopyOnWriteArrayList<Committed>();
    var writers = Future.all(IntStream.range(0, 32).mapToObj(_ -> ask(next, 1500, done)).toList());
    var deletes = new AtomicInteger();
    var deleters =
        Future.all(IntStream.range(0, 8).mapToObj(_ -> delete(other, deletes, 400)).toList());
    long last = house.sql("SELECT min(seq) - 1 FROM change");
    try (var connection = house.connect();
        var query =
            connection.prepareStatement("SELECT seq FROM change WHERE seq > ? ORDER BY seq")) {
      boolean over = false;
      while (!over) {
        over = writers.isComplete() && deleters.isComplete();
        query.setLong(1, last);
        var rows = query.executeQuery();
        while (rows.next()) {
          assertThat(rows.getLong(1)).isEqualTo(last + 1);
          last = rows.getLong(1);
        }
      }
    }
    House.await(writers);
    House.await(deleters);
    assertThat(house.sql("SELECT seq FROM clock")).isEqualTo(last);
    other.close();
  }

  private static Future<Void> delete(House catalog, AtomicInteger next, int total) {
    int n = next.getAndIncrement();
    if (n >= total) {
      return Future.succeededFuture();
    }
    var key = new DeleteKey("dir/" + n % 97 + "/" + n, null, WritePrecondition.NONE);
    return catalog
        .bus
        .request(DELETE_OBJECTS, new DeleteObjects("load", List.of(key)))
        .compose(_ -> delete(catalog, next, total));
  }

  private void keepVersions(String word) {
    house.ask(
        CatalogContract.CHANGE_BUCKET,
        new ChangeBucket("load", null, null, null, null, null, word));
  }

  @Test
  @DisplayName("F6: versioning can be changed on a bucket under continuous load")
  void aBusyBucketCanBeChanged() {
    keepVersions("Enabled");
    var deletes = new AtomicInteger();
    int total = 3_000;
    var deleters = IntStream.range(0, 32).mapToObj(_ -> delete(house, deletes, total)).toList();
    await().until(() -> deletes.get() > 100);
    keepVersions("Suspended");
    assertThat(deletes).hasValueLessThan(total / 2);
    deletes.set(total);
    deleters.forEach(House::await);
  }

  @Test
  void aConditionHoldsBetweenTwoCatalogsOnOneDatabase() {
    var other = House.second(house);
    var absent = new WritePrecondition(null, "*");
    for (int round = 0; round < 10; round++) {
      var key = "k" + round;
      var responses =
          IntStream.range(0, 20)
              .mapToObj(i ->
                  (i % 2 == 0 ? house : other)
                      .bus.request(COMMIT_OBJECT, house.commitment(session, "load", key, absent)))
              .toList();
      House.await(Future.join(responses).transform(_ -> Future.succeededFuture()));
      assertThat(responses.stream().filter(Future::succeeded)).hasSize(1);
    }
    other.close();
  }

  @Test
  void commitsOutliveTheirConnections() {
    var next = new AtomicInteger();
    var done = new CopyOnWriteArrayList<Committed>();
    var writers = Future.all(IntStream.range(0, 32).mapToObj(_ -> ask(next, 2000, done)).toList());
    while (!writers.isComplete()) {
      int before = done.size();
      house.sql(
          "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
              + " WHERE datname = current_database() AND pid <> pg_backend_pid()");
      house.sql("SELECT 1 FROM pg_sleep(0.1)");
      // A slow machine needs longer to connect and commit.
      await().atMost(1, MINUTES).until(() -> writers.isComplete() || done.size() > before);
    }
    House.await(writers);
    assertThat(house.sql("SELECT count(*) FROM version")).isEqualTo(2000);
    assertThat(house.sql("SELECT count(*) FROM change WHERE kind = 'object-committed'"))
        .isEqualTo(2000);
  }

  @Test
  void whoCannotReachTheDatabaseSaysSoAndServesAgainWhenItIsBack() {
    house.put(session, "load", "before");
    var database = house.address.database();
    house.admin("ALTER DATABASE " + database + " ALLOW_CONNECTIONS false");
    house.admin(
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = '"
            + database
            + "'");
    var failure =
        house.refusal(
            COMMIT_OBJECT, house.commitment(session, "load", "k", WritePrecondition.NONE));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text()).contains("database").doesNotContain("FATAL");
    house.admin("ALTER DATABASE " + database + " ALLOW_CONNECTIONS true");
    house.put(session, "load", "after");
  }
}
