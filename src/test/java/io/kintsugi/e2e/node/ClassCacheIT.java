package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the real training runs, which fail if the API no longer accepts one of their requests.
@Tag("long")
class ClassCacheIT {
  @TempDir private Path home;

  private Process start(String command) throws Exception {
    var builder = new ProcessBuilder(home.resolve("bin/kintsugi").toString());
    builder.command().addAll(List.of(command.split(" ", -1)));
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
    builder.environment().put("KINTSUGI_PARENT", Long.toString(ProcessHandle.current().pid()));
    return builder.directory(home.toFile()).redirectErrorStream(true).start();
  }

  @Test
  @Timeout(600)
  void nodeStartsWithTheCacheOfItsTrainingRun() throws Exception {
    var copy = new ProcessBuilder("cp", "-r", "bin", "verticles.json", home.toString());
    assertThat(copy.start().waitFor()).isZero();
    for (var name : List.of("kintsugi.jar", "lib")) {
      Files.createSymbolicLink(home.resolve(name), Path.of("target", name).toAbsolutePath());
    }

    var training = start("class-cache");
    var caches = training.inputReader().lines().toList();
    assertThat(training.waitFor()).as("%s", caches).isZero();
    assertThat(caches).hasSize(2);

    var node = start("dev --data data --http-port 0 --s3-port 0 --grpc-port 0");
    try {
      assertThat(node.inputReader().lines().anyMatch(line -> line.startsWith("ready "))).isTrue();
      assertThat(Path.of("/proc/" + node.pid() + "/maps")).content().contains(caches.getLast());
    } finally {
      node.destroy();
      node.waitFor();
    }
  }
}
