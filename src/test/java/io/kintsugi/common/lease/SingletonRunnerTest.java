package io.kintsugi.common.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.FakeLeases;
import io.kintsugi.testing.IdleFixture;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests when a singleton service starts and stops (F3).
class SingletonRunnerTest {
  private static final RpcMethod<EmptyResponse, EmptyResponse> PING =
      new RpcMethod<>("test.call.ping.v1", EmptyResponse.class, EmptyResponse.class);

  private final InProcessCluster cluster = new InProcessCluster();
  private final Vertx singleNode = Vertx.vertx();

  @AfterEach
  void close() {
    cluster.close();
    singleNode.close().await();
  }

  private static final class Service {
    final FakeLeases leases = new FakeLeases();
    final List<LeaseTerm> terms = new CopyOnWriteArrayList<>();
    final AtomicInteger ticks = new AtomicInteger();
    final TestBusClient client;
    final SimulatedTime time;

    Service(Vertx vertx) {
      client = TestBusClient.deploy(vertx);
      time = new SimulatedTime(client.env());
      client.runOnContext(() -> {
        leases.register(time.bus());
        return new SingletonRunner(time, "test", this::start).start();
      });
    }

    private Future<?> start(LeaseTerm term) {
      terms.add(term);
      term.every(Duration.ofSeconds(1), ticks::incrementAndGet);
      term.bus().handle(PING, Future::succeededFuture);
      return Future.succeededFuture();
    }

    /// Advances the clock in one step, so no renewal is answered in between.
    boolean isHeldAfter(Duration pause) {
      return client.runOnContext(() -> {
        time.advance(pause);
        return Future.succeededFuture(terms.getLast().isHeld());
      });
    }
  }

  @Test
  void takeoverCancelsTimersAndHandlers() {
    var service = new Service(singleNode);
    service.client.request(PING, new EmptyResponse());
    service.leases.otherHolder = "node-2/1";
    await().until(() -> !service.isHeldAfter(Duration.ofSeconds(1)));
    int ticks = service.ticks.get();
    service.isHeldAfter(Duration.ofSeconds(5));
    assertThat(service.ticks).hasValue(ticks);
    assertThatThrownBy(() -> service.client.request(PING, new EmptyResponse()))
        .hasMessageContaining("No handler");
    service.leases.otherHolder = null;
    await().until(() -> service.isHeldAfter(Duration.ofSeconds(1)));
    assertThat(service.terms).hasSize(2);
  }

  @Test
  void clusterNodeStopsWhenLeaseIsNotRenewedInTime() {
    var service = new Service(cluster.addNode("node-1"));
    assertThat(service.isHeldAfter(Duration.ofSeconds(11))).isFalse();
    var request =
        service.client.runOnContext(() -> {
          var response = service.terms.getFirst().bus().request(PING, new EmptyResponse());
          service.time.advance(Duration.ZERO);
          return Future.succeededFuture(response);
        });
    assertThat(request.cause()).hasMessage("Node node-1 no longer runs the test service");
  }

  @Test
  void slowResponseDoesNotPostponeTheNextRenewal() {
    try (var node = new IdleFixture()) {
      var leases = new FakeLeases();
      node.client.runOnContext(() -> {
        leases.register(node.time.bus());
        var started = new SingletonRunner(node.time, "test", Future::succeededFuture).start();
        node.time.advance(Duration.ofSeconds(2));
        return started;
      });
      node.advance(Duration.ofMillis(500));
      awaitResponses(node);
      assertThat(leases.requests).hasSize(2);
    }
  }

  /// With the long lease, the renewals are at 2.5, 30 and 60 s.
  @ParameterizedTest
  @CsvSource({"120000, 3", "10000, 24"})
  void idleNodeRenewsAsOftenAsItsLeaseRequires(long idleLeaseMillis, int renewalsPerMinute) {
    try (var node = new IdleFixture()) {
      var leases = new FakeLeases();
      leases.idleLeaseMillis = idleLeaseMillis;
      node.client.runOnContext(() -> {
        leases.register(node.time.bus());
        return new SingletonRunner(node.time, "test", Future::succeededFuture).start();
      });
      node.setIdle(true);
      for (int i = 0; i < 24; i++) {
        node.advance(Duration.ofMillis(2_500));
        awaitResponses(node);
      }
      assertThat(leases.requests).filteredOn(r -> r.idle() != null).hasSize(renewalsPerMinute);

      node.advance(Duration.ofMillis(idleLeaseMillis > 10_000 ? 2_500 : 0));
      leases.requests.clear();
      node.setIdle(false);
      // With the longer lease, the renewal that was postponed goes out at once.
      node.advance(Duration.ofMillis(idleLeaseMillis > 10_000 ? 0 : 2_500));
      awaitResponses(node);
      assertThat(leases.requests).singleElement().matches(request -> request.idle() == null);
    }
  }

  /// Requests are answered in order.
  private static void awaitResponses(IdleFixture node) {
    node.client.request(CatalogLeaseContract.RELEASE_LEASE, new ReleaseLease("other", "other"));
  }

  @Test
  void singleNodeContinuesWithoutRenewals() {
    assertThat(new Service(singleNode).isHeldAfter(Duration.ofMinutes(5))).isTrue();
  }
}
