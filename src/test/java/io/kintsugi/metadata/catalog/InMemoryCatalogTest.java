package io.kintsugi.metadata.catalog;

import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

/// Runs the conformance suite against the fake catalog.
class InMemoryCatalogTest extends CatalogConformance {
  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();

  @BeforeAll
  void setUp() {
    new InMemoryCatalog().register(bus);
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
}
