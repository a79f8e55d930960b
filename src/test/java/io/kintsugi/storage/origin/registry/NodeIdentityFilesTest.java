package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeIdentityFilesTest {
  private final Vertx vertx = Vertx.vertx();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void unreadableNameIsNotTakenForANewDataDirectory(@TempDir Path directory) throws IOException {
    var files = new NodeIdentityFiles(vertx, directory);
    assertThat(files.readNodeName().await()).isEmpty();

    Files.createDirectory(directory.resolve("origin-owner"));

    assertThatThrownBy(() -> files.readNodeName().await()).hasMessageContaining("origin-owner");
  }
}
