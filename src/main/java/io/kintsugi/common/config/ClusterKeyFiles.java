package io.kintsugi.common.config;

import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.WrappedClusterKey;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Reads and writes the files in which a node has a cluster key. On a volume of `kintsugi server`,
/// they are [wrapped][WrappedClusterKey] with the root password. All methods block.
///
/// @param passwords none unless the environment has a root password
public record ClusterKeyFiles(RootPasswords passwords) {
  /// @param supplied stands in for a file of this key whose password is forgotten
  static ClusterKeyFiles fromEnvironment(Map<String, String> env, @Nullable ClusterKey supplied) {
    boolean given =
        !env.getOrDefault(RootPasswords.VARIABLE, "").isEmpty()
            || Files.isRegularFile(Path.of(env.getOrDefault(RootPasswords.VARIABLE + "_FILE", "")));
    if (!given) {
      return new ClusterKeyFiles(RootPasswords.NONE);
    }
    var passwords = RootPasswords.fromEnvironment(env);
    if (supplied != null) {
      passwords.addKnownKey(supplied);
    }
    return new ClusterKeyFiles(passwords);
  }

  public ClusterKey read(Path file) {
    try {
      return passwords.parseKey(SecretFile.read(file).strip());
    } catch (IllegalArgumentException e) {
      throw new StartupException(
          "Invalid cluster key in " + file + ": the file " + e.getMessage(), e);
    }
  }

  /// Returns nothing if the file is missing or needs another password.
  public Optional<ClusterKey> find(Path file) {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    var wrapped = WrappedClusterKey.parse(SecretFile.read(file).strip());
    return wrapped.isPresent() ? passwords.open(wrapped.get()) : Optional.of(read(file));
  }

  /// Returns false also for a missing or damaged file.
  public boolean holds(Path file, ClusterKey key) {
    try {
      return Files.exists(file) && passwords.parseKey(SecretFile.read(file).strip()).equals(key);
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /// Replaces a file of the data directory atomically.
  public void write(Path file, ClusterKey key) {
    var store = file.toAbsolutePath().resolve("../..").normalize();
    boolean wraps =
        store.endsWith(MountCheck.SERVER_STORE) && !passwords.equals(RootPasswords.NONE);
    SecretFile.write(file, (wraps ? passwords.wrap(key).encode() : key.revealHex()) + "\n");
  }
}
