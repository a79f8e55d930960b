package io.kintsugi.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the release with a user id that `/etc/passwd` does not list, as `docker run --user` does.
class UnnamedUserIT {
  private static final int UID = 54_321;
  private static final String[] SERVE =
      "serve --data data --listen 127.0.0.1 --http-port 0 --s3-port 0 a b c".split(" ", -1);

  @Test
  void createsTheDatabaseAndResetsItsPassword(@TempDir Path directory) throws Exception {
    assertThat(Files.readString(Path.of("/etc/passwd"))).doesNotContain(":" + UID + ":");
    var release = new ReleaseInstallation(directory, UID);
    var first = release.start(Map.of(), SERVE);
    first.stop();
    assertThat(first.log()).contains("Database initialized").doesNotContain(" ERROR ");

    Files.delete(directory.resolve("data/postgres/password"));
    var second = release.start(Map.of(), SERVE);
    second.stop();
    assertThat(second.log()).contains("Resetting the database password").doesNotContain(" ERROR ");
  }
}
