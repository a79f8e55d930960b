package io.kintsugi.node.cluster;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;

/// Bounds the connections of a cluster port whose peers have not yet shown a certificate.
///
/// Refusing new connections at the limit would let idle ones lock out the other nodes. Instead, the
/// address with the most pending handshakes loses its oldest. Thread-safe.
final class PendingHandshakes {
  static final int LIMIT = 64;

  private record Handshake(BooleanSupplier pending, Runnable close) {}

  private final Map<InetAddress, Deque<Handshake>> byAddress = new LinkedHashMap<>();

  /// Registers a connection that a Vert.x server with TLS has accepted.
  void add(Channel channel) {
    if (channel.remoteAddress() instanceof InetSocketAddress peer) {
      add(
          peer.getAddress(),
          () -> isPending(channel),
          () -> {
            var _ = channel.close();
          });
    }
  }

  /// Registers an accepted connection, and closes another if there are too many.
  ///
  /// @param pending false once the connection is authenticated or closed
  void add(InetAddress address, BooleanSupplier pending, Runnable close) {
    Handshake evicted;
    synchronized (byAddress) {
      byAddress.values().forEach(queue -> queue.removeIf(other -> !other.pending.getAsBoolean()));
      byAddress.values().removeIf(Deque::isEmpty);
      byAddress
          .computeIfAbsent(address, _ -> new ArrayDeque<>())
          .add(new Handshake(pending, close));
      if (byAddress.values().stream().mapToInt(Deque::size).sum() <= LIMIT) {
        return;
      }
      evicted = Collections.max(byAddress.values(), Comparator.comparingInt(Deque::size)).remove();
    }
    evicted.close.run();
  }

  private static boolean isPending(Channel channel) {
    var tls = channel.pipeline().get(SslHandler.class);
    return channel.isOpen() && (tls == null || !tls.handshakeFuture().isSuccess());
  }
}
