package io.kintsugi.gateway.web;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.net.HostAndPort;
import java.net.InetAddress;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Restricts unauthenticated access to local programs and to pages served by this node. Checks the
/// Origin and Host headers to block cross-site requests and DNS rebinding.
public final class LocalAccessPolicy {
  private static final Set<String> LOOPBACK_NAMES = Set.of("localhost", "127.0.0.1", "::1");

  private LocalAccessPolicy() {}

  /// Ignores forwarding headers, with which a page could otherwise evade the check of its Host.
  private static boolean isLocal(HttpServerRequest request) {
    var address = request.remoteAddress();
    return address != null && address.isInetSocket() && isLoopback(address.hostAddress());
  }

  private static boolean isLoopback(@Nullable String address) {
    if (address == null) {
      return false;
    }
    try {
      return InetAddress.ofLiteral(address).isLoopbackAddress();
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /// Returns whether a page of another origin has sent the request.
  public static boolean isCrossOrigin(HttpServerRequest request) {
    var host = request.authority();
    var origin = request.getHeader(HttpHeaders.ORIGIN);
    return origin != null && (host == null || !isSameOrigin(origin, host));
  }

  /// Protects an endpoint that uses the public development credentials from DNS rebinding. Throws
  /// FORBIDDEN for a local request with an untrusted Host.
  ///
  /// @param domain an additional trusted domain, including its subdomains; may be null
  public static void rejectUntrustedHost(HttpServerRequest request, @Nullable String domain)
      throws KintsugiException {
    var host = request.authority();
    // DNS rebinding requires a name with a dot.
    var name = host == null ? "" : normalizeHost(host.host());
    boolean trusted =
        name.endsWith(".localhost")
            || name.endsWith(".internal")
            || (domain != null && (name.equals(domain) || name.endsWith("." + domain)));
    if (isLocal(request) && name.contains(".") && !trusted && !isIpLiteral(name)) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "Host "
              + name
              + " is not allowed with the development credentials. Use localhost or an IP address,"
              + " or set secret_file in [s3].",
          FailureReason.HOST);
    }
  }

  private static boolean isIpLiteral(String name) {
    try {
      return InetAddress.ofLiteral(name) != null;
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  private static boolean isSameOrigin(String origin, HostAndPort host) {
    return origin.equalsIgnoreCase("http://" + authority(host))
        || origin.equalsIgnoreCase("https://" + authority(host));
  }

  private static KintsugiException crossOriginFailure() {
    return KintsugiException.of(
        FailureCode.FORBIDDEN, "Cross-origin requests are not allowed", FailureReason.ORIGIN);
  }

  /// Throws FORBIDDEN unless the Host is a loopback name and the Origin, if present, matches it.
  public static void requireLocalHostAndOrigin(@Nullable HostAndPort host, @Nullable String origin)
      throws KintsugiException {
    if (host == null || !isLoopbackName(host.host())) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "The Host header must be localhost, 127.0.0.1 or [::1]",
          FailureReason.HOST);
    }
    if (origin != null && !isSameOrigin(origin, host)) {
      throw crossOriginFailure();
    }
  }

  public static boolean hasLoopbackHost(HttpServerRequest request) {
    var host = request.authority();
    return host != null && isLoopbackName(host.host());
  }

  private static boolean isLoopbackName(String name) {
    return LOOPBACK_NAMES.contains(normalizeHost(name));
  }

  private static String normalizeHost(String name) {
    var lower = name.toLowerCase(Locale.ROOT);
    return lower.startsWith("[") && lower.endsWith("]")
        ? lower.substring(1, lower.length() - 1)
        : lower;
  }

  private static String authority(HostAndPort host) {
    var normalized = normalizeHost(host.host());
    var name = normalized.contains(":") ? "[" + normalized + "]" : normalized;
    return host.port() < 0 || host.port() == 80 ? name : name + ":" + host.port();
  }
}
