package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Detects at startup and on a reload shard origins that the catalog uses but that are no longer
/// defined, in the configuration file or at runtime.
final class UnconfiguredOriginCheck {
  private static final Logger LOG = LoggerFactory.getLogger(UnconfiguredOriginCheck.class);

  private UnconfiguredOriginCheck() {}

  /// Warns about unconfigured origins. Fails with CONFLICT if the catalog has data and all its
  /// origins are unconfigured, which indicates a wrong or missing configuration file.
  ///
  /// @param expectedHere matches the origins that this node is expected to host
  static Future<Void> run(
      RuntimeEnvironment env,
      List<OriginDefinition> fromConfigFile,
      Predicate<String> expectedHere,
      boolean clustered) {
    var bus = env.bus();
    var cluster = bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var definitions = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    var recorded =
        bus.request(CatalogRegistryContract.LIST_RECORDED_ORIGINS, new ListRecordedOrigins());
    return Future.all(cluster, rows, definitions, recorded)
        .map(_ -> {
          var unconfigured = new TreeSet<String>();
          rows.result().rows().stream()
              .filter(
                  row -> row.state() == OriginLifecycle.READY && expectedHere.test(row.originId()))
              .forEach(row -> unconfigured.add(row.originId()));
          int readyCount = unconfigured.size();
          fromConfigFile.forEach(definition -> unconfigured.remove(definition.id()));
          definitions.result().rows().forEach(row -> unconfigured.remove(row.definition().id()));
          recorded.result().recoveredIds().forEach(unconfigured::remove);
          // A rebuild restores the origins' rows before their definitions.
          boolean rebuilding = FenceCode.REBUILDING.label().equals(cluster.result().fenceCode());
          if (unconfigured.isEmpty() || cluster.result().empty() || rebuilding) {
            return null;
          }
          var ids = String.join(", ", unconfigured);
          if (unconfigured.size() == readyCount) {
            throw KintsugiException.conflict(
                "All objects are on origins that are not in the configuration: "
                    + ids
                    + ". Check the --config option. To migrate, keep these origins configured and"
                    + " drain them."
                    + (clustered
                        ? " If they are lost, run 'kintsugi nodes remove %s' first."
                            .formatted(env.node())
                        : ""),
                FailureReason.ORIGIN);
          }
          LOG.warn("Origins with shards are not in the configuration origins={}", ids);
          return null;
        });
  }
}
