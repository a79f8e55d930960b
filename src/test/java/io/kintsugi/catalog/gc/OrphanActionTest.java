package io.kintsugi.catalog.gc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.gc.OrphanAction.CandidateFacts;
import org.junit.jupiter.api.Test;

/// Tests the state transitions of orphan candidates (T12).
class OrphanActionTest {
  @Test
  void marksOnlyUncommittableFilePastGrace() {
    assertThat(decideUnreferenced("seen", false, true)).isEqualTo(OrphanAction.AWAIT_SESSION);
    assertThat(decideUnreferenced("seen", true, false)).isEqualTo(OrphanAction.AWAIT_GRACE);
    assertThat(decideUnreferenced("seen", true, true)).isEqualTo(OrphanAction.MARK);
  }

  @Test
  void quarantinesOnceMarkIsVisible() {
    assertThat(decideUnreferenced("condemned", true, true))
        .isEqualTo(OrphanAction.AWAIT_TRANSACTIONS);
    assertThat(OrphanAction.decide(new CandidateFacts("condemned", false, true, true, false, true)))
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
      for (var state : new String[] {"condemned", "quarantined"}) {
        assertThat(
                OrphanAction.decide(
                    new CandidateFacts(state, true, uncommittable, true, true, true)))
            .isEqualTo(OrphanAction.RESTORE);
      }
      assertThat(
              OrphanAction.decide(
                  new CandidateFacts("seen", true, uncommittable, true, true, true)))
          .isEqualTo(OrphanAction.DISMISS);
    }
  }

  private static OrphanAction decideUnreferenced(
      String state, boolean uncommittable, boolean graceElapsed) {
    return OrphanAction.decide(
        new CandidateFacts(state, false, uncommittable, graceElapsed, false, false));
  }

  private static OrphanAction decideQuarantined(
      boolean uncommittable, boolean quarantineElapsed, boolean markVisible) {
    return OrphanAction.decide(
        new CandidateFacts(
            "quarantined", false, uncommittable, true, quarantineElapsed, markVisible));
  }
}
