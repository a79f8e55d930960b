package io.kintsugi;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that `bin/kintsugi` rebuilds cleanly after another version is checked out.
class BuildTest {
  /// Records the files in `target` and fails.
  private static final String FAKE_MAVEN =
      "#!/bin/sh\nfind target -type f | sort > found\nexit 1\n";

  @TempDir private Path home;

  private Path write(String name, String text) throws IOException {
    var file = home.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, text);
  }

  @Test
  void rebuildRemovesStaleArtifacts() throws Exception {
    Files.createDirectories(home.resolve("bin"));
    for (var script : List.of("bin/kintsugi", "bin/jdk.sh")) {
      Files.copy(Path.of(script), home.resolve(script));
    }
    var maven = write("tools/mvn", FAKE_MAVEN);
    Files.setPosixFilePermissions(maven, PosixFilePermissions.fromString("rwx------"));
    write("target/classes/db/catalog/V99__newer.sql", "");
    write("target/lib/library-1.0.jar", "");
    var jar = write("target/kintsugi.jar", "");
    Files.setLastModifiedTime(jar, FileTime.from(Instant.EPOCH));
    write("pom.xml", "");
    write("src/main/resources/db/catalog/V1__older.sql", "");

    var builder =
        new ProcessBuilder("bash", home.resolve("bin/kintsugi").toString(), "status")
            .redirectErrorStream(true)
            .redirectOutput(home.resolve("said").toFile());
    builder.environment().remove("KINTSUGI_NO_BUILD");
    builder.environment().put("JAVA25_HOME", System.getProperty("java.home"));
    builder.environment().merge("PATH", maven.getParent() + ":", (path, first) -> first + path);

    assertThat(builder.start().waitFor()).isEqualTo(1);
    assertThat(home.resolve("said")).content().contains("the build failed");
    assertThat(home.resolve("found")).isEmptyFile();
  }
}
