package io.kintsugi.scan.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.PolicyContract.ScanPolicy;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.scan.AutoScanPolicy;
import io.kintsugi.scan.task.ScanStateMachine.Action;
import io.kintsugi.scan.task.ScanStateMachine.Walking;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests scan state transitions and checkpoints (A3, A7).
class ScanStateMachineTest {
  private static final List<String> LEAVES = List.of("000", "001", "00a", "010", "fff");
  private static final ScanCounters ONE = new ScanCounters(1, 10, 5, 0, 0, List.of());

  private static Walking begin(ScanCheckpoint from, List<String> first) {
    return ScanStateMachine.begin(from, LEAVES, first, Map.of("disk-a", "1"));
  }

  private static Walking start(Walking walk) {
    return ScanStateMachine.next(walk, null).next();
  }

  @Test
  void leavesAreWalkedInOrderAndThenItIsDone() {
    var walk = begin(ScanCheckpoint.START, List.of());
    for (int i = 0; i < LEAVES.size(); i++) {
      var step = ScanStateMachine.next(walk, null);
      assertThat(step.action()).isEqualTo(new Action.Look(i, LEAVES.get(i), null));
      walk = ScanStateMachine.looked(step.next(), i, ONE);
    }
    assertThat(ScanStateMachine.next(walk, null).action()).isEqualTo(new Action.Finish());
    assertThat(walk.found()).isEqualTo(new ScanCounters(5, 50, 25, 0, 0, List.of()));
  }

  @Test
  void priorityLeavesComeFirst() {
    var walk = begin(ScanCheckpoint.START, List.of("00a", "fff"));
    assertThat(walk.leaves()).containsExactly("00a", "fff", "000", "001", "010");
  }

  @Test
  void itIsNotDoneWhileALookRuns() {
    var walk = begin(ScanCheckpoint.START, List.of());
    for (int i = 0; i < LEAVES.size(); i++) {
      walk = start(walk);
    }
    assertThat(ScanStateMachine.next(walk, null).action()).isEqualTo(new Action.Wait());
  }

  @Test
  void theBookmarkPassesALeafOnlyWithAllBeforeIt() {
    var walk = start(start(start(begin(ScanCheckpoint.START, List.of()))));
    walk = ScanStateMachine.looked(walk, 1, ONE);
    walk = ScanStateMachine.looked(walk, 2, ONE);
    assertThat(ScanStateMachine.bookmark(walk, 7).leaf()).isNull();
    assertThat(ScanStateMachine.bookmark(walk, 7).figures()).isEqualTo(ScanCounters.NONE);
    assertThat(walk.found().objects()).isEqualTo(2);
    walk = ScanStateMachine.looked(walk, 0, ONE);
    assertThat(ScanStateMachine.bookmark(walk, 7).leaf()).isEqualTo("00a");
    assertThat(ScanStateMachine.bookmark(walk, 7).figures().objects()).isEqualTo(3);
    assertThat(ScanStateMachine.bookmark(walk, 7).activeMillis()).isEqualTo(7);
  }

  @Test
  void aBrokenOffLookComesAgain() {
    var walk = start(start(begin(ScanCheckpoint.START, List.of())));
    walk = ScanStateMachine.dropped(walk, 0);
    assertThat(ScanStateMachine.next(walk, null).action())
        .isEqualTo(new Action.Look(0, "000", null));
  }

  @Test
  void aLimitOfObjectsIsKeptByLookingAtOneLeafAtATime() {
    var walk = begin(ScanCheckpoint.START, List.of());
    var step = ScanStateMachine.next(walk, 2L);
    assertThat(step.action()).isEqualTo(new Action.Look(0, "000", 2L));
    assertThat(ScanStateMachine.next(step.next(), 2L).action()).isEqualTo(new Action.Wait());
    walk = ScanStateMachine.looked(step.next(), 0, ONE);
    step = ScanStateMachine.next(walk, 2L);
    assertThat(step.action()).isEqualTo(new Action.Look(1, "001", 1L));
    walk = ScanStateMachine.looked(step.next(), 1, ONE);
    assertThat(ScanStateMachine.next(walk, 2L).action()).isEqualTo(new Action.Finish());
  }

  @Test
  void wordsAreThoseOfTheReference() {
    var waiting = new ScanStateMachine.Waiting(ScanCheckpoint.START);
    var walk = begin(ScanCheckpoint.START, List.of());
    assertThat(ScanStateMachine.word(waiting)).isEqualTo("Started");
    assertThat(ScanStateMachine.word(walk)).isEqualTo("Scanning");
    assertThat(ScanStateMachine.word(ScanStateMachine.pause(walk))).isEqualTo("Paused");
    assertThat(ScanStateMachine.word(ScanStateMachine.resume(ScanStateMachine.pause(walk))))
        .isEqualTo("Scanning");
    assertThat(
            ScanStateMachine.word(ScanStateMachine.end(walk, ScanStateMachine.CANCELLED, null, 0)))
        .isEqualTo("Cancelled");
    assertThat(
            ScanStateMachine.end(
                ScanStateMachine.end(walk, ScanStateMachine.CANCELLED, null, 0),
                ScanStateMachine.COMPLETED,
                null,
                0))
        .isEqualTo(ScanStateMachine.end(walk, ScanStateMachine.CANCELLED, null, 0));
  }

