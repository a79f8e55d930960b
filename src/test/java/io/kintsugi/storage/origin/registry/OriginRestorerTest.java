package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import java.util.Map;
import org.junit.jupiter.api.Test;

class OriginRestorerTest {
  private static final OriginDefinition STORED = disk(Map.of("path", "/a", "watch", "true"));

  @Test
  void restoredSettingsOfDiskGivenByPathOverrideNothing() {
    assertThat(OriginRestorer.findOverridden(disk(Map.of("path", "/a")), STORED)).isEmpty();
  }

  @Test
  void differingPathsAndSettingsAreOverridden() {
    assertThat(OriginRestorer.findOverridden(disk(Map.of("path", "/b")), STORED))
        .containsExactly("path");
    assertThat(OriginRestorer.findOverridden(disk(Map.of("path", "/a", "watch", "false")), STORED))
        .containsExactly("watch");
  }

  private static OriginDefinition disk(Map<String, String> settings) {
    return OriginDefinition.of("disk", OriginKind.LOCAL, settings);
  }
}
