package io.kintsugi.e2e.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/// A build of Kintsugi that a `RunningNode` can run: this checkout, or an earlier one.
record NodeBuild(Path home, List<String> jvmOptions) {
  private static final String PREVIOUS_PROPERTY = "kintsugi.previous";
  private static final Path CHECKOUT = Path.of("").toAbsolutePath();

  /// Returns the build that `bin/torture` names, or else this one.
  static NodeBuild findPrevious() {
    return of(CHECKOUT.resolve(System.getProperty(PREVIOUS_PROPERTY, "")), "");
  }

  /// Returns this build with an additional migration, as the next release might have one.
  static NodeBuild withTrialMigration() {
    return of(CHECKOUT, ":" + CHECKOUT.resolve("src/test/resources/upgrade/trial"));
  }

  private static NodeBuild of(Path home, String classPathSuffix) {
    var artifacts = Files.exists(home.resolve("kintsugi.jar")) ? home : home.resolve("target");
    assertThat(artifacts.resolve("kintsugi.jar"))
        .as("%s must be an unpacked release or a built checkout; run bin/torture upgrade", home)
        .isRegularFile();
    var classPath = artifacts + "/kintsugi.jar:" + artifacts + "/lib/*" + classPathSuffix;
    return new NodeBuild(home, List.of("-cp", classPath));
  }

  /// Runs SQL and returns the first column of each row.
  interface Query {
    List<String> run(String sql) throws Exception;
  }

  /// Checks the history and the tables of both schemas that the trial migration changes.
  static void assertTrialMigration(boolean applied, Query database) throws Exception {
    assertThat(
            database.run(
                """
                SELECT script FROM (TABLE flyway_schema_history UNION ALL TABLE access.flyway_schema_history) h
                 WHERE description = 'trial' AND success
                UNION ALL
                SELECT table_name FROM information_schema.columns WHERE column_name = 'trial_count'
                """))
        .as("traces of the trial migration")
        .hasSize(applied ? 4 : 0);
  }

  /// Copies the build's `verticles.json` into `directory`, and returns the copy.
  Path installVerticles(Path directory) throws IOException {
    return Files.copy(
        home.resolve("verticles.json"),
        directory.resolve("verticles.json"),
        StandardCopyOption.REPLACE_EXISTING);
  }
}
