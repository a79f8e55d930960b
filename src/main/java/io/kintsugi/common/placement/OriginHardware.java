package io.kintsugi.common.placement;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Names the things whose loss takes an origin with it, such as `disk sda of n1`, `server nas` or
/// `bucket b at AWS`.
///
/// The hardware of an origin is a comma-separated list of such parts, and origins that have a part
/// in common fail together. The first part is its own name. The others are the disks below a volume
/// and the addresses of a server, all of whose ports and protocols count as one. Each disk is named
/// twice: within its node, which outlasts a reboot, and within its machine, which nodes can share.
@Pure
public final class OriginHardware {
  /// Matches `nas:/export`, `user@nas:dir`, `[fd00::1]:/export` and `//nas/share`.
  private static final Pattern MOUNT_HOST =
      Pattern.compile("(?://)?(?:[^@/:]*@)?(\\[[^\\]]+\\]|[^:/]+)[:/]");

  private static final Pattern NETWORK_TYPE = Pattern.compile("nfs4?|cifs|smb3|fuse\\.sshfs");

  /// The kernel's NFS and SMB clients show the address that they use.
  private static final Pattern MOUNT_ADDRESS = Pattern.compile("(?:^|,)addr=([^,]+)");

  private static final Pattern SERVER = Pattern.compile("server (\\S+)");
  private static final Pattern DISK = Pattern.compile("disk \\S+ of (.+)");
  private static final String UNKNOWN_DISKS = "unknown disks of ";
  private static final String MACHINE = "machine ";
  private static final String SEPARATOR = ", ";
  private static final Pattern SPLITTER = Pattern.compile(SEPARATOR);

  private OriginHardware() {}

  public static String join(Stream<String> parts) {
    return parts.distinct().collect(Collectors.joining(SEPARATOR));
  }

  public static List<String> partsOf(@Nullable String hardware) {
    return hardware == null ? List.of() : List.of(SPLITTER.split(hardware, -1));
  }

  public static String nameOf(String hardware) {
    return partsOf(hardware).getFirst();
  }

  /// Returns the parts that another origin can be known to share.
  public static List<String> knownPartsOf(@Nullable String hardware) {
    return partsOf(hardware).stream().filter(part -> !part.startsWith(UNKNOWN_DISKS)).toList();
  }

  /// Leaves out the second name of each disk.
  public static @Nullable String describe(@Nullable String hardware) {
    return hardware == null
        ? null
        : join(partsOf(hardware).stream().filter(part -> !part.contains(" of " + MACHINE)));
  }

  public static List<String> hostsOf(String hardware) {
    return findAll(SERVER, hardware);
  }

  /// Appends the parts that the names of its servers resolve to.
  public static String withAddresses(String hardware, Function<String, List<String>> partsOfHost) {
    var resolved = hostsOf(hardware).stream().map(partsOfHost).flatMap(List::stream);
    return join(Stream.concat(partsOf(hardware).stream(), resolved));
  }

  public static boolean hasUnknownDisks(@Nullable String hardware) {
    return hardware != null && hardware.contains(UNKNOWN_DISKS);
  }

  /// Returns whether some disks of `hardware` are unknown, and could be those of `other`.
  public static boolean mayShareDisks(@Nullable String hardware, @Nullable String other) {
    var parts = partsOf(hardware);
    return findAll(DISK, other).stream()
        .map(OriginHardware::ofUnknownDisks)
        .anyMatch(parts::contains);
  }

  private static List<String> findAll(Pattern pattern, @Nullable String hardware) {
    return partsOf(hardware).stream()
        .map(pattern::matcher)
        .filter(Matcher::matches)
        .map(part -> part.group(1))
        .toList();
  }

  public static String nameOfMachine(String bootId) {
    return MACHINE + bootId.strip().split("-", 2)[0];
  }

  /// The name of a device is unique only within its `owner`, a node or a machine.
  public static String ofDisk(String device, String owner) {
    return "disk " + device + " of " + owner;
  }

  public static String ofUnknownDisks(String owner) {
    return UNKNOWN_DISKS + owner;
  }

  /// Names a server that runs on the machine of a node.
  public static String ofServerOn(String machine) {
    return "server of " + machine;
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
    if (!NETWORK_TYPE.matcher(mount.type()).matches() || !source.lookingAt()) {
      return null;
    }
    var addresses = MOUNT_ADDRESS.matcher(mount.options()).results().map(each -> each.group(1));
    return join(Stream.concat(Stream.of(source.group(1)), addresses).map(OriginHardware::ofServer));
  }

  public static String ofServer(String host) {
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
