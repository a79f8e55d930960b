package io.kintsugi.gateway.rest.resource.monitoring;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.alert.AlertContract.AlertAction;
import io.kintsugi.contract.alert.AlertContract.AlertId;
import io.kintsugi.contract.alert.AlertContract.CreateAlert;
import io.kintsugi.contract.alert.AlertContract.CreateSilence;
import io.kintsugi.contract.alert.AlertContract.ListAlerts;
import io.kintsugi.contract.alert.AlertContract.ListSilences;
import io.kintsugi.contract.alert.AlertContract.Silence;
import io.kintsugi.contract.alert.AlertContract.SilenceId;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.alert.AlertSource;
import io.kintsugi.contract.alert.AlertState;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.AlertJson;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;

/// REST endpoints for alerts and silences.
public record AlertResource(MessageBus bus) {
  private static final String ALERTS = "/api/v1/monitoring/alerts";
  private static final String SILENCES = "/api/v1/monitoring/silences";

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(ALERTS, this::list),
        RestRoute.post(ALERTS, this::create),
        RestRoute.get(ALERTS + "/{id}", this::get),
        RestRoute.post(
            ALERTS + "/{id}/acknowledge", request -> act(AlertContract.ACKNOWLEDGE_ALERT, request)),
        RestRoute.post(
            ALERTS + "/{id}/resolve", request -> act(AlertContract.RESOLVE_ALERT, request)),
        RestRoute.get(SILENCES, _ -> listSilences()),
        RestRoute.post(SILENCES, this::createSilence).withReader(body -> body.time("starts_at")),
        RestRoute.delete(SILENCES + "/{id}", this::deleteSilence));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    var request =
        httpRequest.query(query ->
            new ListAlerts(
                query.choice("state", AlertState.class),
                query.choice("severity", AlertSeverity.class),
                query.choice("source", AlertSource.class),
                query.flag("acknowledged"),
                query.text("rule"),
                query.text("resource_type"),
                query.text("resource_id"),
                query.text("after"),
                query.requiredInt("limit")));
    return bus.request(AlertContract.LIST_ALERTS, request)
        .map(page ->
            RestResponse.data(
                new JsonObject()
                    .put("alerts", page.alerts().stream().map(AlertJson::of).toList())
                    .put("next_after", page.nextAfter())));
  }

  private Future<RestResponse> create(RestRequest httpRequest) {
    var request =
        httpRequest.body(fields ->
            new CreateAlert(
                fields.choiceOr("severity", AlertSeverity.WARNING),
                fields.choiceOr("source", AlertSource.SYSTEM),
                fields.requiredText("title"),
                fields.textOrEmpty("message"),
                fields.text("resource_type"),
                fields.text("resource_id"),
                requireNonNullElse(fields.textMap("labels"), Map.of())));
    return bus.request(AlertContract.CREATE_ALERT, request)
        .map(alert -> RestResponse.created(AlertJson.of(alert)));
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    return bus.request(AlertContract.GET_ALERT, new AlertId(httpRequest.pathParam("id")))
        .map(alert -> RestResponse.data(AlertJson.of(alert)));
  }

  private Future<RestResponse> act(RpcMethod<AlertAction, Alert> method, RestRequest httpRequest) {
    return bus.request(method, new AlertAction(httpRequest.pathParam("id"), user(httpRequest)))
        .map(alert -> RestResponse.data(AlertJson.of(alert)));
  }

  private static String user(RestRequest httpRequest) {
    return requireNonNull(httpRequest.principal()).user();
  }

  private Future<RestResponse> listSilences() {
    return bus.request(AlertContract.LIST_SILENCES, new ListSilences())
        .map(list -> RestResponse.list("silences", list.silences(), AlertResource::toJson));
  }

  private Future<RestResponse> createSilence(RestRequest httpRequest) {
    var request =
        httpRequest.body(fields ->
            new CreateSilence(
                requireNonNullElse(fields.textMap("matchers"), Map.of()),
                fields.time("starts_at"),
                requireNonNullElse(fields.durationMillis("duration"), 0L),
                fields.textOrEmpty("comment"),
                user(httpRequest)));
    return bus.request(AlertContract.CREATE_SILENCE, request)
        .map(silence -> RestResponse.created(toJson(silence)));
  }

  private Future<RestResponse> deleteSilence(RestRequest httpRequest) {
    var id = httpRequest.pathParam("id");
    return bus.request(AlertContract.DELETE_SILENCE, new SilenceId(id))
        .map(RestResponse.data(new JsonObject().put("deleted", id)));
  }

  private static JsonObject toJson(Silence silence) {
    return new JsonObject()
        .put("id", silence.id())
        .put("matchers", AlertJson.labels(silence.matchers()))
        .put("starts_at", ResponseEnvelope.time(silence.startsAt()))
        .put("ends_at", ResponseEnvelope.time(silence.endsAt()))
        .put("comment", silence.comment())
        .put("created_by", silence.createdBy());
  }
}
