package io.kintsugi.object;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.object.FakeOrigin.Fault;
import io.kintsugi.object.support.DataPathConfig;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests writes with failing bodies, origins and catalog (F2).
class ObjectWriteFaultsTest extends InHouse {
  @Test
  void aBodyOfAnotherSizeLeavesNothing() {
    var body = House.random(4, 300_000);
    for (long announced : new long[] {0, 299_999, 300_001}) {
      var failure =
          house.failing(() -> house.putting("k", body, announced, WritePrecondition.NONE));
      assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    }
    assertThat(house.catalog.commits).isEmpty();
  }

  @Test
  void aSenderThatGoesAwayLeavesNothing() {
    var body = House.random(4, 300_000);
    var failure = house.failing(() -> house.aborting("k", body, 300_000));
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    house.on(() -> house.later(200));
    assertThat(house.catalog.commits).isEmpty();
    assertThat(house.origins).allMatch(origin -> origin.files.isEmpty());
  }

  @Test
  void aPutFailsWhenTooManyOriginsDo() {
    house.origins.forEach(origin -> origin.fault = Fault.WRITE_REFUSED);
    assertThat(failingPut(200_000).code()).isEqualTo(FailureCode.UNAVAILABLE);
    house.origins.forEach(origin -> origin.fault = Fault.FULL);
    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.STORAGE_ERROR);
    assertThat(house.catalog.commits).isEmpty();
  }

  @Test
  void shortageKeepsParityAndNarrowsData() {
    house.origins.subList(4, 7).forEach(origin -> origin.placed = false);
    var body = House.random(1, 2 * STRIPE);
    house.put("k", body);
    assertThat(house.segment("k", 0).layout()).isEqualTo(new ErasureLayout(2, 2));
    assertWhole("k", body);
    house.catalog.onShortage = "refuse";
    house.on(() -> house.later(1_100));
    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.UNAVAILABLE);
    house.catalog.onShortage = "degrade";
    house.on(() -> house.later(1_100));
    house.origins.subList(2, 7).forEach(origin -> origin.placed = false);
    assertThat(failingPut(2 * STRIPE).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void aCommitWithoutAnAnswerIsAskedForAgain() {
    house.catalog.mishaps.add(FakeCatalog.Mishap.ANSWER_LOST);
    var body = House.random(1, 1000);
    house.put("k", body);
    assertThat(house.catalog.commits).hasSize(2);
    assertThat(house.catalog.commits.get(0)).isEqualTo(house.catalog.commits.get(1));
    assertWhole("k", body);
  }

  @Test
  void aCommitThatIsRefusedIsNotAskedForAgain() {
    house.catalog.mishaps.add(FakeCatalog.Mishap.REFUSED);
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(house.catalog.commits).hasSize(1);
  }

  @Test
  void aCommitWhoseOutcomeStaysUnknownHoldsItsLowWater() throws Exception {
    house.catalog.leaseMillis = 3_000;
    redeploy(SETTINGS);
    for (int asked = 0; asked < 3; asked++) {
      house.catalog.mishaps.add(FakeCatalog.Mishap.SILENT);
    }
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(house.catalog.commits).hasSizeGreaterThan(1);
    var unknown = house.catalog.commits.getFirst().sessionId();
    house.catalog.mishaps.clear();
    house.put("k", House.random(1, 10));
    assertThat(house.catalog.commits.getLast().sessionId()).isNotEqualTo(unknown);
    assertThat(house.catalog.renewals)
        .filteredOn(renewal -> renewal.sessionId().equals(unknown))
        .isNotEmpty()
        .allMatch(renewal -> renewal.lowWater() == 1);
  }

  @Test
  @DisplayName("F6: a PUT abandoned during a slow flush is not committed")
  void aPutThatNobodyWaitsForIsNotCommitted() {
    house.origins.forEach(origin -> origin.flushMillis = 500);
    var failure =
        house.failing(() ->
            house.forsaking(
                "k",
                House.random(1, 1000),
                () -> house.origins.stream().anyMatch(origin -> !origin.requests.isEmpty())));
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    assertThat(house.catalog.commits).isEmpty();
  }

  @Test
  @DisplayName("F6: a PUT abandoned during a catalog outage is not retried")
  void aCommitThatNobodyWaitsForIsNotAskedForAgain() {
    house.catalog.mishaps.add(FakeCatalog.Mishap.SILENT);
    var old = House.random(1, 1000);
    var failure =
        house.failing(() -> house.forsaking("k", old, () -> !house.catalog.commits.isEmpty()));
    assertThat(failure.code()).as("the commit outcome is unknown").isEqualTo(FailureCode.TIMEOUT);
    assertThat(house.catalog.commits).hasSize(1);
  }

  @Test
  @DisplayName("F6: a self-copy does not undo a concurrent overwrite")
  void aCopyOntoItselfGivesWayToWhatIsNewer() throws Exception {
    var fresh = House.random(2, 700);
    house.put("k", House.random(1, 500));
    house.put("fresh", fresh);
    house.origins.forEach(origin -> {
      origin.flushMillis = 300;
      origin.requests.clear();
    });
    var info = new ObjectInfo(0, "", "image/png", Map.of(), Map.of(), Instant.EPOCH);
    var copied =
        house.on(() -> {
          var copying = house.copying("k", "k", null, info);
          return house
              .until(() -> house.origins.stream().anyMatch(o -> !o.requests.isEmpty()), 1500)
              .compose(_ -> {
                house.catalog.replace("k", requireNonNull(house.catalog.entry("fresh")));
                return copying;
              });
        });
    assertThat(copied.info().etag()).isEqualTo(md5(fresh));
    assertThat(copied.info().contentType()).isEqualTo("image/png");
    assertWhole("k", fresh);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @DisplayName("F6: an abandoned copy is not committed")
  void aCopyThatNobodyWaitsForIsNotCommitted(boolean part) {
    house.put("from", House.random(1, 1000));
    var failure =
        house.failing(() -> {
          Future<?> copy =
              part ? house.copyingPart("from", 0, 9) : house.copying("from", "whole", null, null);
          house
              .env()
              .bus()
              .publish(ObjectContract.COPY_FORSAKEN, new ObjectContract.CopyForsaken("whole"));
          return copy;
        });
    assertThat(failure.code()).isEqualTo(FailureCode.CANCELLED);
    assertThat(house.catalog.commits).hasSize(1);
  }

  @Test
  void aSizeThatNoSegmentCanHaveTakesNoRoomForGood() throws Exception {
    var endless = new DataPathConfig(1L << 42, 400, 3_000, 150, 200, 131_072, 2_000);
    redeploy(endless, 1_000_000);
    house.failing(() -> house.putting("k", House.random(1, 10), 1L << 41, WritePrecondition.NONE));
    house.put("k", House.random(1, 10));
  }

  @Test
  void whoFindsNoRoomIsToldToSlowDown() throws Exception {
    redeploy(SETTINGS, 1_000_000);
    var body = House.random(1, STRIPE);
    var failure =
        house.failing(() -> {
          // This write never ends, so it keeps its memory permit.
          house.stuck("stuck", body, body.length() + 1L);
          return house.putting("k", body, body.length(), WritePrecondition.NONE);
        });
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.detail("what")).isEqualTo("slow-down");
  }

  @Test
  void aLostSessionIsFollowedByANewOne() {
    house.catalog.mishaps.add(FakeCatalog.Mishap.SESSION_CLOSED);
    assertThat(failingPut(10).code()).isEqualTo(FailureCode.UNAVAILABLE);
    var first = house.catalog.commits.getFirst().sessionId();
    house.put("k", House.random(1, 10));
    assertThat(house.catalog.commits.getLast().sessionId()).isNotEqualTo(first);
  }

  @Test
  void aSessionIsRenewedAndLowWaterWaitsForWhatIsUnderWay() throws Exception {
    house.catalog.leaseMillis = 2_000;
    redeploy(SETTINGS);
    house.put("k", House.random(1, 10));
    house.origins.forEach(origin -> origin.fault = Fault.FLUSH_HANGS);
    int before = house.catalog.renewals.size();
    house.on(() -> {
      house.putting("slow", House.random(1, 10), 10, WritePrecondition.NONE);
      return Future.succeededFuture();
    });
    house.awaitUntil(() -> house.catalog.renewals.size() > before + 2);
    // The first PUT used ids 1 to 4, and the pending one has reserved id 5.
    assertThat(house.catalog.renewals.getLast().lowWater()).isEqualTo(5);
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
  void oneOriginThatTakesNoBytesDoesNotStopAPut(Fault fault) {
    house.origins.get(2).fault = fault;
    for (int size : new int[] {5, 6 * STRIPE}) {
      var body = House.random(size, size);
      house.catalog.hints.clear();
      house.put("k", body);
      var unlanded = house.segment("k", 0).locations().stream().filter(at -> !at.landed()).toList();
      assertWhole("k", body);
      if ((fault != Fault.WRITE_STALLS && fault != Fault.WRITE_BREAKS) || size > 5) {
        boolean used =
            house.segment("k", 0).locations().stream()
                .anyMatch(at -> at.originId().equals("disk-2"));
        assertThat(unlanded)
            .extracting(ShardLocation::originId)
            .isEqualTo(used ? List.of("disk-2") : List.of());
        assertThat(house.catalog.hints).hasSize(used ? 1 : 0);
      }
    }
  }
}
