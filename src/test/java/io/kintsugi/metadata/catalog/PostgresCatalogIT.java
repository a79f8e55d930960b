package io.kintsugi.metadata.catalog;

import io.kintsugi.core.bus.MessageBus;
import org.junit.jupiter.api.AfterAll;

/// Runs the conformance suite against the real catalog.
class PostgresCatalogIT extends CatalogConformance {
  private final CatalogFixture catalog = new CatalogFixture();

  @AfterAll
  void tearDown() {
    catalog.close();
  }

  @Override
  MessageBus bus() {
    return catalog.bus;
  }
}
