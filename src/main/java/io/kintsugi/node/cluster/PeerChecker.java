package io.kintsugi.node.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.kintsugi.common.config.CheckFinding;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.ClusterConfig;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tests the other nodes for `kintsugi config check`, without joining them.
///
/// Only a peer's membership port is configured. Its other ports are assumed to be arranged like
/// this node's, so a failure there is a warning. So is a peer that has not been started.
public final class PeerChecker {
  private static final Logger LOG = LoggerFactory.getLogger(PeerChecker.class);
  private static final int SOCKET_TIMEOUT_MILLIS = 5_000;

  /// In TLS 1.3, a server rejects a certificate after the client has completed its handshake.
  private static final int REJECTION_WAIT_MILLIS = 1_000;

  private static final Duration PEER_TIMEOUT = Duration.ofSeconds(20);

  /// A health report may be cached and its time rounded down.
  private static final Duration MAX_REPORT_AGE = Duration.ofSeconds(2);

  private static final int MAX_REPORT_BYTES = 4_096;
  private static final Pattern TIMESTAMP = Pattern.compile("\"timestamp\" *: *\"([^\"]+)\"");

  private final ClusterConfig cluster;
  private final SSLContext identity;
  private final int restPort;
  private final boolean restUsesTls;

  public PeerChecker(
      ClusterConfig cluster, ClusterCertificates certificates, int restPort, boolean restUsesTls) {
    this.cluster = cluster;
    identity = certificates.toSslContext();
    this.restPort = restPort;
    this.restUsesTls = restUsesTls;
  }

  /// Checks all peers at the same time. Blocks.
  public List<CheckFinding> check() {
    return switch (cluster.peers()) {
      case ClusterConfig.StaticPeers(var hosts) -> checkAll(hosts.stream().map(this::parse));
      case ClusterConfig.DnsPeers(var name) -> checkAddressesOf(name);
      // Discovery uses the API of Kubernetes, but a headless service has the same addresses in DNS.
      case ClusterConfig.KubernetesPeers(var service) -> checkAddressesOf(service);
    };
  }

  private InetSocketAddress parse(String entry) {
    int colon = entry.lastIndexOf(':');
    return colon > entry.lastIndexOf(']')
        ? InetSocketAddress.createUnresolved(
            entry.substring(0, colon), Integer.parseInt(entry.substring(colon + 1)))
        : InetSocketAddress.createUnresolved(entry, cluster.membershipPort());
  }

  private List<CheckFinding> checkAddressesOf(String name) {
    try {
      return checkAll(
          Stream.of(InetAddress.getAllByName(name))
              .map(address ->
                  new InetSocketAddress(address.getHostAddress(), cluster.membershipPort())));
    } catch (UnknownHostException _) {
      return List.of(
          CheckFinding.warning(
              "Cannot find peers: " + name + " does not resolve. They may not be started yet."));
    }
  }

  private List<CheckFinding> checkAll(Stream<InetSocketAddress> peers) {
    var checks = peers.map(peer -> start(peer.getHostString(), peer.getPort())).toList();
    return checks.stream().flatMap(check -> check.join().stream()).toList();
  }

