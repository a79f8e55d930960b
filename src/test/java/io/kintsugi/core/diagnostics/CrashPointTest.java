package io.kintsugi.core.diagnostics;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests crash injection (T5, T6).
class CrashPointTest {
  @ParameterizedTest
  @EnumSource
  void everyPointIsPassedSomewhereAndExplained(CrashPoint point) throws IOException {
    assertThat(Files.readString(Path.of("docs/torture.md"))).contains("| `" + point.word() + "` |");
    try (var files = Files.walk(Path.of("src/main/java"))) {
      var passing =
          files
              .filter(file -> file.toString().endsWith(".java"))
              .filter(file -> text(file).contains("CrashPoint." + point + ".pass()"))
              .collect(Collectors.toSet());
      assertThat(passing).isNotEmpty();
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
  void whoIsNotToldToDieLivesOn() {
    assertThat(CrashPoint.armed()).isEmpty();
    for (var point : CrashPoint.values()) {
      point.pass();
    }
    assertThat(CrashInjector.of(null)).isNull();
  }

  @Test
  void onlyThatPassingOfThatPointIsMeant() {
    var fuse = requireNonNull(CrashInjector.of("pack.flushed:3"));
    assertThat(fuse).hasToString("pack.flushed:3");
    fuse.pass(CrashPoint.PACK_WRITTEN);
    fuse.pass(CrashPoint.PACK_FLUSHED);
    fuse.pass(CrashPoint.PACK_FLUSHED);
    assertThat(CrashInjector.of("heal.moved")).hasToString("heal.moved:1");
  }

  @Test
  void whatAStartPassesNeedNotCount() {
    var fuse = requireNonNull(CrashInjector.of("pack.flushed:2:serving"));
    fuse.pass(CrashPoint.PACK_FLUSHED);
    fuse.pass(CrashPoint.PACK_FLUSHED);
    fuse.serving();
    fuse.pass(CrashPoint.PACK_FLUSHED);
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
  void whatIsNoPointIsRefused(String text) {
    assertThatThrownBy(() -> CrashInjector.of(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(CrashPoint.PROPERTY);
  }
}
