package io.kintsugi.metadata.catalog.gc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.metadata.catalog.gc.OrphanAction.CandidateFacts;
import io.kintsugi.metadata.catalog.gc.OrphanAction.State;
import org.junit.jupiter.api.Test;

/// Tests the state transitions of orphan candidates (T12).
class OrphanActionTest {
  @Test
  void marksOnlyUncommittableFilePastGrace() {
    assertThat(decideUnreferenced(State.SEEN, false, true)).isEqualTo(OrphanAction.AWAIT_SESSION);
    assertThat(decideUnreferenced(State.SEEN, true, false)).isEqualTo(OrphanAction.AWAIT_GRACE);
    assertThat(decideUnreferenced(State.SEEN, true, true)).isEqualTo(OrphanAction.MARK);
  }

  @Test
  void quarantinesOnceMarkIsVisible() {
    assertThat(decideUnreferenced(State.MARKED, true, true))
        .isEqualTo(OrphanAction.AWAIT_TRANSACTIONS);
    assertThat(
            OrphanAction.decide(new CandidateFacts(State.MARKED, false, true, true, false, true)))
        .isEqualTo(OrphanAction.QUARANTINE);
  }

  @Test
  void removesOnlyAfterQuarantinePeriodAndVisibleMark() {
    assertThat(decideQuarantined(true, true, true)).isEqualTo(OrphanAction.REMOVE);
    assertThat(decideQuarantined(true, false, true)).isEqualTo(OrphanAction.KEEP_IN_QUARANTINE);
    assertThat(decideQuarantined(true, true, false)).isEqualTo(OrphanAction.KEEP_IN_QUARANTINE);
    assertThat(decideQuarantined(false, true, true)).isEqualTo(OrphanAction.AWAIT_SESSION);
  }

  @Test
  void referencedFileIsRestoredOrDismissed() {
    for (var uncommittable : new boolean[] {false, true}) {
      for (var state : new State[] {State.MARKED, State.QUARANTINED}) {
        assertThat(
                OrphanAction.decide(
                    new CandidateFacts(state, true, uncommittable, true, true, true)))
            .isEqualTo(OrphanAction.RESTORE);
      }
      assertThat(
              OrphanAction.decide(
                  new CandidateFacts(State.SEEN, true, uncommittable, true, true, true)))
          .isEqualTo(OrphanAction.DISMISS);
    }
  }

  private static OrphanAction decideUnreferenced(
      State state, boolean uncommittable, boolean graceElapsed) {
    return OrphanAction.decide(
        new CandidateFacts(state, false, uncommittable, graceElapsed, false, false));
  }

  private static OrphanAction decideQuarantined(
      boolean uncommittable, boolean quarantineElapsed, boolean markVisible) {
    return OrphanAction.decide(
        new CandidateFacts(
            State.QUARANTINED, false, uncommittable, true, quarantineElapsed, markVisible));
  }
}
