package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import io.vertx.sqlclient.ClientBuilder;
import io.vertx.sqlclient.PoolOptions;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/// Tests a database host that accepts connections and then vanishes.
@ExtendWith(VertxExtension.class)
@Timeout(60)
class SilentDatabaseHostIT {
  @AutoClose private final ServerSocket silent;

  SilentDatabaseHostIT() throws IOException {
    silent = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    silent.setSoTimeout(20_000);
  }

  @Test
  void primaryIsFoundWhileItsPredecessorIsStillBeingAsked(Vertx vertx) throws IOException {
    var primary = TestPostgres.freshDatabase();
    var both =
        PgConnectionConfig.parse(
            primary.revealUri().replace("@", "@127.0.0.1:" + silent.getLocalPort() + ","));

    var found = new PrimaryLocator(vertx, both).locate().await();

    assertThat(found.address().port()).isEqualTo(primary.port());
    try (var probe = silent.accept()) {
      probe.setSoTimeout(1);
      assertThatThrownBy(probe.getInputStream()::readAllBytes)
          .isInstanceOf(SocketTimeoutException.class);
    }
  }

  @Test
  void searchFailsOnceNoHostIsLeft(Vertx vertx) {
    var nowhere = PgConnectionConfig.parse("postgres://user@127.0.0.1:1,127.0.0.1:2");
    assertThatThrownBy(() -> new PrimaryLocator(vertx, nowhere).locate().await())
        .isInstanceOf(ConnectException.class);
  }

  @Test
  void unansweredLoginFreesItsPlaceInThePool(Vertx vertx) throws IOException {
    var address = new PgConnectionConfig("127.0.0.1", silent.getLocalPort(), "db", "user", "");
    var pool =
        ClientBuilder.pool(new TimeLimitedPgDriver(Duration.ofMillis(100)))
            .with(new PoolOptions().setMaxSize(1))
            .connectingTo(address.connectOptions())
            .using(vertx)
            .build();
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThatThrownBy(() -> pool.getConnection().await()).isInstanceOf(TimeoutException.class);
    }
    try (var _ = silent.accept();
        var second = silent.accept()) {
      assertThat(second.isConnected()).isTrue();
    }
  }
}
