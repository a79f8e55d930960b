package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataDirectoryPreparerTest {
  @TempDir private Path data;

  @Test
  void closesOwnSecretsButLeavesTheOperatorsFiles() throws IOException {
    var own = Files.createFile(data.resolve("key-ring"));
    var shared = Files.createFile(data.resolve("shared.key"));
    Files.createSymbolicLink(data.resolve("cluster.key"), shared);
    var widened = PosixFilePermissions.fromString("rw-rw-r--");
    Files.setPosixFilePermissions(own, widened);
    Files.setPosixFilePermissions(shared, widened);

    DataDirectoryPreparer.prepare(data);

    assertThat(Files.getPosixFilePermissions(own))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(Files.getPosixFilePermissions(shared)).isEqualTo(widened);
  }

  @Test
  void refusesUnsupportedPathOnlyForNewStore() throws IOException {
    for (var name : List.of("a?b", "a\\b")) {
      assertThatThrownBy(() -> DataDirectoryPreparer.prepare(data.resolve(name)))
          .hasMessageContaining("Choose a path");
    }
    assertThat(data).isEmptyDirectory();

    var existing = Files.createDirectory(data.resolve("a?b"));
    Files.createFile(existing.resolve("node.lock"));
    DataDirectoryPreparer.prepare(existing);
  }
}
