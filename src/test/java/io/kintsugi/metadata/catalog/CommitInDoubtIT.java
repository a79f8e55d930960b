package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.metadata.catalog.CommitFaultProxy.Fault;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that a COMMIT with a lost response is neither assumed to have succeeded nor applied twice.
@Timeout(60)
class CommitInDoubtIT {
  private static final String BUCKET = "unknown";

  /// Long enough that a slow disk cannot trigger it.
  private static final long TIMEOUT_MILLIS = 60_000;

  private static CatalogFixture catalog;
  private static CommitFaultProxy proxy;
  private static CatalogFixture proxied;
  private static String session;

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    proxy = new CommitFaultProxy(catalog.address);
    proxied = CatalogFixture.viaProxy(catalog, proxy.port(), TIMEOUT_MILLIS);
    catalog.createBucket(BUCKET);
    session = catalog.openSession();
  }

  @AfterAll
  static void tearDown() {
    proxied.close();
    proxy.close();
    catalog.close();
  }

  private static DeleteObjects deletion(String key) {
    return new DeleteObjects(
        BUCKET, java.util.List.of(new DeleteKey(key, null, WritePrecondition.NONE)));
  }

  private static String current(String key) {
    return catalog.call(FIND_OBJECT, new FindObject(BUCKET, key, null)).versionId();
  }

  private static long countChanges(String kind, String key) {
    return catalog.sql(
        "SELECT count(*) FROM change WHERE kind = '%s' AND body ->> 'key' = '%s'"
            .formatted(kind, key));
  }

  @ParameterizedTest
  @EnumSource(names = {"BEFORE_RESPONSE", "RESET"})
  void inDoubtDeleteIsNotRetried(Fault fault) {
    catalog.put(session, BUCKET, "deleted");
    long before = countChanges("object-deleted", "deleted");
    var laterPut = new AtomicReference<CommitResult>();
    proxy.failNextCommit(fault, () -> laterPut.set(catalog.put(session, BUCKET, "deleted")));

    var failure = proxied.expectFailure(DELETE_OBJECTS, deletion("deleted"));

    assertThat(proxy.wasTriggered()).isTrue();
    assertThat(failure.code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(failure.text()).contains("unknown");
    assertThat(current("deleted")).isEqualTo(laterPut.get().versionId());
    assertThat(countChanges("object-deleted", "deleted")).isEqualTo(before + 1);
    assertThat(proxy.commits()).isEqualTo(1);
  }

  @Test
  void lostDeleteIsNotReportedAsSuccess() {
    var kept = catalog.put(session, BUCKET, "kept");
    proxy.failNextCommit(Fault.BEFORE_COMMIT, () -> {});

    var failure = proxied.expectFailure(DELETE_OBJECTS, deletion("kept"));

    assertThat(proxy.wasTriggered()).isTrue();
    assertThat(failure.code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(current("kept")).isEqualTo(kept.versionId());
    assertThat(countChanges("object-deleted", "kept")).isZero();
  }

  @ParameterizedTest
  @EnumSource(names = {"BEFORE_RESPONSE", "RESET"})
  void inDoubtPutIsRetriedAndStoredOnce(Fault fault) {
    var key = "put-" + fault;
    var request = catalog.commitRequest(session, BUCKET, key, WritePrecondition.NONE);
    proxy.failNextCommit(fault, () -> {});

    var committed = proxied.call(COMMIT_OBJECT, request);

    assertThat(proxy.wasTriggered()).isTrue();
    assertThat(proxy.commits()).isEqualTo(2);
    assertThat(committed.versionId()).isEqualTo(request.versionId());
    assertThat(current(key)).isEqualTo(request.versionId());
    assertThat(countChanges("object-committed", key)).isEqualTo(1);
  }

  @Test
  void commitRecoversFromUnresponsiveConnection() {
    var request = catalog.commitRequest(session, BUCKET, "silent", WritePrecondition.NONE);
    try (var shortTimeout = CatalogFixture.viaProxy(catalog, proxy.port(), 2_000)) {
      proxy.failNextCommit(Fault.HANG, () -> {});

      var committed = shortTimeout.call(COMMIT_OBJECT, request);

      assertThat(proxy.wasTriggered()).isTrue();
      assertThat(committed.versionId()).isEqualTo(request.versionId());
    }
    assertThat(countChanges("object-committed", "silent")).isEqualTo(1);
  }

  @Test
  void retriedPutDoesNotOverwriteLaterPut() {
    var request = catalog.commitRequest(session, BUCKET, "covered", WritePrecondition.NONE);
    var laterPut = new AtomicReference<CommitResult>();
    proxy.failNextCommit(
        Fault.BEFORE_RESPONSE, () -> laterPut.set(catalog.put(session, BUCKET, "covered")));

    var committed = proxied.call(COMMIT_OBJECT, request);

    assertThat(proxy.wasTriggered()).isTrue();
    assertThat(committed.versionId()).isEqualTo(request.versionId());
    assertThat(laterPut.get().seq()).isGreaterThan(committed.seq());
    assertThat(current("covered")).isEqualTo(laterPut.get().versionId());
    assertThat(countChanges("object-committed", "covered")).isEqualTo(2);
  }

  @Test
  void lostPutIsStoredByRetry() {
    var request = catalog.commitRequest(session, BUCKET, "late", WritePrecondition.NONE);
    proxy.failNextCommit(Fault.BEFORE_COMMIT, () -> {});

    assertThat(proxied.call(COMMIT_OBJECT, request).versionId()).isEqualTo(request.versionId());

    assertThat(proxy.wasTriggered()).isTrue();
    assertThat(current("late")).isEqualTo(request.versionId());
    assertThat(countChanges("object-committed", "late")).isEqualTo(1);
  }
}
