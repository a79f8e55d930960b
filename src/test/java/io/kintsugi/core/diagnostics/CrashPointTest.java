package io.kintsugi.core.diagnostics;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests crash injection (T5, T6).
class CrashPointTest {
  @ParameterizedTest
  @EnumSource
  void everyPointIsUsedAndDocumented(CrashPoint point) throws IOException {
    assertThat(Files.readString(Path.of("docs/contributing/crash-points.md")))
        .contains("| `" + point.externalName() + "` |");
    // A point is hit directly, or passed to code that several operations share.
    var usage = Pattern.compile("CrashPoint\\." + point + "(\\.hit\\()?\\)");
    try (var files = Files.walk(Path.of("src/main/java"))) {
      var usages =
          files
              .filter(file -> file.toString().endsWith(".java"))
              .filter(file -> usage.matcher(text(file)).find())
              .collect(Collectors.toSet());
      assertThat(usages).isNotEmpty();
    }
  }

  private static String text(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  @Test
  void doesNothingUnlessConfigured() {
    assertThat(CrashPoint.armed()).isEmpty();
    for (var point : CrashPoint.values()) {
      point.hit();
    }
    assertThat(CrashInjector.parse(null)).isNull();
  }

  @Test
  void ignoresOtherPointsAndEarlierOccurrences() {
    var injector = requireNonNull(CrashInjector.parse("pack.flushed:3"));
    assertThat(injector).hasToString("pack.flushed:3");
    injector.hit(CrashPoint.PACK_WRITTEN);
    injector.hit(CrashPoint.PACK_FLUSHED);
    injector.hit(CrashPoint.PACK_FLUSHED);
    assertThat(CrashInjector.parse("heal.moved")).hasToString("heal.moved:1");
  }

  @Test
  void servingSuffixIgnoresStartupHits() {
    var injector = requireNonNull(CrashInjector.parse("pack.flushed:2:serving"));
    injector.hit(CrashPoint.PACK_FLUSHED);
    injector.hit(CrashPoint.PACK_FLUSHED);
    injector.markServing();
    injector.hit(CrashPoint.PACK_FLUSHED);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "pack",
        "pack.lost",
        "PACK_FLUSHED",
        "pack.flushed:0",
        "pack.flushed:x",
        "pack.flushed:1:",
        "pack.flushed:1:later"
      })
  void rejectsInvalidSpec(String text) {
    assertThatThrownBy(() -> CrashInjector.parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(CrashPoint.PROPERTY);
  }
}
