package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.RemoveWorker;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerList;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.Founder;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Routes writes and queries to the workers and monitors them. It keeps no samples, so every node
/// runs one.
public final class AnalyticsControlVerticle
    extends FeatureVerticle<AnalyticsControlVerticle.Settings> {
  /// The settings of the control.
  ///
  /// @param choosesFounder false in a standalone worker, which leaves that choice to the control
  /// @param founderFile where the choice is recorded; null for the catalog
  public record Settings(
      boolean choosesFounder, @Nullable Path founderFile, long writeTimeoutMillis) {
    public Settings(boolean choosesFounder, @Nullable Path founderFile) {
      this(choosesFounder, founderFile, /* writeTimeoutMillis= */ 10_000);
    }
  }

  private static final String FOUNDER_LEASE = "analytics-founder";

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var bus = env.bus();
    var startedAt = env.clock().instant();
    var directory = new WorkerDirectory(env);
    var router = new PartitionRouter(env, directory, settings().writeTimeoutMillis());
    bus.handle(AnalyticsContract.INGEST, router::ingest);
    bus.handle(AnalyticsContract.AGGREGATE, router::aggregate);
    bus.handle(AnalyticsContract.GET_LATEST_SAMPLES, router::latest);
    bus.handle(AnalyticsContract.EXPORT_HISTORY, router::exportHistory);
    bus.handle(AnalyticsContract.EXPORT_METRICS, router::exportMetrics);
    bus.handle(AnalyticsContract.RESTORE_HISTORY, router::restoreHistory);
    bus.handle(
        AnalyticsContract.LIST_WORKERS,
        _ ->
            Future.succeededFuture(
                new WorkerList(startedAt, directory.live(), directory.missing())));
    bus.handle(AnalyticsContract.REMOVE_WORKER, request -> remove(bus, directory, request));
    if (settings().choosesFounder()) {
      bus.handle(AnalyticsWorkerContract.CLAIM_FOUNDER, claim -> chooseFounder(bus, claim));
    }
    return bus.registered();
  }

  private Future<Founder> chooseFounder(MessageBus bus, Founder claim) {
    var file = settings().founderFile();
    if (file != null) {
      return vertx
          .executeBlocking(() -> new MarkerFile(file).writeOnce(claim.member()))
          .map(member -> new Founder(requireNonNull(member)));
    }
    return bus.request(
            CatalogLeaseContract.ACQUIRE_PERMANENT_LEASE,
            new AcquireLease(FOUNDER_LEASE, "analytics:" + claim.member()))
        .map(lease -> new Founder(requireNonNull(lease.holder()).replaceFirst("^analytics:", "")));
  }

  private static Future<EmptyResponse> remove(
      MessageBus bus, WorkerDirectory directory, RemoveWorker request) {
    var id = request.id();
    var live = directory.live();
    if (live.stream().noneMatch(worker -> worker.id().equals(id))
        && !directory.missing().contains(id)) {
      throw KintsugiException.notFound("There is no worker with id " + id);
    }
    if (live.stream().allMatch(worker -> worker.id().equals(id) || worker.leaving())) {
      throw KintsugiException.conflict(
          "Cannot remove worker " + id + ": no other worker is running. Start one first.");
    }
    return Future.all(
            live.stream()
                .map(worker ->
                    bus.request(
                        AnalyticsWorkerContract.EXCLUDE_WORKER.at(worker.member()), request))
                .toList())
        .map(new EmptyResponse());
  }
}
