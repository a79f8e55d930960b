package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Fingerprints are stored, so both ways of reading the attributes must give the same.
class FileStatusTest {
  @TempDir private Path root;

  @Test
  void statxAgreesWithTheJdk() throws IOException {
    Files.writeString(root.resolve("file"), "content");
    Files.createDirectory(root.resolve("directory"));
    Files.createSymbolicLink(root.resolve("link"), Path.of("file"));
    Files.setLastModifiedTime(
        Files.createFile(root.resolve("old")),
        FileTime.from(Instant.parse("1971-02-03T04:05:06.123456789Z")));
    int directory = DescriptorCalls.openRoot(root);
    try {
      for (var name : List.of("file", "directory", "link", "old", ".")) {
        assertThat(FileStatus.callStatx(directory, LocalFileNameCodec.encode(name)))
            .isEqualTo(FileStatus.readByPath(root.resolve(name)));
      }
      assertThatThrownBy(() -> FileStatus.read(directory, root.resolve("missing")))
          .isInstanceOf(NoSuchFileException.class);
    } finally {
      DescriptorCalls.close(directory);
    }
  }
}
