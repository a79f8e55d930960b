package io.kintsugi.catalog;

import io.kintsugi.sql.PgConnectionConfig;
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
final class CutWire implements AutoCloseable {
  enum Place {
    /// The server never receives the COMMIT.
    BEFORE_COMMIT,
    /// The server commits, and the connection closes before the response arrives.
    BEFORE_ANSWER,
    /// The server commits, and the connection is reset.
    RESET,
    /// The server commits, and the connection hangs, as after a power failure.
    SILENT
  }

  private record Plan(Place place, Runnable meanwhile) {}

  /// The wire format of a simple query: type, length and text.
  private static final String COMMIT = "Q\0\0\0\u000bCOMMIT\0";

  /// The CommandComplete response.
  private static final String COMMITTED = "C\0\0\0\u000bCOMMIT\0";

  private final Vertx vertx = Vertx.vertx();
  private final AtomicReference<@Nullable Plan> plan = new AtomicReference<>();
  private final AtomicInteger commits = new AtomicInteger();
  private final NetServer server;

  CutWire(PgConnectionConfig to) {
    NetClient client = vertx.createNetClient();
    server =
        vertx
            .createNetServer()
            .connectHandler(near -> {
              near.pause();
              client
                  .connect(to.port(), to.host())
                  .onSuccess(far -> join(near, far))
                  .onFailure(_ -> near.close());
            })
            .listen(0, "127.0.0.1")
            .await();
  }

  int port() {
    return server.actualPort();
  }

  /// Schedules a fault. `beforeDisconnect` runs on a worker thread before the client notices it.
  void cut(Place place, Runnable meanwhile) {
    commits.set(0);
    plan.set(new Plan(place, meanwhile));
  }

  /// Returns the number of COMMITs since the fault was scheduled.
  int commits() {
    return commits.get();
  }

  boolean wasCut() {
    return plan.get() == null;
  }

  private void join(NetSocket near, NetSocket far) {
    var cutting = new AtomicReference<@Nullable Plan>();
    near.handler(bytes -> {
      if (text(bytes).contains(COMMIT)) {
        commits.incrementAndGet();
        var due = plan.getAndSet(null);
        cutting.set(due);
        if (due != null && due.place() == Place.BEFORE_COMMIT) {
          far.close().onComplete(_ -> end(due, near));
          return;
        }
      }
      far.write(bytes);
    });
    far.handler(bytes -> {
      var due = cutting.get();
      if (due == null) {
        near.write(bytes);
      } else if (text(bytes).contains(COMMITTED) && due.place() != Place.SILENT) {
        end(due, near);
      }
    });
    near.closeHandler(_ -> far.close());
    far.closeHandler(_ -> {
      if (cutting.get() == null) {
        near.close();
      }
    });
    near.resume();
  }

  private void end(Plan due, NetSocket near) {
    vertx
        .executeBlocking(() -> {
          due.meanwhile().run();
          return true;
        })
        .onComplete(_ -> {
          if (due.place() == Place.RESET) {
            ((NetSocketInternal) near)
                .channelHandlerContext()
                .channel()
                .config()
                .setOption(ChannelOption.SO_LINGER, 0);
          }
          near.close();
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
