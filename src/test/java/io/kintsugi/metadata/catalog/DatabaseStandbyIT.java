package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.core.net.NetSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests a failover during which the database address leads to a read-only, lagging standby.
@Timeout(120)
@Tag("long")
class DatabaseStandbyIT {
  private static final String BUCKET = "standby";

  /// A fixed address whose target server can be changed.
  private static final class SwitchingProxy implements AutoCloseable {
    private final Vertx vertx = Vertx.vertx();
    private final Set<NetSocket> sockets = ConcurrentHashMap.newKeySet();
    private final int port;
    private volatile PgConnectionConfig target;

    SwitchingProxy(PgConnectionConfig first) {
      target = first;
      var client = vertx.createNetClient();
      port =
          vertx
              .createNetServer()
              .connectHandler(clientSocket -> {
                clientSocket.pause();
                client
                    .connect(target.port(), target.host())
                    .onSuccess(serverSocket -> {
                      sockets.add(clientSocket);
                      clientSocket.closeHandler(_ -> serverSocket.close());
                      serverSocket.closeHandler(_ -> clientSocket.close());
                      serverSocket.handler(clientSocket::write);
                      clientSocket.handler(serverSocket::write);
                      clientSocket.resume();
                    })
                    .onFailure(_ -> clientSocket.close());
              })
              .listen(0, "127.0.0.1")
              .await()
              .actualPort();
    }

    /// Drops all requests on the existing connections, like a host that has lost power.
    void silenceExisting() {
      sockets.forEach(socket -> socket.handler(_ -> {}));
    }

    void switchTo(PgConnectionConfig next, boolean closeExisting) {
      target = next;
      if (closeExisting) {
        sockets.forEach(NetSocket::close);
      }
      sockets.clear();
    }

    @Override
    public void close() {
      vertx.close().await();
    }
  }

  @Test
  void standbyIsRejectedUntilItReplacesSilentPrimary(@TempDir Path directory) throws Exception {
    var first = directory.resolve("first");
    var second = directory.resolve("second");
    TestPostgres.installTemplate(first);
    TestPostgres.copy(first, second);
    Files.createFile(second.resolve("postgres/data/standby.signal"));
    var primary = EmbeddedPgServer.start(first);
    var standby = EmbeddedPgServer.start(second);
    try (var proxy = new SwitchingProxy(primary.address())) {
      var direct = primary.address();
      var proxied =
          new PgConnectionConfig(
              "127.0.0.1", proxy.port, direct.database(), direct.user(), direct.password());
      try (var catalog = new CatalogFixture(proxied, new JsonObject().put("journal", true))) {
        catalog.bus.handle(JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(0)));
        catalog.call(CatalogJournalContract.SET_FENCE, new SetFence(FenceCode.READY, null, null));
        catalog.createBucket(BUCKET);
        var session = catalog.openSession();
        catalog.put(session, BUCKET, "early");

        proxy.switchTo(standby.address(), true);
        var late = catalog.commitRequest(session, BUCKET, "late", WritePrecondition.NONE);
        assertThat(catalog.expectFailure(COMMIT_OBJECT, late).code())
            .isEqualTo(FailureCode.UNAVAILABLE);
        var early = new FindObject(BUCKET, "early", null);
        assertThat(catalog.expectFailure(FIND_OBJECT, early).text()).doesNotContain("is fenced");

        proxy.switchTo(primary.address(), false);
        assertThat(catalog.call(COMMIT_OBJECT, late).versionId()).isEqualTo(late.versionId());
        assertThat(catalog.call(FIND_OBJECT, early).versionId()).isNotNull();

        // The read timeouts are longer than that of the request. The standby was never connected
        // to the primary, so the node that reaches it must find that it has lost changes.
        try (var connection = standby.address().connect();
            var statement = connection.createStatement()) {
          statement.execute("SELECT pg_promote()");
        }
        proxy.silenceExisting();
        proxy.switchTo(standby.address(), false);
        assertThat(catalog.expectFailure(FIND_OBJECT, early).text()).contains("is fenced");
      }
    } finally {
      standby.stop();
      primary.stop();
    }
  }
}
