package io.kintsugi.contract.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests how the source and the target of a move are read.
class MoveScopeTest {
  @ParameterizedTest
  @CsvSource({
    "a/x, b, a/x, b",
    "a/x, b/, a/x, b/x",
    "a/x, '', a/x, x",
    "a/, b, a/c/x, b/c/x",
    "a/, b/, a/, b/",
    "a/, ab, a/x, ab/x",
    "a/b/, '', a/b/x, x"
  })
  void targetNeedsNoSlash(String source, String target, String key, String expected) {
    assertThat(MoveScope.parse(source, target, List.of(), false).targetOf(key)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "a/, a, differ",
    "a/x, a/, differ",
    "a/, a/b, inside",
    "'', b/, must name",
  })
  void pointlessMoveIsRefused(String source, String target, String problem) {
    assertThatThrownBy(() -> MoveScope.parse(source, target, List.of(), false))
        .hasMessageContaining(problem);
  }

  @Test
  void selectionMayMoveIntoASiblingButNotIntoItself() {
    var scope = MoveScope.parse("", "c", List.of("b/", "x", "x"), false);

    assertThat(scope.entries()).containsExactly("x", "b/");
    assertThat(List.of("x", "xy", "b/z", "c/x"))
        .filteredOn(scope::covers)
        .containsExactly("x", "b/z");
    assertThatThrownBy(() -> MoveScope.parse("", "b/c", List.of("b/"), false))
        .hasMessageContaining("inside");
    assertThatThrownBy(() -> MoveScope.parse("", "c", List.of("b/z"), false))
        .hasMessageContaining("directly");
  }

  @Test
  void targetIsLimitedInBytes() {
    assertThatThrownBy(() -> MoveScope.parse("a", "é".repeat(513), List.of(), false))
        .hasMessageContaining("1,024 bytes");
  }
}
