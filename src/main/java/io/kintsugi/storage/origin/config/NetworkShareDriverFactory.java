package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.local.MountSettings;
import io.kintsugi.storage.driver.local.MountedDriver;
import io.kintsugi.storage.driver.sftp.SftpDriver;
import io.kintsugi.storage.driver.sftp.SftpSettings;
import io.kintsugi.storage.driver.smb.SmbDriver;
import io.kintsugi.storage.driver.smb.SmbSettings;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Creates NFS, SFTP and SMB drivers from origin settings.
public final class NetworkShareDriverFactory {
  /// The `mount_point` value that disables the mount check.
  private static final String NO_MOUNT = "none";

  private static final int MAX_PORT = 65_535;

  private NetworkShareDriverFactory() {}

  public static void registerProviders(DriverFactory driverFactory) {
    driverFactory
        .register(
            OriginKind.NFS,
            (definition, _) ->
                new MountedDriver(
                    mountSettings(definition.settings()),
                    parseBoolean(definition.settings(), "acls", true)))
        .register(
            OriginKind.SFTP,
            (definition, credentials) ->
                new SftpDriver(
                    sftpSettings(definition.settings(), credentials),
                    parseBoolean(definition.settings(), "acls", true)))
        .register(
            OriginKind.SMB,
            (definition, credentials) ->
                new SmbDriver(
                    smbSettings(definition.settings(), credentials),
                    parseBoolean(definition.settings(), "acls", true)));
  }

  /// By default the path itself must be a mount point.
  static MountSettings mountSettings(Map<String, String> settings) {
    var path = Path.of(settings.getOrDefault("path", ""));
    var mountPoint = settings.get("mount_point");
    return mountPoint == null
        ? new MountSettings(path)
        : new MountSettings(path, mountPoint.equals(NO_MOUNT) ? null : Path.of(mountPoint));
  }

  static SftpSettings sftpSettings(Map<String, String> settings, OriginCredentials credentials) {
    var keyFile = settings.get("key_file");
    return new SftpSettings(
        settings.getOrDefault("host", ""),
        sftpPort(settings),
        settings.getOrDefault("user", ""),
        settings.getOrDefault("path", ""),
        optionalSecret(credentials, "password"),
        keyFile == null ? null : Path.of(keyFile),
        optionalSecret(credentials, "passphrase"),
        knownHostsFile(settings),
        ConnectionPoolSettings.DEFAULT,
        optionalSecret(credentials, OriginKind.PRIVATE_KEY),
        credentials.values().get(OriginKind.HOST_KEYS));
  }

  static int sftpPort(Map<String, String> settings) {
    return parsePort(settings, SftpSettings.DEFAULT_PORT);
  }

  /// By default host keys are read from the current user's `~/.ssh/known_hosts`.
  static Path knownHostsFile(Map<String, String> settings) {
    var file = settings.get("known_hosts");
    return file == null
        ? Path.of(System.getProperty("user.home", "/"), ".ssh", "known_hosts")
        : Path.of(file);
  }

  static SmbSettings smbSettings(Map<String, String> settings, OriginCredentials credentials) {
    var password = optionalSecret(credentials, "password");
    if (password == null) {
      throw new IllegalArgumentException("password is missing: set password_file or password_env");
    }
    return new SmbSettings(
        settings.getOrDefault("host", ""),
        parsePort(settings, SmbSettings.DEFAULT_PORT),
        settings.getOrDefault("share", ""),
        settings.getOrDefault("path", ""),
        settings.getOrDefault("user", ""),
        settings.get("workgroup"),
        password,
        parseBoolean(settings, "encrypt", false),
        ConnectionPoolSettings.DEFAULT);
  }

  private static int parsePort(Map<String, String> settings, int defaultValue) {
    var text = settings.get("port");
    if (text == null) {
      return defaultValue;
    }
    if (!text.matches("[0-9]{1,5}") || Integer.parseInt(text) > MAX_PORT) {
      throw new IllegalArgumentException("port must be 1 to 65535, not '" + text + "'");
    }
    return Integer.parseInt(text);
  }

  private static boolean parseBoolean(
      Map<String, String> settings, String name, boolean defaultValue) {
    return switch (settings.getOrDefault(name, String.valueOf(defaultValue))) {
      case "true" -> true;
      case "false" -> false;
      default -> throw new IllegalArgumentException(name + " must be true or false");
    };
  }

  private static @Nullable Secret optionalSecret(OriginCredentials credentials, String name) {
    var value = credentials.values().get(name);
    return value == null || value.isEmpty() ? null : new Secret(value);
  }
}
