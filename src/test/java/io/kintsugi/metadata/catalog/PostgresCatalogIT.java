package io.kintsugi.metadata.catalog;

import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.json.JsonObject;
import org.junit.jupiter.api.AfterAll;

/// Runs the conformance suite against the real catalog.
class PostgresCatalogIT extends CatalogConformance {
  private final CatalogFixture catalog =
      new CatalogFixture(JsonObject.of("graceMillis", 0, "orphanGraceMillis", 0));
  private int buckets;

  @AfterAll
  void tearDown() {
    catalog.close();
  }

  @Override
  MessageBus bus() {
    return catalog.bus;
  }

  @Override
  void addOrigin(String id) {
    catalog.sql(
        "INSERT INTO origin VALUES ('%s', 'local', '/%s', 'ready', '%s')"
            .formatted(id, id, CatalogFixture.ORIGIN_INCARNATION));
  }

  @Override
  void commitChanges(int count) {
    for (int i = 0; i < count; i++) {
      catalog.createBucket("change-" + ++buckets);
    }
  }
}
