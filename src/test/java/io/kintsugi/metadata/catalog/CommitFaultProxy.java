package io.kintsugi.metadata.catalog;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.netty.channel.ChannelOption;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.net.NetSocketInternal;
import io.vertx.core.net.NetClient;
import io.vertx.core.net.NetServer;
import io.vertx.core.net.NetSocket;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// A TCP proxy to PostgreSQL that breaks the connection around one COMMIT.
final class CommitFaultProxy implements AutoCloseable {
  enum Fault {
    /// The server never receives the COMMIT.
    BEFORE_COMMIT,
    /// The server commits, and the connection closes before the response arrives.
    BEFORE_RESPONSE,
    /// The server commits, and the connection is reset.
    RESET,
    /// The server commits, and the connection hangs, as after a power failure.
    HANG
  }

  private record ScheduledFault(Fault fault, Runnable beforeDisconnect) {}

  /// The wire format of a simple query: type, length and text.
  private static final String COMMIT = "Q\0\0\0\u000bCOMMIT\0";

  /// The CommandComplete response.
  private static final String COMMITTED = "C\0\0\0\u000bCOMMIT\0";

  private final Vertx vertx = Vertx.vertx();
  private final AtomicReference<@Nullable ScheduledFault> scheduled = new AtomicReference<>();
  private final AtomicInteger commits = new AtomicInteger();
  private final NetServer server;

  CommitFaultProxy(PgConnectionConfig target) {
    NetClient client = vertx.createNetClient();
    server =
        vertx
            .createNetServer()
            .connectHandler(clientSocket -> {
              clientSocket.pause();
              client
                  .connect(target.port(), target.host())
                  .onSuccess(serverSocket -> forward(clientSocket, serverSocket))
                  .onFailure(_ -> clientSocket.close());
            })
            .listen(0, "127.0.0.1")
            .await();
  }

  int port() {
    return server.actualPort();
  }

  /// Schedules a fault. `beforeDisconnect` runs on a worker thread before the client notices it.
  void failNextCommit(Fault fault, Runnable beforeDisconnect) {
    commits.set(0);
    scheduled.set(new ScheduledFault(fault, beforeDisconnect));
  }

  /// Returns the number of COMMITs since the fault was scheduled.
  int commits() {
    return commits.get();
  }

  boolean wasTriggered() {
    return scheduled.get() == null;
  }

  private void forward(NetSocket clientSocket, NetSocket serverSocket) {
    var active = new AtomicReference<@Nullable ScheduledFault>();
    clientSocket.handler(bytes -> {
      if (text(bytes).contains(COMMIT)) {
        commits.incrementAndGet();
        var current = scheduled.getAndSet(null);
        active.set(current);
        if (current != null && current.fault() == Fault.BEFORE_COMMIT) {
          serverSocket.close().onComplete(_ -> disconnect(current, clientSocket));
          return;
        }
      }
      serverSocket.write(bytes);
    });
    serverSocket.handler(bytes -> {
      var current = active.get();
      if (current == null) {
        clientSocket.write(bytes);
      } else if (text(bytes).contains(COMMITTED) && current.fault() != Fault.HANG) {
        disconnect(current, clientSocket);
      }
    });
    clientSocket.closeHandler(_ -> serverSocket.close());
    serverSocket.closeHandler(_ -> {
      if (active.get() == null) {
        clientSocket.close();
      }
    });
    clientSocket.resume();
  }

  private void disconnect(ScheduledFault current, NetSocket clientSocket) {
    vertx
        .executeBlocking(() -> {
          current.beforeDisconnect().run();
          return true;
        })
        .onComplete(_ -> {
          if (current.fault() == Fault.RESET) {
            ((NetSocketInternal) clientSocket)
                .channelHandlerContext()
                .channel()
                .config()
                .setOption(ChannelOption.SO_LINGER, 0);
          }
          clientSocket.close();
        });
  }

  private static String text(Buffer bytes) {
    return bytes.toString(StandardCharsets.ISO_8859_1);
  }

  @Override
  public void close() {
    vertx.close().await();
  }
}
