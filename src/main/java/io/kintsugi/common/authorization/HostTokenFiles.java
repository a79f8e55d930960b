package io.kintsugi.common.authorization;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.contract.access.AccessContract;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;

/// The host tokens of one node: administrator's tokens that prove write access to its data
/// directory, which no API gives. All methods block.
///
/// A token is an empty file that is named after its hash. The disk therefore holds no secret, and a
/// token can be issued when it is full.
public record HostTokenFiles(Path dataDir) {
  public static final Duration LIFETIME = Duration.ofHours(1);

  private static final String PREFIX = "host-token-";
  private static final int TOKEN_BYTES = 20;

  /// Returns a new token, and removes the expired ones.
  public String issue(Instant now) throws IOException {
    for (var token : list().entrySet()) {
      if (!isValid(token.getValue(), now)) {
        Files.deleteIfExists(dataDir.resolve(PREFIX + token.getKey()));
      }
    }
    var random = new byte[TOKEN_BYTES];
    new SecureRandom().nextBytes(random);
    var token = AccessContract.TOKEN_PREFIX + HexFormat.of().formatHex(random);
    Files.createFile(dataDir.resolve(PREFIX + Digests.sha256Hex(token)));
    return token;
  }

  /// A clock that is set back does not prolong a token by more than its lifetime.
  public static boolean isValid(Instant expires, Instant now) {
    return now.isBefore(expires) && expires.isBefore(now.plus(LIFETIME.multipliedBy(2)));
  }

  /// Returns the expiry of each token by its SHA-256 hash.
  public Map<String, Instant> list() throws IOException {
    var tokens = new HashMap<String, Instant>();
    try (var files = Files.newDirectoryStream(dataDir, PREFIX + "*")) {
      for (var file : files) {
        try {
          if (hasTrustedOwner(file)) {
            var created = Files.getLastModifiedTime(file, LinkOption.NOFOLLOW_LINKS).toInstant();
            tokens.put(
                file.getFileName().toString().substring(PREFIX.length()), created.plus(LIFETIME));
          }
        } catch (NoSuchFileException _) {
          // Another command has removed it.
        }
      }
    }
    return tokens;
  }

  /// Anybody can create files in a directory with the sticky bit.
  private boolean hasTrustedOwner(Path file) throws IOException {
    var owner = (Integer) Files.getAttribute(file, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    return owner == 0 || owner.equals(OwnerOnlyFiles.ownerUid(dataDir.resolve("node.lock")));
  }
}
