package io.kintsugi.e2e.support;

import io.kintsugi.common.sql.TestPostgres;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// One default node per test JVM, started on first use and stopped when the JVM exits.
///
/// A class that uses it must choose bucket names of its own, tolerate the buckets of other classes,
/// and neither stop the node nor change its settings.
public final class SharedNode {
  private static @Nullable RunningNode node;

  private SharedNode() {}

  public static synchronized RunningNode get() throws IOException {
    if (node == null) {
      var started = RunningNode.start(Files.createTempDirectory("kintsugi-shared-"));
      Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(started)));
      node = started;
    }
    return node;
  }

  /// Returns a directory for additional origins, which lasts as long as the node.
  public static Path originDirectory() throws IOException {
    return Files.createDirectories(originDirectory(get()));
  }

  private static Path originDirectory(RunningNode started) {
    return started.data().resolveSibling(started.name() + "-origins");
  }

  private static void stop(RunningNode started) {
    started.close();
    TestPostgres.remove(started.data());
    TestPostgres.remove(originDirectory(started));
  }
}
