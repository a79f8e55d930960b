package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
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
  private CatalogFixture catalog = new CatalogFixture();
  private String session = "";

  @BeforeEach
  void setUp() {
    session = catalog.openSession();
    catalog.createBucket("load");
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  /// Commits keys until all callers together have reached `total`.
  private Future<Void> commitSequentially(
      AtomicInteger next, int total, List<CommitResult> results) {
    int n = next.getAndIncrement();
    if (n >= total) {
      return Future.succeededFuture();
    }
    var small = new ErasureLayout(1, 2);
    List<Segment> segments = List.of(catalog.segment(session, 0, 0, 4096, small));
    var key = "dir/" + n % 97 + "/" + n;
    return commit(
            CatalogFixture.commitRequest(session, "load", key, WritePrecondition.NONE, segments),
            100)
        .compose(committed -> {
          results.add(committed);
          return commitSequentially(next, total, results);
        });
  }

  /// Retries on UNAVAILABLE and TIMEOUT, as a real writer does.
  private Future<CommitResult> commit(CommitObject request, int tries) {
    return catalog
        .bus
        .request(COMMIT_OBJECT, request)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean retryable =
              failure.is(FailureCode.UNAVAILABLE) || failure.is(FailureCode.TIMEOUT);
          return retryable && tries > 0 ? commit(request, tries - 1) : Future.failedFuture(failure);
        });
  }

  private void commit(int total) {
    var next = new AtomicInteger();
    var results = new CopyOnWriteArrayList<CommitResult>();
    Promise<Void> all = Promise.promise();
    catalog.vertx.runOnContext(_ ->
        Future.all(
                IntStream.range(0, CALLERS)
                    .mapToObj(_ -> commitSequentially(next, total, results))
                    .toList())
            .<Void>mapEmpty()
            .onComplete(all));
    CatalogFixture.await(all.future());
  }

  @Test
  void concurrentCommitsGetDistinctSequenceNumbers() {
    commit(6000);
    assertThat(catalog.sql("SELECT count(DISTINCT seq) FROM version")).isEqualTo(6000);
  }

  /// A reader that resumes from its last sequence number must see each change once and in order.
  @Test
  void changeLogReaderSeesNoGaps() throws SQLException {
    var other = CatalogFixture.onSameDatabase(catalog);
    var next = new AtomicInteger();
    var results = new CopyOnWriteArrayList<CommitResult>();
    var writers =
        Future.all(
            IntStream.range(0, 32).mapToObj(_ -> commitSequentially(next, 1500, results)).toList());
    var deletes = new AtomicInteger();
    var deleters =
        Future.all(IntStream.range(0, 8).mapToObj(_ -> delete(other, deletes, 400)).toList());
    long last = catalog.sql("SELECT min(seq) - 1 FROM change");
    try (var connection = catalog.connect();
        var query =
            connection.prepareStatement("SELECT seq FROM change WHERE seq > ? ORDER BY seq")) {
      boolean finished = false;
      while (!finished) {
        finished = writers.isComplete() && deleters.isComplete();
        query.setLong(1, last);
        var rows = query.executeQuery();
        while (rows.next()) {
          assertThat(rows.getLong(1)).isEqualTo(last + 1);
          last = rows.getLong(1);
        }
      }
    }
    CatalogFixture.await(writers);
    CatalogFixture.await(deleters);
    assertThat(catalog.sql("SELECT seq FROM change_sequence")).isEqualTo(last);
    other.close();
  }

  private static Future<Void> delete(CatalogFixture target, AtomicInteger next, int total) {
    int n = next.getAndIncrement();
    if (n >= total) {
      return Future.succeededFuture();
    }
    var key = new DeleteKey("dir/" + n % 97 + "/" + n, null, WritePrecondition.NONE);
    return target
        .bus
        .request(DELETE_OBJECTS, new DeleteObjects("load", List.of(key)))
        .compose(_ -> delete(target, next, total));
  }

  private void setVersioning(String status) {
    catalog.call(
        CatalogContract.UPDATE_BUCKET,
        new UpdateBucket("load", null, null, null, null, null, status));
  }

  @Test
  @DisplayName("F6: versioning can be changed on a bucket under continuous load")
  void busyBucketCanBeUpdated() {
    setVersioning("Enabled");
    var deletes = new AtomicInteger();
    int total = 3_000;
    var deleters = IntStream.range(0, 32).mapToObj(_ -> delete(catalog, deletes, total)).toList();
    await().until(() -> deletes.get() > 100);
    setVersioning("Suspended");
    assertThat(deletes).hasValueLessThan(total / 2);
    deletes.set(total);
    deleters.forEach(CatalogFixture::await);
  }

  @Test
  void preconditionHoldsAcrossTwoCatalogs() {
    var other = CatalogFixture.onSameDatabase(catalog);
    var absent = new WritePrecondition(null, "*");
    for (int round = 0; round < 10; round++) {
      var key = "k" + round;
      var responses =
          IntStream.range(0, 20)
              .mapToObj(i ->
                  (i % 2 == 0 ? catalog : other)
                      .bus.request(
                          COMMIT_OBJECT, catalog.commitRequest(session, "load", key, absent)))
              .toList();
      CatalogFixture.await(Future.join(responses).transform(_ -> Future.succeededFuture()));
      assertThat(responses.stream().filter(Future::succeeded)).hasSize(1);
    }
    other.close();
  }

  @Test
  void commitsSurviveConnectionLoss() {
    var next = new AtomicInteger();
    var results = new CopyOnWriteArrayList<CommitResult>();
    var writers =
        Future.all(
            IntStream.range(0, 32).mapToObj(_ -> commitSequentially(next, 2000, results)).toList());
    while (!writers.isComplete()) {
      int before = results.size();
      catalog.sql(
          "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
              + " WHERE datname = current_database() AND pid <> pg_backend_pid()");
      catalog.sql("SELECT 1 FROM pg_sleep(0.1)");
      // A slow machine needs longer to connect and commit.
      await().atMost(1, MINUTES).until(() -> writers.isComplete() || results.size() > before);
    }
    CatalogFixture.await(writers);
    assertThat(catalog.sql("SELECT count(*) FROM version")).isEqualTo(2000);
    assertThat(catalog.sql("SELECT count(*) FROM change WHERE kind = 'object-committed'"))
        .isEqualTo(2000);
  }

  @Test
  void reportsDatabaseOutageAndRecovers() {
    catalog.put(session, "load", "before");
    var database = catalog.address.database();
    catalog.adminSql("ALTER DATABASE " + database + " ALLOW_CONNECTIONS false");
    catalog.adminSql(
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = '"
            + database
            + "'");
    var failure =
        catalog.expectFailure(
            COMMIT_OBJECT, catalog.commitRequest(session, "load", "k", WritePrecondition.NONE));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text()).contains("database").doesNotContain("FATAL");
    catalog.adminSql("ALTER DATABASE " + database + " ALLOW_CONNECTIONS true");
    catalog.put(session, "load", "after");
  }
}
