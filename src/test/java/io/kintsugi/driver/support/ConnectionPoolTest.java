package io.kintsugi.driver.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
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

  private static final class Line implements Closeable {
    private volatile boolean open = true;

    @Override
    public void close() {
      open = false;
    }
  }

  private static final class Exchange implements ConnectionPool.Maker<Line> {
    private final List<Line> made = new ArrayList<>();
    private @Nullable DriverError refusal;
    private int refused;

    @Override
    public synchronized Line connect(Deadline deadline) throws DriverException {
      if (refusal != null) {
        refused++;
        throw new DriverException(refusal);
      }
      made.add(new Line());
      return made.getLast();
    }

    @Override
    public boolean isUsable(Line connection) {
      return connection.open;
    }

    long open() {
      return made.stream().filter(line -> line.open).count();
    }
  }

  private final Exchange exchange = new Exchange();

  private ConnectionPool<Line> pool(int connections) {
    return pool(connections, LONG, LONG);
  }

  private ConnectionPool<Line> pool(int connections, Duration idle, Duration maxAge) {
    return new ConnectionPool<>(
        new ConnectionPoolSettings(connections, LONG, idle, maxAge), exchange);
  }

  @Test
  void oneUserAfterTheOtherUsesOneConnection() throws Exception {
    var pool = pool(4);
    for (int i = 0; i < 10; i++) {
      pool.lease("x").close();
    }
    assertThat(exchange.made).hasSize(1);
  }

  @Test
  void usersAtATimeGetOneEachUntilTheyHaveToShare() throws Exception {
    var pool = pool(2);
    var leases = new ArrayList<ConnectionPool<Line>.Lease>();
    for (int i = 0; i < 4; i++) {
      leases.add(pool.lease("x"));
    }
    assertThat(exchange.made).hasSize(2);
    assertThat(leases.get(0).connection()).isNotSameAs(leases.get(1).connection());
    assertThat(leases.get(2).connection()).isNotSameAs(leases.get(3).connection());
  }

  @Test
  void theIdleAndTheOldAreGivenUpButNotUnderTheirUsers() throws Exception {
    var idle = pool(4, Duration.ofNanos(1), LONG);
    idle.lease("x").close();
    idle.lease("x").close();
    assertThat(exchange.made).hasSize(2);
    assertThat(exchange.open()).isEqualTo(1);
    idle.close();
    var old = pool(4, LONG, Duration.ofNanos(1));
    var lease = old.lease("x");
    old.lease("x").close();
    assertThat(lease.connection().open).isTrue();
    lease.close();
    assertThat(lease.connection().open).isFalse();
  }

  @Test
  @DisplayName("B9: long-lived files do not exceed the connection limit")
  void whatStaysOpenForLongKeepsNoMoreConnectionsThanWereSaid() throws Exception {
    var pool = pool(2, LONG, Duration.ofNanos(1));
    for (int i = 0; i < 20; i++) {
      assertThat(pool.lease("kept open").connection().open).isTrue();
    }
    assertThat(exchange.open()).isEqualTo(2);
    for (int i = 0; i < 20; i++) {
      pool.lease("kept open where something was late").discard();
    }
    assertThat(exchange.open()).isLessThanOrEqualTo(4);
  }

  @Test
  @DisplayName("B9: existing connections are shared when the server refuses more")
  void whereNoMoreAreLetInThoseThereAreServeAll() throws Exception {
    var pool = pool(4);
    var first = pool.lease("x");
    exchange.refusal = new DriverError.Disconnected("", "too many connections");
    for (int i = 0; i < 5; i++) {
      assertThat(pool.lease("x").connection()).isSameAs(first.connection());
    }
    assertThat(exchange.refused).as("failed connection attempts").isEqualTo(1);
    first.connection().close();
    assertThatThrownBy(() -> pool.lease("x")).hasMessageContaining("too many");
    exchange.refusal = null;
    var silent = pool(4);
    var only = silent.lease("x");
    exchange.refusal = new DriverError.Timeout("");
    assertThatThrownBy(() -> silent.lease("x")).hasMessageContaining("timed out");
    assertThat(silent.lease("x").connection()).isSameAs(only.connection());
    exchange.refusal = null;
    assertThat(pool.lease("x").connection().open).isTrue();
  }

  @Test
  void whatMayBeDoneTwiceIsDoneOnceMoreWhereAUsedConnectionIsDead() throws Exception {
    var pool = pool(4);
    var calls = new AtomicInteger();
    ConnectionPool.Work<Line, Integer> dead =
        line -> {
          if (calls.incrementAndGet() == 2) {
            throw new DriverException(new DriverError.Disconnected("x", "reset"));
          }
          return exchange.made.indexOf(line);
        };
    assertThat(pool.<Integer>run("x", true, dead)).isZero();
    assertThat(pool.<Integer>run("x", true, dead)).isEqualTo(1);
    assertThat(calls).hasValue(3);
    assertThat(exchange.open()).isEqualTo(1);
  }

  @Test
  void nothingIsDoneTwiceThatMustNotBeNorAfterAnythingElse() throws Exception {
    var pool = pool(4);
    pool.lease("x").close();
    var calls = new AtomicInteger();
    assertFails(pool, false, new DriverError.Disconnected("x", "reset"), calls);
    pool.lease("x").close();
    assertFails(pool, true, new DriverError.Timeout("x"), calls);
    pool.lease("x").close();
    assertFails(pool, true, new DriverError.NotFound("x"), calls);
    assertThat(calls).hasValue(3);
    assertThat(exchange.made).as("NotFound does not retire the connection").hasSize(3);
  }

  private static void assertFails(
      ConnectionPool<Line> pool, boolean repeatable, DriverError fault, AtomicInteger calls) {
    assertThatThrownBy(() ->
            pool.run(
                "x",
                repeatable,
                _ -> {
                  calls.incrementAndGet();
                  throw new DriverException(fault);
                }))
        .isInstanceOfSatisfying(DriverException.class, e -> assertThat(e.fault()).isEqualTo(fault));
  }

  @Test
  void aRefusalLeavesRoomForTheNextAttempt() throws Exception {
    var pool = pool(1);
    exchange.refusal = new DriverError.Misconfigured("", "no");
    for (int i = 0; i < 3; i++) {
      assertThatThrownBy(() -> pool.lease("x")).isInstanceOf(DriverException.class);
    }
    exchange.refusal = null;
    assertThat(pool.lease("x").connection().open).isTrue();
  }

  @Test
  void closingCutsAllAndLetsNobodyIn() throws Exception {
    var pool = pool(2);
    pool.lease("x").close();
    var used = pool.lease("x");
    used.discard();
    var other = pool.lease("x");
    pool.close();
    assertThat(used.connection().open).isFalse();
    assertThat(other.connection().open).isFalse();
    assertThatThrownBy(() -> pool.lease("x")).hasMessageContaining("closed");
  }
}
