package io.kintsugi.storage.importer.copy;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;

import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.importer.copy.DeletionHold.Decision;
import io.kintsugi.storage.importer.copy.DeletionHold.Reason;
import org.jspecify.annotations.Nullable;

/// Drives the deletions of one bucket, for imports and replicas alike.
///
/// A first walk only counts what the source lacks. The round then settles on whether that looks
/// like an accident. If it does not, or an operator has decided, a second walk removes at most what
/// was counted. The callers do the walking.
///
/// @param hold that of an earlier round while surveying, and the new one when held
/// @param allowance how many versions and delete markers the second walk may still remove
@Pure
public record DeletionRound(Phase phase, @Nullable DeletionHold hold, long allowance) {
  private static final int FEW_VERSIONS = 10;

  public enum Phase implements LabeledEnum {
    /// The first walk. [DeletionRound#settle] leads to any other phase.
    SURVEYING,

    /// The second walk of a loss that looks ordinary.
    FOLLOWING,

    /// The second walk of a loss that an operator has confirmed.
    CONFIRMED,

    /// The second walk of a loss whose copies are to be kept.
    KEEPING,

    /// Nothing is removed. The next round starts with the hold.
    HELD,

    /// Nothing is missing, and any hold has ended.
    INTACT;

    public boolean isSecondWalk() {
      return this == FOLLOWING || this == CONFIRMED || this == KEEPING;
    }
  }

  /// What is known about the bucket besides the survey.
  ///
  /// @param identity that of the source's bucket; empty if it is not known
  /// @param recreated whether that is another bucket than the copies are from
  /// @param peakCopies the most copies that the bucket has had today
  /// @param removedToday how many of those earlier rounds have removed
  /// @param waitingOverwrites those that a hold delays besides the lost versions
  /// @param waitingSettings whether a change of the bucket's settings waits too
  public record Circumstances(
      String identity,
      boolean recreated,
      long peakCopies,
      long removedToday,
      long waitingOverwrites,
      boolean waitingSettings) {
    /// Nothing is known but the survey.
    public static final Circumstances NONE = new Circumstances("", false, 0, 0, 0, false);
  }

  public DeletionRound {
    assert holds(
        allowance >= 0 && (allowance == 0 || phase.isSecondWalk()),
        "only a second walk may remove");
    assert holds(
        phase == Phase.SURVEYING || (hold != null) == (phase == Phase.HELD),
        "a settled round has a hold only if it is held");
  }

  public static DeletionRound start(@Nullable DeletionHold earlier) {
    return new DeletionRound(Phase.SURVEYING, earlier, 0);
  }

  /// Returns the number of versions and delete markers that a second walk would remove.
  public static long removalsOf(LossSurvey survey) {
    return survey.lost() + survey.markers();
  }

  /// Ends the first walk.
  public DeletionRound settle(LossSurvey survey, Circumstances known) {
    assert holds(phase == Phase.SURVEYING, "a round is settled once");
    long removals = removalsOf(survey);
    if (removals == 0 && !known.waitingSettings()) {
      return new DeletionRound(Phase.INTACT, null, 0);
    }

    var decision = hold == null ? Decision.OPEN : hold.decisionOn(known.identity(), survey.lost());
    if (decision != Decision.OPEN) {
      return new DeletionRound(
          decision == Decision.DELETE ? Phase.CONFIRMED : Phase.KEEPING, null, removals);
    }

    var reason = known.recreated() ? Reason.RECREATED : findReasonToHold(survey, known);
    if (reason == null) {
      return new DeletionRound(Phase.FOLLOWING, null, removals);
    }
    long versions = survey.lost() + known.waitingOverwrites();
    return new DeletionRound(
        Phase.HELD,
        new DeletionHold(reason, versions, survey.range(), known.identity(), Decision.OPEN),
        0);
  }

  /// Keeps the held copies, where no later round could end the hold.
  public DeletionRound keepHeld() {
    assert holds(phase == Phase.HELD, "only held copies are kept without a decision");
    return new DeletionRound(Phase.KEEPING, null, 0);
  }

  /// The second walk may find more missing than the first. That is left to the next round.
  public boolean allows(long removals) {
    return removals <= allowance;
  }

  public DeletionRound afterRemoving(long removals) {
    assert holds(phase.isSecondWalk() && allows(removals), "no more is removed than was counted");
    return new DeletionRound(phase, null, allowance - removals);
  }

  /// Returns null if the deletions are ordinary. A hold lasts while anything is missing, or the end
  /// of a restore would look like a small deletion.
  private @Nullable Reason findReasonToHold(LossSurvey survey, Circumstances known) {
    if (survey.lost() == 0) {
      return null;
    }
    if (hold != null) {
      return hold.reason() == Reason.VANISHED ? Reason.RETURNED : hold.reason();
    }

    long peak = Math.max(known.peakCopies(), survey.copies());
    long earlier = Math.max(known.removedToday(), peak - survey.copies());
    if (survey.reverted() == 0 && isLarge(earlier + survey.lost(), peak)) {
      return Reason.LARGE;
    }
    boolean lostNewest =
        survey.lost() > FEW_VERSIONS && survey.oldestLostMillis() > survey.newestIntactMillis();
    return survey.reverted() > 0 || lostNewest ? Reason.ROLLED_BACK : null;
  }

  /// A fifth of the versions is large. Of a few, it takes half and at least three, or both of two.
  private static boolean isLarge(long lost, long total) {
    return lost > FEW_VERSIONS
        ? lost * 5 >= total
        : (lost >= 3 && lost * 2 >= total) || (lost == 2 && total == 2);
  }
}
