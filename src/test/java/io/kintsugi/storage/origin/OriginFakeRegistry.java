package io.kintsugi.storage.origin;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionList;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.DependentData;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.HealthOverrideRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.OriginDropped;
import io.kintsugi.contract.origin.CatalogRegistryContract.OriginUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.CatalogRegistryContract.UsageList;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadedTrees;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.testing.FakeCatalogStorageClasses;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/// An in-memory fake of the catalog's origin definitions, drains, policies and health overrides.
final class OriginFakeRegistry {
  public final FakeCatalogStorageClasses storageClasses = new FakeCatalogStorageClasses(_ -> false);
  volatile List<CatalogContract.Bucket> buckets = List.of();

  /// The last record of each origin. It is listed only with `listsRecords`.
  final Map<String, RecordedOrigin> records = new ConcurrentHashMap<>();

  volatile boolean listsRecords;
  final Map<String, DefinitionRow> definitions = new ConcurrentHashMap<>();
  final Map<String, Drain> drains = new ConcurrentHashMap<>();
  final Map<String, PolicyRow> policies = new ConcurrentHashMap<>();
  final Map<String, SpaceUsage> usages = new ConcurrentHashMap<>();
  final Map<String, HealthOverrideRow> healthOverrides = new ConcurrentHashMap<>();
  private final Map<String, OriginRow> rows;

  OriginFakeRegistry(Map<String, OriginRow> rows) {
    this.rows = rows;
  }

  void registerHandlers(MessageBus bus) {
    bus.handle(
        CatalogRegistryContract.LIST_RECORDED_ORIGINS,
        _ ->
            Future.succeededFuture(
                new RecordedOrigins(listsRecords ? records : Map.of(), List.of())));
    bus.handle(
        CatalogRegistryContract.RECORD_ORIGINS,
        request -> {
          request.origins().forEach(origin -> records.put(origin.row().definition().id(), origin));
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogRegistryContract.LIST_DEFINITIONS,
        _ ->
            Future.succeededFuture(
                new DefinitionList(List.copyOf(new TreeMap<>(definitions).values()))));
    bus.handle(CatalogRegistryContract.SAVE_DEFINITION, this::save);
    bus.handle(
        CatalogRegistryContract.SAVE_DEFINITIONS,
        request ->
            Future.all(request.definitions().stream().map(this::save).toList())
                .map(saved -> new DefinitionList(saved.list())));
    bus.handle(
        CatalogRegistryContract.COUNT_DEPENDENT_DATA,
        _ -> Future.succeededFuture(DependentData.NONE));
    bus.handle(
        CatalogContract.LIST_BUCKETS,
        _ -> Future.succeededFuture(new BucketList(buckets, Map.of())));
    bus.handle(
        CatalogTreeContract.LOAD_TREES,
        _ -> Future.succeededFuture(new LoadedTrees(List.of(), List.of())));
    bus.handle(CatalogRegistryContract.DROP_ORIGIN, this::drop);
    storageClasses.register(bus);
    bus.handle(CatalogRegistryContract.LIST_DRAINS, _ -> Future.succeededFuture(drains()));
    bus.handle(CatalogRegistryContract.SAVE_DRAIN, this::save);
    bus.handle(
        CatalogRegistryContract.GET_HEALTH_OVERRIDE,
        request ->
            Future.succeededFuture(
                healthOverrides.getOrDefault(
                    request.originId(), new HealthOverrideRow(request.originId(), null, null))));
    bus.handle(
        CatalogRegistryContract.SAVE_HEALTH_OVERRIDE,
        override -> {
          healthOverrides.put(override.originId(), override);
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogRegistryContract.COUNT_USAGE,
        _ ->
            Future.succeededFuture(
                new UsageList(
                    usages.entrySet().stream()
                        .map(e -> new OriginUsage(e.getKey(), e.getValue()))
                        .toList())));
    bus.handle(
        CatalogPolicyContract.LIST_POLICY_ROWS,
        _ -> Future.succeededFuture(new PolicyRows(List.copyOf(policies.values()))));
    bus.handle(CatalogPolicyContract.SAVE_POLICY_ROW, this::save);
  }

  private DrainList drains() {
    return new DrainList(List.copyOf(drains.values()));
  }

  private Future<DefinitionRow> save(SaveDefinition request) {
    var id = request.definition().id();
    var old = definitions.get(id);
    long version = old == null ? 0 : old.version();
    var row = rows.get(id);
    if (version != request.expectedVersion()
        || (row != null && row.state() == OriginLifecycle.REMOVED)) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "was removed, or changed"));
    }
    var saved = new DefinitionRow(request.definition(), request.wrappedSecrets(), version + 1);
    definitions.put(id, saved);
    return Future.succeededFuture(saved);
  }

  private Future<OriginDropped> drop(DropOrigin request) {
    var id = request.originId();
    long segments = usages.getOrDefault(id, SpaceUsage.NONE).segments();
    if (segments > 0 && !request.givesUpShards()) {
      return Future.failedFuture(
          Risk.LOWER_PROTECTION
              .refusal(segments + " segments")
              .withDetails(Map.of("segments", "" + segments)));
    }
    definitions.remove(id);
    drains.remove(id);
    rows.computeIfPresent(
        id,
        (_, row) ->
            new OriginRow(
                id,
                row.kind(),
                row.path(),
                OriginLifecycle.REMOVED,
                row.incarnation(),
                row.created(),
                null,
                false));
    return Future.succeededFuture(new OriginDropped(segments));
  }

  private Future<DrainList> save(SaveDrain request) {
    var state = request.state();
    if (state == null) {
      drains.remove(request.originId());
    } else {
      long left = usages.getOrDefault(request.originId(), SpaceUsage.NONE).segments();
      drains.put(
          request.originId(),
          new Drain(
              request.originId(),
              state,
              request.targetOriginId(),
              Instant.EPOCH,
              left,
              left * 100,
              0,
              0));
    }
    return Future.succeededFuture(drains());
  }

  private Future<PolicyRow> save(SavePolicyRow request) {
    var saved = new PolicyRow(request.name(), request.json(), request.expectedVersion() + 1);
    policies.put(request.name(), saved);
    return Future.succeededFuture(saved);
  }
}
