package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.JournalContract.Reached;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetGuard;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.TestPostgres;
import io.kintsugi.sql.embedded.EmbeddedPgServer;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.core.net.NetSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests a failover during which the database address leads to a read-only, lagging standby.
@Timeout(120)
class StandbyIT {
  private static final String BUCKET = "standby";

  /// A fixed address whose target server can be changed.
  private static final class Door implements AutoCloseable {
    private final Vertx vertx = Vertx.vertx();
    private final Set<NetSocket> open = ConcurrentHashMap.newKeySet();
    private final int port;
    private volatile PgConnectionConfig to;

    Door(PgConnectionConfig first) {
      to = first;
      var client = vertx.createNetClient();
      port =
          vertx
              .createNetServer()
              .connectHandler(near -> {
                near.pause();
                client
                    .connect(to.port(), to.host())
                    .onSuccess(far -> {
                      open.add(near);
                      near.closeHandler(_ -> far.close());
                      far.closeHandler(_ -> near.close());
                      far.handler(near::write);
                      near.handler(far::write);
                      near.resume();
                    })
                    .onFailure(_ -> near.close());
              })
              .listen(0, "127.0.0.1")
              .await()
              .actualPort();
    }

    void lead(PgConnectionConfig next, boolean cut) {
      to = next;
      if (cut) {
        open.forEach(NetSocket::close);
      }
      open.clear();
    }

    @Override
    public void close() {
      vertx.close().await();
    }
  }

  @Test
  void isNeitherWrittenNorTakenForTheCatalogAndIsLeftOnceTheOtherIsThere(@TempDir Path directory)
      throws Exception {
    var first = directory.resolve("first");
    var second = directory.resolve("second");
    TestPostgres.provide(first);
    TestPostgres.copy(first, second);
    Files.createFile(second.resolve("postgres/data/standby.signal"));
    var primary = EmbeddedPgServer.start(first);
    var standby = EmbeddedPgServer.start(second);
    try (var door = new Door(primary.address())) {
      var a = primary.address();
      var at = new PgConnectionConfig("127.0.0.1", door.port, a.database(), a.user(), a.password());
      try (var house = new House(at, new JsonObject().put("journal", true))) {
        house.bus.handle(JournalContract.REACH, _ -> Future.succeededFuture(new Reached(0)));
        house.ask(CatalogJournalContract.SET_GUARD, new SetGuard("free", null, null));
        house.bucket(BUCKET);
        var session = house.session();
        house.put(session, BUCKET, "early");

        door.lead(standby.address(), true);
        var late = house.commitment(session, BUCKET, "late", WritePrecondition.NONE);
        assertThat(house.refusal(COMMIT_OBJECT, late).code()).isEqualTo(FailureCode.UNAVAILABLE);
        var early = new FindObject(BUCKET, "early", null);
        assertThat(house.refusal(FIND_OBJECT, early).text()).doesNotContain("is fenced");

        door.lead(primary.address(), false);
        assertThat(house.ask(COMMIT_OBJECT, late).versionId()).isEqualTo(late.versionId());
        assertThat(house.ask(FIND_OBJECT, early).versionId()).isNotNull();
      }
    } finally {
      standby.stop();
      primary.stop();
      TestPostgres.withdraw(first);
      TestPostgres.withdraw(second);
    }
  }
}
