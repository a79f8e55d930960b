package io.kintsugi.storage.importer.copy;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.storage.importer.copy.DeletionRound.Circumstances;
import io.kintsugi.storage.importer.copy.DeletionRound.Phase;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests when deletions are held, and how many follow.
class DeletionRoundTest {
  private static LossSurvey losing(long lost, long copies) {
    return new LossSurvey(copies, lost, 0, 0, 1, 2, null);
  }

  private static DeletionRound settle(@Nullable DeletionHold hold, LossSurvey survey) {
    return DeletionRound.start(hold).settle(survey, Circumstances.NONE);
  }

  @ParameterizedTest
  @CsvSource({
    "0,   1000, 0,   INTACT",
    "199, 1000, 0,   FOLLOWING",
    "200, 1000, 0,   HELD",
    "5,   1000, 194, FOLLOWING",
    "5,   1000, 195, HELD",
    "1,   1,    0,   FOLLOWING",
    "2,   2,    0,   HELD",
    "3,   5,    0,   HELD",
    "10,  20,   0,   HELD"
  })
  void largeShareOfADayIsHeld(long lost, long copies, long removedToday, Phase phase) {
    var known = new Circumstances("", false, copies, removedToday, 0, false);

    assertThat(DeletionRound.start(null).settle(losing(lost, copies), known).phase())
        .isEqualTo(phase);
  }

  @Test
  void lossOfExactlyTheNewestVersionsIsARollback() {
    var hold = settle(null, new LossSurvey(1_000, 11, 0, 0, 3, 2, null)).hold();

    assertThat(hold).extracting(DeletionHold::reason).isEqualTo(DeletionHold.Reason.ROLLED_BACK);
  }

  @ParameterizedTest
  @CsvSource({
    "OPEN,   '',    0,   INTACT",
    "OPEN,   '',    1,   HELD",
    "DELETE, '',    110, CONFIRMED",
    "DELETE, '',    111, HELD",
    "DELETE, other, 100, HELD",
    "KEEP,   '',    500, KEEPING",
    "KEEP,   other, 100, HELD"
  })
  void holdEndsWhenNothingIsMissingOrADecisionCoversTheLoss(
      DeletionHold.Decision decision, String identity, long lost, Phase phase) {
    var hold = new DeletionHold(DeletionHold.Reason.LARGE, 100, null, identity, decision);

    assertThat(settle(hold, losing(lost, 1_000)).phase()).isEqualTo(phase);
  }

  @Test
  void secondWalkRemovesNoMoreThanTheFirstHasCounted() {
    var round = settle(null, losing(3, 1_000)).afterRemoving(2);

    assertThat(round.allows(1)).isTrue();
    assertThat(round.allows(2)).isFalse();
  }
}