  @Test
  void aPausedTourHasNoLookRunning() {
    var walk = start(start(begin(ScanCheckpoint.START, List.of())));
    var paused = (ScanStateMachine.Paused) ScanStateMachine.pause(walk);
    assertThat(((Walking) paused.of()).running()).isEmpty();
    assertThat(((Walking) paused.of()).again()).containsExactly(0, 1);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void afterAnyNumberOfRestartsEveryLeafWasCountedOnce(long seed) {
    var random = new Random(seed);
    var leaves = new ArrayList<String>();
    for (int i = 0; i < 40; i++) {
      leaves.add("%03x".formatted(i * 7));
    }
    var first = random.nextBoolean() ? List.of("007", "031") : List.<String>of();
    var walk = ScanStateMachine.begin(ScanCheckpoint.START, leaves, first, Map.of());
    for (int i = 0; i < 10_000; i++) {
      var step = ScanStateMachine.next(walk, null);
      if (step.action() instanceof Action.Finish) {
        break;
      }
      if (step.action() instanceof Action.Look && walk.running().size() < 4) {
        walk = step.next();
      } else {
        var running = new ArrayList<>(walk.running());
        Collections.shuffle(running, random);
        walk = ScanStateMachine.looked(walk, running.getFirst(), ONE);
      }
      if (random.nextInt(10) == 0) {
        var kept =
            JsonCodec.decode(
                JsonCodec.text(ScanStateMachine.bookmark(walk, 0)), ScanCheckpoint.class);
        walk = ScanStateMachine.begin(kept, leaves, first, Map.of());
      }
    }
    assertThat(walk.found().objects()).isEqualTo(40);
    var end =
        (ScanStateMachine.Ended) ScanStateMachine.end(walk, ScanStateMachine.COMPLETED, null, 5);
    assertThat(end.at().fraction()).isEqualTo(1);
  }

  @Test
  void progressIsOnlyFullWhenItIsOver() {
    var figures = new ScanCounters(50, 5_000, 9_000, 2, 1, List.of());
    var progress = ScanEstimator.progress(figures, 0.5, 100, 10_000, false);
    assertThat(progress.completionPercentage()).isEqualTo(50);
    assertThat(progress.scanRateOps()).isEqualTo(5);
    assertThat(progress.scanRateBps()).isEqualTo(500);
    assertThat(progress.remainingMillis()).isEqualTo(10_000);
    assertThat(ScanEstimator.progress(figures, 1, 100, 1, false).completionPercentage())
        .isEqualTo(99.9);
    assertThat(ScanEstimator.progress(figures, 1, 100, 1, true).completionPercentage())
        .isEqualTo(100);
    assertThat(ScanEstimator.progress(ScanCounters.NONE, 0, 100, 0, false).remainingMillis())
        .isNull();
    assertThat(ScanEstimator.durationMillis(Depth.DEEP, 1, 1_000_000_000, 100_000_000))
        .isEqualTo(10_000);
  }

  @Test
  void aScanNobodyAskedForComesWhenItsTimeHasComeAndNoOtherSeesEverythingAnyway() {
    var policy = new ScanPolicy(1, "Normal", 60_000, 0.1, 0, 4, true, List.of());
    var ended = Instant.EPOCH;
    var due = ended.plusMillis(60_000);
    assertThat(AutoScanPolicy.byInterval(policy, ended, due.minusMillis(1), List.of(), 0)).isNull();
    assertThat(AutoScanPolicy.byInterval(policy, ended, due, List.of(), 0.05))
        .isEqualTo(
            new AutoScanPolicy.Due(ScanSpec.whole("Deep", false, ScanSpec.INTERVAL), Priority.LOW));
    assertThat(AutoScanPolicy.byInterval(policy, ended, due, List.of(), 0.1))
        .isEqualTo(
            new AutoScanPolicy.Due(
                ScanSpec.whole("Normal", false, ScanSpec.INTERVAL), Priority.LOW));
    var whole = new AutoScanPolicy.Open(ScanSpec.whole("Quick", true, ScanSpec.ASKED), false);
    assertThat(AutoScanPolicy.byInterval(policy, ended, due, List.of(whole), 0)).isNull();
    assertThat(AutoScanPolicy.isReplaceComing(List.of(whole))).isFalse();
    var plan = AutoScanPolicy.afterReplace().plan();
    assertThat(AutoScanPolicy.isReplaceComing(List.of(new AutoScanPolicy.Open(plan, false))))
        .isFalse();
    assertThat(AutoScanPolicy.isReplaceComing(List.of(new AutoScanPolicy.Open(plan, true))))
        .isTrue();
  }
}
