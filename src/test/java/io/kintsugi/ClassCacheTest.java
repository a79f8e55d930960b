package io.kintsugi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests when `bin/kintsugi` creates and uses class caches, with a script in place of the JVM.
class ClassCacheTest {
  private static final String FAKE_JAVA =
      """
      #!/bin/bash
      home=${0%/runtime/*}
      [[ $1 == -XX:AOTCacheOutput=* ]] || exec echo "$@"
      env >"$home/environment"
      echo "$PWD" >>"$home/runs"
      echo classes >"${1#*=}"
      [ -e "$home/broken" ] || echo AOTCache creation is complete
      """;
  private static final String USES_CACHE = "-XX:AOTCache=";

  @TempDir private Path home;
  private final Map<String, String> environment = new HashMap<>();

  private Path write(String name, String text) throws IOException {
    var file = home.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, text);
  }

  private static void chmod(Path file, String mode) throws IOException {
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
  }

  @BeforeEach
  void install() throws IOException {
    for (var name : "kintsugi jdk.sh class-cache.sh node.options compiler.options".split(" ", -1)) {
      write("bin/" + name, Files.readString(Path.of("bin", name)));
    }
    for (var name : List.of("kintsugi.jar", "lib/a.jar", "runtime/lib/modules", "runs")) {
      write(name, "");
    }
    write("runtime/release", "JAVA_VERSION=\"25\"\n");
    chmod(write("runtime/bin/java", FAKE_JAVA), "rwx------");
  }

  private String run(String... command) throws Exception {
    var builder = new ProcessBuilder("bash", home.resolve("bin/kintsugi").toString());
    builder.command().addAll(List.of(command));
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().putAll(environment);
    var process = builder.redirectErrorStream(true).start();
    var output = process.inputReader().readAllAsString().strip();
    return process.waitFor() == 0 ? output : "failed: " + output;
  }

  private List<String> trainingRuns() throws IOException {
    return Files.readAllLines(home.resolve("runs"));
  }

  /// Background processes are copies of the launcher.
  private void awaitBackgroundProcesses() {
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() ->
            ProcessHandle.allProcesses()
                .noneMatch(p -> p.info().commandLine().orElse("").contains(home + "/bin/")));
  }

  @Test
  void nodeUsesItsCacheUntilAJarChanges() throws Exception {
    environment.put("KINTSUGI_NO_BUILD", "1");
    var cache = run("class-cache", "node");
    assertThat(run("serve")).contains(USES_CACHE + cache);
    assertThat(run("class-cache", "node")).isEqualTo(cache);
    assertThat(trainingRuns()).hasSize(1);

    write("lib/a.jar", "changed");

    assertThat(run("serve")).doesNotContain(USES_CACHE).contains("--add-modules");
    assertThat(Path.of(run("class-cache", "node"))).exists();
    assertThat(Path.of(cache)).doesNotExist();
  }

  @Test
  void trainingRunSeesNoSettingsAndLeavesNoFiles() throws Exception {
    for (var name : List.of("KINTSUGI_DATA", "MINIO_VOLUMES", "JDK_JAVA_OPTIONS", "PGDATA")) {
      environment.put(name, "of-the-user");
    }
    run("class-cache", "node");

    assertThat(home.resolve("environment")).content().doesNotContain("of-the-user");
    assertThat(Path.of(trainingRuns().getFirst())).doesNotExist();
  }

  @Test
  void cacheThatOthersCanWriteIsNotUsed() throws Exception {
    environment.put("KINTSUGI_NO_BUILD", "1");
    var cache = Path.of(run("class-cache", "cli"));
    assertThat(run("status")).contains(USES_CACHE);

    chmod(cache, "rw-rw-r--");
    assertThat(run("status")).doesNotContain(USES_CACHE);

    chmod(cache, "rw-r--r--");
    chmod(home.resolve("cache"), "rwxr-xrwx");
    assertThat(run("status")).doesNotContain(USES_CACHE);
    assertThat(run("class-cache", "cli")).startsWith("failed").contains("and no other");
  }

  @Test
  void commandCreatesTheCacheInTheBackground() throws Exception {
    assertThat(run("status")).doesNotContain(USES_CACHE);
    awaitBackgroundProcesses();

    assertThat(run("status")).contains(USES_CACHE);
  }

  @Test
  void failedAttemptIsRepeatedOnlyOnRequest() throws Exception {
    var broken = write("broken", "");
    for (int i = 0; i < 2; i++) {
      assertThat(run("status")).doesNotContain(USES_CACHE);
      awaitBackgroundProcesses();
    }
    assertThat(trainingRuns()).hasSize(1);
    assertThat(run("class-cache", "cli")).startsWith("failed").contains("training run failed");

    Files.delete(broken);
    run("class-cache", "cli");
    assertThat(run("status")).contains(USES_CACHE);
  }

  @Test
  void nothingIsCreatedAfterAShortRunOfANodeOrWhenForbidden() throws Exception {
    run("serve");
    for (var name : List.of("KINTSUGI_NO_BUILD", "KINTSUGI_PARENT")) {
      environment.clear();
      environment.put(name, "1");
      run("status");
    }
    awaitBackgroundProcesses();

    assertThat(trainingRuns()).isEmpty();
  }

  @Test
  void cacheYieldsToOptionsThatTheJvmWouldRefuseWithIt() throws Exception {
    run("class-cache", "node");
    environment.put("JDK_JAVA_OPTIONS", "-Xshare:off");

    assertThat(run("serve")).doesNotContain(USES_CACHE).contains("io.kintsugi.Main");
  }
}
