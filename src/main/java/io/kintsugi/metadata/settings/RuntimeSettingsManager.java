package io.kintsugi.metadata.settings;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeHealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StartSystem;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StopSystem;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.ValidationErrors;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds the current policies. Updates run one at a time: each is validated, saved to the catalog
/// and then published on the bus.
final class RuntimeSettingsManager {
  private static final Logger LOG = LoggerFactory.getLogger(RuntimeSettingsManager.class);

  private static final Duration CONCURRENT_START_DELAY = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private final KeyedSerialExecutor updates = new KeyedSerialExecutor();
  private @Nullable Policies policies;
  private boolean refreshQueued;

  RuntimeSettingsManager(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Loads the policies from the catalog and saves defaults for any that are missing.
  void load() {
    try {
      loadRowsWithRetry();
    } catch (KintsugiException e) {
      // A fenced catalog rejects writes; the defaults apply until the fence is lifted.
      if (!e.is(FailureReason.CATALOG)) {
        throw e;
      }
    }
  }

  /// A node that is starting at the same time may have saved the defaults first.
  private void loadRowsWithRetry() {
    try {
      loadRows();
    } catch (KintsugiException e) {
      if (!env.bus().isClustered()) {
        throw e;
      }
      Future.future(elapsed -> env.after(CONCURRENT_START_DELAY, elapsed::complete)).await();
      loadRows();
    }
  }

  /// Picks up changes by other nodes, after the updates that are already queued.
  void scheduleRefresh() {
    if (!refreshQueued) {
      refreshQueued = true;
      updates.submit(() -> {
        refreshQueued = false;
        return async(this::refresh);
      });
    }
  }

  private void refresh() {
    if (!env.bus().isClustered()) {
      return;
    }
    var before = policies;
    try {
      loadRows();
    } catch (RuntimeException e) {
      // The next refresh tries again, and the catalog rejects an update of an outdated policy.
      LOG.debug("Failed to refresh policies", e);
      return;
    }
    if (!policies().equals(before)) {
      publish();
    }
  }

  private void loadRows() {
    var cluster = env.bus().call(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = env.bus().call(CatalogPolicyContract.LIST_POLICY_ROWS, new ListPolicyRows());
    var systemId = "ahm-" + cluster.clusterId().substring(0, 8);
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
    if (scan == null) {
      save("scan", StoredPolicyCodec.encode(loaded.scan()), 0);
    }
    if (heal == null) {
      save("heal", StoredPolicyCodec.encode(loaded.heal()), 0);
    }
    if (system == null) {
      save("system", StoredPolicyCodec.encode(loaded.system()), 0);
    }
  }

  /// Reloads when the catalog fence is lifted, replacing the defaults used in the meantime.
  void onFenceChanged(FenceState fence) {
    if (fence.isUnfenced()) {
      async(this::reload);
    }
  }

  void reload() {
    try {
      load();
      publish();
    } catch (RuntimeException e) {
      LOG.warn("Failed to load policies error={}", KintsugiException.from(e).text());
    }
  }

  private Policies policies() {
    if (policies == null) {
      throw KintsugiException.unavailable("Policies are not loaded yet");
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
      new RuntimeSettingsValidator().validate(scan, current.scan()).throwIfInvalid();
      scan.maxVerificationAgeMillis().keySet().stream()
          .filter(bucket -> !current.scan().maxVerificationAgeMillis().containsKey(bucket))
          .forEach(this::requireBucket);
      save("scan", StoredPolicyCodec.encode(scan), current.scan().version());
      return applyAndPublish(new Policies(scan, current.heal(), current.system()));
    });
  }

  /// A maximum age for a misspelled bucket would never be enforced.
  private void requireBucket(String bucket) {
    try {
      env.bus().call(CatalogContract.GET_BUCKET, new GetBucket(bucket));
    } catch (KintsugiException e) {
      if (e.is(FailureCode.NOT_FOUND)) {
        var errors = new ValidationErrors();
        errors.add("max_verification_age." + bucket, "names no erasure-coded bucket");
        errors.throwIfAny();
      }
      throw e;
    }
  }

  Future<Policies> changeHeal(ChangeHealPolicy change) {
    return enqueueUpdate(() -> {
      var current = policies();
      requireVersion("heal", change.expectedVersion(), current.heal().version());
      var heal = RuntimeSettingsValidator.applyChange(current.heal(), change);
      new RuntimeSettingsValidator().validate(heal).throwIfInvalid();
      save("heal", StoredPolicyCodec.encode(heal), current.heal().version());
      return applyAndPublish(new Policies(current.scan(), heal, current.system()));
    });
  }

  Future<Policies> startSystem(StartSystem start) {
    return enqueueUpdate(() -> {
      var current = policies();
      var scan = RuntimeSettingsValidator.applyStart(current.scan(), start);
      var heal = RuntimeSettingsValidator.applyStart(current.heal(), start);
      var system =
          RuntimeSettingsValidator.applyStart(current.system(), start, env.clock().instant());
      var validator = new RuntimeSettingsValidator();
      validator.validate(scan, current.scan()).validate(heal).validate(system).throwIfInvalid();
      if (!scan.equals(current.scan())) {
        save("scan", StoredPolicyCodec.encode(scan), current.scan().version());
      }
      if (!heal.equals(current.heal())) {
        save("heal", StoredPolicyCodec.encode(heal), current.heal().version());
      }
      save("system", StoredPolicyCodec.encode(system), current.system().version());
      return applyAndPublish(new Policies(scan, heal, system));
    });
  }

  Future<Policies> stopSystem(StopSystem request) {
    return enqueueUpdate(() -> {
      var current = policies();
      var system = RuntimeSettingsValidator.applyStop(current.system());
      save("system", StoredPolicyCodec.encode(system), current.system().version());
      return applyAndPublish(new Policies(current.scan(), current.heal(), system));
    });
  }

  private Future<Policies> enqueueUpdate(Supplier<Policies> change) {
    return updates.submit(() -> async(() -> update(change)));
  }

  /// If the change may have been partly saved, the policies are reloaded from the catalog.
  private Policies update(Supplier<Policies> change) {
    refresh();
    try {
      return change.get();
    } catch (RuntimeException e) {
      switch (KintsugiException.from(e).code()) {
        case INVALID_REQUEST, VALIDATION_ERROR, PRECONDITION_FAILED -> {}
        default -> reload();
      }
      throw e;
    }
  }

  private Policies applyAndPublish(Policies next) {
    policies = next;
    LOG.info(
        "Policies changed scanVersion={} healVersion={} system={}",
        next.scan().version(),
        next.heal().version(),
        next.system().status());
    env.bus().publish(RuntimeSettingsContract.POLICIES_SAVED, new EmptyResponse());
    publish();
    return next;
  }

  private void save(String name, String json, long expectedVersion) {
    env.bus()
        .call(
            CatalogPolicyContract.SAVE_POLICY_ROW, new SavePolicyRow(name, json, expectedVersion));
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
}
