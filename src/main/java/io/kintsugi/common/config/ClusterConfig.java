package io.kintsugi.common.config;

import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The settings of a node that is part of a cluster.
///
/// @param address the private address on which both ports listen
/// @param membershipPort the Hazelcast port
/// @param certificatesDir holds `ca.pem`, `node.pem` and `node.key`
/// @param peerTimeout how long another node may leave heartbeats unanswered
/// @param zone shared by nodes that can fail together, or null
/// @param monitorFile where the monitor of a machine from `cluster init` writes its findings
public record ClusterConfig(
    InetAddress address,
    int membershipPort,
    int busPort,
    Peers peers,
    Path certificatesDir,
    Duration peerTimeout,
    @Nullable String zone,
    @Nullable Path monitorFile) {
  /// How a node finds the others.
  public sealed interface Peers {}

  /// Hosts, each with an optional membership port.
  public record StaticPeers(List<String> hosts) implements Peers {
    public StaticPeers {
      hosts = List.copyOf(hosts);
    }
  }

  /// All addresses of a DNS name.
  public record DnsPeers(String name) implements Peers {}

  /// The endpoints of a service in the node's Kubernetes namespace.
  public record KubernetesPeers(String service) implements Peers {}

  /// Returns the membership address as `host:port`.
  public String endpoint() {
    var host = address.getHostAddress();
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + membershipPort;
  }
}
