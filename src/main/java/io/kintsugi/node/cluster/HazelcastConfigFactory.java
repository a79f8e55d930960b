package io.kintsugi.node.cluster;

import com.hazelcast.config.ClassFilter;
import com.hazelcast.config.Config;
import com.hazelcast.config.JavaSerializationFilterConfig;
import com.hazelcast.config.JoinConfig;
import com.hazelcast.config.ServerSocketEndpointConfig;
import com.hazelcast.instance.EndpointQualifier;
import com.hazelcast.spi.MemberAddressProvider;
import io.kintsugi.common.config.ClusterConfig;
import java.net.InetSocketAddress;
import java.util.Map;

/// Builds the Hazelcast configuration of a node.
///
/// [HazelcastTlsContext] authenticates the members. In addition, Hazelcast listens only on the
/// configured private address, accepts no clients and limits Java deserialization to its own and
/// basic JDK classes.
final class HazelcastConfigFactory {
  private static final int CONNECT_TIMEOUT_SECONDS = 2;

  private static final Map<String, String> PROPERTIES =
      Map.ofEntries(
          Map.entry("hazelcast.phone.home.enabled", "false"),
          Map.entry("hazelcast.shutdownhook.enabled", "false"),
          Map.entry("hazelcast.health.monitoring.level", "OFF"),
          Map.entry("hazelcast.socket.bind.any", "false"),
          Map.entry("hazelcast.socket.client.bind", "false"),
          Map.entry("hazelcast.tcp.join.port.try.count", "1"),
          Map.entry("hazelcast.wait.seconds.before.join", "0"),
          Map.entry("hazelcast.heartbeat.interval.seconds", "1"),
          Map.entry("hazelcast.max.no.heartbeat.seconds", "10"),
          Map.entry("hazelcast.merge.first.run.delay.seconds", "5"),
          Map.entry("hazelcast.merge.next.run.delay.seconds", "5"),
          Map.entry("hazelcast.graceful.shutdown.max.wait", "3"),
          // No data is stored, so the smallest pools suffice.
          Map.entry("hazelcast.partition.count", "1"),
          Map.entry("hazelcast.operation.thread.count", "1"),
          Map.entry("hazelcast.operation.generic.thread.count", "2"),
          Map.entry("hazelcast.io.thread.count", "1"),
          Map.entry("hazelcast.event.thread.count", "1"));

  private HazelcastConfigFactory() {}

  static Config create(ClusterConfig cluster) {
    // Hazelcast logs before it reads its configuration.
    System.setProperty("hazelcast.logging.type", "slf4j");
    var config = new Config().setClusterName("kintsugi");
    PROPERTIES.forEach(config::setProperty);
    config.getMetricsConfig().setEnabled(false);
    // Unlike the basic network configuration, this one has no client endpoint unless it is added.
    var network = config.getAdvancedNetworkConfig().setEnabled(true);
    network.setMemberEndpointConfig(
        new ServerSocketEndpointConfig()
            .setPort(cluster.membershipPort())
            .setPortAutoIncrement(false)
            .setReuseAddress(true)
            // No cluster forms until the connections to machines that are off have failed.
            .setSocketConnectTimeoutSeconds(CONNECT_TIMEOUT_SECONDS));
    network
        .getMemberAddressProviderConfig()
        .setEnabled(true)
        .setImplementation(
            new FixedAddress(new InetSocketAddress(cluster.address(), cluster.membershipPort())));
    configureDiscovery(network.getJoin(), cluster);
    config
        .getSerializationConfig()
        .setJavaSerializationFilterConfig(
            allowOnly(
                new ClassFilter()
                    .addPrefixes("com.hazelcast.", "[Ljava.lang.StackTraceElement;")
                    .addPackages("java.lang", "java.util")));

    return config;
  }

  private static JavaSerializationFilterConfig allowOnly(ClassFilter classes) {
    return new JavaSerializationFilterConfig().setDefaultsDisabled(true).setWhitelist(classes);
  }

  private static void configureDiscovery(JoinConfig join, ClusterConfig cluster) {
    join.getAutoDetectionConfig().setEnabled(false);
    join.getMulticastConfig().setEnabled(false);
    var port = Integer.toString(cluster.membershipPort());
    switch (cluster.peers()) {
      case ClusterConfig.StaticPeers(var hosts) ->
          join.getTcpIpConfig()
              .setEnabled(true)
              .setConnectionTimeoutSeconds(CONNECT_TIMEOUT_SECONDS)
              .setMembers(hosts);
      // The DNS mode of the Kubernetes plugin is a plain lookup and works anywhere.
      case ClusterConfig.DnsPeers(var name) ->
          join.getKubernetesConfig()
              .setEnabled(true)
              .setProperty("service-dns", name)
              .setProperty("service-port", port);
      case ClusterConfig.KubernetesPeers(var service) ->
          join.getKubernetesConfig()
              .setEnabled(true)
              .setProperty("service-name", service)
              .setProperty("service-port", port);
    }
  }

  private record FixedAddress(InetSocketAddress address) implements MemberAddressProvider {
    @Override
    public InetSocketAddress getBindAddress() {
      return address;
    }

    @Override
    public InetSocketAddress getBindAddress(EndpointQualifier qualifier) {
      return address;
    }

    @Override
    public InetSocketAddress getPublicAddress() {
      return address;
    }

    @Override
    public InetSocketAddress getPublicAddress(EndpointQualifier qualifier) {
      return address;
    }
  }
}
