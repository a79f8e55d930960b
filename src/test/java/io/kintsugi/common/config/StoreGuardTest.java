package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.node.cluster.StoreGuard;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/// Tests what keeps a single node from founding a store on disks that look blank (G1).
class StoreGuardTest {
  private static final String UNMOUNTED = "/kintsugi-unmounted/a";

  @TempDir private Path data;

  private StoreGuard guardFor(String disk) {
    var options = new ServeOptions();
    new CommandLine(options).parseArgs("--data", data.toString(), disk);
    return new StoreGuard(options.resolve(Map.of()));
  }

  @Test
  void unmountedDiskIsDoubtfulOnlyWithASuppliedKey() throws Exception {
    assertThat(guardFor(UNMOUNTED).findFoundingDoubt()).isNull();
    Files.writeString(data.resolve("cluster.key"), "5a".repeat(32));
    assertThat(guardFor(UNMOUNTED).findFoundingDoubt())
        .contains("no disk is mounted at " + UNMOUNTED);
    assertThat(guardFor("/dev/kintsugi-on-another-file-system").findFoundingDoubt()).isNull();
  }

  @Test
  void keyOfAnInterruptedFirstStartIsNotASuppliedOne() throws Exception {
    Files.writeString(data.resolve(StoreGuard.NEW_KEY_FILE), "");
    Files.writeString(data.resolve("cluster.key"), "5a".repeat(32));
    assertThat(guardFor(UNMOUNTED).findFoundingDoubt()).isNull();
  }

  @Test
  void dataDirectoryRemembersItsStore() throws Exception {
    Files.writeString(data.resolve("store-id"), "1234\n");
    assertThat(guardFor(UNMOUNTED).findFoundingDoubt()).contains("used with store 1234");
  }
}
