package io.kintsugi.storage.driver.local;

import io.kintsugi.storage.driver.SecretFileReader;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Reads a file whose location has been checked, and no other that has taken its place since.
public final class CheckedSecretFile {
  private CheckedSecretFile() {}

  /// Follows no link and opens no FIFO or device. Blocks.
  ///
  /// @param realPath absolute and free of links
  /// @param fileKey the device and inode that the check saw, or null if it saw no file
  public static byte[] read(Path realPath, @Nullable Object fileKey) throws IOException {
    try (var root = PathHandle.openRoot(Path.of("/"));
        var file = root.open(realPath.toString().substring(1))) {
      if (!file.attributes().fileKey().equals(fileKey)) {
        throw new FileSystemException(realPath.toString(), null, "it has just been replaced");
      }
      return SecretFileReader.readAny(file.path());
    }
  }
}
