package io.kintsugi.gateway.rest.resource.monitoring;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.DeleteTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.GetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.SetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetList;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetStatus;
import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.contract.notification.NotificationContract;
import io.kintsugi.contract.notification.NotificationContract.TargetChange;
import io.kintsugi.contract.notification.NotificationContract.TestTarget;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.SettingRevisions;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Optional;

/// REST endpoints for the targets and rules of bucket notifications.
public record NotificationResource(MessageBus bus) {
  private static final String TARGETS = "/api/v1/notifications/targets";
  private static final String RULES = "/api/v1/notifications/buckets/{name}";

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(TARGETS, _ -> list()),
        RestRoute.post(TARGETS, this::create),
        RestRoute.get(
            TARGETS + "/{name}",
            request -> describe(request.pathParam("name")).map(RestResponse::data)),
        RestRoute.patch(TARGETS + "/{name}", this::update),
        RestRoute.delete(TARGETS + "/{name}", this::delete),
        RestRoute.post(TARGETS + "/{name}/test", this::test),
        RestRoute.get(RULES, request -> getRules(request.bucket())),
        RestRoute.put(RULES, this::setRules));
  }

  private Future<TargetList> listTargets() {
    return bus.request(CatalogNotificationContract.LIST_TARGETS, new ListTargets());
  }

  private Future<RestResponse> list() {
    return listTargets()
        .map(list -> RestResponse.list("targets", list.targets(), NotificationResource::toJson));
  }

  private Future<JsonObject> describe(String name) {
    return listTargets().map(list -> toJson(list.require(name)));
  }

  private Future<RestResponse> create(RestRequest httpRequest) {
    var change = httpRequest.body(fields -> readChange(fields.requiredText("name"), fields));
    return bus.request(NotificationContract.CREATE_TARGET, change)
        .compose(_ -> describe(change.name()))
        .map(RestResponse::created);
  }

  private Future<RestResponse> update(RestRequest httpRequest) {
    var change =
        httpRequest.body(
            fields -> readChange(AlertRuleResource.nameFromPath(httpRequest, fields), fields));
    return bus.request(NotificationContract.UPDATE_TARGET, change)
        .compose(_ -> describe(change.name()))
        .map(RestResponse::data);
  }

  private static TargetChange readChange(String name, JsonFieldReader fields) {
    return new TargetChange(
        name,
        fields.text("url"),
        fields.text("auth_token"),
        fields.flag("enabled"),
        fields.intValue("max_backlog"),
        fields.texts("users"));
  }

  private Future<RestResponse> delete(RestRequest httpRequest) {
    var name = httpRequest.pathParam("name");
    boolean force = httpRequest.query(fields -> fields.isSet("force"));
    return bus.request(CatalogNotificationContract.DELETE_TARGET, new DeleteTarget(name, force))
        .map(RestResponse.data(JsonObject.of("deleted", name)));
  }

  private Future<RestResponse> test(RestRequest httpRequest) {
    return bus.request(
            NotificationContract.TEST_TARGET, new TestTarget(httpRequest.pathParam("name")))
        .map(result ->
            RestResponse.data(
                JsonObject.of("delivered", result.error() == null, "error", result.error())));
  }

  private Future<RestResponse> getRules(String bucket) {
    return bus.request(CatalogNotificationContract.GET_BUCKET_RULES, new GetBucketRules(bucket))
        .map(stored ->
            RestResponse.data(
                JsonObject.of(
                    "rules",
                    stored.rules().stream().map(NotificationResource::toJson).toList(),
                    "revision",
                    SettingRevisions.of(JsonCodec.encodeToString(stored)))));
  }

  private Future<RestResponse> setRules(RestRequest httpRequest) {
    var bucket = httpRequest.bucket();
    var rules =
        httpRequest.body(fields ->
            fields.objects("rules").stream().map(NotificationResource::readRule).toList());
    var revision = httpRequest.body(fields -> Optional.ofNullable(fields.text("revision")));
    var user = AccessPolicy.findTargetUser(requireNonNull(httpRequest.principal()));
    return revision
        .map(expected ->
            findRulesAt(bucket, expected).map(old -> new SetBucketRules(bucket, rules, old, user)))
        .orElseGet(() -> Future.succeededFuture(new SetBucketRules(bucket, rules, null, user)))
        .compose(change -> bus.request(CatalogNotificationContract.SET_BUCKET_RULES, change))
        .compose(_ -> getRules(bucket));
  }

  private Future<List<NotificationRule>> findRulesAt(String bucket, String revision) {
    return bus.request(CatalogNotificationContract.GET_BUCKET_RULES, new GetBucketRules(bucket))
        .map(stored -> {
          SettingRevisions.require(revision, JsonCodec.encodeToString(stored));
          return stored.rules();
        });
  }

  private static NotificationRule readRule(JsonFieldReader fields) {
    var target = fields.requiredText("target");
    var rule =
        new NotificationRule(
            fields.textOrEmpty("id"),
            fields.choiceOr("kind", NotificationRule.Kind.QUEUE),
            requireNonNullElse(fields.text("arn"), NotificationRule.arnOf(target)),
            new EventFilter(
                fields.textsOrEmpty("events"),
                fields.textOrEmpty("prefix"),
                fields.textOrEmpty("suffix")));
    if (fields.text("arn") != null && !target.equals(rule.findTarget())) {
      fields.reject("arn", "must name the target");
    }
    return rule;
  }

  private static JsonObject toJson(NotificationRule rule) {
    return new JsonObject()
        .put("id", rule.id())
        .put("target", rule.findTarget())
        .put("kind", rule.kind().label())
        .put("arn", rule.arn())
        .put("events", rule.filter().events())
        .put("prefix", rule.filter().prefix())
        .put("suffix", rule.filter().suffix());
  }

  private static JsonObject toJson(TargetStatus status) {
    var target = status.target();
    return new JsonObject()
        .put("name", target.name())
        .put("arn", NotificationRule.arnOf(target.name()))
        .put("endpoint", target.endpoint())
        .put("has_auth_token", target.hasToken())
        .put("enabled", target.enabled())
        .put("max_backlog", target.maxBacklog())
        .put("users", target.users())
        .put("buckets", status.buckets())
        .put("pending", status.pending())
        .put("pending_since", ResponseEnvelope.timeOrNull(status.pendingSince()))
        .put("delivered", status.delivered())
        .put("last_delivered_at", ResponseEnvelope.timeOrNull(status.deliveredAt()))
        .put("dropped", status.dropped())
        .put("last_dropped_at", ResponseEnvelope.timeOrNull(status.droppedAt()))
        .put("last_drop_reason", status.dropReason())
        .put("last_error", status.error());
  }
}
