package io.kintsugi.web;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.net.HostAndPort;
import java.net.InetAddress;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Who may call while no token is needed: programs on this machine, and pages this node served. A
/// page of somebody else's in a browser here is neither, even where its name was made to point to
/// this machine.
public final class LocalAccessPolicy {
  private static final Set<String> LOOPBACK_NAMES = Set.of("localhost", "127.0.0.1", "::1");

  private LocalAccessPolicy() {}

  public static boolean isLocal(HttpServerRequest request) {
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

  /// Fails with FORBIDDEN for what a page in a browser asks, where anybody may know the keys. A
  /// page of somebody else's says where it came from, or calls this machine by a name of its own.
  ///
  /// @param domain whose names are ours too, or null
  public static void refusePages(HttpServerRequest request, @Nullable String domain)
      throws KintsugiException {
    var host = request.authority();
    var origin = request.getHeader(HttpHeaders.ORIGIN);
    if (origin != null && (host == null || !isOf(origin, host))) {
      throw otherPage();
    }
    // Only names with a dot can be made to point here by others.
    var name = host == null ? "" : bare(host.host());
    boolean own =
        name.endsWith(".localhost")
            || name.endsWith(".internal")
            || (domain != null && (name.equals(domain) || name.endsWith("." + domain)));
    if (isLocal(request) && name.contains(".") && !own && !isAddress(name)) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "while the keys are those of development, this node is called localhost or by its address,"
              + " not "
              + name
              + "; give it a secret of its own (secret_file of [s3])",
          "what",
          "host");
    }
  }

  private static boolean isAddress(String name) {
    try {
      return InetAddress.ofLiteral(name) != null;
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  private static boolean isOf(String origin, HostAndPort host) {
    return origin.equalsIgnoreCase("http://" + authority(host));
  }

  private static KintsugiException otherPage() {
    return KintsugiException.of(
        FailureCode.FORBIDDEN,
        "requests from pages of another origin are refused",
        "what",
        "origin");
  }

  /// Fails with FORBIDDEN for a name or page that is not ours.
  public static void requireOurs(@Nullable HostAndPort host, @Nullable String origin)
      throws KintsugiException {
    if (host == null || !isOurs(host.host())) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "this node is called localhost, 127.0.0.1 or [::1]; the Host header says otherwise",
          "what",
          "host");
    }
    if (origin != null && !isOf(origin, host)) {
      throw otherPage();
    }
  }

  private static boolean isOurs(String name) {
    return LOOPBACK_NAMES.contains(bare(name));
  }

  private static String bare(String name) {
    var lower = name.toLowerCase(Locale.ROOT);
    return lower.startsWith("[") && lower.endsWith("]")
        ? lower.substring(1, lower.length() - 1)
        : lower;
  }

  private static String authority(HostAndPort host) {
    var bare = bare(host.host());
    var name = bare.contains(":") ? "[" + bare + "]" : bare;
    return host.port() < 0 || host.port() == 80 ? name : name + ":" + host.port();
  }
}
