package io.kintsugi.common.placement;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Pure;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Names the thing whose loss takes an origin with it, such as `disk sda of n1`, `server nas` or
/// `bucket b at AWS`. Origins with the same name fail together.
///
/// All ports and protocols of a host are one server. Host names are not resolved.
@Pure
public final class OriginHardware {
  /// Matches `nas:/export`, `user@nas:dir`, `[fd00::1]:/export` and `//nas/share`.
  private static final Pattern MOUNT_HOST =
      Pattern.compile("(?://)?(?:[^@/:]*@)?(\\[[^\\]]+\\]|[^:/]+)[:/]");

  private static final Pattern NETWORK_TYPE = Pattern.compile("nfs4?|cifs|smb3|fuse\\.sshfs");

  private OriginHardware() {}

  /// Device names are unique only within a node.
  public static String ofDisk(String device, String node) {
    return "disk " + device + " of " + node;
  }

  /// Returns null for a directory of this machine, whose hardware only a probe can find.
  public static @Nullable String ofRemote(OriginDefinition definition) {
    var settings = definition.settings();
    return switch (definition.kind()) {
      case LOCAL, NFS -> null;
      case SMB, SFTP -> ofServer(settings.getOrDefault("host", ""));
      case S3 -> ofS3(settings.getOrDefault("endpoint", ""), settings.get("bucket"));
    };
  }

  /// Returns null unless a server provides the file system.
  public static @Nullable String ofMount(MountTable.Mount mount) {
    var source = MOUNT_HOST.matcher(mount.source());
    return NETWORK_TYPE.matcher(mount.type()).matches() && source.lookingAt()
        ? ofServer(source.group(1))
        : null;
  }

  private static String ofServer(String host) {
    return "server " + normalizeHost(host);
  }

  private static String normalizeHost(String host) {
    var name = host.strip().toLowerCase(Locale.ROOT).replaceAll("^\\[|\\]$|\\.$", "");
    return name.matches("127(\\.\\d+){3}|::1") ? "localhost" : name;
  }

  /// AWS is no single server, and its bucket names are global.
  private static String ofS3(String endpoint, @Nullable String bucket) {
    var host =
        normalizeHost(
            endpoint.replaceFirst("(?i)^https?://", "").replaceFirst("(:\\d+)?(/.*)?$", ""));
    return host.isEmpty() || host.matches("s3[.-](.*\\.)?amazonaws\\.com")
        ? "bucket " + bucket + " at AWS"
        : ofServer(host);
  }
}
