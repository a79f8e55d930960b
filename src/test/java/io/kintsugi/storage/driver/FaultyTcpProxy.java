package io.kintsugi.storage.driver;

import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.net.NetClient;
import io.vertx.core.net.NetServer;
import io.vertx.core.net.NetServerOptions;
import io.vertx.core.net.NetSocket;
import java.net.URI;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/// A TCP proxy that injects delays, resets and data loss. The mode can change while connections are
/// open.
public final class FaultyTcpProxy implements AutoCloseable {
  public enum FaultMode {
    NONE,
    /// Delays every chunk.
    SLOW,
    /// Delivers responses a few bytes at a time.
    TRICKLE,
    /// Accepts connections but discards all data.
    BLACK_HOLE,
    /// Connections are reset as soon as something is sent.
    RESET
  }

  private static final long SLOW_MILLIS = 200;
  private static final long TRICKLE_MILLIS = 50;
  private static final int TRICKLE_BYTES = 2;

  private final Vertx vertx;
  private final int port;
  private final NetServer server;
  private final NetClient client;
  private final Set<NetSocket> open = ConcurrentHashMap.newKeySet();
  private volatile FaultMode mode = FaultMode.NONE;

  private final AtomicLong bytesUntilSwitch = new AtomicLong(Long.MAX_VALUE);

  private volatile FaultMode nextMode = FaultMode.NONE;

  public FaultyTcpProxy(Vertx vertx, int port) {
    this.vertx = vertx;
    this.port = port;
    server =
        vertx
            .createNetServer(new NetServerOptions().setHost("127.0.0.1").setPort(0).setSoLinger(0))
            .connectHandler(this::connect);
    client = vertx.createNetClient();
    FakeS3.await(server.listen());
  }

  public URI endpoint() {
    return URI.create("http://127.0.0.1:" + server.actualPort());
  }

  public void setMode(FaultMode mode) {
    this.mode = mode;
  }

  /// Switches the mode after the given number of response bytes.
  public void setModeAfter(FaultMode mode, long afterBytes) {
    nextMode = mode;
    bytesUntilSwitch.set(afterBytes);
  }

  public int connections() {
    return open.size();
  }

  private void connect(NetSocket clientSide) {
    open.add(clientSide);
    clientSide.closeHandler(_ -> open.remove(clientSide));
    clientSide.pause();
    client
        .connect(port, "127.0.0.1")
        .onFailure(_ -> clientSide.close())
        .onSuccess(serverSide -> {
          clientSide.handler(bytes -> forward(clientSide, serverSide, bytes, false));
          serverSide.handler(bytes -> forward(serverSide, clientSide, bytes, true));
          clientSide.endHandler(_ -> serverSide.end());
          serverSide.endHandler(_ -> clientSide.end());
          clientSide.exceptionHandler(_ -> serverSide.close());
          serverSide.exceptionHandler(_ -> clientSide.close());
          clientSide.resume();
        });
  }

  private void forward(NetSocket from, NetSocket to, Buffer bytes, boolean response) {
    if (response && bytesUntilSwitch.addAndGet(-bytes.length()) <= 0) {
      mode = nextMode;
    }
    switch (mode) {
      case NONE -> send(from, to, bytes);
      case SLOW -> sendDelayed(from, to, bytes, SLOW_MILLIS);
      case TRICKLE -> {
        if (response) {
          trickle(from, to, bytes, 0);
        } else {
          send(from, to, bytes);
        }
      }
      case BLACK_HOLE -> {}
      case RESET -> {
        from.close();
        to.close();
      }
    }
  }

  private void sendDelayed(NetSocket from, NetSocket to, Buffer bytes, long millis) {
    from.pause();
    vertx.setTimer(
        millis,
        _ -> {
          send(from, to, bytes);
          from.resume();
        });
  }

  private void trickle(NetSocket from, NetSocket to, Buffer bytes, int pos) {
    from.pause();
    if (pos >= bytes.length()) {
      from.resume();
      return;
    }
    int end = Math.min(bytes.length(), pos + TRICKLE_BYTES);
    to.write(bytes.getBuffer(pos, end));
    vertx.setTimer(TRICKLE_MILLIS, _ -> trickle(from, to, bytes, end));
  }

  private static void send(NetSocket from, NetSocket to, Buffer bytes) {
    to.write(bytes);
    if (to.writeQueueFull()) {
      from.pause();
      to.drainHandler(_ -> from.resume());
    }
  }

  @Override
  public void close() {
    FakeS3.await(server.close());
    FakeS3.await(client.close());
  }
}
