package io.kintsugi.gateway.rest.support;

import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// The URL at which a caller of the REST API probably reaches the S3 gateway.
///
/// A node does not know its public address: it may listen on all interfaces, in a container or
/// behind a proxy. The host under which the caller has reached the REST API is known to work, so
/// the URL is derived from that.
///
/// @param direct whether nothing suggests a proxy or a port mapping, so that the URL is reliable
@Pure
public record S3EndpointGuess(String url, boolean direct) {
  private static final int HTTP_PORT = 80;
  private static final int HTTPS_PORT = 443;
  private static final int MAX_PORT = 65_535;

  /// How the caller has addressed the REST API.
  ///
  /// @param host as in a URL, so an IPv6 address has brackets
  /// @param port negative if the caller named none
  /// @param secure whether the caller is known to use TLS
  public record Approach(String host, int port, boolean secure, boolean proxied) {}

  /// What the node listens on.
  ///
  /// @param domain the configured `s3.domain`
  public record Listeners(int restPort, int s3Port, boolean tls, @Nullable String domain) {}

  public static S3EndpointGuess of(Approach caller, Listeners node) {
    int standardPort = caller.secure() ? HTTPS_PORT : HTTP_PORT;
    int callerPort = caller.port() < 0 ? standardPort : caller.port();
    if (callerPort == node.restPort()) {
      return new S3EndpointGuess(
          url(caller.secure(), caller.host(), node.s3Port()), !caller.proxied());
    }
    if (callerPort == standardPort) {
      // A proxy on the standard port tells its services apart by name.
      return new S3EndpointGuess(
          node.domain() == null
              ? url(node.tls(), caller.host(), node.s3Port())
              : url(caller.secure(), node.domain(), standardPort),
          false);
    }
    // Mapped ports usually keep their distance, as those of a provisioned cluster's HAProxy do.
    int shifted = callerPort + node.s3Port() - node.restPort();
    int port = shifted > 0 && shifted <= MAX_PORT ? shifted : node.s3Port();
    return new S3EndpointGuess(url(caller.secure(), caller.host(), port), false);
  }

  private static String url(boolean tls, String host, int port) {
    return (tls ? "https://" : "http://")
        + host
        + (port == (tls ? HTTPS_PORT : HTTP_PORT) ? "" : ":" + port);
  }
}
