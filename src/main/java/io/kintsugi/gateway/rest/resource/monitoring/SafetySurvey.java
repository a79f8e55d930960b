package io.kintsugi.gateway.rest.resource.monitoring;

import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.common.health.SafetyAssessment;
import io.kintsugi.common.health.SafetyAssessment.SafetyVerdict;
import io.kintsugi.common.health.SafetyFinding;
import io.kintsugi.common.health.SafetyInputs;
import io.kintsugi.common.health.SafetyInputs.PoolRoom;
import io.kintsugi.common.health.SafetyInputs.Replication;
import io.kintsugi.common.health.SafetyInputs.Source;
import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.alert.AlertContract.ListAlerts;
import io.kintsugi.contract.alert.AlertContract.ListChannels;
import io.kintsugi.contract.alert.AlertState;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogWorkloadContract;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.GetWorkload;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.PoolWorkload;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.KeptVersion;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.GetOutages;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.resource.maintenance.TaskCollector;
import io.kintsugi.gateway.rest.resource.tree.TreeMaintenanceResource;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/// Fetches the inputs of one [SafetyAssessment] in parallel. None of them reads objects, and one
/// that fails or is late becomes a finding.
final class SafetySurvey {
  private static final long TIMEOUT_MILLIS = 1_500;
  private static final ListAlerts FIRING =
      new ListAlerts(AlertState.FIRING, null, null, null, null, null, null, null, 200);

  private final RuntimeEnvironment env;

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
    var outages = request(OutageContract.GET_OUTAGES, new GetOutages());
    var down = outages.map(OutageReport::origins);
    var blocked = report.compose(found -> isRebuildBlocked(found, outages)).otherwise(false);
    var space = limit(ClassCapacitiesLoader.load(env.bus()));
    var layouts = request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.ONE_PER_LAYOUT));
    var pool =
        Future.all(space, layouts)
            .map(_ -> new PoolRoom(space.result(), layouts.result().buckets()));
    var alerts = request(AlertContract.LIST_ALERTS, FIRING).map(page -> page.alerts());
    var channels =
        request(AlertContract.LIST_CHANNELS, new ListChannels()).map(list -> list.channels());
    var tasks = limit(new TaskCollector(env).collectScansAndJobs());
    var site = limit(fetchReplication());
    return Future.join(
            List.of(
                health, report, trees, queue, blocked, down, pool, alerts, channels, tasks, site))
        .otherwiseEmpty()
        .map(_ -> {
          var inputs =
              new SafetyInputs(
                  health.result(),
                  report.result(),
                  trees.result(),
                  queue.result(),
                  blocked.result(),
                  down.result(),
                  pool.result(),
                  site.result(),
                  alerts.result(),
                  channels.result(),
                  tasks.result(),
                  recallLosses());
          var assessment = SafetyAssessment.of(inputs);
          assessment
              .losses()
              .forEach((source, lost) -> knownLosses.put(source.name(), new KnownLosses(lost)));
          return assessment.verdict();
        });
  }

  /// The outages know of an origin that is out, and the workload of one that was removed.
  private Future<Boolean> isRebuildBlocked(DurabilityReport report, Future<OutageReport> outages) {
    if (report.buckets().stream().allMatch(bucket -> bucket.countDegraded() == 0)) {
      return Future.succeededFuture(false);
    }
    return outages.compose(found ->
        OutageContract.NO_SPARE_DOMAIN.equals(found.code())
            ? Future.succeededFuture(true)
            : request(CatalogWorkloadContract.GET_WORKLOAD, new GetWorkload())
                .map(PoolWorkload::rebuildBlocked));
  }

  private Map<Source, List<SafetyFinding>> recallLosses() {
    var losses = new EnumMap<Source, List<SafetyFinding>>(Source.class);
    knownLosses.forEach((name, known) -> losses.put(Source.valueOf(name), known.findings()));
    return losses;
  }

  /// Asks the catalog first, so that the verdict of a store that has never replicated does not
  /// depend on the optional import service.
  private Future<Replication> fetchReplication() {
    return request(ReplicationContract.GET_SITE_ROW, new GetSite())
        .compose(stored -> {
          if (stored.row() == null) {
            return Future.succeededFuture(Replication.NONE);
          }
          var status = request(ReplicationContract.GET_SITE_STATUS, new GetSite());
          var keptIn =
              request(KeptVersionContract.LIST_KEPT, new ListKept(null, 0, 1))
                  .map(kept -> kept.versions().stream().map(KeptVersion::bucket).toList());
          return Future.all(status, keptIn)
              .map(_ -> new Replication(status.result(), keptIn.result()));
        });
  }

  private <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> call, Q request) {
    return env.bus().request(call, request, TIMEOUT_MILLIS);
  }

  private static <T> Future<T> limit(Future<T> input) {
    return input.timeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
  }
}
