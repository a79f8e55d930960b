package io.kintsugi.node.cluster;

import com.hazelcast.cluster.Member;
import com.hazelcast.cluster.MembershipEvent;
import com.hazelcast.core.LifecycleEvent;
import com.hazelcast.instance.impl.HazelcastInstanceFactory;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.ClusterConfig;
import io.kintsugi.core.bus.ClusterRouter;
import io.vertx.core.Completable;
import io.vertx.core.VertxException;
import io.vertx.core.spi.cluster.NodeInfo;
import io.vertx.core.spi.cluster.RegistrationInfo;
import io.vertx.spi.cluster.hazelcast.HazelcastClusterManager;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A cluster manager that uses Hazelcast for membership only.
///
/// The base class keeps event bus addresses in distributed maps, and lookups in them block while
/// any member is paused. Here, the only clustered addresses are the inboxes of [ClusterRouter],
/// which contain their member's id, and each member's bus port is a member attribute. Hazelcast
/// therefore stores nothing, and sending a message never waits for it.
final class HazelcastMembership extends HazelcastClusterManager {
  private static final Logger LOG = LoggerFactory.getLogger(HazelcastMembership.class);
  private static final String ID_ATTRIBUTE = "__vertx.nodeId";
  private static final String NAME_ATTRIBUTE = "kintsugi.node";
  private static final String BUS_PORT_ATTRIBUTE = "kintsugi.busPort";
  private static final int MAX_REMEMBERED_MEMBERS = 1_024;

  /// Includes former members, so that a node is reachable as soon as it resumes after a pause.
  private final Map<String, NodeInfo> busAddresses =
      new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, NodeInfo> eldest) {
          return size() > MAX_REMEMBERED_MEMBERS;
        }
      };

  /// Starts a Hazelcast member, and blocks until it has joined the others or found none.
  HazelcastMembership(ClusterConfig cluster, ClusterCertificates certificates, String node) {
    var config = HazelcastConfigFactory.create(cluster);
    config
        .getMemberAttributeConfig()
        .setAttribute(ID_ATTRIBUTE, UUID.randomUUID().toString())
        .setAttribute(NAME_ATTRIBUTE, node)
        .setAttribute(BUS_PORT_ATTRIBUTE, Integer.toString(cluster.busPort()));
    super(
        HazelcastInstanceFactory.newHazelcastInstance(
            config, null, new HazelcastTlsContext(certificates.toSslContext())));
  }

  /// The base class stops only a member that it started itself.
  @Override
  public void leave(Completable<Void> promise) {
    super.leave((_, failure) ->
        Thread.ofPlatform()
            .name("hazelcast-shutdown")
            .start(() -> {
              try {
                getHazelcastInstance().shutdown();
              } finally {
                promise.complete(null, failure);
              }
            }));
  }

  @Override
  public void setNodeInfo(NodeInfo nodeInfo, Completable<Void> promise) {
    promise.succeed();
  }

  /// Vert.x takes a member's bulk inbox for a node of its own, and so connects to it separately.
  @Override
  public void getNodeInfo(String nodeId, Completable<NodeInfo> promise) {
    var address = findBusAddress(nodeId.replace(ClusterRouter.BULK_SUFFIX, ""));
    if (address == null) {
      promise.fail(VertxException.noStackTrace("Not a member of the cluster"));
    } else {
      promise.succeed(address);
    }
  }

  private @Nullable NodeInfo findBusAddress(String memberId) {
    synchronized (busAddresses) {
      if (isActive()) {
        getHazelcastInstance().getCluster().getMembers().forEach(this::rememberBusAddress);
      }
      return busAddresses.get(memberId);
    }
  }

  private void rememberBusAddress(Member member) {
    var port = member.getAttribute(BUS_PORT_ATTRIBUTE);
    if (port != null && port.matches("[0-9]{1,5}")) {
      busAddresses.put(
          member.getAttribute(ID_ATTRIBUTE),
          new NodeInfo(member.getAddress().getHost(), Integer.parseInt(port), null));
    }
  }

  @Override
  public void addRegistration(String address, RegistrationInfo info, Completable<Void> promise) {
    promise.succeed();
  }

  @Override
  public void removeRegistration(String address, RegistrationInfo info, Completable<Void> promise) {
    promise.succeed();
  }

  /// Without registrations, Vert.x delivers a message on this node.
  @Override
  public void getRegistrations(String address, Completable<List<RegistrationInfo>> promise) {
    promise.succeed(
        address.startsWith(ClusterRouter.INBOX_PREFIX)
            ? List.of(
                new RegistrationInfo(
                    address.substring(ClusterRouter.INBOX_PREFIX.length()), 0, false))
            : List.of());
  }

  @Override
  public synchronized void memberAdded(MembershipEvent event) {
    logMembership("Member joined", event.getMember());
  }

  @Override
  public synchronized void memberRemoved(MembershipEvent event) {
    logMembership("Member left", event.getMember());
  }

  private static void logMembership(String event, Member member) {
    LOG.info(
        "{} node={} address={}", event, member.getAttribute(NAME_ATTRIBUTE), member.getAddress());
  }

  @Override
  public synchronized void stateChanged(LifecycleEvent event) {
    LOG.debug("Membership state changed state={}", event.getState());
  }
}
