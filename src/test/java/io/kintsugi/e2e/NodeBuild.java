package io.kintsugi.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/// A build of Kintsugi that a [RunningNode] can run: this checkout, or an earlier one.
record NodeBuild(Path home, List<String> jvmOptions) {
  static final NodeBuild CURRENT = new NodeBuild(Path.of("").toAbsolutePath(), List.of());

  private static final String PREVIOUS_PROPERTY = "kintsugi.previous";

  /// Returns the build that `bin/torture upgrade` provides.
  static NodeBuild findPrevious() {
    var home = Path.of(System.getProperty(PREVIOUS_PROPERTY, "unset")).toAbsolutePath();
    var artifacts = Files.exists(home.resolve("kintsugi.jar")) ? home : home.resolve("target");
    assertThat(artifacts.resolve("kintsugi.jar"))
        .as(
            "-D%s must name an unpacked release or a built checkout; run bin/torture upgrade",
            PREVIOUS_PROPERTY)
        .isRegularFile();
    return new NodeBuild(home, List.of("-cp", artifacts + "/kintsugi.jar:" + artifacts + "/lib/*"));
  }

  /// Copies the build's `verticles.json` into `directory`, and returns the copy.
  Path installVerticles(Path directory) throws IOException {
    return Files.copy(
        home.resolve("verticles.json"),
        directory.resolve("verticles.json"),
        StandardCopyOption.REPLACE_EXISTING);
  }
}
