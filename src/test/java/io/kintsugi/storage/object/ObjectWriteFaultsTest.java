package io.kintsugi.storage.object;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.testing.FakeCatalogObjects;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests writes with failing bodies, origins and catalog (F2).
class ObjectWriteFaultsTest extends ObjectTestBase {
  @Test
  void rejectsBodyOfWrongSize() {
    var body = ObjectFixture.randomBytes(4, 300_000);
    for (long declaredSize : new long[] {0, 299_999, 300_001}) {
      var failure =
          fixture.expectFailure(
              () -> fixture.putAsync("k", body, declaredSize, WritePrecondition.NONE));
      assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    }
    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  void abortedBodyStoresNothing() {
    var body = ObjectFixture.randomBytes(4, 300_000);
    var failure = fixture.expectFailure(() -> fixture.putAndAbort("k", body, 300_000));
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    fixture.call(() -> fixture.delay(200));
    assertThat(fixture.catalog.objects.commits).isEmpty();
    assertThat(fixture.origins).allMatch(origin -> origin.files.isEmpty());
  }

  @Test
  void failsWhenTooManyOriginsFail() {
    fixture.origins.forEach(origin -> origin.fault = Fault.WRITE_REFUSED);
    assertThat(failingPut(200_000).code()).isEqualTo(FailureCode.UNAVAILABLE);
    fixture.origins.forEach(origin -> origin.fault = Fault.FULL);
    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.STORAGE_ERROR);
    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  void originShortageReducesDataShardsOnly() {
    fixture.origins.subList(4, 7).forEach(origin -> origin.selectable = false);
    var body = ObjectFixture.randomBytes(1, 2 * STRIPE);
    fixture.put("k", body);
    assertThat(fixture.segment("k", 0).layout()).isEqualTo(new ErasureLayout(2, 2));
    assertContent("k", body);
    fixture.catalog.objects.onShortage = "refuse";
    fixture.call(() -> fixture.delay(1_100));
    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.UNAVAILABLE);
    fixture.catalog.objects.onShortage = "degrade";
    fixture.call(() -> fixture.delay(1_100));
    fixture.origins.subList(2, 7).forEach(origin -> origin.selectable = false);
    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void retriesCommitAfterLostResponse() {
    fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.RESPONSE_LOST);
    var body = ObjectFixture.randomBytes(1, 1000);
    fixture.put("k", body);
    assertThat(fixture.catalog.objects.commits).hasSize(2);
    assertThat(fixture.catalog.objects.commits.get(0))
        .isEqualTo(fixture.catalog.objects.commits.get(1));
    assertContent("k", body);
  }

