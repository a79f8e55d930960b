package io.kintsugi.storage.driver.sftp;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Settings for an [SftpDriver].
///
/// @param root absolute, or relative to the user's home directory
/// @param password null if only a key is used
/// @param keyFile an OpenSSH or PEM private key; null if only a password is used
/// @param passphrase null if the key is not encrypted
/// @param knownHosts an OpenSSH known_hosts file; servers not listed in it are rejected
/// @param privateKey the content of a key file, which takes the place of `keyFile`
/// @param hostKeys the content of a known_hosts file, which takes the place of `knownHosts`
public record SftpSettings(
    String host,
    int port,
    String user,
    String root,
    @Nullable Secret password,
    @Nullable Path keyFile,
    @Nullable Secret passphrase,
    Path knownHosts,
    ConnectionPoolSettings pool,
    @Nullable Secret privateKey,
    @Nullable String hostKeys) {
  public static final int DEFAULT_PORT = 22;

  public SftpSettings {
    if (password == null && keyFile == null && privateKey == null) {
      throw new IllegalArgumentException("a password or a key file is required");
    }
  }
}
