package io.kintsugi.policy;

import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.ChangeHealPolicy;
import io.kintsugi.contract.PolicyContract.ChangeScanPolicy;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.contract.PolicyContract.ScanPolicy;
import io.kintsugi.contract.PolicyContract.StartSystem;
import io.kintsugi.contract.PolicyContract.StopSystem;
import io.kintsugi.contract.PolicyContract.SystemState;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogJournalContract.GuardState;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds the current policies. Updates run one at a time: each is validated, saved to the catalog
/// and then published on the bus. Confined to the policy event loop.
final class PolicyManager {
  private static final Logger LOG = LoggerFactory.getLogger(PolicyManager.class);

  private final RuntimeEnvironment env;
  private @Nullable Policies policies;
  private Future<?> last = Future.succeededFuture();

  PolicyManager(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Loads the policies from the catalog and saves defaults for any that are missing.
  Future<Void> load() {
    var bus = env.bus();
    return bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            bus.request(CatalogPolicyContract.LIST_POLICY_ROWS, new ListPolicyRows())
                .compose(rows -> adopt("ahm-" + cluster.clusterId().substring(0, 8), rows)))
        .compose(_ -> remap())
        .recover(PolicyManager::unlessHeld);
  }

  private Future<Void> adopt(String systemId, PolicyRows rows) {
    var defaults = PolicyValidator.defaults(systemId, env.clock().instant());
    var byName = new TreeMap<String, CatalogPolicyContract.PolicyRow>();
    rows.rows().forEach(row -> byName.put(row.name(), row));
    var scan = byName.get("scan");
    var heal = byName.get("heal");
    var system = byName.get("system");
    var adopted =
        new Policies(
            scan == null ? defaults.scan() : JsonCodec.decode(scan.json(), ScanPolicy.class),
            heal == null ? defaults.heal() : JsonCodec.decode(heal.json(), HealPolicy.class),
            system == null
                ? defaults.system()
                : JsonCodec.decode(system.json(), SystemState.class));
    policies = adopted;
    return (scan == null ? save("scan", adopted.scan(), 0) : Future.<Void>succeededFuture())
        .compose(_ -> heal == null ? save("heal", adopted.heal(), 0) : Future.succeededFuture())
        .compose(
            _ -> system == null ? save("system", adopted.system(), 0) : Future.succeededFuture());
  }

  /// Reloads when the catalog fence is lifted, replacing the defaults used in the meantime.
  void guardMoved(GuardState guard) {
    if (guard.isFree()) {
      load()
          .onSuccess(_ -> publish())
          .onFailure(
              cause -> LOG.warn("Failed to load policies error={}", KintsugiException.from(cause).text()));
    }
  }

  /// A fenced catalog rejects writes; the defaults apply until the fence is lifted.
  private static Future<Void> unlessHeld(Throwable cause) {
    return "catalog".equals(KintsugiException.from(cause).detail("what"))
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
    env.bus().publish(PolicyContract.POLICIES_CHANGED, policies());
  }

  Future<Policies> get(GetPolicies request) {
    return Future.succeededFuture(policies());
  }

  Future<Policies> changeScan(ChangeScanPolicy change) {
    return inTurn(() -> {
      var old = policies();
      requireVersion("scan", change.ifVersion(), old.scan().version());
      var scan = PolicyValidator.change(old.scan(), change);
      refuse(PolicyValidator.objections(scan));
      return save("scan", scan, old.scan().version())
          .compose(_ -> become(new Policies(scan, old.heal(), old.system())));
    });
  }

  Future<Policies> changeHeal(ChangeHealPolicy change) {
    return inTurn(() -> {
      var old = policies();
      requireVersion("heal", change.ifVersion(), old.heal().version());
      var heal = PolicyValidator.change(old.heal(), change);
      refuse(PolicyValidator.objections(heal));
      return save("heal", heal, old.heal().version())
          .compose(_ -> become(new Policies(old.scan(), heal, old.system())))
          .compose(next -> remap().map(next));
    });
  }

  Future<Policies> startSystem(StartSystem start) {
    return inTurn(() -> {
      var old = policies();
      var scan = PolicyValidator.start(old.scan(), start);
      var heal = PolicyValidator.start(old.heal(), start);
      var system = PolicyValidator.start(old.system(), start, env.clock().instant());
      var objections = new java.util.ArrayList<>(PolicyValidator.objections(scan));
      objections.addAll(PolicyValidator.objections(heal));
      objections.addAll(PolicyValidator.objections(system));
      refuse(objections);
      return (scan.equals(old.scan())
              ? Future.<Void>succeededFuture()
              : save("scan", scan, old.scan().version()))
          .compose(_ ->
              heal.equals(old.heal())
                  ? Future.succeededFuture()
                  : save("heal", heal, old.heal().version()))
          .compose(_ -> save("system", system, old.system().version()))
          .compose(_ -> become(new Policies(scan, heal, system)));
    });
  }

  Future<Policies> stopSystem(StopSystem request) {
    return inTurn(() -> {
      var old = policies();
      var system = PolicyValidator.stop(old.system());
      return save("system", system, old.system().version())
          .compose(_ -> become(new Policies(old.scan(), old.heal(), system)));
    });
  }

  /// Runs an update after the previous one. If it may have been partly saved, the policies are
  /// reloaded from the catalog.
  private Future<Policies> inTurn(Supplier<Future<Policies>> change) {
    var mine =
        last.transform(_ -> attempt(change))
            .recover(cause -> readAgain(KintsugiException.from(cause)));
    last = mine;
    return mine;
  }

  private static Future<Policies> attempt(Supplier<Future<Policies>> change) {
    try {
      return change.get();
    } catch (KintsugiException failure) {
      return Future.failedFuture(failure);
    }
  }

  private Future<Policies> readAgain(KintsugiException failure) {
    return switch (failure.code()) {
      case INVALID_REQUEST, VALIDATION_ERROR, PRECONDITION_FAILED -> Future.failedFuture(failure);
      default -> load().transform(_ -> Future.failedFuture(failure));
    };
  }

  private Future<Policies> become(Policies next) {
    policies = next;
    LOG.info(
        "Policies changed scan=v{} heal=v{} system={}",
        next.scan().version(),
        next.heal().version(),
        next.system().status());
    publish();
    return Future.succeededFuture(next);
  }

  private Future<Void> save(String name, Record policy, long replaces) {
    return env.bus()
        .request(
            CatalogPolicyContract.SAVE_POLICY_ROW,
            new SavePolicyRow(name, JsonCodec.text(policy), replaces))
        .mapEmpty();
  }

  private Future<Void> remap() {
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

  private static void requireVersion(String name, @Nullable Long wanted, long version) {
    if (wanted != null && wanted != version) {
      throw new KintsugiException(
          FailureCode.PRECONDITION_FAILED,
          "The %s policy is at version %d, not %d. Fetch it again and retry.".formatted(name, version, wanted),
          Map.of("what", "policy", "version", Long.toString(version)));
    }
  }

  private static void refuse(List<PolicyValidator.Objection> objections) {
    if (objections.isEmpty()) {
      return;
    }
    var details = new TreeMap<String, String>();
    for (var objection : objections) {
      details.merge(objection.field(), objection.message(), (a, b) -> a + "; " + b);
    }
    var first = objections.getFirst();
    throw new KintsugiException(
        details.size() == 1 ? FailureCode.INVALID_REQUEST : FailureCode.VALIDATION_ERROR,
        first.field() + " " + first.message(),
        details);
  }
}
