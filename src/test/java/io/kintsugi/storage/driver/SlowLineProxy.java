package io.kintsugi.storage.driver;

import io.kintsugi.storage.driver.support.Closeables;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/// A TCP proxy whose connections share a line of limited rate in each direction. It reads no faster
/// than the line carries, so the sender's kernel holds the backlog.
public final class SlowLineProxy implements AutoCloseable {
  private static final int PACKET_BYTES = 4 << 10;
  private static final int RECEIVE_BUFFER_BYTES = 32 << 10;

  /// One direction of the line.
  private final class Direction {
    private final AtomicLong bytes = new AtomicLong();
    private long freeNanos = System.nanoTime();

    /// Returns how long the packet takes to leave, after those before it.
    synchronized long enqueue(int length) {
      bytes.addAndGet(length);
      long now = System.nanoTime();
      freeNanos = Math.max(freeNanos, now) + length * 1_000_000_000L / bytesPerSecond;
      return freeNanos - now;
    }
  }

  private final long bytesPerSecond;
  private final Duration delay;
  private final ServerSocket listener = new ServerSocket();
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final Direction uplink = new Direction();
  private final Direction downlink = new Direction();

  /// @param delay applies in each direction
  public SlowLineProxy(int serverPort, long bytesPerSecond, Duration delay) throws IOException {
    this.bytesPerSecond = bytesPerSecond;
    this.delay = delay;
    listener.setReceiveBufferSize(RECEIVE_BUFFER_BYTES);
    listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    Thread.ofPlatform().daemon().start(() -> accept(serverPort));
  }

  public int port() {
    return listener.getLocalPort();
  }

  public long sentBytes() {
    return uplink.bytes.get();
  }

  public void dropConnections() {
    sockets.forEach(this::closeSocket);
  }

  private void accept(int serverPort) {
    try {
      while (true) {
        var client = listener.accept();
        sockets.add(client);
        var server = new Socket(InetAddress.getLoopbackAddress(), serverPort);
        sockets.add(server);
        Thread.ofPlatform().daemon().start(() -> forward(client, server, uplink));
        Thread.ofPlatform().daemon().start(() -> forward(server, client, downlink));
      }
    } catch (IOException _) {
      dropConnections();
    }
  }

  private void forward(Socket from, Socket to, Direction direction) {
    try (var wire = Executors.newSingleThreadScheduledExecutor()) {
      to.setTcpNoDelay(true);
      var buffer = new byte[PACKET_BYTES];
      for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
        var packet = Arrays.copyOf(buffer, length);
        TimeUnit.NANOSECONDS.sleep(direction.enqueue(length));
        var _ = wire.schedule(() -> deliver(to, packet), delay.toNanos(), TimeUnit.NANOSECONDS);
      }
    } catch (IOException | InterruptedException _) {
      // The connection was dropped.
    } finally {
      closeSocket(from);
      closeSocket(to);
    }
  }

  private void deliver(Socket to, byte[] packet) {
    try {
      to.getOutputStream().write(packet);
    } catch (IOException _) {
      closeSocket(to);
    }
  }

  private void closeSocket(Socket socket) {
    sockets.remove(socket);
    Closeables.closeQuietly(socket);
  }

  @Override
  public void close() throws IOException {
    listener.close();
    dropConnections();
  }
}