  private CompletableFuture<List<CheckFinding>> start(String host, int port) {
    var name = "peer " + host + ":" + port;
    return CompletableFuture.supplyAsync(
            () -> check(name, new InetSocketAddress(host, port)),
            task -> Thread.ofPlatform().daemon().name("peer-check").start(task))
        .completeOnTimeout(
            List.of(unreachable(name, "it does not respond")),
            PEER_TIMEOUT.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  private List<CheckFinding> check(String name, InetSocketAddress peer) {
    if (peer.isUnresolved()) {
      return List.of(unreachable(name, "its name does not resolve"));
    }
    if (peer.equals(new InetSocketAddress(cluster.address(), cluster.membershipPort()))) {
      return List.of();
    }
    var findings = new ArrayList<CheckFinding>();
    try (var socket = connect(peer.getAddress(), peer.getPort())) {
      try {
        var certificate = authenticate(socket);
        findings.add(CheckFinding.info(name + ": accepts this node's certificate"));
        CheckFinding.ofExpiry("The certificate of " + name, certificate.getNotAfter().toInstant())
            .ifPresent(findings::add);
      } catch (SocketTimeoutException _) {
        return List.of(unreachable(name, "it does not respond"));
      } catch (IOException e) {
        return List.of(
            CheckFinding.error(
                "The TLS handshake with %s failed: %s. Both nodes need valid certificates from the same authority."
                    .formatted(name, e.getMessage())));
      }
    } catch (IOException e) {
      return List.of(unreachable(name, String.valueOf(e.getMessage())));
    }
    int busPort = peer.getPort() + cluster.busPort() - cluster.membershipPort();
    try (var socket = connect(peer.getAddress(), busPort)) {
      var _ = authenticate(socket);
    } catch (IOException | IllegalArgumentException e) {
      findings.add(
          CheckFinding.warning(
              "Cannot reach the event bus of %s on port %d: %s. Check the firewall, unless it uses another port."
                  .formatted(name, busPort, e.getMessage())));
    }
    findings.add(checkClock(name, peer.getAddress()));
    return findings;
  }

  private static CheckFinding unreachable(String name, String reason) {
    return CheckFinding.warning(
        "Cannot reach %s: %s. If it has been started, check the firewall.".formatted(name, reason));
  }

  private static Socket connect(InetAddress address, int port) throws IOException {
    var target = new InetSocketAddress(address, port);
    var socket = new Socket();
    socket.setSoTimeout(SOCKET_TIMEOUT_MILLIS);
    // A failure closes the socket.
    socket.connect(target, SOCKET_TIMEOUT_MILLIS);
    return socket;
  }

  private static Socket secure(Socket plain, SSLContext context) throws IOException {
    return context
        .getSocketFactory()
        .createSocket(plain, plain.getInetAddress().getHostAddress(), plain.getPort(), true);
  }

  /// Returns the peer's certificate once both sides have accepted each other.
  private X509Certificate authenticate(Socket plain) throws IOException {
    try (var socket = (SSLSocket) secure(plain, identity)) {
      socket.startHandshake();
      var certificate = (X509Certificate) socket.getSession().getPeerCertificates()[0];
      socket.setSoTimeout(REJECTION_WAIT_MILLIS);
      try {
        if (socket.getInputStream().read() < 0) {
          throw new IOException("it closed the connection");
        }
      } catch (SocketTimeoutException _) {
        // The peer is waiting for a first message.
      }
      return certificate;
    }
  }

  /// Reads the time from the peer's public health report. Its certificate for clients is not
  /// verified, because the request has no credentials and the response is only displayed.
  private CheckFinding checkClock(String name, InetAddress address) {
    var from = Instant.now().minus(MAX_REPORT_AGE);
    try (var plain = connect(address, restPort);
        var socket = restUsesTls ? secure(plain, trustAnyServer()) : plain) {
      socket
          .getOutputStream()
          .write(
              "GET /api/v1/health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
                  .getBytes(US_ASCII));
      var response = new String(socket.getInputStream().readNBytes(MAX_REPORT_BYTES), US_ASCII);
      var timestamp = TIMESTAMP.matcher(response);
      if (timestamp.find()) {
        return CheckFinding.ofClock(name, Instant.parse(timestamp.group(1)), from, Instant.now());
      }
    } catch (IOException | GeneralSecurityException | DateTimeParseException e) {
      LOG.debug("Cannot read the clock of a peer address={}", address, e);
    }
    return CheckFinding.info(
        "clock of %s: not checked, because it serves no API on port %d".formatted(name, restPort));
  }

  private static SSLContext trustAnyServer() throws GeneralSecurityException {
    var context = SSLContext.getInstance("TLS");
    context.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
    return context;
  }
}
