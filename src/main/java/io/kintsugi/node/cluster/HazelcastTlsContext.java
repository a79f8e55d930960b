package io.kintsugi.node.cluster;

import com.hazelcast.cluster.Address;
import com.hazelcast.instance.EndpointQualifier;
import com.hazelcast.instance.impl.DefaultNodeContext;
import com.hazelcast.instance.impl.DefaultNodeExtension;
import com.hazelcast.instance.impl.Node;
import com.hazelcast.instance.impl.NodeExtension;
import com.hazelcast.internal.networking.Channel;
import com.hazelcast.internal.networking.ChannelInitializer;
import com.hazelcast.internal.server.ServerConnection;
import com.hazelcast.internal.server.ServerContext;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes a Hazelcast member use TLS 1.3 on all connections, with a certificate required from both
/// sides. The open-source edition has no setting for this.
final class HazelcastTlsContext extends DefaultNodeContext {
  private static final Logger LOG = LoggerFactory.getLogger(HazelcastTlsContext.class);

  private final SSLContext tls;
  private final PendingHandshakes pendingHandshakes = new PendingHandshakes();

  /// Only addresses that this node connects to, so strangers can neither grow it nor cause logs.
  private final Set<Address> reportedPeers = ConcurrentHashMap.newKeySet();

  HazelcastTlsContext(SSLContext tls) {
    this.tls = tls;
  }

  @Override
  public NodeExtension createNodeExtension(Node node) {
    return new DefaultNodeExtension(node) {
      @Override
      public Function<EndpointQualifier, ChannelInitializer> createChannelInitializerFn(
          ServerContext server) {
        return super.createChannelInitializerFn(server)
            .andThen(plaintext -> channel -> initialize(server, channel, plaintext));
      }
    };
  }

  private void initialize(ServerContext server, Channel channel, ChannelInitializer plaintext)
      throws Exception {
    var engine = tls.createSSLEngine();
    engine.setEnabledProtocols(new String[] {"TLSv1.3"});
    engine.setUseClientMode(channel.isClientMode());
    engine.setNeedClientAuth(true);
    var tlsChannel =
        new HazelcastTlsChannel(engine, failure -> onFailure(server, channel, failure));
    tlsChannel.initialize(channel, plaintext);
    if (!channel.isClientMode()
        && channel.attributeMap().get(ServerConnection.class) instanceof ServerConnection peer) {
      pendingHandshakes.add(
          channel.socket().getInetAddress(),
          () -> peer.isAlive() && !tlsChannel.isAuthenticated(),
          () -> peer.close("Too many unauthenticated connections", null));
    }
  }

  /// Treats a peer that cannot be authenticated like one that is down. A starting member would
  /// otherwise wait five minutes for it.
  private void onFailure(ServerContext server, Channel channel, SSLException failure) {
    if (!channel.isClientMode()
        || !(channel.attributeMap().get(Address.class) instanceof Address peer)) {
      return;
    }
    server.onFailedConnection(peer);
    if (reportedPeers.add(peer)) {
      LOG.warn(
          "Cannot authenticate a peer; check that all members have the same certificate authority or"
              + " token address={} cause=\"{}\"",
          peer,
          failure.getMessage());
    }
  }
}
