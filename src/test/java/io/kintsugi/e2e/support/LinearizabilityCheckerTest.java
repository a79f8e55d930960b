package io.kintsugi.e2e.support;

import static io.kintsugi.e2e.support.KeyOperation.ABSENT;
import static io.kintsugi.e2e.support.KeyOperation.ANY;
import static io.kintsugi.e2e.support.KeyOperation.Outcome.REJECTED;
import static io.kintsugi.e2e.support.KeyOperation.Outcome.SUCCEEDED;
import static io.kintsugi.e2e.support.KeyOperation.Outcome.UNKNOWN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.KeyOperation.Kind;
import io.kintsugi.e2e.support.KeyOperation.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/// Tests the checker with histories whose verdict is known. The first two numbers of an operation
/// are its start and end.
class LinearizabilityCheckerTest {
  private static KeyOperation get(long start, long end, long value) {
    return new KeyOperation("n", Kind.GET, ANY, value, SUCCEEDED, start, end);
  }

  private static KeyOperation put(long start, long end, long value, Outcome outcome) {
    return putIf(start, end, ANY, value, outcome);
  }

  private static KeyOperation putIf(
      long start, long end, long expected, long value, Outcome outcome) {
    return new KeyOperation("n", Kind.PUT, expected, value, outcome, start, end);
  }

  private static KeyOperation delete(long start, long end, Outcome outcome) {
    return new KeyOperation("n", Kind.DELETE, ANY, ABSENT, outcome, start, end);
  }

  private static void assertAccepted(KeyOperation... history) {
    assertThat(LinearizabilityChecker.findViolation(List.of(history))).isEmpty();
  }

  private static void assertLastIsViolation(KeyOperation... history) {
    assertThat(LinearizabilityChecker.findViolation(List.of(history)))
        .contains(history[history.length - 1]);
  }

  @Test
  void rejectsLostWrite() {
    assertLastIsViolation(put(1, 2, 7, SUCCEEDED), get(3, 4, ABSENT));
    assertLastIsViolation(put(1, 2, 7, SUCCEEDED), put(3, 4, 8, SUCCEEDED), get(5, 6, 7));
  }

  @Test
  void rejectsDeletedObjectThatReturns() {
    assertLastIsViolation(
        put(1, 2, 7, SUCCEEDED), delete(3, 4, SUCCEEDED), get(5, 6, ABSENT), get(7, 8, 7));
  }

  @Test
  void rejectsValueThatWasNotWrittenYet() {
    assertLastIsViolation(get(1, 2, 7));
    assertLastIsViolation(put(3, 4, 7, UNKNOWN), get(1, 2, 7));
    assertLastIsViolation(putIf(1, 2, 5, 7, REJECTED), get(3, 4, 7));
  }

  @Test
  void overlappingWritesTakeEffectInEitherOrderButOnlyOne() {
    var first = put(1, 4, 7, SUCCEEDED);
    var second = put(2, 3, 8, SUCCEEDED);
    assertAccepted(first, second, get(5, 6, 7));
    assertAccepted(first, second, get(5, 6, 8));
    assertLastIsViolation(first, second, get(5, 6, 7), get(7, 8, 8));
  }

  @Test
  void rejectsOldValueAfterNewOneWasReadDuringTheWrite() {
    assertAccepted(put(1, 9, 7, SUCCEEDED), get(2, 5, 7), get(4, 6, ABSENT));
    assertLastIsViolation(put(1, 9, 7, SUCCEEDED), get(2, 3, 7), get(4, 5, ABSENT));
  }

  @Test
  void unknownOperationTakesEffectLateOrNeverButOnlyOnce() {
    var unknown = put(1, 2, 7, UNKNOWN);
    assertAccepted(unknown, get(3, 4, ABSENT));
    assertAccepted(unknown, put(3, 4, 8, SUCCEEDED), get(5, 6, 8), get(7, 8, 7));
    assertLastIsViolation(unknown, get(3, 4, 7), delete(5, 6, SUCCEEDED), get(7, 8, 7));
    assertLastIsViolation(
        delete(1, 2, UNKNOWN),
        put(3, 4, 7, SUCCEEDED),
        get(5, 6, ABSENT),
        put(7, 8, 8, SUCCEEDED),
        get(9, 10, ABSENT));
  }

  @Test
  void rejectsTwoWinnersOfOneCondition() {
    assertAccepted(putIf(1, 3, ABSENT, 7, REJECTED), putIf(2, 4, ABSENT, 8, SUCCEEDED));
    assertLastIsViolation(putIf(1, 3, ABSENT, 7, SUCCEEDED), putIf(2, 4, ABSENT, 8, SUCCEEDED));
  }

  @Test
  void rejectedConditionNeedsAnotherValue() {
    var written = put(1, 2, 7, SUCCEEDED);
    assertAccepted(written, put(3, 4, 8, UNKNOWN), putIf(5, 6, 7, 9, REJECTED));
    assertLastIsViolation(written, putIf(5, 6, 7, 9, REJECTED));
    assertLastIsViolation(written, putIf(3, 4, 6, 8, UNKNOWN), get(5, 6, 8));
  }

  @Test
  void checksLongHistoryWithManyUnknownOutcomes() {
    var random = new Random(1);
    var history = new ArrayList<KeyOperation>();
    long current = ABSENT;
    for (long step = 1; step <= 1_000; step++) {
      long start = 10 * step - random.nextInt(30);
      long end = 10 * step + random.nextInt(30);
      var outcome = random.nextInt(10) == 0 ? UNKNOWN : SUCCEEDED;
      boolean applied = outcome == SUCCEEDED || random.nextBoolean();
      switch (random.nextInt(4)) {
        case 0 -> history.add(get(start, end, current));
        case 1 -> history.add(putIf(start, end, current == ABSENT ? 1 : ABSENT, step, REJECTED));
        case 2 -> {
          history.add(delete(start, end, outcome));
          current = applied ? ABSENT : current;
        }
        default -> {
          history.add(put(start, end, step, outcome));
          current = applied ? step : current;
        }
      }
    }
    assertAccepted(history.toArray(KeyOperation[]::new));
    history.add(put(20_000, 20_001, 2_000, SUCCEEDED));
    history.add(put(20_002, 20_003, 2_001, SUCCEEDED));
    history.add(get(20_004, 20_005, 2_000));
    assertLastIsViolation(history.toArray(KeyOperation[]::new));
  }
}
