package io.kintsugi.storage.driver.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.io.Closeable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests connection reuse, sharing and retirement (B9).
class ConnectionPoolTest {
  private static final Duration LONG = Duration.ofMinutes(1);

  private static final class FakeConnection implements Closeable {
    private volatile boolean open = true;

    @Override
    public void close() {
      open = false;
    }
  }

  private static final class FakeFactory implements ConnectionPool.Factory<FakeConnection> {
    private final List<FakeConnection> created = new ArrayList<>();
    private @Nullable DriverError connectError;
    private int failedConnects;

    @Override
    public synchronized FakeConnection connect(Deadline deadline) throws DriverException {
      if (connectError != null) {
        failedConnects++;
        throw new DriverException(connectError);
      }
      created.add(new FakeConnection());
      return created.getLast();
    }

    @Override
    public boolean isUsable(FakeConnection connection) {
      return connection.open;
    }

    long openCount() {
      return created.stream().filter(connection -> connection.open).count();
    }
  }

  private final FakeFactory factory = new FakeFactory();

  private ConnectionPool<FakeConnection> pool(int connections) {
    return pool(connections, LONG, LONG);
  }

  private ConnectionPool<FakeConnection> pool(int connections, Duration idle, Duration maxAge) {
    return new ConnectionPool<>(
        new ConnectionPoolSettings(connections, LONG, idle, maxAge), factory);
  }

  @Test
  void sequentialBorrowersReuseConnection() throws Exception {
    var pool = pool(4);
    for (int i = 0; i < 10; i++) {
      pool.acquire("x").close();
    }
    assertThat(factory.created).hasSize(1);
  }

  @Test
  void concurrentBorrowersShareAtLimit() throws Exception {
    var pool = pool(2);
    var leases = new ArrayList<ConnectionPool<FakeConnection>.Lease>();
    for (int i = 0; i < 4; i++) {
      leases.add(pool.acquire("x"));
    }
    assertThat(factory.created).hasSize(2);
    assertThat(leases.get(0).connection()).isNotSameAs(leases.get(1).connection());
    assertThat(leases.get(2).connection()).isNotSameAs(leases.get(3).connection());
  }

  @Test
  void retiresIdleAndOldConnectionsOnlyWhenUnused() throws Exception {
    var idle = pool(4, Duration.ofNanos(1), LONG);
    idle.acquire("x").close();
    idle.acquire("x").close();
    assertThat(factory.created).hasSize(2);
    assertThat(factory.openCount()).isEqualTo(1);
    idle.close();
    var old = pool(4, LONG, Duration.ofNanos(1));
    var lease = old.acquire("x");
    old.acquire("x").close();
    assertThat(lease.connection().open).isTrue();
    lease.close();
    assertThat(lease.connection().open).isFalse();
  }

  @Test
  @DisplayName("B9: long-lived files do not exceed the connection limit")
  void longLivedLeasesRespectLimit() throws Exception {
    var pool = pool(2, LONG, Duration.ofNanos(1));
    for (int i = 0; i < 20; i++) {
      assertThat(pool.acquire("kept open").connection().open).isTrue();
    }
    assertThat(factory.openCount()).isEqualTo(2);
    for (int i = 0; i < 20; i++) {
      pool.acquire("kept open where something was late").invalidate();
    }
    assertThat(factory.openCount()).isLessThanOrEqualTo(4);
  }

  @Test
  @DisplayName("B9: existing connections are shared when the server refuses more")
  void sharesConnectionsWhenServerRefusesMore() throws Exception {
    var pool = pool(4);
    var first = pool.acquire("x");
    factory.connectError = new DriverError.Disconnected("", "too many connections");
    for (int i = 0; i < 5; i++) {
      assertThat(pool.acquire("x").connection()).isSameAs(first.connection());
    }
    assertThat(factory.failedConnects).as("failed connection attempts").isEqualTo(1);
    first.connection().close();
    assertThatThrownBy(() -> pool.acquire("x")).hasMessageContaining("too many");
    factory.connectError = null;
    var timingOut = pool(4);
    var only = timingOut.acquire("x");
    factory.connectError = new DriverError.Timeout("");
    assertThatThrownBy(() -> timingOut.acquire("x")).hasMessageContaining("timed out");
    assertThat(timingOut.acquire("x").connection()).isSameAs(only.connection());
    factory.connectError = null;
    assertThat(pool.acquire("x").connection().open).isTrue();
  }

  @Test
  void retriesIdempotentOperationOnDeadConnection() throws Exception {
    var pool = pool(4);
    var calls = new AtomicInteger();
    ConnectionPool.Operation<FakeConnection, Integer> failsOnSecondCall =
        connection -> {
          if (calls.incrementAndGet() == 2) {
            throw new DriverException(new DriverError.Disconnected("x", "reset"));
          }
          return factory.created.indexOf(connection);
        };
    assertThat(pool.<Integer>run("x", true, failsOnSecondCall)).isZero();
    assertThat(pool.<Integer>run("x", true, failsOnSecondCall)).isEqualTo(1);
    assertThat(calls).hasValue(3);
    assertThat(factory.openCount()).isEqualTo(1);
  }

  @Test
  void doesNotRetryOtherFailures() throws Exception {
    var pool = pool(4);
    pool.acquire("x").close();
    var calls = new AtomicInteger();
    assertFails(pool, false, new DriverError.Disconnected("x", "reset"), calls);
    pool.acquire("x").close();
    assertFails(pool, true, new DriverError.Timeout("x"), calls);
    pool.acquire("x").close();
    assertFails(pool, true, new DriverError.NotFound("x"), calls);
    assertThat(calls).hasValue(3);
    assertThat(factory.created).as("NotFound does not retire the connection").hasSize(3);
  }

  private static void assertFails(
      ConnectionPool<FakeConnection> pool,
      boolean idempotent,
      DriverError error,
      AtomicInteger calls) {
    assertThatThrownBy(() ->
            pool.run(
                "x",
                idempotent,
                _ -> {
                  calls.incrementAndGet();
                  throw new DriverException(error);
                }))
        .isInstanceOfSatisfying(DriverException.class, e -> assertThat(e.error()).isEqualTo(error));
  }

  @Test
  void failedConnectReleasesSlot() throws Exception {
    var pool = pool(1);
    factory.connectError = new DriverError.Misconfigured("", "no");
    for (int i = 0; i < 3; i++) {
      assertThatThrownBy(() -> pool.acquire("x")).isInstanceOf(DriverException.class);
    }
    factory.connectError = null;
    assertThat(pool.acquire("x").connection().open).isTrue();
  }

  @Test
  void closeClosesConnectionsAndRejectsBorrowers() throws Exception {
    var pool = pool(2);
    pool.acquire("x").close();
    var used = pool.acquire("x");
    used.invalidate();
    var other = pool.acquire("x");
    pool.close();
    assertThat(used.connection().open).isFalse();
    assertThat(other.connection().open).isFalse();
    assertThatThrownBy(() -> pool.acquire("x")).hasMessageContaining("closed");
  }
}
