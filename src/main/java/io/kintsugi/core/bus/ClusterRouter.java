package io.kintsugi.core.bus;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.stream.StreamFrame;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.eventbus.Message;
import io.vertx.core.eventbus.MessageConsumer;
import io.vertx.core.eventbus.ReplyException;
import io.vertx.core.eventbus.ReplyFailure;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.shareddata.Shareable;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Carries requests, events and stream frames between the nodes of a cluster. There is one
/// thread-safe router per Vert.x instance; on a single node it has no peers.
///
/// Every handler is registered on its own node only. Each node has a clustered address, its
/// *inbox*, which passes messages on to the local address named in a header. Nodes learn what the
/// others handle from heartbeats (see [PeerMonitor]), so sending never waits for a lookup in the
/// cluster manager, which would block while any member is paused.
///
/// The frames of bulk streams have a second inbox, to which peers open a second connection.
public final class ClusterRouter implements Shareable {
  /// Followed by the node's id in the cluster manager.
  public static final String INBOX_PREFIX = "inbox.";

  /// Appended to a member's id, it names the bulk inbox of that member.
  public static final String BULK_SUFFIX = "#bulk";

  /// The local address of a message between nodes. Heartbeats have none.
  public static final String TO_HEADER = "to";

  private static final String TIMEOUT_HEADER = "timeout";

  /// Coalesces the registrations of a starting verticle into one announcement.
  private static final long ANNOUNCE_DELAY_MILLIS = 5;

  /// A member of the cluster as seen while joining.
  ///
  /// @param node the member's name, or null if it did not answer
  /// @param databaseId null if the member did not answer or has not been admitted yet
  public record Member(String memberId, @Nullable String node, @Nullable String databaseId) {}

  private record Joined(String node, ContextInternal context, PeerMonitor monitor) {}

  private final Vertx vertx;

  /// The number of local handlers by address, except for those of [RpcMethod.Scope#LOCAL] calls.
  private final Map<String, Integer> handlerCounts = new ConcurrentHashMap<>();

  /// The targets that address the individual handlers of a call, if its scope needs them.
  private final Map<String, Set<String>> localTargets = new ConcurrentHashMap<>();

  private final AtomicBoolean announcementScheduled = new AtomicBoolean();
  private volatile @Nullable Joined joined;

  private ClusterRouter(Vertx vertx) {
    this.vertx = vertx;
  }

  public static ClusterRouter of(Vertx vertx) {
    return vertx
        .sharedData()
        .<String, ClusterRouter>getLocalMap("kintsugi.bus")
        .computeIfAbsent("router", _ -> new ClusterRouter(vertx));
  }

  /// Opens the inbox of a clustered Vert.x instance and starts sending heartbeats. Nothing else
  /// passes between this node and its peers before [#admit].
  ///
  /// @param peerTimeout how long a peer may leave heartbeats unanswered
  public Future<Void> start(String node, Duration peerTimeout) {
    VertxMessageBus.installCodecs(vertx.eventBus());
    var members = ((VertxInternal) vertx).clusterManager();
    joined =
        new Joined(
            node,
            ((VertxInternal) vertx).createEventLoopContext(),
            new PeerMonitor(vertx, members, node, peerTimeout, handlerCounts.keySet()));
    return withMonitor(monitor -> {
      monitor.start();
      var inbox = INBOX_PREFIX + members.getNodeId();
      return Future.all(
          Stream.of(inbox, inbox + BULK_SUFFIX)
              .map(address -> vertx.eventBus().consumer(address, m -> receive(monitor, m)))
              .map(MessageConsumer::completion)
              .toList());
    });
  }

  /// Contacts all other members and returns them once each has answered or timed out.
  public Future<List<Member>> surveyMembers() {
    return withMonitor(PeerMonitor::announce)
        .map(_ -> links().stream().map(ClusterRouter::toMember).toList());
  }

  private static Member toMember(PeerLink link) {
    var peer = link.announcement();
    return peer == null
        ? new Member(link.memberId(), null, null)
        : new Member(link.memberId(), peer.node(), peer.databaseId());
  }

  /// Starts exchanging messages with the peers that use the same database.
  public Future<Void> admit(String databaseId) {
    return withMonitor(monitor -> monitor.admit(databaseId));
  }

  /// Tells the peers that all verticles are deployed, which makes them prefer this node to one that
  /// is still starting.
  public Future<Void> markReady() {
    return withMonitor(PeerMonitor::markReady);
  }

  private Future<Void> withMonitor(Function<PeerMonitor, Future<?>> action) {
    var current = requireNonNull(joined, "The router has not been started");
    var done = Promise.<Void>promise();
    current
        .context()
        .runOnContext(_ -> action.apply(current.monitor()).<Void>mapEmpty().onComplete(done));
    return done.future();
  }

  boolean isClustered() {
    return joined != null;
  }

  /// Returns whether the name belongs to another node. On a single node, no name does.
  public boolean isRemote(String node) {
    var current = joined;
    return current != null && !current.node().equals(node);
  }

  private Collection<PeerLink> links() {
    var current = joined;
    return current == null ? List.of() : current.monitor().links();
  }

  List<String> reachablePeers() {
    return links().stream()
        .filter(PeerLink::isReachable)
        .map(PeerLink::node)
        .distinct()
        .sorted()
        .toList();
  }

