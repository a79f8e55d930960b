package io.kintsugi.e2e.minio;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Forwards connections on loopback, and lets a test act just before one request reaches a server.
final class InterceptingProxy implements AutoCloseable {
  private record Trap(String requestStart, Runnable action) {}

  private final ServerSocket listener = new ServerSocket(0, 128, InetAddress.getLoopbackAddress());
  private final AtomicReference<@Nullable Trap> trap = new AtomicReference<>();
  private volatile int targetPort;
  private volatile @Nullable String hidden;

  InterceptingProxy(String targetUrl) throws IOException {
    forwardTo(targetUrl);
    Thread.startVirtualThread(this::accept);
  }

  String url() {
    return "http://127.0.0.1:" + listener.getLocalPort();
  }

  /// Applies to new connections.
  void forwardTo(String url) {
    targetPort = URI.create(url).getPort();
  }

  /// Runs the action once, before the next request that starts with this text is forwarded.
  void before(String requestStart, Runnable action) {
    trap.set(new Trap(requestStart, action));
  }

  /// Sends the requests that start with this text to a path that the server does not have.
  void hide(String requestStart) {
    hidden = requestStart;
  }

  private void accept() {
    try {
      while (true) {
        var client = listener.accept();
        var server = new Socket(InetAddress.getLoopbackAddress(), targetPort);
        Thread.startVirtualThread(() -> pump(client, server));
        Thread.startVirtualThread(() -> pump(server, client));
      }
    } catch (IOException _) {
      // The proxy was closed.
    }
  }

  private void pump(Socket from, Socket to) {
    try (from;
        to) {
      var bytes = new byte[64 << 10];
      for (int length; (length = from.getInputStream().read(bytes)) > 0; ) {
        var armed = trap.get();
        if (armed != null
            && new String(bytes, 0, Math.min(length, 200), UTF_8).startsWith(armed.requestStart())
            && trap.compareAndSet(armed, null)) {
          armed.action().run();
        }
        var start = hidden;
        if (start != null && new String(bytes, 0, Math.min(length, 200), UTF_8).startsWith(start)) {
          bytes[start.length() - 2] = '_';
        }
        to.getOutputStream().write(bytes, 0, length);
      }
    } catch (IOException _) {
      // One side has hung up.
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
  }
}
