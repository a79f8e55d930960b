package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginDefinitionMerger;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Brings back the origins that [OriginRecorder] recorded, once after each recovery.
///
/// - An origin that the configuration defines stays as it is configured.
/// - Any other recorded origin becomes a run-time origin with the recorded credentials. So does a
///   disk that is given by its path alone but had further settings.
/// - An origin whose credential files or variables are gone gets the recorded values, and thereby
///   becomes a run-time origin too.
/// - A disk keeps the path at which it was found.
///
/// A recovery is a rebuild, or the first start of a single node on a new data directory with a
/// database that has survived. The catalog lists what is left to do after a rebuild, so the work
/// resumes after a crash.
public final class OriginRestorer {
  private static final Logger LOG = LoggerFactory.getLogger(OriginRestorer.class);

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginDirectory directory;
  private final KeyedSerialExecutor runs = new KeyedSerialExecutor();
  private boolean reinstalled;

  /// The directory must have started.
  public OriginRestorer(
      RuntimeEnvironment env, OriginRegistry registry, OriginDirectory directory) {
    this.env = env;
    this.registry = registry;
    this.directory = directory;
    reinstalled = directory.isNewDataDirectory() && !directory.isClustered();
  }

  /// Completes when the restored origins are running. The catalog must not be fenced.
  public Future<Void> restore() {
    return runs.submit(() ->
        env.bus()
            .request(CatalogRegistryContract.LIST_RECORDED_ORIGINS, new ListRecordedOrigins())
            .compose(this::restore)
            .onSuccess(_ -> reinstalled = false));
  }

  private Future<Void> restore(RecordedOrigins recorded) {
    var records = recorded.origins();
    var ids = new TreeSet<>(recorded.recoveredIds());
    if (reinstalled) {
      ids.addAll(records.keySet());
    }
    ids.removeIf(id -> !isResponsibleFor(id, records.get(id)));
    if (ids.isEmpty()) {
      return Future.succeededFuture();
    }
    var bus = env.bus();
    return bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions())
        .map(list ->
            list.rows().stream()
                .collect(Collectors.toMap(row -> row.definition().id(), row -> row)))
        .compose(stored ->
            SequentialFutures.forEach(
                List.copyOf(ids), id -> restore(id, stored.get(id), records.get(id))))
        .compose(_ -> directory.reload())
        .compose(_ ->
            bus.request(
                CatalogRegistryContract.RECORD_ORIGINS,
                new RecordOrigins(List.of(), List.copyOf(ids))))
        .onSuccess(_ -> directory.reportReconfiguration())
        .mapEmpty();
  }

  /// In a cluster, an origin is left to its owner, and a disk without an owner to its node.
  private boolean isResponsibleFor(String id, @Nullable RecordedOrigin recorded) {
    if (!directory.isClustered()) {
      return true;
    }
    if (registry.contains(id) && registry.require(id).owner() != null) {
      return registry.require(id).isHostedHere();
    }
    return recorded != null
        && (recorded.row().definition().kind().isShared() || recorded.node().equals(env.node()));
  }

  private Future<?> restore(
      String id, @Nullable DefinitionRow stored, @Nullable RecordedOrigin record) {
    var recorded = record == null ? null : registry.toBackend(record.row());
    if (stored != null) {
      var current = registry.toBackend(stored);
      return registry
          .withLostValues(current, recorded)
          .compose(this::withFoundPath)
          .compose(restored ->
              restored.credentials().equals(current.credentials())
                      && registry.toStoredForm(restored.definition()).equals(stored.definition())
                  ? Future.succeededFuture()
                  : save(restored, stored.version()));
    }
    if (recorded == null) {
      return Future.succeededFuture();
    }
    var configured = registry.findConfigured(id);
    if (configured == null || (isPlainDisk(configured) && hasDiskSettings(recorded.definition()))) {
      return withFoundPath(recorded).compose(restored -> save(restored, 0));
    }
    var current = new Backend(configured, OriginCredentials.NONE);
    return registry
        .withLostValues(current, recorded)
        .compose(
            restored -> restored.equals(current) ? Future.succeededFuture() : save(restored, 0));
  }

  /// Returns the configured fields that a run-time definition overrides. A disk that is given by
  /// its path alone, as after a recovery, has no others.
  static List<String> findOverridden(OriginDefinition configured, OriginDefinition stored) {
    return OriginDefinitionMerger.differences(configured, stored).stream()
        .filter(field -> field.equals("path") || !isPlainDisk(configured))
        .toList();
  }

  /// Returns whether the definition says no more than a directory on the command line does.
  private static boolean isPlainDisk(OriginDefinition definition) {
    var plain =
        OriginDefinition.of(
            definition.id(), OriginKind.LOCAL, Map.of("path", DriverFactory.location(definition)));
    return OriginDefinitionMerger.differences(definition, plain).isEmpty();
  }

  private static boolean hasDiskSettings(OriginDefinition definition) {
    return DiskIdentifier.isDisk(definition) && !isPlainDisk(definition);
  }

  private Future<Backend> withFoundPath(Backend backend) {
    var definition = backend.definition();
    if (!DiskIdentifier.isDisk(definition) || !registry.contains(definition.id())) {
      return Future.succeededFuture(backend);
    }
    var running = registry.require(definition.id()).definition();
    var moved = OriginDefinitionMerger.withPath(definition, DriverFactory.location(running));
    return directory
        .isInPlace(moved)
        .map(found -> found ? new Backend(moved, backend.credentials()) : backend);
  }

  private Future<Long> save(Backend backend, long expectedVersion) {
    var definition = backend.definition();
    return registry
        .save(definition, backend.credentials(), expectedVersion)
        .onSuccess(_ -> {
          directory.expect(definition.id());
          LOG.info(
              "Origin restored as a run-time origin origin={} location={}",
              definition.id(),
              DriverFactory.location(definition));
        });
  }
}