  void addHandler(String address) {
    handlerCounts.merge(address, 1, Integer::sum);
    scheduleAnnouncement();
  }

  void removeHandler(String address) {
    handlerCounts.computeIfPresent(address, (_, count) -> count == 1 ? null : count - 1);
    scheduleAnnouncement();
  }

  private void scheduleAnnouncement() {
    var current = joined;
    if (current != null && announcementScheduled.compareAndSet(false, true)) {
      current
          .context()
          .setTimer(
              ANNOUNCE_DELAY_MILLIS,
              _ -> {
                announcementScheduled.set(false);
                current.monitor().announce();
              });
    }
  }

  /// Returns the live, thread-safe set of the targets that address the handlers of a call.
  Set<String> localTargets(String address) {
    return localTargets.computeIfAbsent(address, _ -> ConcurrentHashMap.newKeySet());
  }

  boolean hasLocalHandler(String address) {
    return handlerCounts.containsKey(address);
  }

  /// Returns a reachable peer that handles the address, preferably one that has finished starting.
  @Nullable PeerLink findHandler(String address) {
    PeerLink starting = null;
    for (var link : links()) {
      var peer = link.announcement();
      if (link.isReachable() && peer != null && peer.addresses().contains(address)) {
        if (peer.ready()) {
          return link;
        }
        starting = link;
      }
    }
    return starting;
  }

  @Nullable PeerLink findPeer(String node) {
    for (var link : links()) {
      if (link.isReachable() && link.node().equals(node)) {
        return link;
      }
    }
    return null;
  }

  /// Sends a request to a peer and completes on the caller's context.
  Future<Message<MessageEnvelope>> request(
      PeerLink peer, String address, MessageEnvelope request, DeliveryOptions options) {
    var serialized = request.serialized();
    Promise<Message<MessageEnvelope>> response =
        ((ContextInternal) vertx.getOrCreateContext()).promise();
    if (peer.track(response, serialized.sizeBytes())) {
      options
          .setLocalOnly(false)
          .addHeader(TO_HEADER, address)
          .addHeader(TIMEOUT_HEADER, Long.toString(options.getSendTimeout()));
      vertx
          .eventBus()
          .<MessageEnvelope>request(peer.inbox(), serialized, options)
          .onSuccess(response::tryComplete)
          .onFailure(cause ->
              response.tryFail(
                  cause instanceof ReplyException reply && reply.failureType() != ReplyFailure.ERROR
                      ? cause
                      : peer.stoppedResponding().withCause(cause)));
    }
    return response.future();
  }

  /// Sends an event to every reachable peer.
  void broadcast(String address, MessageEnvelope event, DeliveryOptions options) {
    var peers = links().stream().filter(PeerLink::isReachable).toList();
    if (!peers.isEmpty()) {
      var serialized = event.serialized();
      var remote = new DeliveryOptions(options).setLocalOnly(false).addHeader(TO_HEADER, address);
      peers.forEach(peer -> vertx.eventBus().send(peer.inbox(), serialized, remote));
    }
  }

  /// Returns a function that sends stream frames to an address on another node.
  public Function<StreamFrame, Future<Void>> frameSender(
      String node, String address, boolean bulk) {
    var peer = findPeer(node);
    if (peer == null) {
      return _ -> Future.failedFuture(PeerLink.unreachable(node));
    }
    var options = StreamFrame.Codec.options().setLocalOnly(false).addHeader(TO_HEADER, address);
    var inbox = bulk ? peer.inbox() + BULK_SUFFIX : peer.inbox();
    var producer = vertx.eventBus().<StreamFrame>sender(inbox, options);
    var context = (ContextInternal) vertx.getOrCreateContext();
    return frame -> {
      Promise<Void> sent = context.promise();
      if (peer.isReachable()) {
        FramePayloads.send(frame, producer::write).onComplete(sent);
      } else {
        sent.fail(PeerLink.unreachable(node));
      }
      return sent.future();
    };
  }

  private void receive(PeerMonitor monitor, Message<Object> message) {
    var address = message.headers().get(TO_HEADER);
    if (address == null) {
      monitor.onHeartbeat(message);
    } else if (message.body() instanceof StreamFrame frame) {
      vertx.eventBus().send(address, FramePayloads.restore(frame), StreamFrame.Codec.options());
    } else if (message.replyAddress() == null) {
      var options = MessageEnvelope.options().setHeaders(message.headers());
      vertx.eventBus().publish(address, message.body(), options.setLocalOnly(true));
    } else {
      forwardRequest(address, message);
    }
  }

  private void forwardRequest(String address, Message<Object> message) {
    var options =
        MessageEnvelope.options()
            .setLocalOnly(true)
            .setHeaders(message.headers())
            .setSendTimeout(Long.parseLong(message.headers().get(TIMEOUT_HEADER)));
    vertx
        .eventBus()
        .request(address, message.body(), options)
        .onSuccess(response -> message.reply(response.body(), MessageEnvelope.options()))
        .onFailure(cause ->
            message.reply(
                cause instanceof ReplyException
                    ? cause
                    : new ReplyException(ReplyFailure.ERROR, String.valueOf(cause))));
  }
}
