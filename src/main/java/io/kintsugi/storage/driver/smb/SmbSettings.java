package io.kintsugi.storage.driver.smb;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import org.jspecify.annotations.Nullable;

/// Settings for an [SmbDriver].
///
/// @param root the directory within the share; `""` for the whole share
/// @param domain null for none
/// @param requireEncryption true to refuse a server that cannot encrypt
public record SmbSettings(
    String host,
    int port,
    String share,
    String root,
    String user,
    @Nullable String domain,
    Secret password,
    boolean requireEncryption,
    ConnectionPoolSettings pool) {
  public static final int DEFAULT_PORT = 445;
}
