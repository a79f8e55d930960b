package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.CutWire.Place;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that a COMMIT with a lost response is neither assumed to have succeeded nor applied twice.
@Timeout(60)
class UnknownOutcomeIT {
  private static final String BUCKET = "unknown";

  /// Long enough that a slow disk cannot trigger it.
  private static final long TIMEOUT_MILLIS = 60_000;

  private static House house;
  private static CutWire wire;
  private static House far;
  private static String session;

  @BeforeAll
  static void open() {
    house = new House();
    wire = new CutWire(house.address);
    far = House.through(house, wire.port(), TIMEOUT_MILLIS);
    house.bucket(BUCKET);
    session = house.session();
  }

  @AfterAll
  static void close() {
    far.close();
    wire.close();
    house.close();
  }

  private static DeleteObjects deletion(String key) {
    return new DeleteObjects(
        BUCKET, java.util.List.of(new DeleteKey(key, null, WritePrecondition.NONE)));
  }

  private static String current(String key) {
    return house.ask(FIND_OBJECT, new FindObject(BUCKET, key, null)).versionId();
  }

  private static long changes(String kind, String key) {
    return house.sql(
        "SELECT count(*) FROM change WHERE kind = '%s' AND body ->> 'key' = '%s'"
            .formatted(kind, key));
  }

  @ParameterizedTest
  @EnumSource(names = {"BEFORE_ANSWER", "RESET"})
  void aDeleteWhoseAnswerWasLostIsNotRepeatedOverWhatWasStoredSince(Place place) {
    house.put(session, BUCKET, "deleted");
    long before = changes("object-deleted", "deleted");
    var since = new AtomicReference<Committed>();
    wire.cut(place, () -> since.set(house.put(session, BUCKET, "deleted")));

    var refusal = far.refusal(DELETE_OBJECTS, deletion("deleted"));

    assertThat(wire.wasCut()).isTrue();
    assertThat(refusal.code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(refusal.text()).contains("unknown");
    assertThat(current("deleted")).isEqualTo(since.get().versionId());
    assertThat(changes("object-deleted", "deleted")).isEqualTo(before + 1);
    assertThat(wire.commits()).isEqualTo(1);
  }

  @Test
  void aDeleteThatNeverReachedTheDatabaseIsNotTakenForDone() {
    var kept = house.put(session, BUCKET, "kept");
    wire.cut(Place.BEFORE_COMMIT, () -> {});

    var refusal = far.refusal(DELETE_OBJECTS, deletion("kept"));

    assertThat(wire.wasCut()).isTrue();
    assertThat(refusal.code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(current("kept")).isEqualTo(kept.versionId());
    assertThat(changes("object-deleted", "kept")).isZero();
  }

  @ParameterizedTest
  @EnumSource(names = {"BEFORE_ANSWER", "RESET"})
  void aPutWhoseAnswerWasLostIsAskedForAgainAndStoredOnce(Place place) {
    var key = "put-" + place;
    var request = house.commitment(session, BUCKET, key, WritePrecondition.NONE);
    wire.cut(place, () -> {});

    var committed = far.ask(COMMIT_OBJECT, request);

    assertThat(wire.wasCut()).isTrue();
    assertThat(wire.commits()).isEqualTo(2);
    assertThat(committed.versionId()).isEqualTo(request.versionId());
    assertThat(current(key)).isEqualTo(request.versionId());
    assertThat(changes("object-committed", key)).isEqualTo(1);
  }

  @Test
  void aDatabaseThatFallsSilentHoldsUpCommitsForAWhileOnly() {
    var request = house.commitment(session, BUCKET, "silent", WritePrecondition.NONE);
    try (var hasty = House.through(house, wire.port(), 2_000)) {
      wire.cut(Place.SILENT, () -> {});

      var committed = hasty.ask(COMMIT_OBJECT, request);

      assertThat(wire.wasCut()).isTrue();
      assertThat(committed.versionId()).isEqualTo(request.versionId());
    }
    assertThat(changes("object-committed", "silent")).isEqualTo(1);
  }

  @Test
  void aPutThatIsAskedForAgainDoesNotCoverWhatWasStoredSince() {
    var request = house.commitment(session, BUCKET, "covered", WritePrecondition.NONE);
    var since = new AtomicReference<Committed>();
    wire.cut(Place.BEFORE_ANSWER, () -> since.set(house.put(session, BUCKET, "covered")));

    var committed = far.ask(COMMIT_OBJECT, request);

    assertThat(wire.wasCut()).isTrue();
    assertThat(committed.versionId()).isEqualTo(request.versionId());
    assertThat(since.get().seq()).isGreaterThan(committed.seq());
    assertThat(current("covered")).isEqualTo(since.get().versionId());
    assertThat(changes("object-committed", "covered")).isEqualTo(2);
  }

  @Test
  void aPutThatNeverReachedTheDatabaseIsStoredByTheNextTry() {
    var request = house.commitment(session, BUCKET, "late", WritePrecondition.NONE);
    wire.cut(Place.BEFORE_COMMIT, () -> {});

    assertThat(far.ask(COMMIT_OBJECT, request).versionId()).isEqualTo(request.versionId());

    assertThat(wire.wasCut()).isTrue();
    assertThat(current("late")).isEqualTo(request.versionId());
    assertThat(changes("object-committed", "late")).isEqualTo(1);
  }
}
