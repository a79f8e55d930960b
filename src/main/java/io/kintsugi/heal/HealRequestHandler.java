package io.kintsugi.heal;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.GetHealing;
import io.kintsugi.contract.HealContract.Healing;
import io.kintsugi.contract.HealContract.ListHeals;
import io.kintsugi.contract.HealContract.RequestHeal;
import io.kintsugi.contract.OutageContract;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.CancelRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.FindRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.GetQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequests;
import io.kintsugi.contract.catalog.CatalogHealContract.ListRequests;
import io.kintsugi.contract.catalog.CatalogHealContract.OpenRequest;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import io.vertx.core.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Validates and handles the calls of [HealContract] and [OutageContract].
final class HealRequestHandler {
  static final List<String> MODES = List.of("RealTime", "Background", "OnDemand", "Emergency");

  private static final int RETRIES_MAX = 100;
  private static final int MAX_PER_PAGE = 1000;

  private final RuntimeEnvironment env;
  private final HealScheduler healer;

  HealRequestHandler(RuntimeEnvironment env, HealScheduler healer) {
    this.env = env;
    this.healer = healer;
  }

  void open() {
    var bus = env.bus();
    bus.handle(HealContract.REQUEST_HEAL, this::request);
    bus.handle(
        HealContract.GET_HEAL,
        request ->
            bus.request(CatalogHealContract.FIND_REQUEST, new FindRequest(request.requestId())));
    bus.handle(HealContract.LIST_HEALS, this::list);
    bus.handle(
        HealContract.CANCEL_HEAL,
        request ->
            bus.request(
                CatalogHealContract.CANCEL_REQUEST, new CancelRequest(request.requestId())));
    bus.handle(
        HealContract.LIST_ACTIVE, request -> bus.request(CatalogHealContract.LIST_ACTIVE, request));
    bus.handle(HealContract.STATUS, _ -> Future.succeededFuture(healer.subsystem()));
    bus.handle(HealContract.GET_HEALING, this::healing);
    bus.handle(
        OutageContract.GET_ABSENCES, _ -> Future.succeededFuture(healer.absences().report()));
    bus.handle(OutageContract.SET_LOST, healer.absences()::setLost);
  }

  private Future<HealRequest> request(RequestHeal request) {
    var mode = mode(request.mode());
    if (mode == null) {
      return refuse("mode", "mode must be one of " + MODES + ", not " + request.mode());
    }
    if (request.maxRetries() < 0 || request.maxRetries() > RETRIES_MAX) {
      return refuse(
          "max_retries",
          "max_retries must be 0 to " + RETRIES_MAX + ", not " + request.maxRetries());
    }
    var policies = healer.policies();
    if (policies == null) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "Cannot queue the heal: the heal policy has not been loaded yet. Retry shortly."));
    }
    var priority = mode.equals(HealClaim.EMERGENCY) ? Priority.EMERGENCY : request.priority();
    var question =
        new OpenRequest(
            request.bucket(),
            request.key(),
            request.versionId(),
            priority,
            mode,
            request.maxRetries(),
            policies.heal().queueCapacity());
    return env.bus()
        .request(CatalogHealContract.OPEN_REQUEST, question)
        .onSuccess(_ -> healer.wake());
  }

  private static @Nullable String mode(String word) {
    for (String mode : MODES) {
      if (mode.equalsIgnoreCase(word)) {
        return mode;
      }
    }
    return null;
  }

  private Future<HealRequests> list(ListHeals request) {
    if (request.max() < 1 || request.max() > MAX_PER_PAGE) {
      return refuse("max", "max must be 1 to " + MAX_PER_PAGE + ", not " + request.max());
    }
    return env.bus()
        .request(
            CatalogHealContract.LIST_REQUESTS,
            new ListRequests(request.status(), request.after(), request.max()));
  }

  private Future<Healing> healing(GetHealing request) {
    return env.bus()
        .request(CatalogHealContract.GET_QUEUE, new GetQueue())
        .map(queue ->
            new Healing(
                queue.due(),
                queue.waiting(),
                queue.running(),
                queue.unrecoverable(),
                queue.completed(),
                queue.failed(),
                healer.shardsRepaired(),
                healer.bytesRepaired()));
  }

  private static <T> Future<T> refuse(String field, String message) {
    return Future.failedFuture(
        KintsugiException.of(FailureCode.INVALID_REQUEST, message, "field", field));
  }
}
