package io.kintsugi.core.bus;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Promise;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// What this node knows about one process of another node, and its requests in flight to it.
///
/// [PeerMonitor] updates the link on its own context. Any thread may read it and track requests.
final class PeerLink {
  /// Limits the memory that requests to a slow peer can occupy. Streams have their own credit.
  private static final long MAX_IN_FLIGHT_BYTES = 64L * 1024 * 1024;

  /// The content of the peer's latest heartbeat.
  record Announcement(
      String node,
      @Nullable String databaseId,
      boolean ready,
      long version,
      Set<String> addresses) {}

  private final String memberId;
  private final Set<Promise<?>> inFlight = ConcurrentHashMap.newKeySet();
  private final AtomicLong inFlightBytes = new AtomicLong();
  private volatile @Nullable Announcement announcement;
  private volatile boolean reachable;

  /// The version of this node's addresses that the peer has confirmed.
  long confirmedVersion;

  long lastResponseNanos = System.nanoTime();
  int pendingHeartbeats;

  PeerLink(String memberId) {
    this.memberId = memberId;
  }

  String memberId() {
    return memberId;
  }

  String inbox() {
    return ClusterRouter.INBOX_PREFIX + memberId;
  }

  @Nullable Announcement announcement() {
    return announcement;
  }

  /// Returns the peer's name, or its member id until it has answered.
  String node() {
    var current = announcement;
    return current == null ? memberId : current.node();
  }

  long knownVersion() {
    var current = announcement;
    return current == null ? 0 : current.version();
  }

  void update(Heartbeat heartbeat) {
    confirmedVersion = Math.max(confirmedVersion, heartbeat.knownVersion());
    var addresses = heartbeat.addresses();
    if (addresses != null && heartbeat.version() > knownVersion()) {
      announcement =
          new Announcement(
              heartbeat.node(),
              heartbeat.databaseId(),
              heartbeat.ready(),
              heartbeat.version(),
              Set.copyOf(addresses));
    }
  }

  /// Returns whether the peer answers heartbeats and uses the same database as this node.
  boolean isReachable() {
    return reachable;
  }

  void markReachable() {
    reachable = true;
  }

  /// Fails all requests in flight. Their outcome is unknown, as after a timeout.
  void markUnreachable() {
    reachable = false;
    inFlight.forEach(response -> response.tryFail(stoppedResponding()));
  }

  /// Fails `response` if the peer becomes unreachable before it completes.
  ///
  /// @return false if the request must not be sent, in which case `response` has been failed
  boolean track(Promise<?> response, int sizeBytes) {
    long otherBytes = inFlightBytes.getAndAdd(sizeBytes);
    inFlight.add(response);
    response
        .future()
        .onComplete(_ -> {
          inFlight.remove(response);
          inFlightBytes.addAndGet(-sizeBytes);
        });
    if (!reachable) {
      response.tryFail(unreachable(node()));
      return false;
    }
    if (otherBytes > MAX_IN_FLIGHT_BYTES) {
      response.tryFail(
          KintsugiException.unavailable(
              "Too many requests are waiting for node " + node() + ". Retry shortly."));
      return false;
    }
    return true;
  }

  KintsugiException stoppedResponding() {
    return KintsugiException.of(
        FailureCode.TIMEOUT, "Node " + node() + " stopped responding during the request");
  }

  static KintsugiException unreachable(String node) {
    return KintsugiException.unavailable("Node " + node + " is unreachable");
  }
}
