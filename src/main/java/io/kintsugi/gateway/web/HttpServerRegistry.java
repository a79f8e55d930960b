package io.kintsugi.gateway.web;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.net.JdkSSLEngineOptions;
import io.vertx.core.net.KeyCertOptions;
import io.vertx.core.net.OpenSSLEngineOptions;
import io.vertx.core.shareddata.Shareable;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/// The client-facing HTTP servers of one node, with their ports and TLS certificate.
///
/// [HttpListeners] registers every server here, so the node can enable TLS, replace the certificate
/// and drain requests without knowing which gateways are deployed. Thread-safe.
public final class HttpServerRegistry implements Shareable {
  /// The implementation of TLS.
  public enum TlsEngine {
    /// BoringSSL through netty-tcnative.
    OPENSSL,
    JDK;

    /// Returns the faster OpenSSL engine if its native library loads on this platform.
    public static TlsEngine preferred() {
      return OpenSSLEngineOptions.isAvailable() ? OPENSSL : JDK;
    }
  }

  private record Tls(TlsEngine engine, KeyCertOptions certificate) {}

  private record Registration(HttpServer server, HttpServerOptions options) {}

  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private final Map<String, Integer> ports = new ConcurrentHashMap<>();
  private volatile @Nullable Tls tls;
  private volatile List<X509Certificate> certificateChain = List.of();

  private HttpServerRegistry() {}

  public static HttpServerRegistry of(Vertx vertx) {
    return vertx
        .sharedData()
        .<String, HttpServerRegistry>getLocalMap("kintsugi.http")
        .computeIfAbsent("servers", _ -> new HttpServerRegistry());
  }

  /// Returns the listening port of each gateway.
  public Map<String, Integer> ports() {
    return Map.copyOf(ports);
  }

  /// Returns the certificates that the servers present, their own first. Empty without TLS.
  public List<X509Certificate> certificateChain() {
    return certificateChain;
  }

  public void setCertificateChain(List<X509Certificate> chain) {
    certificateChain = List.copyOf(chain);
  }

  /// Makes all servers that are created afterwards use TLS.
  public void enableTls(TlsEngine engine, KeyCertOptions certificate) {
    tls = new Tls(engine, certificate);
  }

  /// Presents a new certificate on future connections. Open connections are not affected.
  public Future<?> replaceCertificate(KeyCertOptions certificate) {
    var current = tls;
    if (current == null) {
      throw new IllegalStateException("TLS is not enabled");
    }
    var updates =
        registrations.stream()
            .map(entry ->
                entry
                    .server()
                    .updateSSLOptions(
                        entry.options().getSslOptions().copy().setKeyCertOptions(certificate)))
            .toList();
    return Future.all(updates).onSuccess(_ -> enableTls(current.engine(), certificate));
  }

  /// Stops accepting connections, and closes each open one when its requests have finished or the
  /// timeout has passed.
  public Future<?> drain(Duration timeout) {
    return Future.join(
        registrations.stream().map(entry -> entry.server().shutdown(timeout)).toList());
  }

  /// Returns the options with the node's TLS settings added. ALPN offers HTTP/2 unless the options
  /// restrict the versions.
  HttpServerOptions withTls(HttpServerOptions options) {
    var current = tls;
    if (current == null) {
      return options;
    }
    // Vert.x answers 501 to a version that is not listed, even if the client uses no ALPN.
    var versions = new ArrayList<>(options.getAlpnVersions());
    versions.add(HttpVersion.HTTP_1_0);
    return new HttpServerOptions(options)
        .setSsl(true)
        .setUseAlpn(true)
        .setAlpnVersions(versions)
        .setEnabledSecureTransportProtocols(Set.of("TLSv1.2", "TLSv1.3"))
        .setKeyCertOptions(current.certificate())
        .setSslEngineOptions(
            switch (current.engine()) {
              case OPENSSL -> new OpenSSLEngineOptions();
              case JDK -> new JdkSSLEngineOptions();
            });
  }

  /// Returns false if another instance of the gateway has already registered the port.
  boolean registerPort(String gateway, int port) {
    return !Integer.valueOf(port).equals(ports.put(gateway, port));
  }

  void register(HttpServer server, HttpServerOptions options) {
    registrations.add(new Registration(server, options));
  }
}
