package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests which paths count as the node's code.
class OriginAccessLimitsTest {
  @Test
  void codeIsTheLauncherTheClassPathAndTheJdk(@TempDir Path home) throws Exception {
    var file = TomlConfig.read(Files.writeString(home.resolve("kintsugi.toml"), "[pool]\n"));
    var limits = OriginAccessLimits.resolve(Map.of("KINTSUGI_HOME", home.toString()), file, null);
    var classes = NodeConfig.class.getProtectionDomain().getCodeSource().getLocation();
    assertThat(limits.codePaths())
        .contains(
            home.resolve("bin"), Path.of(System.getProperty("java.home")), Path.of(classes.toURI()))
        .doesNotContain(home, Path.of("").toAbsolutePath());
  }
}
