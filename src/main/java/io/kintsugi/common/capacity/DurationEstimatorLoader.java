package io.kintsugi.common.capacity;

import io.kintsugi.contract.catalog.CatalogWorkloadContract;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.GetWorkload;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.PoolWorkload;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/// Fetches the inputs of a [DurationEstimator].
public final class DurationEstimatorLoader {
  /// Estimates are additions to other responses, which they must not hold up.
  private static final long TIMEOUT_MILLIS = 2_000;

  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  private DurationEstimatorLoader() {}

  /// Never fails. The result is empty if a service does not respond.
  public static Future<Optional<DurationEstimator>> load(MessageBus bus) {
    return bus.request(CatalogWorkloadContract.GET_WORKLOAD, new GetWorkload(), TIMEOUT_MILLIS)
        .compose(workload -> {
          var origins = bus.request(OriginContract.LIST_ORIGINS, new ListOrigins(), TIMEOUT_MILLIS);
          var policies =
              bus.request(RuntimeSettingsContract.GET_POLICIES, new GetPolicies(), TIMEOUT_MILLIS);
          return Future.all(origins, policies)
              .map(_ ->
                  Optional.of(create(workload, origins.result().origins(), policies.result())));
        })
        .otherwise(Optional.empty());
  }

  private static DurationEstimator create(
      PoolWorkload workload, List<OriginState> origins, Policies policies) {
    var online = origins.stream().filter(OriginState::online).toList();
    return new DurationEstimator(
        workload,
        online.stream().map(OriginState::id).collect(Collectors.toSet()),
        origins.stream()
            .filter(origin -> !origin.remote())
            .map(OriginState::id)
            .collect(Collectors.toSet()),
        policies.scan().bandwidthLimitMbps() * BYTES_PER_MEGABYTE);
  }
}
