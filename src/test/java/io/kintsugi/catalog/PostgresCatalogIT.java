package io.kintsugi.catalog;

import io.kintsugi.core.bus.MessageBus;
/// Runs the conformance suite against the real catalog.
import org.junit.jupiter.api.AfterAll;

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
