package io.kintsugi.maintenance.heal;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.CancelHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.FindHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequestPage;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealRequests;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.GetHealStats;
import io.kintsugi.contract.maintenance.HealContract.HealStats;
import io.kintsugi.contract.maintenance.HealContract.ListHeals;
import io.kintsugi.contract.maintenance.HealContract.RequestHeal;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;

/// Validates and handles the calls of [HealContract] and [OutageContract].
final class HealRequestHandler {

  private static final int MAX_RETRIES = 100;
  private static final int MAX_PER_PAGE = 1000;

  /// Leaves time to respond before the health check gives up.
  private static final long PLANNER_TIMEOUT_MILLIS = 1_000;

  private final RuntimeEnvironment env;
  private final HealScheduler scheduler;

  HealRequestHandler(RuntimeEnvironment env, HealScheduler scheduler) {
    this.env = env;
    this.scheduler = scheduler;
  }

  void register() {
    var bus = env.bus();
    bus.handle(HealContract.REQUEST_HEAL, this::requestHeal);
    bus.handle(
        HealContract.GET_HEAL,
        request ->
            bus.request(
                CatalogHealContract.FIND_HEAL_REQUEST, new FindHealRequest(request.requestId())));
    bus.handle(HealContract.LIST_HEALS, this::list);
    bus.handle(
        HealContract.CANCEL_HEAL,
        request ->
            bus.request(
                CatalogHealContract.CANCEL_HEAL_REQUEST,
                new CancelHealRequest(request.requestId())));
    bus.handle(
        HealContract.LIST_HEAL_TASKS,
        request -> bus.request(CatalogHealContract.LIST_HEAL_TASKS, request));
    bus.handle(HealContract.STATUS, _ -> getStatus());
    bus.handle(HealContract.GET_HEAL_STATS, this::getStats);
  }

  /// Registers the calls that only the planning node handles.
  Future<Void> registerPlanning(MessageBus bus) {
    bus.handle(
        OutageContract.GET_OUTAGES, _ -> Future.succeededFuture(scheduler.outages().report()));
    bus.handle(
        HealContract.PLANNER_STATUS, _ -> Future.succeededFuture(scheduler.subsystemStatus()));
    bus.handle(OutageContract.SET_LOST, scheduler.outages()::setLost);
    scheduler.outages().serveSweepState(bus);
    return bus.registered();
  }

  /// Adds the problem of the planning node, so that health and alerts do not depend on which node
  /// is asked. A planner that does not respond is reported with its node, or as a failing job.
  private Future<SubsystemStatus> getStatus() {
    var own = scheduler.subsystemStatus();
    if (own.errorMessage() != null) {
      return Future.succeededFuture(own);
    }
    return env.bus()
        .request(
            HealContract.PLANNER_STATUS, new SubsystemStatus.GetStatus(), PLANNER_TIMEOUT_MILLIS)
        .map(planner ->
            new SubsystemStatus(own.name(), own.status(), own.lastCheck(), planner.errorMessage()))
        .otherwise(own);
  }

  private Future<HealRequest> requestHeal(RequestHeal request) {
    var mode = request.mode();
    if (request.maxRetries() < 0 || request.maxRetries() > MAX_RETRIES) {
      return rejectField(
          "max_retries",
          "max_retries must be 0 to " + MAX_RETRIES + ", not " + request.maxRetries());
    }
    var policies = scheduler.policies();
    if (policies == null) {
      return Future.failedFuture(
          KintsugiException.unavailable(
              "Cannot queue the heal: the heal policy has not been loaded yet. Retry shortly."));
    }
    var priority = mode == HealMode.EMERGENCY ? Priority.EMERGENCY : request.priority();
    var catalogRequest =
        new CreateHealRequest(
            request.bucket(),
            request.key(),
            request.versionId(),
            priority,
            mode,
            request.maxRetries(),
            policies.heal().queueCapacity());
    return env.bus()
        .request(CatalogHealContract.CREATE_HEAL_REQUEST, catalogRequest)
        .onSuccess(_ -> scheduler.wake());
  }

  private Future<HealRequestPage> list(ListHeals request) {
    if (request.max() < 1 || request.max() > MAX_PER_PAGE) {
      return rejectField("max", "max must be 1 to " + MAX_PER_PAGE + ", not " + request.max());
    }
    return env.bus()
        .request(
            CatalogHealContract.LIST_HEAL_REQUESTS,
            new ListHealRequests(request.status(), request.after(), request.max()));
  }

  private Future<HealStats> getStats(GetHealStats request) {
    return env.bus()
        .request(CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue())
        .map(queue ->
            new HealStats(
                queue.due(),
                queue.waiting(),
                queue.running(),
                queue.unrecoverable(),
                queue.completed(),
                queue.failed(),
                scheduler.shardsRepaired(),
                scheduler.bytesRepaired()));
  }

  private static <T> Future<T> rejectField(String field, String message) {
    return Future.failedFuture(
        KintsugiException.of(FailureCode.INVALID_REQUEST, message, "field", field));
  }
}
