package io.kintsugi.storage.driver;

import io.kintsugi.storage.driver.support.Closeables;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/// A TCP proxy that counts the bytes it forwards.
public final class CountingTcpProxy implements AutoCloseable {
  private static final int CHUNK_BYTES = 64 << 10;

  private final int port;
  private final ServerSocket server;
  private final AtomicLong toServer = new AtomicLong();
  private final AtomicLong fromServer = new AtomicLong();
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();

  /// @param port the server's loopback port
  public CountingTcpProxy(int port) throws IOException {
    this.port = port;
    server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    Thread.ofVirtual().start(this::accept);
  }

  public int port() {
    return server.getLocalPort();
  }

  /// Returns the total for both directions.
  public long bytes() {
    return toServer.get() + fromServer.get();
  }

  private void accept() {
    try {
      while (true) {
        var clientSide = server.accept();
        open.add(clientSide);
        var serverSide = new Socket(InetAddress.getLoopbackAddress(), port);
        open.add(serverSide);
        clientSide.setTcpNoDelay(true);
        serverSide.setTcpNoDelay(true);
        Thread.ofVirtual().start(() -> forward(clientSide, serverSide, toServer));
        Thread.ofVirtual().start(() -> forward(serverSide, clientSide, fromServer));
      }
    } catch (IOException e) {
      close();
    }
  }

  private void forward(Socket from, Socket to, AtomicLong count) {
    try (from;
        to) {
      forward(from.getInputStream(), to.getOutputStream(), count);
    } catch (IOException e) {
      // Either side may disconnect at any time, which closes both sockets.
      open.remove(from);
    }
    open.remove(to);
  }

  private static void forward(InputStream from, OutputStream to, AtomicLong count)
      throws IOException {
    var chunk = new byte[CHUNK_BYTES];
    for (int length = from.read(chunk); length >= 0; length = from.read(chunk)) {
      count.addAndGet(length);
      to.write(chunk, 0, length);
    }
  }

  @Override
  public void close() {
    Closeables.closeQuietly(server);
    open.forEach(Closeables::closeQuietly);
  }
}
