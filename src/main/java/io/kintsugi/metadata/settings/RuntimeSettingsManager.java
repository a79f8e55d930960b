package io.kintsugi.metadata.settings;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeHealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StartSystem;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StopSystem;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds the current policies. Updates run one at a time: each is validated, saved to the catalog
/// and then published on the bus. Confined to the policy event loop.
final class RuntimeSettingsManager {
  private static final Logger LOG = LoggerFactory.getLogger(RuntimeSettingsManager.class);

  private static final Duration CONCURRENT_START_DELAY = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private @Nullable Policies policies;
  private boolean refreshQueued;
  private Future<?> lastUpdate = Future.succeededFuture();

  RuntimeSettingsManager(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Loads the policies from the catalog and saves defaults for any that are missing.
  Future<Void> load() {
    return loadRows()
        // A node that is starting at the same time may have saved the defaults first.
        .recover(cause -> env.bus().isClustered() ? loadAfterDelay() : Future.failedFuture(cause))
        .compose(_ -> remapHealPriorities())
        .recover(RuntimeSettingsManager::ignoreIfFenced);
  }

  private Future<Void> loadAfterDelay() {
    var elapsed = Promise.<Void>promise();
    env.after(CONCURRENT_START_DELAY, elapsed::complete);
    return elapsed.future().compose(_ -> loadRows());
  }

  private Future<Void> loadRows() {
    var bus = env.bus();
    return bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            bus.request(CatalogPolicyContract.LIST_POLICY_ROWS, new ListPolicyRows())
                .compose(rows -> applyRows("ahm-" + cluster.clusterId().substring(0, 8), rows)));
  }

  /// Picks up changes by other nodes, after the updates that are already queued.
  void scheduleRefresh() {
    if (!refreshQueued) {
      refreshQueued = true;
      lastUpdate =
          lastUpdate.transform(_ -> {
            refreshQueued = false;
            return refresh();
          });
    }
  }

  private Future<Void> refresh() {
    if (!env.bus().isClustered()) {
      return Future.succeededFuture();
    }
    var before = policies;
    return loadRows()
        .onSuccess(_ -> {
          if (!policies().equals(before)) {
            publish();
          }
        });
  }

  private Future<Void> applyRows(String systemId, PolicyRows rows) {
    var defaults = RuntimeSettingsValidator.defaults(systemId, env.clock().instant());
    var byName = new TreeMap<String, CatalogPolicyContract.PolicyRow>();
    rows.rows().forEach(row -> byName.put(row.name(), row));
    var scan = byName.get("scan");
    var heal = byName.get("heal");
    var system = byName.get("system");
    var loaded =
        new Policies(
            scan == null ? defaults.scan() : StoredPolicyCodec.decodeScanPolicy(scan.json()),
            heal == null ? defaults.heal() : StoredPolicyCodec.decodeHealPolicy(heal.json()),
            system == null
                ? defaults.system()
                : StoredPolicyCodec.decodeSystemState(system.json()));
    policies = loaded;
    return (scan == null
            ? save("scan", StoredPolicyCodec.encode(loaded.scan()), 0)
            : Future.<Void>succeededFuture())
        .compose(_ ->
            heal == null
                ? save("heal", StoredPolicyCodec.encode(loaded.heal()), 0)
                : Future.succeededFuture())
        .compose(_ ->
            system == null
                ? save("system", StoredPolicyCodec.encode(loaded.system()), 0)
                : Future.succeededFuture());
  }

  /// Reloads when the catalog fence is lifted, replacing the defaults used in the meantime.
  void onFenceChanged(FenceState fence) {
    if (fence.isUnfenced()) {
      reload();
    }
  }

  void reload() {
    load()
        .onSuccess(_ -> publish())
        .onFailure(cause ->
            LOG.warn("Failed to load policies error={}", KintsugiException.from(cause).text()));
  }

  /// A fenced catalog rejects writes; the defaults apply until the fence is lifted.
  private static Future<Void> ignoreIfFenced(Throwable cause) {
    return KintsugiException.from(cause).is(FailureReason.CATALOG)
        ? Future.succeededFuture()
        : Future.failedFuture(cause);
  }

