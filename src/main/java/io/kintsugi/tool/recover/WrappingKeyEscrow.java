package io.kintsugi.tool.recover;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.WrappedClusterKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lets the root password change without the previous one, although no single volume opens the
/// cluster key. All methods block.
///
/// The key files are wrapped with a key that is derived from the password. The volume with the data
/// directory has that wrapping key, encrypted once with the random secret of each *other* volume. A
/// secret never leaves its volume, so no volume has both halves, wherever the data directory moves.
/// Nor does a disk, unless it holds the whole store.
///
/// Nothing depends on these files: without them, a changed password needs the previous one.
record WrappingKeyEscrow(List<ServerVolume> volumes, RootPasswords passwords) {
  private static final Logger LOG = LoggerFactory.getLogger(WrappingKeyEscrow.class);
  private static final String SECRET_FILE = "escrow-secret";
  private static final String ESCROW_FILE = "escrow";
  private static final int MAX_FILE_BYTES = 1 << 20;

  /// Adds the wrapping key of the last start to the passwords, if the volumes give it.
  void open() {
    var secrets = volumes.stream().flatMap(volume -> readSecret(volume).stream()).toList();
    volumes.stream()
        .flatMap(volume -> read(volume.store().resolve(ESCROW_FILE)).lines())
        .flatMap(line -> WrappedClusterKey.parse(line).stream())
        .forEach(wrapped ->
            secrets.stream()
                .flatMap(secret -> wrapped.unwrap(secret).stream())
                .findFirst()
                .ifPresent(key -> passwords.addWrappingKey(wrapped.derivation(), key)));
  }

  /// Stores the present wrapping key. The keys of the data directory must already have it.
  void renew(ServerVolume home) throws IOException {
    var derivation = passwords.prepareWrapping();
    var wrappingKey = passwords.wrappingKey(derivation);
    var lines = new StringBuilder();
    var onOtherDisks = volumes.stream().filter(volume -> !volume.sharesDiskWith(home)).toList();
    for (var volume : volumes) {
      try {
        if (!volume.equals(home)) {
          if (onOtherDisks.isEmpty() || onOtherDisks.contains(volume)) {
            var secret = readOrCreateSecret(volume, home);
            lines.append(WrappedClusterKey.wrap(wrappingKey, derivation, secret).encode() + "\n");
          }
          Files.deleteIfExists(volume.store().resolve(ESCROW_FILE));
        }
      } catch (IOException e) {
        LOG.warn(
            "Cannot store an escrow secret directory={} cause=\"{}\"",
            volume.store(),
            e.toString());
      }
    }
    if (!lines.isEmpty()) {
      OwnerOnlyFiles.write(home.store().resolve(ESCROW_FILE), lines.toString());
    }
  }

  /// A volume that began as a copy of the home volume must not keep that one's secret.
  private static ClusterKey readOrCreateSecret(ServerVolume volume, ServerVolume home)
      throws IOException {
    var stored = readSecret(volume);
    if (stored.isPresent() && !stored.equals(readSecret(home))) {
      return stored.get();
    }
    var secret = ClusterKey.generate(new SecureRandom());
    OwnerOnlyFiles.write(volume.store().resolve(SECRET_FILE), secret.revealHex() + "\n");
    return secret;
  }

  private static Optional<ClusterKey> readSecret(ServerVolume volume) {
    try {
      return Optional.of(ClusterKey.parse(read(volume.store().resolve(SECRET_FILE)).strip()));
    } catch (IllegalArgumentException _) {
      return Optional.empty();
    }
  }

  /// Returns an empty text for a file that cannot be read.
  private static String read(Path file) {
    try (var in = Files.newInputStream(file)) {
      return new String(in.readNBytes(MAX_FILE_BYTES), US_ASCII);
    } catch (IOException _) {
      return "";
    }
  }
}
