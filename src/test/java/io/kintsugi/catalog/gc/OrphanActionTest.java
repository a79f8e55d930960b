package io.kintsugi.catalog.gc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.gc.OrphanAction.Seen;
import org.junit.jupiter.api.Test;

/// Tests the state transitions of orphan candidates (T12).
class OrphanActionTest {
  @Test
  void aNameIsNobodysOnlyOnceItsSessionIsOverAndTheGraceHasPassed() {
    assertThat(seen("seen", false, true)).isEqualTo(OrphanAction.MAY_BE_COMMITTED);
    assertThat(seen("seen", true, false)).isEqualTo(OrphanAction.SEEN_LATELY);
    assertThat(seen("seen", true, true)).isEqualTo(OrphanAction.CONDEMN);
  }

  @Test
  void aCondemnedNameIsMovedOnceEverybodyKnowsAndAgainByWhoeverDiedMeanwhile() {
    assertThat(seen("condemned", true, true)).isEqualTo(OrphanAction.CONDEMNED_LATELY);
    assertThat(OrphanAction.of(new Seen("condemned", false, true, true, false, true)))
        .isEqualTo(OrphanAction.QUARANTINE);
  }

  @Test
  void itLeavesQuarantineOnlyAfterAnotherGraceAndOnceEverybodyKnows() {
    assertThat(held(true, true, true)).isEqualTo(OrphanAction.REMOVE);
    assertThat(held(true, false, true)).isEqualTo(OrphanAction.IN_QUARANTINE);
    assertThat(held(true, true, false)).isEqualTo(OrphanAction.IN_QUARANTINE);
    assertThat(held(false, true, true)).isEqualTo(OrphanAction.MAY_BE_COMMITTED);
  }

  @Test
  void aNameWithARowIsNeverTakenAwayAndComesBack() {
    for (var over : new boolean[] {false, true}) {
      for (var state : new String[] {"condemned", "quarantined"}) {
        assertThat(OrphanAction.of(new Seen(state, true, over, true, true, true)))
            .isEqualTo(OrphanAction.RESTORE);
      }
      assertThat(OrphanAction.of(new Seen("seen", true, over, true, true, true)))
          .isEqualTo(OrphanAction.FORGET);
    }
  }

  private static OrphanAction seen(String state, boolean over, boolean seenLong) {
    return OrphanAction.of(new Seen(state, false, over, seenLong, false, false));
  }

  private static OrphanAction held(boolean over, boolean heldLong, boolean settled) {
    return OrphanAction.of(new Seen("quarantined", false, over, true, heldLong, settled));
  }
}
