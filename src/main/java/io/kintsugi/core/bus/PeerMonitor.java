package io.kintsugi.core.bus;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.eventbus.Message;
import io.vertx.core.eventbus.ReplyException;
import io.vertx.core.eventbus.ReplyFailure;
import io.vertx.core.spi.cluster.ClusterManager;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Exchanges heartbeats with the other nodes to learn which are reachable and what they handle.
///
/// The cluster manager only suggests whom to contact. A peer is used once it answers over the event
/// bus, which authenticates it, and reports the same database as this node. It remains in use for
/// as long as it answers, even if the cluster manager has dropped it. Confined to the router's
/// context, except for [#links].
final class PeerMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(PeerMonitor.class);
  private static final Duration INTERVAL = Duration.ofMillis(400);

  /// A peer that has left the cluster and is silent for this long is no longer contacted.
  private static final Duration FORGET_AFTER = Duration.ofSeconds(30);

  private final Vertx vertx;
  private final ClusterManager members;
  private final String node;
  private final Duration timeout;
  private final Collection<String> localAddresses;
  private final Map<String, PeerLink> links = new ConcurrentHashMap<>();
  private @Nullable String databaseId;
  private boolean ready;
  private long version = 1;
  private long lastTickNanos = System.nanoTime();

  /// @param timeout how long a peer may leave heartbeats unanswered
  /// @param localAddresses a live view of the calls that this node offers to its peers
  PeerMonitor(
      Vertx vertx,
      ClusterManager members,
      String node,
      Duration timeout,
      Collection<String> localAddresses) {
    this.vertx = vertx;
    this.members = members;
    this.node = node;
    this.timeout = timeout;
    this.localAddresses = localAddresses;
  }

  void start() {
    vertx.setPeriodic(INTERVAL.toMillis(), _ -> tick());
  }

  Collection<PeerLink> links() {
    return links.values();
  }

  Future<?> admit(String ownDatabaseId) {
    databaseId = ownDatabaseId;
    return announce();
  }

  Future<?> markReady() {
    ready = true;
    return announce();
  }

  /// Sends this node's current state to all peers. Completes when each has answered or timed out.
  Future<?> announce() {
    version++;
    members.getNodes().forEach(this::addLink);
    return Future.join(
        links.values().stream()
            .filter(link -> link.isReachable() || link.pendingHeartbeats == 0 || isRecent(link))
            .map(this::sendHeartbeat)
            .toList());
  }

  private void addLink(String memberId) {
    if (!memberId.equals(members.getNodeId())) {
      links.computeIfAbsent(memberId, PeerLink::new);
    }
  }

  private boolean isRecent(PeerLink link) {
    return System.nanoTime() - link.lastResponseNanos <= timeout.toNanos();
  }

  private void tick() {
    long now = System.nanoTime();
    // After a pause of this process, responses from live peers may still be waiting in the queue.
    boolean processWasPaused = now - lastTickNanos > INTERVAL.toNanos() + timeout.toNanos() / 2;
    lastTickNanos = now;
    if (!members.isActive()) {
      return;
    }
    var memberIds = members.getNodes();
    memberIds.forEach(this::addLink);
    for (var link : List.copyOf(links.values())) {
      if (processWasPaused) {
        link.lastResponseNanos = now;
      }
      if (!isRecent(link)) {
        markUnreachable(link, "no heartbeat response for " + timeout.toMillis() + " ms");
      }
      if (now - link.lastResponseNanos > FORGET_AFTER.toNanos()
          && !link.isReachable()
          && !memberIds.contains(link.memberId())) {
        links.remove(link.memberId());
      } else if (link.isReachable() || link.pendingHeartbeats == 0) {
        sendHeartbeat(link);
      }
    }
  }

  private Future<?> sendHeartbeat(PeerLink link) {
    link.pendingHeartbeats++;
    return vertx
        .eventBus()
        .<MessageEnvelope>request(
            link.inbox(),
            MessageEnvelope.of(heartbeatFor(link)),
            MessageEnvelope.options().setSendTimeout(timeout.toMillis()))
        .transform(response -> {
          link.pendingHeartbeats--;
          if (response.succeeded()) {
            link.lastResponseNanos = System.nanoTime();
            link.update(response.result().body().unwrap(Heartbeat.class));
            markReachableIfAdmitted(link);
          } else if (!(response.cause() instanceof ReplyException reply
              && reply.failureType() == ReplyFailure.TIMEOUT)) {
            markUnreachable(link, String.valueOf(response.cause().getMessage()));
          }
          return Future.succeededFuture();
        });
  }

  private Heartbeat heartbeatFor(PeerLink link) {
    return new Heartbeat(
        members.getNodeId(),
        node,
        databaseId,
        ready,
        version,
        link.knownVersion(),
        link.confirmedVersion == version ? null : List.copyOf(localAddresses));
  }

  /// Answers a peer's heartbeat. Only a response proves that messages pass in both directions, but
  /// a peer that was just admitted is used at once, because it is about to send requests.
  void onHeartbeat(Message<Object> message) {
    var heartbeat = ((MessageEnvelope) message.body()).unwrap(Heartbeat.class);
    var link = links.computeIfAbsent(heartbeat.memberId(), PeerLink::new);
    var before = link.announcement();
    link.update(heartbeat);
    link.confirmedVersion = heartbeat.knownVersion();
    if (before == null || before.databaseId() == null) {
      link.lastResponseNanos = System.nanoTime();
      markReachableIfAdmitted(link);
    }
    message.reply(MessageEnvelope.of(heartbeatFor(link)), MessageEnvelope.options());
  }

  private void markReachableIfAdmitted(PeerLink link) {
    var peer = link.announcement();
    if (!link.isReachable()
        && peer != null
        && databaseId != null
        && databaseId.equals(peer.databaseId())) {
      link.markReachable();
      LOG.info("Node is reachable node={}", link.node());
      publish(new PeerEvent(link.node(), true));
    }
  }

  private void markUnreachable(PeerLink link, String reason) {
    if (link.isReachable()) {
      link.markUnreachable();
      LOG.warn("Node is unreachable node={} reason=\"{}\"", link.node(), reason);
      boolean restarted =
          links.values().stream()
              .anyMatch(other -> other.isReachable() && other.node().equals(link.node()));
      if (!restarted) {
        publish(new PeerEvent(link.node(), false));
      }
    }
  }

  private void publish(PeerEvent event) {
    vertx
        .eventBus()
        .publish(
            PeerEvent.PEER_CHANGED.address(),
            MessageEnvelope.of(event),
            MessageEnvelope.options().setLocalOnly(true));
  }
}
