package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.testing.OlderStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class FormatStampTest {
  @TempDir Path data;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "kintsugi.toml cluster.key tls/cert.pem lost+found/x",
        // First starts that were interrupted.
        "format-5",
        "format-5 node.lock postgres/password",
        // A copy of a current database.
        "postgres/format-5 postgres/port"
      })
  void preparedDirectoryIsStampedAndStaysUsable(String files) throws IOException {
    create(files);
    DataDirectoryLock.acquire(data).close();
    assertThat(data.resolve("format-5")).isEmptyFile();
    DataDirectoryLock.acquire(data).close();
  }

  @ParameterizedTest
  @CsvSource({
    "node.lock,                         OLDER_FORMAT, kintsugi import",
    "cluster.key store-id,              OLDER_FORMAT, kintsugi import",
    "format-5 node.lock postgres/port,  OLDER_FORMAT, kintsugi import",
    "format-2 node.lock,                OLDER_FORMAT, older store format 2",
    "format-6,                          NEWER_FORMAT, newer store format 6",
    "format-5 format-10 node.lock,      NEWER_FORMAT, newer store format 10"
  })
  void otherFormatIsRefusedUnchanged(String files, String code, String message) throws IOException {
    create(files);
    var before = OlderStore.fingerprint(data);
    assertThatThrownBy(() -> DataDirectoryLock.acquire(data))
        .hasMessageStartingWith(code)
        .hasMessageContaining(message);
    assertThat(OlderStore.fingerprint(data)).isEqualTo(before);
  }

  @Test
  void directoryOfThePreviousReleaseIsStampedOnlyByTheUpgrade() throws IOException {
    create("format-3 node.lock postgres/format-3 postgres/port");
    DataDirectoryLock.acquire(data).close();
    assertThat(data.resolve("format-5")).doesNotExist();

    FormatStamp.upgrade(data);
    assertThat(data.resolve("format-5")).isEmptyFile();
    assertThat(data.resolve("postgres/format-5")).isEmptyFile();
  }

  @Test
  void checkDoesNotCreateTheDirectory() {
    FormatStamp.requireCurrent(data.resolve("new"));
    assertThat(data).isEmptyDirectory();
  }

  private void create(String files) throws IOException {
    for (var name : files.split(" ", -1)) {
      Files.createDirectories(data.resolve(name).getParent());
      Files.createFile(data.resolve(name));
    }
  }
}
