package io.kintsugi.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.Secret;
import io.kintsugi.driver.local.MountSettings;
import io.kintsugi.driver.local.MountedDriver;
import io.kintsugi.driver.sftp.SftpDriver;
import io.kintsugi.driver.sftp.SftpSettings;
import io.kintsugi.driver.smb.SmbDriver;
import io.kintsugi.driver.smb.SmbSettings;
import io.kintsugi.driver.support.ConnectionPoolSettings;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Creates NFS, SFTP and SMB drivers from origin settings.
public final class NetworkShareDriverFactory {
  /// The `mount_point` value that disables the mount check.
  private static final String NO_MOUNT = "none";

  private static final int PORT_MAX = 65_535;

  private NetworkShareDriverFactory() {}

  public static void makers(DriverFactory kinds) {
    kinds
        .with(OriginKind.NFS, (given, _) -> new MountedDriver(mount(given.settings())))
        .with(OriginKind.SFTP, (given, secrets) -> new SftpDriver(sftp(given.settings(), secrets)))
        .with(OriginKind.SMB, (given, secrets) -> new SmbDriver(smb(given.settings(), secrets)));
  }

  /// By default the path itself must be a mount point.
  static MountSettings mount(Map<String, String> given) {
    var path = Path.of(given.getOrDefault("path", ""));
    var point = given.get("mount_point");
    return point == null
        ? new MountSettings(path)
        : new MountSettings(path, point.equals(NO_MOUNT) ? null : Path.of(point));
  }

  /// By default host keys are read from the current user's `~/.ssh/known_hosts`.
  static SftpSettings sftp(Map<String, String> given, OriginCredentials secrets) {
    var key = given.get("key_file");
    var hosts = given.get("known_hosts");
    return new SftpSettings(
        given.getOrDefault("host", ""),
        port(given, SftpSettings.USUAL_PORT),
        given.getOrDefault("user", ""),
        given.getOrDefault("path", ""),
        secret(secrets, "password"),
        key == null ? null : Path.of(key),
        secret(secrets, "passphrase"),
        hosts == null
            ? Path.of(System.getProperty("user.home", "/"), ".ssh", "known_hosts")
            : Path.of(hosts),
        ConnectionPoolSettings.USUAL);
  }

  static SmbSettings smb(Map<String, String> given, OriginCredentials secrets) {
    var password = secret(secrets, "password");
    if (password == null) {
      throw new IllegalArgumentException("password is missing: set password_file or password_env");
    }
    return new SmbSettings(
        given.getOrDefault("host", ""),
        port(given, SmbSettings.USUAL_PORT),
        given.getOrDefault("share", ""),
        given.getOrDefault("path", ""),
        given.getOrDefault("user", ""),
        given.get("workgroup"),
        password,
        isTrue(given, "encrypt"),
        ConnectionPoolSettings.USUAL);
  }

  private static int port(Map<String, String> given, int usual) {
    var text = given.get("port");
    if (text == null) {
      return usual;
    }
    if (!text.matches("[0-9]{1,5}") || Integer.parseInt(text) > PORT_MAX) {
      throw new IllegalArgumentException("port must be 1 to 65535, not '" + text + "'");
    }
    return Integer.parseInt(text);
  }

  private static boolean isTrue(Map<String, String> given, String name) {
    return switch (given.getOrDefault(name, "false")) {
      case "true" -> true;
      case "false" -> false;
      default -> throw new IllegalArgumentException(name + " must be true or false");
    };
  }

  private static @Nullable Secret secret(OriginCredentials secrets, String name) {
    var value = secrets.values().get(name);
    return value == null || value.isEmpty() ? null : new Secret(value);
  }
}
