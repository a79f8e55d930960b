package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Runs the conformance suite against the fake catalog.
class InMemoryCatalogTest extends CatalogConformance {
  /// The calls of the fake that need no comparison, because they neither move nor delete data.
  private static final List<RpcMethod<?, ?>> HARMLESS =
      List.of(
          // Fixed answers and statistics.
          CatalogContract.CHECK_QUOTA,
          CatalogContract.GET_DURABILITY,
          CatalogGcContract.GET_GARBAGE_STATS,
          CatalogGcContract.RECORD_VERIFY_STATS,
          CatalogHealContract.GET_HEAL_QUEUE,
          CatalogLeaseContract.RELEASE_LEASE,
          CatalogOriginContract.GET_CLUSTER,
          CatalogOriginContract.LIST_ORIGIN_ROWS,
          // What a scan reads, and its coverage.
          CatalogPackContract.FIND_SHARDS,
          CatalogPackContract.LIST_PACKS,
          CatalogPackContract.LIST_RECORDS,
          CatalogPackContract.RECORD_PACKS_VERIFIED,
          CatalogPackContract.SUMMARIZE_PACKS,
          CatalogScanContract.GET_HORIZON,
          CatalogScanContract.LIST_PARTITIONS,
          CatalogScanContract.LIST_SHARDS,
          CatalogScanContract.RECORD_VERIFIED,
          // Which tasks are queued, and when.
          CatalogHealContract.CREATE_HEAL_REQUEST,
          CatalogHealContract.REMAP_PRIORITIES,
          CatalogHealContract.RESET_HEAL_BACKOFF,
          CatalogOutageContract.ENQUEUE_BACKFILLS,
          CatalogOutageContract.ENQUEUE_TRIMS,
          CatalogOutageContract.FIND_NEEDED_ORIGINS,
          CatalogRestripeContract.ENQUEUE_TRANSITIONS,
          CatalogRestripeContract.ENQUEUE_RESTRIPES);

  private final InMemoryCatalog catalog = new InMemoryCatalog();
  private final Set<String> handledAddresses = new HashSet<>();
  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();

  @BeforeAll
  void setUp() {
    InvocationHandler recorder =
        (_, method, arguments) -> {
          if (method.getName().equals("handle")) {
            handledAddresses.add(((RpcMethod<?, ?>) arguments[0]).address());
          }
          return method.invoke(bus, arguments);
        };
    Class<?>[] types = {MessageBus.class};
    catalog.register(
        (MessageBus) Proxy.newProxyInstance(getClass().getClassLoader(), types, recorder));
    CatalogFixture.await(bus.registered());
  }

  @AfterAll
  void tearDown() {
    CatalogFixture.await(vertx.close());
  }

  @Override
  MessageBus bus() {
    return bus;
  }

  @Override
  void addOrigin(String id) {
    // The fake takes every origin for ready.
  }

  @Override
  void commitChanges(int count) {
    catalog.changeLog.commitChanges(count);
  }

  /// Runs the suite on a fake of its own, so that it does not depend on which tests are selected.
  @Test
  void everyCallOfTheFakeIsComparedOrHarmless() throws ReflectiveOperationException {
    var suite = new InMemoryCatalogTest();
    suite.setUp();
    try {
      for (var test : CatalogConformance.class.getDeclaredMethods()) {
        if (test.isAnnotationPresent(Test.class)) {
          suite.createBucketAndSession();
          test.invoke(suite);
        }
      }
    } finally {
      suite.tearDown();
    }

    var uncompared = new HashSet<>(suite.handledAddresses);
    uncompared.removeAll(suite.calledAddresses);
    assertThat(uncompared)
        .as("the calls of the fake that CatalogConformance does not make")
        .containsExactlyInAnyOrderElementsOf(HARMLESS.stream().map(RpcMethod::address).toList());
  }
}
