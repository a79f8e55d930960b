package io.kintsugi.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Origins that hold shards of this catalog and are not named any more, neither in the
/// configuration nor at run time.
public final class UnconfiguredOriginCheck {
  private static final Logger LOG = LoggerFactory.getLogger(UnconfiguredOriginCheck.class);

  private UnconfiguredOriginCheck() {}

  /// Fails if all of them are missed, and not one object lies elsewhere: that is the configuration
  /// of another node, or none was found, and whatever is written would go to the wrong places.
  public static Future<Void> look(RuntimeEnvironment env, List<OriginDefinition> ofFile) {
    var bus = env.bus();
    var cluster = bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var definitions = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    return Future.all(cluster, rows, definitions)
        .map(_ -> {
          var missed = new TreeSet<String>();
          rows.result().rows().stream()
              .filter(row -> row.state().equals(OriginMarkerPolicy.READY))
              .forEach(row -> missed.add(row.originId()));
          int all = missed.size();
          ofFile.forEach(definition -> missed.remove(definition.id()));
          definitions.result().rows().forEach(row -> missed.remove(row.definition().id()));
          if (missed.isEmpty() || cluster.result().empty()) {
            return null;
          }
          var who = String.join(", ", missed);
          if (missed.size() == all) {
            throw new KintsugiException(
                FailureCode.CONFLICT,
                "all objects lie on origins that the configuration does not name: "
                    + who
                    + "; is it the right one (--config)? Name these too, and drain them, to move to others",
                Map.of("what", "origin"));
          }
          LOG.warn("origins that hold shards are not named in the configuration: {}", who);
          return null;
        });
  }
}
