package io.kintsugi.common.health;

import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListUnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigins;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;

/// Looks up the origins that are in use but not in the configuration, for responses that must not
/// depend on the catalog.
public final class UnconfiguredOriginLookup {
  private static final long TIMEOUT_MILLIS = 2_000;

  private UnconfiguredOriginLookup() {}

  /// Returns none while the catalog is down, which its own health component reports.
  public static Future<List<UnconfiguredOrigin>> list(RuntimeEnvironment env) {
    return env.bus()
        .request(
            CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS,
            new ListUnconfiguredOrigins(),
            TIMEOUT_MILLIS)
        .otherwise(UnconfiguredOrigins.NONE)
        .map(UnconfiguredOrigins::origins);
  }
}
