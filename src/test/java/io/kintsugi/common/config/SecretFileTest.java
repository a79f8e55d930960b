package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the permissions of secret files.
class SecretFileTest {
  @Test
  void detectsFileReadableByOthers(@TempDir Path directory) throws Exception {
    var key = directory.resolve("cluster.key");
    assertThat(SecretFile.isReadableByOthers(key)).isFalse();
    SecretFile.write(key, "secret");
    assertThat(SecretFile.isReadableByOthers(key)).isFalse();
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(SecretFile.isReadableByOthers(key)).isTrue();
  }
}
