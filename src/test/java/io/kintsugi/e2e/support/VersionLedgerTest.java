package io.kintsugi.e2e.support;

import static io.kintsugi.e2e.support.KeyOperation.ANY;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.e2e.support.KeyOperation.Kind;
import io.kintsugi.e2e.support.KeyOperation.Outcome;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VersionLedgerTest {
  private static final List<KeyOperation> HISTORY =
      List.of(
          put(1, Outcome.SUCCEEDED, 0, 10),
          put(2, Outcome.SUCCEEDED, 5, 15),
          put(3, Outcome.UNKNOWN, 20, 25),
          put(4, Outcome.REJECTED, 30, 35),
          put(5, Outcome.SUCCEEDED, 40, 45));

  private static KeyOperation put(long value, Outcome outcome, long start, long end) {
    return new KeyOperation("n1", Kind.PUT, ANY, value, outcome, start, end);
  }

  private static void verify(String values) {
    VersionLedger.verify(
        "key", HISTORY, Stream.of(values.split(" ", -1)).map(Long::valueOf).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"5 2 1", "5 1 2", "5 3 2 1", "3 5 2 1"})
  void acceptsOverlappingAndFailedPutsInAnyPossibleOrder(String values) {
    assertThatCode(() -> verify(values)).doesNotThrowAnyException();
  }

  @ParameterizedTest
  @ValueSource(strings = {"5 2", "5 2 2 1", "5 4 2 1", "2 5 1", "5 2 1 3"})
  void rejectsLostRepeatedRejectedAndReorderedVersions(String values) {
    assertThatThrownBy(() -> verify(values)).isInstanceOf(AssertionError.class);
  }
}