  private Policies policies() {
    if (policies == null) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "Policies are not loaded yet");
    }
    return policies;
  }

  void publish() {
    env.bus().publish(RuntimeSettingsContract.POLICIES_CHANGED, policies());
  }

  Future<Policies> get(GetPolicies request) {
    return Future.succeededFuture(policies());
  }

  Future<Policies> changeScan(ChangeScanPolicy change) {
    return enqueueUpdate(() -> {
      var current = policies();
      requireVersion("scan", change.expectedVersion(), current.scan().version());
      var scan = RuntimeSettingsValidator.applyChange(current.scan(), change);
      requireValid(RuntimeSettingsValidator.validate(scan));
      var addedBuckets =
          scan.maxVerificationAgeMillis().keySet().stream()
              .filter(bucket -> !current.scan().maxVerificationAgeMillis().containsKey(bucket))
              .toList();
      return SequentialFutures.forEach(addedBuckets, this::requireBucket)
          .compose(_ -> save("scan", StoredPolicyCodec.encode(scan), current.scan().version()))
          .compose(_ -> applyAndPublish(new Policies(scan, current.heal(), current.system())));
    });
  }

  /// A maximum age for a misspelled bucket would never be enforced.
  private Future<?> requireBucket(String bucket) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(bucket))
        .recover(cause -> {
          requireValid(
              KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                  ? List.of(
                      new RuntimeSettingsValidator.Violation(
                          "max_verification_age." + bucket, "names no erasure-coded bucket"))
                  : List.of());
          return Future.failedFuture(cause);
        });
  }

  Future<Policies> changeHeal(ChangeHealPolicy change) {
    return enqueueUpdate(() -> {
      var current = policies();
      requireVersion("heal", change.expectedVersion(), current.heal().version());
      var heal = RuntimeSettingsValidator.applyChange(current.heal(), change);
      requireValid(RuntimeSettingsValidator.validate(heal));
      return save("heal", StoredPolicyCodec.encode(heal), current.heal().version())
          .compose(_ -> applyAndPublish(new Policies(current.scan(), heal, current.system())))
          .compose(next -> remapHealPriorities().map(next));
    });
  }

  Future<Policies> startSystem(StartSystem start) {
    return enqueueUpdate(() -> {
      var current = policies();
      var scan = RuntimeSettingsValidator.applyStart(current.scan(), start);
      var heal = RuntimeSettingsValidator.applyStart(current.heal(), start);
      var system =
          RuntimeSettingsValidator.applyStart(current.system(), start, env.clock().instant());
      var violations = new java.util.ArrayList<>(RuntimeSettingsValidator.validate(scan));
      violations.addAll(RuntimeSettingsValidator.validate(heal));
      violations.addAll(RuntimeSettingsValidator.validate(system));
      requireValid(violations);
      return (scan.equals(current.scan())
              ? Future.<Void>succeededFuture()
              : save("scan", StoredPolicyCodec.encode(scan), current.scan().version()))
          .compose(_ ->
              heal.equals(current.heal())
                  ? Future.succeededFuture()
                  : save("heal", StoredPolicyCodec.encode(heal), current.heal().version()))
          .compose(
              _ -> save("system", StoredPolicyCodec.encode(system), current.system().version()))
          .compose(_ -> applyAndPublish(new Policies(scan, heal, system)));
    });
  }

  Future<Policies> stopSystem(StopSystem request) {
    return enqueueUpdate(() -> {
      var current = policies();
      var system = RuntimeSettingsValidator.applyStop(current.system());
      return save("system", StoredPolicyCodec.encode(system), current.system().version())
          .compose(_ -> applyAndPublish(new Policies(current.scan(), current.heal(), system)));
    });
  }

  /// Runs an update after the previous one. If it may have been partly saved, the policies are
  /// reloaded from the catalog.
  private Future<Policies> enqueueUpdate(Supplier<Future<Policies>> change) {
    var update =
        lastUpdate
            .transform(_ -> refresh())
            .transform(_ -> runCatching(change))
            .recover(cause -> reloadAfterFailure(KintsugiException.from(cause)));
    lastUpdate = update;
    return update;
  }

  private static Future<Policies> runCatching(Supplier<Future<Policies>> change) {
    try {
      return change.get();
    } catch (KintsugiException failure) {
      return Future.failedFuture(failure);
    }
  }

  private Future<Policies> reloadAfterFailure(KintsugiException failure) {
    return switch (failure.code()) {
      case INVALID_REQUEST, VALIDATION_ERROR, PRECONDITION_FAILED -> Future.failedFuture(failure);
      default -> load().onSuccess(_ -> publish()).transform(_ -> Future.failedFuture(failure));
    };
  }

  private Future<Policies> applyAndPublish(Policies next) {
    policies = next;
    LOG.info(
        "Policies changed scanVersion={} healVersion={} system={}",
        next.scan().version(),
        next.heal().version(),
        next.system().status());
    env.bus().publish(RuntimeSettingsContract.POLICIES_SAVED, new EmptyResponse());
    publish();
    return Future.succeededFuture(next);
  }

  private Future<Void> save(String name, String json, long expectedVersion) {
    return env.bus()
        .request(
            CatalogPolicyContract.SAVE_POLICY_ROW, new SavePolicyRow(name, json, expectedVersion))
        .mapEmpty();
  }

  private Future<Void> remapHealPriorities() {
    var mapping = policies().heal().priorityMapping();
    return env.bus()
        .request(
            CatalogHealContract.REMAP_PRIORITIES,
            new RemapPriorities(
                mapping.getOrDefault("critical_buckets", Priority.EMERGENCY),
                mapping.getOrDefault("important_buckets", Priority.HIGH),
                mapping.getOrDefault("standard_buckets", Priority.NORMAL)))
        .mapEmpty();
  }

  private static void requireVersion(String name, @Nullable Long expectedVersion, long version) {
    if (expectedVersion != null && expectedVersion != version) {
      throw KintsugiException.of(
              FailureCode.PRECONDITION_FAILED,
              "The %s policy is at version %d, not %d. Fetch it again and retry."
                  .formatted(name, version, expectedVersion),
              FailureReason.POLICY)
          .withDetails(Map.of("version", Long.toString(version)));
    }
  }

  private static void requireValid(List<RuntimeSettingsValidator.Violation> violations) {
    if (violations.isEmpty()) {
      return;
    }
    var details = new TreeMap<String, String>();
    for (var violation : violations) {
      details.merge(violation.field(), violation.message(), (a, b) -> a + "; " + b);
    }
    var first = violations.getFirst();
    throw new KintsugiException(
        details.size() == 1 ? FailureCode.INVALID_REQUEST : FailureCode.VALIDATION_ERROR,
        first.field() + " " + first.message(),
        details);
  }
}
