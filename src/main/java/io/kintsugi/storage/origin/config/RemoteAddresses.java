package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.storage.driver.sftp.SftpSettings;
import io.kintsugi.storage.driver.smb.SmbSettings;
import java.util.ArrayDeque;
import java.util.Locale;

/// Normalizes the locations of SMB, SFTP and S3 origins for comparison. Host names are not
/// resolved, so two names of one server count as two servers.
final class RemoteAddresses {
  private static final String AWS = "aws";

  private RemoteAddresses() {}

  /// Identifies the server that receives the origin's credentials; empty for other kinds.
  static String server(OriginDefinition definition) {
    var settings = definition.settings();
    var host = settings.getOrDefault("host", "");
    var port = settings.get("port");
    return switch (definition.kind()) {
      case SMB -> authority(host + ":" + (port == null ? SmbSettings.DEFAULT_PORT : port));
      case SFTP -> authority(host + ":" + (port == null ? SftpSettings.DEFAULT_PORT : port));
      case S3 -> s3Server(definition);
      default -> "";
    };
  }

  static boolean isAws(OriginDefinition definition) {
    return server(definition).equals(AWS);
  }

  private static String s3Server(OriginDefinition definition) {
    var settings = definition.settings();
    var endpoint = settings.get("endpoint");
    if (endpoint == null) {
      // Both become part of the host name, where other characters could select any host.
      var region = settings.getOrDefault("region", "");
      var bucket = settings.getOrDefault("bucket", "");
      return region.matches("[a-z0-9-]*") && bucket.matches("[\\w.-]*")
          ? AWS
          : bucket + " in " + region;
    }
    var url = endpoint.toLowerCase(Locale.ROOT).replaceFirst("/+$", "");
    return url.matches("https://s3(\\.[a-z0-9-]+)?\\.amazonaws\\.com(:443)?")
        ? AWS
        : authority(url.replaceFirst("^(?:(http:.*):80|(https:.*):443)$", "$1$2"));
  }

  private static String authority(String text) {
    return text.toLowerCase(Locale.ROOT).replaceFirst("\\.(?=:\\d+$|$)", "");
  }

  /// Returns the location with the broadest component first, for prefix comparison.
  static String hierarchicalAddress(OriginDefinition definition) {
    var settings = definition.settings();
    var path = settings.getOrDefault("path", "");
    var below =
        switch (definition.kind()) {
          case SMB -> (settings.get("share") + "/" + normalize(path)).toLowerCase(Locale.ROOT);
          // Accounts that are confined to their own directories have different files at one path.
          case SFTP -> settings.get("user") + "/" + normalize(path.replaceFirst("^~(/|$)", ""));
          default -> settings.get("bucket") + "/" + settings.getOrDefault("prefix", "");
        };
    // One server may offer the same buckets with and without TLS.
    var server = server(definition).replaceFirst("^https?://", "");
    return definition.kind() + "://" + server + "/" + below.replaceAll("/+", "/");
  }

  private static String normalize(String path) {
    var segments = new ArrayDeque<String>();
    for (var segment : path.split("[/\\\\]", -1)) {
      if (segment.equals("..")) {
        segments.pollLast();
      } else if (!segment.isEmpty() && !segment.equals(".")) {
        segments.add(segment);
      }
    }
    return String.join("/", segments);
  }
}
