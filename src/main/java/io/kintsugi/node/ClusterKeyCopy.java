package io.kintsugi.node;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.SealedKeyRing;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The copy of the cluster key on one volume of `kintsugi server`. No other class reads or writes
/// these files. All methods block.
public record ClusterKeyCopy(Path directory) {
  private static final String KEY_FILE = "cluster.key";
  private static final String PENDING_KEY_FILE = KEY_FILE + ".new";
  private static final int MAX_FILE_BYTES = 256;

  /// Returns every key that can be read here, whichever store or rotation it belongs to.
  public List<ClusterKey> read() {
    var names = directory.toFile().list((_, name) -> name.startsWith(KEY_FILE));
    return Stream.of(names == null ? new String[0] : names)
        .sorted()
        .flatMap(name -> {
          try {
            return readFile(name).stream();
          } catch (IOException _) {
            return Stream.empty();
          }
        })
        .toList();
  }

  /// Stores the keys of a ring. After a crash at any step, the volume still has each of them that
  /// it had before. The directory is not created, since its volume may be unmounted.
  ///
  /// @param pending the successor of `current`, while a rotation waits for its confirmation
  void write(SealedKeyRing ring, ClusterKey current, @Nullable ClusterKey pending)
      throws IOException {
    replace(KEY_FILE, current, ring);
    replace(PENDING_KEY_FILE, pending, ring);
  }

  private void replace(String name, @Nullable ClusterKey key, SealedKeyRing ring)
      throws IOException {
    var stored = readFile(name).orElse(null);
    if (stored != null && key != null && key.equals(stored)) {
      return;
    }
    // A key that the ring has never had may be the only one of another store.
    if (stored != null && !ring.knows(stored.keyId())) {
      writeFile(KEY_FILE + "." + ClusterKey.formatId(stored.keyId()), stored);
    }
    if (key == null) {
      Files.deleteIfExists(directory.resolve(name));
    } else {
      writeFile(name, key);
    }
  }

  /// Returns empty for a missing or damaged file.
  private Optional<ClusterKey> readFile(String name) throws IOException {
    try (var in = Files.newInputStream(directory.resolve(name))) {
      var text = new String(in.readNBytes(MAX_FILE_BYTES), US_ASCII);
      return Optional.of(ClusterKey.parse(text.strip()));
    } catch (NoSuchFileException | IllegalArgumentException _) {
      return Optional.empty();
    }
  }

  private void writeFile(String name, ClusterKey key) throws IOException {
    OwnerOnlyFiles.write(directory.resolve(name), key.revealHex() + "\n");
  }
}
