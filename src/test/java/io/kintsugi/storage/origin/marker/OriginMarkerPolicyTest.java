package io.kintsugi.storage.origin.marker;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.CatalogFacts;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Observation;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.RootContent;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Step;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests ownership classification and the order of initialization steps (T11).
class OriginMarkerPolicyTest {
  private static final String INCARNATION = "1".repeat(16);
  private static final String OTHER_INCARNATION = "2".repeat(16);
  private static final Observation EMPTY = new Observation.MarkerMissing(RootContent.EMPTY);
  private static final Observation DATA_DIRECTORIES =
      new Observation.MarkerMissing(RootContent.DATA_DIRECTORIES_ONLY);
  private static final Observation UNRECOGNIZED =
      new Observation.MarkerMissing(RootContent.UNRECOGNIZED);
  private static final Observation OURS =
      new Observation.MarkerFound(new OriginMarker.Decoded.Authentic(marker("d1", INCARNATION)));

  @Test
  void rootIsCreatedOnlyWithoutRow() {
    assertThat(next(null, new Observation.RootMissing())).isInstanceOf(Step.CreateRoot.class);
    assertThat(markerState(next(OriginLifecycle.NEW, new Observation.RootMissing())))
        .isEqualTo(MarkerState.UNREADABLE);
    assertThat(markerState(next(OriginLifecycle.READY, new Observation.RootMissing())))
        .isEqualTo(MarkerState.UNREADABLE);
  }

  @Test
  void stepsAreRowThenMarkerThenReady() {
    assertThat(next(null, EMPTY)).isEqualTo(new Step.SaveNew(null));
    assertThat(next(OriginLifecycle.NEW, EMPTY)).isInstanceOf(Step.WriteMarker.class);
    assertThat(next(OriginLifecycle.NEW, OURS)).isInstanceOf(Step.SaveReady.class);
    assertThat(markerState(next(OriginLifecycle.READY, OURS))).isEqualTo(MarkerState.OURS);
  }

  @Test
  void tornMarkerIsRewritten() {
    assertThat(next(OriginLifecycle.NEW, new Observation.MarkerTorn()))
        .isInstanceOf(Step.RewriteMarker.class);
  }

  @Test
  void readyOriginWithoutMarkerIsBlank() {
    assertThat(markerState(next(OriginLifecycle.READY, EMPTY))).isEqualTo(MarkerState.BLANK);
    assertThat(markerState(next(OriginLifecycle.READY, DATA_DIRECTORIES)))
        .isEqualTo(MarkerState.BLANK);
    assertThat(markerState(next(OriginLifecycle.READY, UNRECOGNIZED))).isEqualTo(MarkerState.BLANK);
  }

  @Test
  void unmarkedDataIsForeign() {
    for (var row : new @Nullable OriginLifecycle[] {null, OriginLifecycle.NEW}) {
      assertThat(markerState(next(row, DATA_DIRECTORIES))).isEqualTo(MarkerState.FOREIGN);
      assertThat(markerState(next(row, UNRECOGNIZED))).isEqualTo(MarkerState.FOREIGN);
    }
  }

  @Test
  void emptyCatalogRejectsNonEmptyRoot() {
    for (var observation : new Observation[] {DATA_DIRECTORIES, UNRECOGNIZED, OURS}) {
      assertThat(
              OriginMarkerPolicy.nextStep(new CatalogFacts("d1", null, true, false), observation))
          .isInstanceOfSatisfying(
              Step.Finish.class,
              step -> {
                assertThat(step.markerState()).isEqualTo(MarkerState.FOREIGN);
                assertThat(step.reason())
                    .startsWith("origin holds data that this catalog does not know");
              });
    }
  }

