package io.kintsugi.gateway.rest.resource.monitoring;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.common.health.SafetyAssessment;
import io.kintsugi.common.health.SafetyAssessment.SafetyVerdict;
import io.kintsugi.common.health.SafetyFinding;
import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.alert.AlertContract.ListAlerts;
import io.kintsugi.contract.alert.AlertState;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.KeptVersion;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.GetOutages;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.resource.maintenance.TaskCollector;
import io.kintsugi.gateway.rest.resource.tree.TreeMaintenanceResource;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/// Fetches the inputs of one [SafetyAssessment] in parallel. None of them reads objects, and one
/// that fails or is late becomes a finding.
final class SafetySurvey {
  private static final long TIMEOUT_MILLIS = 1_500;
  private static final ListAlerts FIRING =
      new ListAlerts(AlertState.FIRING, null, null, null, null, null, null, null, 200);

  private final RuntimeEnvironment env;
  private final SafetyAssessment assessment = new SafetyAssessment();
  private final List<String> missing = new ArrayList<>();

  /// What each input last reported as lost, to any instance of the verticle.
  private final Map<String, KnownLosses> knownLosses;

  private record KnownLosses(List<SafetyFinding> findings) implements Shareable {}

  SafetySurvey(Vertx vertx, RuntimeEnvironment env) {
    this.env = env;
    knownLosses = vertx.sharedData().getLocalMap("kintsugi.known-losses");
  }

  Future<SafetyVerdict> assess(Future<HealthSnapshot> health) {
    var report = request(CatalogContract.GET_DURABILITY, new GetDurability());
    var trees = limit(new TreeMaintenanceResource(env.bus()).listDurability());
    var queue = request(CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue());
    var down = request(OutageContract.GET_OUTAGES, new GetOutages()).map(all -> all.origins());
    var space = request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var layouts = request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.ONE_PER_LAYOUT));
    var pool = Future.all(space, layouts).map(_ -> new PoolCapacity(space.result()));
    var alerts = request(AlertContract.LIST_ALERTS, FIRING);
    var tasks = limit(new TaskCollector(env).collectScansAndJobs());
    var site = limit(fetchReplication());
    return Future.join(List.of(health, report, trees, queue, down, pool, alerts, tasks, site))
        .otherwiseEmpty()
        .map(_ -> {
          var snapshot = health.result();
          use("buckets", report, assessment::addBuckets);
          if (trees.succeeded() || snapshot.has("trees")) {
            use("trees", trees, all -> all.forEach(assessment::addTree));
          }
          use("the heal queue", queue, assessment::addHealQueue);
          assessment.addOrigins(snapshot.origins(), requireNonNullElse(down.result(), List.of()));
          assessment.addHealth(snapshot);
          use("free space", pool, found -> assessment.addPool(found, layouts.result().buckets()));
          use("replication", site, Runnable::run);
          use("alerts", alerts, page -> assessment.addAlerts(page.alerts()));
          use("tasks", tasks, assessment::addTasks);
          use("outages", down, _ -> {});
          assessment.add("input-missing", missing, "");
          return assessment.toVerdict();
        });
  }

  /// Returns the rule to apply. Asks the catalog first, so that the verdict of a store that has
  /// never replicated does not depend on the optional import service.
  private Future<Runnable> fetchReplication() {
    return request(ReplicationContract.GET_SITE_ROW, new GetSite())
        .compose(stored -> {
          if (stored.row() == null) {
            return Future.<Runnable>succeededFuture(() -> {});
          }
          var status = request(ReplicationContract.GET_SITE_STATUS, new GetSite());
          var kept = request(KeptVersionContract.LIST_KEPT, new ListKept(null, 0, 1));
          Runnable rule =
              () -> {
                assessment.addReplication(status.result());
                var buckets = kept.result().versions().stream().map(KeptVersion::bucket);
                assessment.add("versions-kept", buckets.toList(), "");
              };
          return Future.all(status, kept).map(rule);
        });
  }

  private <T> void use(String name, Future<T> input, Consumer<T> rule) {
    if (input.succeeded()) {
      var losses = assessment.collectLosses(() -> rule.accept(input.result()));
      knownLosses.put(name, new KnownLosses(losses));
    } else {
      missing.add(name);
      assessment.addAll(knownLosses.getOrDefault(name, new KnownLosses(List.of())).findings());
    }
  }

  private <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> call, Q request) {
    return env.bus().request(call, request, TIMEOUT_MILLIS);
  }

  private static <T> Future<T> limit(Future<T> input) {
    return input.timeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
  }
}
