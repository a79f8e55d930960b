package io.kintsugi.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.origin.registry.OriginMarkerPolicy.CatalogFacts;
import io.kintsugi.origin.registry.OriginMarkerPolicy.MarkerState;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Observation;
import io.kintsugi.origin.registry.OriginMarkerPolicy.RootContent;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Step;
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
    assertThat(markerState(next("new", new Observation.RootMissing())))
        .isEqualTo(MarkerState.UNREADABLE);
    assertThat(markerState(next("ready", new Observation.RootMissing())))
        .isEqualTo(MarkerState.UNREADABLE);
  }

  @Test
  void stepsAreRowThenMarkerThenReady() {
    assertThat(next(null, EMPTY)).isEqualTo(new Step.SaveNew(null));
    assertThat(next("new", EMPTY)).isInstanceOf(Step.WriteMarker.class);
    assertThat(next("new", OURS)).isInstanceOf(Step.SaveReady.class);
    assertThat(markerState(next("ready", OURS))).isEqualTo(MarkerState.OURS);
  }

  @Test
  void tornMarkerIsRewritten() {
    assertThat(next("new", new Observation.MarkerTorn())).isInstanceOf(Step.RewriteMarker.class);
  }

  @Test
  void readyOriginWithoutMarkerIsBlank() {
    assertThat(markerState(next("ready", EMPTY))).isEqualTo(MarkerState.BLANK);
    assertThat(markerState(next("ready", DATA_DIRECTORIES))).isEqualTo(MarkerState.BLANK);
    assertThat(markerState(next("ready", UNRECOGNIZED))).isEqualTo(MarkerState.BLANK);
  }

  @Test
  void unmarkedDataIsForeign() {
    for (var row : new @Nullable String[] {null, "new"}) {
      assertThat(markerState(next(row, DATA_DIRECTORIES))).isEqualTo(MarkerState.FOREIGN);
      assertThat(markerState(next(row, UNRECOGNIZED))).isEqualTo(MarkerState.FOREIGN);
    }
  }

  @Test
  void emptyCatalogRejectsNonEmptyRoot() {
    for (var observation : new Observation[] {DATA_DIRECTORIES, UNRECOGNIZED, OURS}) {
      assertThat(OriginMarkerPolicy.nextStep(new CatalogFacts("d1", null, true), observation))
          .isEqualTo(
              new Step.Finish(
                  MarkerState.FOREIGN, "origin holds data that this catalog does not know"));
    }
  }

  @Test
  void mismatchingMarkersAreForeign() {
    assertThat(
            markerState(
                next("ready", marked(new OriginMarker.Decoded.Foreign(marker("d1", INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(
            markerState(
                next(
                    "ready",
                    marked(new OriginMarker.Decoded.Authentic(marker("d2", INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(
            markerState(
                next(
                    "ready",
                    marked(new OriginMarker.Decoded.Authentic(marker("d1", OTHER_INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(
            markerState(
                next(
                    "new",
                    marked(new OriginMarker.Decoded.Authentic(marker("d1", OTHER_INCARNATION))))))
        .isEqualTo(MarkerState.FOREIGN);
    assertThat(markerState(next(null, OURS))).isEqualTo(MarkerState.FOREIGN);
  }

  @Test
  void wrongKeyIsDistinguishedFromUnreadableMarker() {
    assertThat(
            markerState(
                next(
                    "ready", marked(new OriginMarker.Decoded.WrongKey(marker("d1", INCARNATION))))))
        .isEqualTo(MarkerState.KEY_MISMATCH);
    assertThat(markerState(next("ready", marked(new OriginMarker.Decoded.Unreadable("torn")))))
        .isEqualTo(MarkerState.UNREADABLE);
    assertThat(next("ready", new Observation.Failed("I/O error", false)))
        .isEqualTo(new Step.Finish(MarkerState.UNREADABLE, "I/O error"));
    assertThat(MarkerState.KEY_MISMATCH.label()).isEqualTo("key-mismatch");
  }

  @Test
  void removedIdIsNeverReused() {
    for (var observation : new Observation[] {EMPTY, OURS, new Observation.RootMissing()}) {
      assertThat(markerState(next("removed", observation))).isEqualTo(MarkerState.FOREIGN);
      assertThat(replace("removed", observation)).isNotInstanceOf(Step.SaveNew.class);
    }
  }

  @Test
  void blankOriginIsReplacedWithNewIncarnation() {
    assertThat(replace("ready", EMPTY)).isEqualTo(new Step.SaveNew(INCARNATION));
    assertThat(replace("ready", DATA_DIRECTORIES)).isEqualTo(new Step.SaveNew(INCARNATION));
  }

  @Test
  void interruptedReplacementResumes() {
    assertThat(replace("new", EMPTY)).isInstanceOf(Step.WriteMarker.class);
    assertThat(replace("new", DATA_DIRECTORIES)).isInstanceOf(Step.WriteMarker.class);
    assertThat(replace("new", new Observation.MarkerTorn())).isInstanceOf(Step.RewriteMarker.class);
    assertThat(replace("new", OURS)).isInstanceOf(Step.SaveReady.class);
  }

  @Test
  void ownedOriginIsNotReplaced() {
    assertThat(markerState(replace("ready", OURS))).isEqualTo(MarkerState.OURS);
  }

  @Test
  void nonBlankOriginIsNotReplaced() {
    assertThat(replace("ready", UNRECOGNIZED)).isInstanceOf(Step.Reject.class);
    assertThat(replace(null, DATA_DIRECTORIES)).isInstanceOf(Step.Reject.class);
    assertThat(replace("ready", new Observation.RootMissing())).isInstanceOf(Step.Reject.class);
    assertThat(replace("ready", new Observation.Failed("x", false)))
        .isInstanceOf(Step.Reject.class);
    assertThat(
            replace("ready", marked(new OriginMarker.Decoded.Foreign(marker("d1", INCARNATION)))))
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

  private static Step next(@Nullable String state, Observation observation) {
    return OriginMarkerPolicy.nextStep(facts(state), observation);
  }

  private static Step replace(@Nullable String state, Observation observation) {
    return OriginMarkerPolicy.firstReplacementStep(facts(state), observation);
  }

  private static CatalogFacts facts(@Nullable String state) {
    var row =
        state == null
            ? null
            : new OriginRow("d1", "local", "/d1", state, INCARNATION, Instant.EPOCH);
    return new CatalogFacts("d1", row, false);
  }

  private static @Nullable MarkerState markerState(Step step) {
    return step instanceof Step.Finish(var state, _) ? state : null;
  }

  private static Observation marked(OriginMarker.Decoded decoded) {
    return new Observation.MarkerFound(decoded);
  }

  private static OriginMarker marker(String originId, String incarnation) {
    return new OriginMarker(
        "c".repeat(32), originId, incarnation, OriginMarker.FORMAT, Instant.EPOCH);
  }
}
