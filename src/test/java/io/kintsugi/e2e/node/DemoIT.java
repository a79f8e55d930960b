package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs `bin/kintsugi demo` from the packaged build, with its default input and with unusual file
/// names and sizes.
class DemoIT {
  private static final int FILES = 24;
  private static final int LOST = 10;

  @TempDir private Path workDir;

  private Path createSourceTree() throws Exception {
    var tree = Files.createDirectories(workDir.resolve("tree/deep er/ü"));
    for (int i = 0; i < FILES; i++) {
      int size = i % 4 == 0 ? 0 : i % 2 == 0 ? 3_000 * i : 150_000 + 20_000 * i;
      Files.write(
          (i % 3 == 0 ? tree : workDir.resolve("tree")).resolve("file " + i),
          NodeS3Client.randomBytes(i, size));
    }
    return workDir.resolve("tree");
  }

  private CommandRunner.Result demo(String... args) throws Exception {
    var command = new java.util.ArrayList<String>();
    command.add(Path.of("bin/kintsugi").toAbsolutePath().toString());
    command.add("demo");
    command.addAll(java.util.List.of(args));
    return new CommandRunner(workDir)
        .withEnv("KINTSUGI_NO_BUILD", "1")
        .withEnv("KINTSUGI_HEAP", "512m")
        .withEnv("JAVA25_HOME", System.getProperty("java.home"))
        .run(command.toArray(String[]::new));
  }

  @Test
  void healsAllInjectedDamage() throws Exception {
    var source = createSourceTree().toString();
    assertHealed(demo(source, "--seed", "7", "--data", workDir.resolve("data").toString()));
  }

  @Test
  @Tag("long")
  void healsAllDamageToTheDefaultInput() throws Exception {
    assertHealed(demo("--seed", "7", "--data", workDir.resolve("data").toString()));
  }

  private void assertHealed(CommandRunner.Result result) {
    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output())
        .contains("marker blank", "not writable", "marker ours")
        .contains("bits flipped in data", "shards swapped", "no issues")
        .contains("All objects were restored byte for byte.");
    assertThat(workDir.resolve("data/postgres/data/postmaster.pid")).doesNotExist();
  }

  @Test
  @Tag("long")
  void losesOnlyObjectsDamagedBeyondParity() throws Exception {
    var result = demo(createSourceTree().toString(), "--beyond", "--seed", "8");
    assertThat(result.exitCode()).as(result.output()).isEqualTo(3);
    assertThat(result.output())
        .contains("Only the " + LOST + " objects damaged beyond parity are lost");
  }

  @Test
  @Tag("long")
  void clusterServesEveryObjectWhileANodeIsDead() throws Exception {
    var result = demo(createSourceTree().toString(), "--nodes", "3", "--seed", "0");
    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output())
        .contains(
            "6+3",
            "8 of 12 disks are online",
            "0 further losses (nodes: 0)",
            "Every object was readable while n1 was dead");
  }

  @Test
  @Tag("long")
  void uiKeepsNodeRunningUntilStopped() throws Exception {
    var output = workDir.resolve("output");
    var data = workDir.resolve("data");
    var builder =
        new ProcessBuilder(
                "bin/kintsugi",
                "demo",
                createSourceTree().toString(),
                "--ui",
                "--pause=1",
                "--data=" + data)
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    builder.environment().put("KINTSUGI_NO_BUILD", "1");
    builder.environment().put("JAVA25_HOME", System.getProperty("java.home"));
    var process = builder.start();
    try {
      await()
          .atMost(Duration.ofMinutes(5))
          .until(() -> !process.isAlive() || Files.readString(output).contains("Ctrl-C"));
      var text = Files.readString(output);
      var url = Pattern.compile("stays available at (\\S+)\\. ").matcher(text);
      assertThat(url.find()).as(text).isTrue();
      assertThat(text).contains("an alert will name it", "All objects were restored");
      assertThat(new NodeRestClient(url.group(1)).text("/")).contains("ui/js/main.js");
    } finally {
      process.destroy();
      process.waitFor();
    }
    assertThat(data.resolve("postgres/data/postmaster.pid")).doesNotExist();
  }

  @Test
  void rejectsNonEmptyDataDirectory() throws Exception {
    var result = demo("--data", createSourceTree().toString());
    assertThat(result.exitCode()).isEqualTo(2);
    assertThat(result.output()).contains("is not empty");
  }
}
