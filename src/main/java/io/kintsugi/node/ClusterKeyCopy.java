package io.kintsugi.node;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.core.format.WrappedClusterKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The copy of the cluster key on one volume of `kintsugi server`, or the keys in a data directory
/// there. All methods block.
///
/// A copy is [wrapped][WrappedClusterKey] with the root password. One that 1.0.0-rc.3 wrote is
/// plain, and is read until it is replaced.
public record ClusterKeyCopy(Path directory, RootPasswords passwords) {
  private static final String KEY_FILE = "cluster.key";
  private static final String PENDING_KEY_FILE = KEY_FILE + ".new";
  private static final int MAX_FILE_BYTES = 512;

  /// The content of a file.
  ///
  /// @param key null if none of the passwords opens it
  /// @param wrapped null if it is plain
  private record Stored(int keyId, @Nullable ClusterKey key, @Nullable WrappedClusterKey wrapped) {}

  Path file() {
    return directory.resolve(KEY_FILE);
  }

  public boolean exists() {
    return !fileNames().isEmpty();
  }

  /// Returns every key that can be read here, whichever store or rotation it belongs to.
  public List<ClusterKey> read() {
    return readAll().map(Stored::key).filter(Objects::nonNull).toList();
  }

  /// Returns whether a key of this ring is here, but needs another password.
  public boolean hasLockedKeyOf(SealedKeyRing ring) {
    return readAll().anyMatch(file -> file.key() == null && ring.keyIds().contains(file.keyId()));
  }

  /// Returns whether the file `cluster.key` needs another password.
  public boolean isLocked() {
    try {
      return readFile(KEY_FILE).filter(file -> file.key() == null).isPresent();
    } catch (IOException _) {
      return false;
    }
  }

  /// Wraps each key that can be read like a new copy. The target of a link is the operator's.
  public void rewrap() throws IOException {
    for (var name : fileNames()) {
      var stored = readFile(name).orElse(null);
      if (stored == null || stored.key() == null || Files.isSymbolicLink(directory.resolve(name))) {
        continue;
      }
      var wrapped = stored.wrapped();
      if (wrapped == null
          || !passwords.isUpToDate(wrapped)
          || !wrapped.derivation().equals(passwords.prepareWrapping())) {
        change(name, stored, passwords.wrap(stored.key()));
      }
    }
  }

  /// Removes the files of these keys.
  public void remove(Predicate<ClusterKey> selected) throws IOException {
    for (var name : fileNames()) {
      var stored = readFile(name).orElse(null);
      if (stored != null && stored.key() != null && selected.test(stored.key())) {
        change(name, stored, null);
      }
    }
  }

  /// Stores the keys of a ring under the present password. After a crash at any step, the volume
  /// still has each of them that it had before, under the old password or the new one. The
  /// directory is not created, since its volume may be unmounted.
  ///
  /// @param pending the successor of `current`, while a rotation waits for its confirmation
  void write(SealedKeyRing ring, ClusterKey current, @Nullable ClusterKey pending)
      throws IOException {
    replace(KEY_FILE, current, ring);
    replace(PENDING_KEY_FILE, pending, ring);
    for (var name : fileNames()) {
      boolean replaced = name.equals(KEY_FILE) || name.equals(PENDING_KEY_FILE);
      var stored = replaced ? null : readFile(name).orElse(null);
      if (stored != null && ring.knows(stored.keyId())) {
        change(name, stored, null);
      } else if (stored != null && stored.key() != null && !isUpToDate(stored)) {
        change(name, stored, passwords.wrap(stored.key()));
      }
    }
  }

  private void replace(String name, @Nullable ClusterKey key, SealedKeyRing ring)
      throws IOException {
    var stored = readFile(name).orElse(null);
    if (stored != null && key != null && Objects.equals(key, stored.key()) && isUpToDate(stored)) {
      return;
    }
    // A key that the ring has never had may be the only one of another store.
    if (stored != null && !ring.knows(stored.keyId())) {
      var kept = stored.key() == null ? stored.wrapped() : passwords.wrap(stored.key());
      change(KEY_FILE + "." + ClusterKey.formatId(stored.keyId()), null, kept);
    }
    change(name, stored, key == null ? null : passwords.wrap(key));
  }

  private boolean isUpToDate(Stored stored) {
    return stored.wrapped() != null && passwords.isUpToDate(stored.wrapped());
  }

  /// Replaces a file, or deletes it if `next` is null. Afterwards overwrites the old content, which
  /// would otherwise stay in a free block, unless a link shows that somebody else uses it.
  private void change(String name, @Nullable Stored old, @Nullable WrappedClusterKey next)
      throws IOException {
    var file = directory.resolve(name);
    boolean erasable =
        old != null
            && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
            && Files.isWritable(file)
            && Files.getAttribute(file, "unix:nlink").equals(1);
    try (var previous = erasable ? FileChannel.open(file, StandardOpenOption.WRITE) : null) {
      if (next != null) {
        OwnerOnlyFiles.write(file, next.encode() + "\n");
      } else if (Files.deleteIfExists(file)) {
        OwnerOnlyFiles.fsync(directory);
      }
      if (previous != null) {
        previous.write(ByteBuffer.allocate(MAX_FILE_BYTES));
        previous.force(false);
      }
    }
  }

  private List<String> fileNames() {
    var names = directory.toFile().list((_, name) -> name.startsWith(KEY_FILE));
    return Stream.of(names == null ? new String[0] : names).sorted().toList();
  }

  private Stream<Stored> readAll() {
    return fileNames().stream()
        .flatMap(name -> {
          try {
            return readFile(name).stream();
          } catch (IOException _) {
            return Stream.empty();
          }
        });
  }

  /// Returns empty for a missing or damaged file.
  private Optional<Stored> readFile(String name) throws IOException {
    try (var in = Files.newInputStream(directory.resolve(name))) {
      var text = new String(in.readNBytes(MAX_FILE_BYTES), US_ASCII).strip();
      var wrapped = WrappedClusterKey.parse(text).orElse(null);
      if (wrapped != null) {
        return Optional.of(
            new Stored(wrapped.keyId(), passwords.open(wrapped).orElse(null), wrapped));
      }
      var key = ClusterKey.parse(text);
      return Optional.of(new Stored(key.keyId(), key, null));
    } catch (NoSuchFileException | IllegalArgumentException _) {
      return Optional.empty();
    }
  }
}