  @Test
  void doesNotRetryRejectedCommit() {
    fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.REFUSED);
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(fixture.catalog.objects.commits).hasSize(1);
  }

  @Test
  void unknownCommitOutcomeBlocksLowWaterMark() throws Exception {
    fixture.catalog.discardsFail = true;
    fixture.catalog.sessionLeaseMillis = 3_000;
    redeploy(CONFIG);
    for (int attempt = 0; attempt < 3; attempt++) {
      fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.HANGS);
    }
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(fixture.catalog.objects.commits).hasSizeGreaterThan(1);
    var unknown = fixture.catalog.objects.commits.getFirst().sessionId();
    fixture.catalog.objects.commitFaults.clear();
    fixture.put("k", ObjectFixture.randomBytes(1, 10));
    assertThat(fixture.catalog.objects.commits.getLast().sessionId()).isNotEqualTo(unknown);
    assertThat(fixture.catalog.sessionRenewals)
        .filteredOn(renewal -> renewal.sessionId().equals(unknown))
        .isNotEmpty()
        .allMatch(renewal -> renewal.lowWatermark() == WriteId.FORMAT_5_BIT + 1);

    fixture.catalog.discardsFail = false;
    assertDiscarded(fixture.catalog.objects.commits.getFirst());
  }

  @Test
  void discardsShardsOfRejectedCommitsOnly() {
    fixture.put("k", ObjectFixture.randomBytes(1, 2 * STRIPE));
    for (int size : new int[] {10, 2 * STRIPE}) {
      fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.REFUSED);
      assertThat(failingPut(size).code()).isEqualTo(FailureCode.PRECONDITION_FAILED);
      assertDiscarded(fixture.catalog.objects.commits.getLast());
      fixture.catalog.discarded.clear();
    }
  }

  private void assertDiscarded(CommitObject commit) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() ->
            assertThat(fixture.catalog.discarded)
                .extracting(shard -> shard.location().attemptId())
                .containsExactlyElementsOf(
                    commit.segments().getFirst().locations().stream()
                        .map(ShardLocation::attemptId)
                        .toList()));
  }

  @Test
  void refusesUnmetConditionBeforeWriting() {
    var body = ObjectFixture.randomBytes(1, 2 * STRIPE);
    var failure =
        fixture.expectFailure(
            () -> fixture.putAsync("k", body, body.length(), new WritePrecondition("*", null)));
    assertThat(failure.code()).isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(fixture.origins).allMatch(origin -> origin.files.isEmpty());
  }

  @Test
  @DisplayName("F6: a PUT abandoned during a slow flush is not committed")
  void doesNotCommitAbandonedPut() {
    fixture.origins.forEach(origin -> origin.flushMillis = 500);
    var failure =
        fixture.expectFailure(() ->
            fixture.putAndAbandon(
                "k",
                ObjectFixture.randomBytes(1, 1000),
                () -> fixture.origins.stream().anyMatch(origin -> !origin.batchSizes.isEmpty())));
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  @DisplayName("F6: a PUT abandoned during a catalog outage is not retried")
  void doesNotRetryAbandonedCommit() {
    fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.HANGS);
    var old = ObjectFixture.randomBytes(1, 1000);
    var failure =
        fixture.expectFailure(() ->
            fixture.putAndAbandon("k", old, () -> !fixture.catalog.objects.commits.isEmpty()));
    assertThat(failure.code()).as("the commit outcome is unknown").isEqualTo(FailureCode.TIMEOUT);
    assertThat(fixture.catalog.objects.commits).hasSize(1);
  }

  @Test
  void sharingSelfCopyPreservesConcurrentOverwrite() {
    var objects = fixture.catalog.objects;
    var fresh = ObjectFixture.randomBytes(2, 700);
    fixture.put("k", ObjectFixture.randomBytes(1, 500));
    fixture.put("fresh", fresh);
    objects.beforeShare =
        () -> objects.replace("k", requireNonNull(objects.entry(ObjectFixture.BUCKET, "fresh")));
    fixture.call(() -> fixture.copyAsync("k", "k", null, null));
    assertContent("k", fresh);
    assertThat(objects.commits).hasSize(2);
  }

  @Test
  void selfCopyNeedsNoOriginAndSurvivesALostResponse() {
    var body = ObjectFixture.randomBytes(1, STRIPE);
    fixture.put("k", body);
    var segment = fixture.segment("k", 0);
    fixture.origins.forEach(origin -> origin.selectable = false);
    fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.RESPONSE_LOST);
    fixture.call(() -> fixture.copyAsync("k", "k", null, null));
    assertThat(fixture.segment("k", 0)).isEqualTo(segment);
    assertContent("k", body);
  }

  @Test
  @DisplayName("F6: a self-copy does not undo a concurrent overwrite")
  void selfCopyPreservesConcurrentOverwrite() throws Exception {
    var fresh = ObjectFixture.randomBytes(2, 700);
    fixture.put("k", ObjectFixture.randomBytes(1, 500));
    fixture.put("fresh", fresh);
    fixture.origins.forEach(origin -> {
      origin.flushMillis = 300;
      origin.batchSizes.clear();
    });
    var info = new ObjectInfo(0, "", "image/png", Map.of(), Map.of(), Instant.EPOCH);
    var copied =
        fixture.call(() -> {
          // Encryption makes the copy rewrite the data.
          var copying = fixture.copyAsync("k", "k", null, info, EncryptionRequest.SSE_S3);
          return fixture
              .pollUntil(
                  () -> fixture.origins.stream().anyMatch(o -> !o.batchSizes.isEmpty()), 1500)
              .compose(_ -> {
                fixture.catalog.objects.replace(
                    "k",
                    requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "fresh")));
                return copying;
              });
        });
    assertThat(copied.info().etag()).isEqualTo(md5(fresh));
    assertThat(copied.info().contentType()).isEqualTo("image/png");
    assertContent("k", fresh);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @DisplayName("F6: an abandoned copy is not committed")
  void doesNotCommitAbandonedCopy(boolean part) {
    fixture.put("from", ObjectFixture.randomBytes(1, 1000));
    var failure =
        fixture.expectFailure(() -> {
          Future<?> copy =
              part
                  ? fixture.copyPartAsync("from", 0, 9)
                  : fixture.copyAsync("from", "whole", null, null);
          fixture
              .env()
              .bus()
              .publish(ObjectContract.COPY_ABANDONED, new ObjectContract.CopyAbandoned("whole"));
          return copy;
        });
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    assertThat(fixture.catalog.objects.commits).hasSize(1);
  }

  @Test
  void oversizedSegmentDoesNotLeakMemoryPermit() throws Exception {
    var hugeSegments = new DataPathConfig(1L << 42, 400, 30_000, 150, 200, 131_072, 2_000);
    redeploy(hugeSegments, 1_000_000);
    fixture.expectFailure(() ->
        fixture.putAsync("k", ObjectFixture.randomBytes(1, 10), 1L << 41, WritePrecondition.NONE));
    fixture.put("k", ObjectFixture.randomBytes(1, 10));
  }

  @Test
  void writeSucceedsBesideAStalledOneWhenMemoryIsShort() throws Exception {
    redeploy(CONFIG, 1_000_000);
    var body = ObjectFixture.randomBytes(1, STRIPE);
    fixture.call(() -> {
      fixture.putWithoutEnd("stuck", body, body.length() + 1L);
      return fixture.putAsync("k", body, body.length(), WritePrecondition.NONE);
    });
    assertContent("k", body);
  }

  @Test
  void replacesLostSession() {
    fixture.catalog.objects.commitFaults.add(FakeCatalogObjects.CommitFault.SESSION_CLOSED);
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.UNAVAILABLE);
    var first = fixture.catalog.objects.commits.getFirst().sessionId();
    fixture.put("k", ObjectFixture.randomBytes(1, 10));
    assertThat(fixture.catalog.objects.commits.getLast().sessionId()).isNotEqualTo(first);
  }

  @Test
  void renewalKeepsLowWaterMarkAtPendingWrite() throws Exception {
    // Neither the write nor the lease may time out, however slow the machine is.
    redeploy(new DataPathConfig(4L << 30, 60_000, 60_000, 60_000, 200, 131_072, 60_000));
    fixture.put("k", ObjectFixture.randomBytes(1, 10));
    for (var origin : fixture.origins) {
      origin.fault = Fault.FLUSH_HANGS;
      origin.batchSizes.clear();
    }
    fixture.call(() -> {
      fixture.putAsync("slow", ObjectFixture.randomBytes(1, 10), 10, WritePrecondition.NONE);
      return Future.succeededFuture();
    });
    fixture.awaitUntil(
        () -> fixture.origins.stream().anyMatch(origin -> !origin.batchSizes.isEmpty()));
    fixture.catalog.sessionRenewals.clear();
    // The end of a fence makes a session renew at once.
    fixture
        .env()
        .bus()
        .publish(CatalogJournalContract.FENCE_CHANGED, new FenceState(FenceCode.READY, null));
    fixture.awaitUntil(() -> !fixture.catalog.sessionRenewals.isEmpty());
    // The first PUT used ids 1 to 4, and the pending one has reserved id 5.
    assertThat(fixture.catalog.sessionRenewals.getLast().lowWatermark())
        .isEqualTo(WriteId.FORMAT_5_BIT + 5);
  }

  @ParameterizedTest
  @EnumSource(
      value = Fault.class,
      names = {
        "WRITE_REFUSED",
        "FULL",
        "WRITE_HANGS",
        "WRITE_STALLS",
        "FLUSH_HANGS",
        "WRITE_BREAKS"
      })
  void toleratesOneFailingOrigin(Fault fault) {
    fixture.origins.get(2).fault = fault;
    for (int size : new int[] {5, 6 * STRIPE}) {
      var body = ObjectFixture.randomBytes(size, size);
      fixture.healEvents.clear();
      fixture.put("k", body);
      var notDurable =
          fixture.segment("k", 0).locations().stream()
              .filter(location -> !location.durable())
              .toList();
      assertContent("k", body);
      if ((fault != Fault.WRITE_STALLS && fault != Fault.WRITE_BREAKS) || size > 5) {
        boolean used =
            fixture.segment("k", 0).locations().stream()
                .anyMatch(location -> location.originId().equals("disk-2"));
        assertThat(notDurable)
            .extracting(ShardLocation::originId)
            .isEqualTo(used ? List.of("disk-2") : List.of());
        assertThat(fixture.healEvents).hasSize(used ? 1 : 0);
      }
    }
  }
}