  @Test
  void mismatchingMarkersAreForeign() {
    assertThat(
            markerState(
                next(
                    OriginLifecycle.READY,
                    marked(new OriginMarker.Decoded.Foreign(marker("d1", INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(
            markerState(
                next(
                    OriginLifecycle.READY,
                    marked(new OriginMarker.Decoded.Authentic(marker("d2", INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(
            markerState(
                next(
                    OriginLifecycle.READY,
                    marked(new OriginMarker.Decoded.Authentic(marker("d1", OTHER_INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(
            markerState(
                next(
                    OriginLifecycle.NEW,
                    marked(new OriginMarker.Decoded.Authentic(marker("d1", OTHER_INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(markerState(next(null, OURS))).isEqualTo(MarkerState.FOREIGN);
  }

  @Test
  void wrongKeyIsDistinguishedFromUnreadableMarker() {
    assertThat(
            markerState(
                next(
                    OriginLifecycle.READY,
                    marked(new OriginMarker.Decoded.WrongKey(marker("d1", INCARNATION))))))
        .isEqualTo(MarkerState.KEY_MISMATCH);
    assertThat(
            markerState(
                next(OriginLifecycle.READY, marked(new OriginMarker.Decoded.Unreadable("torn")))))
        .isEqualTo(MarkerState.UNREADABLE);
    assertThat(next(OriginLifecycle.READY, new Observation.Failed("I/O error", false)))
        .isEqualTo(new Step.Finish(MarkerState.UNREADABLE, "I/O error"));
    assertThat(MarkerState.KEY_MISMATCH.label()).isEqualTo("key-mismatch");
  }

  @Test
  void removedIdIsNeverReused() {
    for (var observation : new Observation[] {EMPTY, OURS, new Observation.RootMissing()}) {
      assertThat(markerState(next(OriginLifecycle.REMOVED, observation)))
          .isEqualTo(MarkerState.FOREIGN);
      assertThat(replace(OriginLifecycle.REMOVED, observation)).isNotInstanceOf(Step.SaveNew.class);
    }
  }

  @Test
  void blankOriginIsReplacedWithNewIncarnation() {
    assertThat(replace(OriginLifecycle.READY, EMPTY)).isEqualTo(new Step.SaveNew(INCARNATION));
    assertThat(replace(OriginLifecycle.READY, DATA_DIRECTORIES))
        .isEqualTo(new Step.SaveNew(INCARNATION));
  }

  @Test
  void interruptedReplacementResumes() {
    assertThat(replace(OriginLifecycle.NEW, EMPTY)).isInstanceOf(Step.WriteMarker.class);
    assertThat(replace(OriginLifecycle.NEW, DATA_DIRECTORIES)).isInstanceOf(Step.WriteMarker.class);
    assertThat(replace(OriginLifecycle.NEW, new Observation.MarkerTorn()))
        .isInstanceOf(Step.RewriteMarker.class);
    assertThat(replace(OriginLifecycle.NEW, OURS)).isInstanceOf(Step.SaveReady.class);
  }

  @Test
  void ownedOriginIsNotReplaced() {
    assertThat(markerState(replace(OriginLifecycle.READY, OURS))).isEqualTo(MarkerState.OURS);
  }

  @Test
  void nonBlankOriginIsNotReplaced() {
    assertThat(replace(OriginLifecycle.READY, UNRECOGNIZED)).isInstanceOf(Step.Reject.class);
    assertThat(replace(null, DATA_DIRECTORIES)).isInstanceOf(Step.Reject.class);
    assertThat(replace(OriginLifecycle.READY, new Observation.RootMissing()))
        .isInstanceOf(Step.Reject.class);
    assertThat(replace(OriginLifecycle.READY, new Observation.Failed("x", false)))
        .isInstanceOf(Step.Reject.class);
    assertThat(
            replace(
                OriginLifecycle.READY,
                marked(new OriginMarker.Decoded.Foreign(marker("d1", INCARNATION)))))
        .isInstanceOf(Step.Reject.class);
  }

  @Test
  void onlyPartialWriteOfExpectedMarkerIsTorn() {
    byte[] expected = {1, 2, 3, 4};
    assertThat(OriginInitializer.isTorn(new byte[0], expected)).isTrue();
    assertThat(OriginInitializer.isTorn(new byte[] {1, 2}, expected)).isTrue();
    assertThat(OriginInitializer.isTorn(new byte[] {1, 2, 0, 0}, expected)).isTrue();
    assertThat(OriginInitializer.isTorn(expected, expected)).isFalse();
    assertThat(OriginInitializer.isTorn(new byte[] {1, 9}, expected)).isFalse();
    assertThat(OriginInitializer.isTorn(new byte[] {1, 2, 3, 4, 5}, expected)).isFalse();
    assertThat(OriginInitializer.isTorn(new byte[0], new byte[0])).isFalse();
  }

  private static Step next(@Nullable OriginLifecycle state, Observation observation) {
    return OriginMarkerPolicy.nextStep(facts(state), observation);
  }

  private static Step replace(@Nullable OriginLifecycle state, Observation observation) {
    return OriginMarkerPolicy.firstReplacementStep(facts(state), observation);
  }

  private static CatalogFacts facts(@Nullable OriginLifecycle state) {
    var row =
        state == null
            ? null
            : new OriginRow(
                "d1", OriginKind.LOCAL, "/d1", state, INCARNATION, Instant.EPOCH, null, false);
    return new CatalogFacts("d1", row, false, false);
  }

  private static @Nullable MarkerState markerState(Step step) {
    return step instanceof Step.Finish(var state, _) ? state : null;
  }

  private static Observation marked(OriginMarker.Decoded decoded) {
    return new Observation.MarkerFound(decoded);
  }

  private static OriginMarker marker(String originId, String incarnation) {
    return new OriginMarker("c".repeat(32), originId, incarnation, Instant.EPOCH, false, null);
  }
}
