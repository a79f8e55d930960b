package io.kintsugi.common.config;

import static io.kintsugi.common.config.NodeOptions.resolveString;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AddressRange;
import io.kintsugi.common.units.DurationFormat;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/// Options that apply to all client listeners: addresses, proxies, TLS and the drain at shutdown.
final class ListenerOptions {
  private static final Pattern HOST_NAME = Pattern.compile("(\\*\\.)?[\\w-]+(\\.[\\w-]+)*");

  @Option(
      names = "--listen",
      paramLabel = "ADDRESSES",
      description =
          "Comma-separated listen addresses (KINTSUGI_LISTEN), default loopback for dev and"
              + " 0.0.0.0 for serve.")
  private @Nullable String listen;

  @Option(
      names = "--tls",
      paramLabel = "on|off",
      description =
          "Whether to use TLS (KINTSUGI_TLS), default on for serve. Without --tls-cert, the node"
              + " generates a self-signed certificate.")
  private @Nullable String tls;

  @Option(
      names = "--tls-cert",
      paramLabel = "FILE",
      description = "PEM certificate chain (KINTSUGI_TLS_CERT).")
  private @Nullable String certificate;

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      description = "PEM private key (KINTSUGI_TLS_KEY).")
  private @Nullable String key;

  @Option(
      names = "--tls-names",
      paramLabel = "NAMES",
      description =
          "Additional host names and addresses for the self-signed certificate"
              + " (KINTSUGI_TLS_NAMES).")
  private @Nullable String names;

  @Option(
      names = "--allow-plain-http",
      description =
          "Permits --tls off on addresses other than loopback (KINTSUGI_ALLOW_PLAIN_HTTP).")
  private boolean allowPlainHttp;

  @Option(
      names = "--trusted-proxies",
      paramLabel = "RANGES",
      description =
          "Comma-separated addresses and CIDR ranges of proxies whose X-Forwarded-For and"
              + " X-Forwarded-Proto are believed (KINTSUGI_TRUSTED_PROXIES).")
  private @Nullable String trustedProxies;

  List<String> resolveTrustedProxies(Map<String, String> env, TomlConfig file) {
    var fromFile = file.server() == null ? null : file.server().trustedProxies();
    return resolveTrustedProxies(trustedProxies, env, requireNonNullElse(fromFile, List.of()));
  }

  static List<String> resolveTrustedProxies(
      @Nullable String flag, Map<String, String> env, List<String> fromFile) {
    var ranges = resolveList(flag, env, "TRUSTED_PROXIES", fromFile);
    var setting = "--trusted-proxies ([server] trusted_proxies)";
    for (var range : ranges) {
      try {
        if (AddressRange.parse(range).prefixBits() == 0) {
          throw new StartupException(
              "%s must not include %s, which would let every client choose its address"
                  .formatted(setting, range));
        }
      } catch (IllegalArgumentException e) {
        throw new StartupException(
            "%s must list IP addresses or ranges such as 10.0.0.0/24, not '%s'"
                .formatted(setting, range),
            e);
      }
    }
    return ranges;
  }

  List<String> resolveHosts(NodeMode mode, Map<String, String> env, TomlConfig file) {
    var fromFile = file.server() == null ? null : file.server().hosts();
    var defaults = mode == NodeMode.DEV ? List.of("127.0.0.1", "::1") : List.of("0.0.0.0");
    var hosts = resolveList(listen, env, "LISTEN", requireNonNullElse(fromFile, defaults));
    if (hosts.isEmpty()) {
      throw new StartupException("--listen ([server] hosts) must name at least one address");
    }
    return hosts;
  }

  /// Returns null if TLS is off.
  @Nullable TlsConfig resolveTls(
      NodeMode mode, Map<String, String> env, TomlConfig file, List<String> hosts, Path dataDir) {
    var table = requireNonNullElse(file.tls(), TomlConfig.Tls.EMPTY);
    var certificateFile = resolveString(certificate, env, "TLS_CERT", table.certFile(), "");
    var keyFile = resolveString(key, env, "TLS_KEY", table.keyFile(), "");
    if (certificateFile.isEmpty() != keyFile.isEmpty()) {
      throw new StartupException("--tls-cert and --tls-key must be given together");
    }
    boolean byDefault = mode == NodeMode.SERVE || !certificateFile.isEmpty();
    if (!resolveSwitch(tls, env, "TLS", requireNonNullElse(table.enabled(), byDefault))) {
      requirePlainHttpAllowed(env, table, hosts);
      return null;
    }
    if (!certificateFile.isEmpty()) {
      return new TlsConfig(Path.of(certificateFile), Path.of(keyFile), false, List.of());
    }
    var extraNames =
        resolveList(names, env, "TLS_NAMES", requireNonNullElse(table.names(), List.of()));
    for (var name : extraNames) {
      if (parseAddress(name) == null && !HOST_NAME.matcher(name).matches()) {
        throw new StartupException(
            "--tls-names must list host names or IP addresses, not '" + name + "'");
      }
    }
    return new TlsConfig(
        dataDir.resolve("tls/cert.pem"), dataDir.resolve("tls/key.pem"), true, extraNames);
  }

  private void requirePlainHttpAllowed(
      Map<String, String> env, TomlConfig.Tls table, List<String> hosts) {
    boolean fromFile = Boolean.TRUE.equals(table.allowPlainHttp());
    if (allowPlainHttp || resolveSwitch(null, env, "ALLOW_PLAIN_HTTP", fromFile)) {
      return;
    }
    for (var host : hosts) {
      var address = parseAddress(host);
      if (address == null ? !host.equals("localhost") : !address.isLoopbackAddress()) {
        throw new StartupException(
            "Refusing to serve plain HTTP on "
                + host
                + ", which would expose credentials and data to the network. Use --tls on, or"
                + " --listen 127.0.0.1, or --allow-plain-http if the network is trusted.");
      }
    }
  }

  static ShutdownConfig resolveShutdown(NodeMode mode, Map<String, String> env, TomlConfig file) {
    var table = requireNonNullElse(file.shutdown(), new TomlConfig.Shutdown(null, null));
    boolean dev = mode == NodeMode.DEV;
    return new ShutdownConfig(
        resolveDuration("delay", env, table.delay(), dev ? "0s" : "2s"),
        resolveDuration("drain_timeout", env, table.drainTimeout(), dev ? "2s" : "30s"));
  }

  private static Duration resolveDuration(
      String tomlKey, Map<String, String> env, @Nullable String fromFile, String defaultValue) {
    var suffix = "SHUTDOWN_" + tomlKey.toUpperCase(Locale.ROOT);
    var text = resolveString(null, env, suffix, fromFile, defaultValue);
    return Duration.ofMillis(
        DurationFormat.parseMillis(text)
            .orElseThrow(() ->
                new StartupException(
                    "[shutdown] %s (KINTSUGI_%s) %s, not '%s'"
                        .formatted(tomlKey, suffix, DurationFormat.HINT, text))));
  }

  private static boolean resolveSwitch(
      @Nullable String flag, Map<String, String> env, String envSuffix, boolean fallback) {
    var text = resolveString(flag, env, envSuffix, null, Boolean.toString(fallback));
    return switch (text) {
      case "on", "true" -> true;
      case "off", "false" -> false;
      default ->
          throw new StartupException(
              "--%s (KINTSUGI_%s) must be on or off, not '%s'"
                  .formatted(
                      envSuffix.toLowerCase(Locale.ROOT).replace('_', '-'), envSuffix, text));
    };
  }

  static List<String> resolveList(
      @Nullable String flag, Map<String, String> env, String envSuffix, List<String> fallback) {
    var text = resolveString(flag, env, envSuffix, null, String.join(",", fallback));
    return Arrays.stream(text.split(",", -1))
        .map(String::strip)
        .filter(item -> !item.isEmpty())
        .toList();
  }

  /// Returns null if the text is not an IP address literal.
  static @Nullable InetAddress parseAddress(String text) {
    try {
      return InetAddress.ofLiteral(text);
    } catch (IllegalArgumentException _) {
      return null;
    }
  }
}
