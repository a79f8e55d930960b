package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.core.Secret;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SettingsOverridesTest {
  public record Limit(int count, long millis) {
    public Limit {
      if (count < 1) {
        throw new IllegalArgumentException("count must be positive");
      }
    }
  }

  public record Example(Path file, Secret secret, @JsonUnwrapped Limit own, Limit nested) {}

  private final Example example =
      new Example(Path.of("a"), new Secret("hunter22"), new Limit(1, 2), new Limit(3, 4));

  @Test
  void changesOnlyTheNamedMembers() {
    var overrides = Map.of("file", "b", "millis", 5, "nested", Map.of("count", 6));
    assertThat(SettingsOverrides.apply(example, overrides))
        .isEqualTo(
            new Example(Path.of("b"), new Secret("hunter22"), new Limit(1, 5), new Limit(6, 4)));
  }

  @Test
  void refusesUnknownKeysAndInvalidValues() {
    assertRefused(Map.of("fiel", "b"), "Unknown settings [fiel]");
    assertRefused(Map.of("nested", Map.of("cuont", 1)), "Unknown settings [cuont]");
    assertRefused(Map.of("millis", "often"), "Invalid setting millis");
    assertRefused(Map.of("count", 0), "count must be positive");
  }

  @Test
  void listsTheKeysOfUnwrappedRecordsDirectly() {
    assertThat(SettingsOverrides.keysOf(Example.class))
        .containsExactly("file", "secret", "count", "millis", "nested");
  }

  private void assertRefused(Map<String, ?> overrides, String message) {
    assertThatThrownBy(() -> SettingsOverrides.apply(example, overrides))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }
}
