package io.kintsugi.gateway.rest.resource.maintenance;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.ConfirmDate;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.SweepReport;
import io.kintsugi.contract.retention.RetentionContract.SweepRequest;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.RuleAuthor;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.contract.retention.TransitionContract;
import io.kintsugi.contract.retention.TransitionContract.PreviewBucketClass;
import io.kintsugi.contract.retention.TransitionContract.TransitionWarnings;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.BucketSettingAccess;
import io.kintsugi.gateway.rest.support.ClassMoveJsonMapper;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.VersionEtags;
import io.kintsugi.gateway.web.document.BucketDocumentLoader;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// REST endpoints for retention policies, dry runs and sweeps. PUT changes only the fields it
/// contains, and accepts the body that GET returns.
public final class RetentionResource {
  private static final String GLOBAL = "/admin/policy/retention";
  private static final String BUCKET = GLOBAL + "/buckets/{name}";
  private static final String SWEEP = GLOBAL + "/sweep";
  private static final String CLOCK = GLOBAL + "/clock";

  private final RuntimeEnvironment env;
  private final BucketDocumentLoader documents;

  public RetentionResource(RuntimeEnvironment env) {
    this.env = env;
    documents = new BucketDocumentLoader(env);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(GLOBAL, _ -> get(null)),
        RestRoute.put(GLOBAL, request -> put(request, null))
            .withReader(RetentionResource::readRules),
        RestRoute.post(GLOBAL + "/dry-run", request -> dryRun(request, null))
            .withReader(RetentionResource::readRules),
        RestRoute.get(BUCKET, request -> get(request.bucket())),
        RestRoute.put(BUCKET, request -> put(request, request.bucket()))
            .withReader(RetentionResource::readRules),
        RestRoute.post(BUCKET + "/dry-run", request -> dryRun(request, request.bucket()))
            .withReader(RetentionResource::readRules),
        RestRoute.get(GLOBAL + "/abandoned-uploads", _ -> abortUploads(true)),
        RestRoute.delete(GLOBAL + "/abandoned-uploads", _ -> abortUploads(false)),
        RestRoute.get("/admin/storage-class-preview", this::previewBucketClass),
        RestRoute.get(CLOCK, _ -> getClock()),
        RestRoute.post(CLOCK + "/confirm", this::confirmDate),
        RestRoute.get(SWEEP, _ -> sweep(RetentionContract.GET_SWEEP)),
        RestRoute.post(SWEEP, _ -> sweep(RetentionContract.START_SWEEP)),
        RestRoute.delete(SWEEP, _ -> sweep(RetentionContract.CANCEL_SWEEP)));
  }

  private Future<RestResponse> get(@Nullable String bucket) {
    return load(bucket).compose(policy -> toResponse(policy, bucket));
  }

  private Future<RetentionPolicy> load(@Nullable String bucket) {
    return env.bus()
        .request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(bucket));
  }

  private Future<RestResponse> put(RestRequest request, @Nullable String bucket) {
    var change = readChange(request, bucket);
    var authorized =
        request.isFromAdministrator() ? Future.succeededFuture() : authorize(request, change);
    return authorized
        .compose(_ -> completeTransitions(request, change))
        .compose(whole -> env.bus().request(RetentionContract.CHANGE_RETENTION_POLICY, whole))
        .compose(policy -> toResponse(policy, bucket));
  }

  private Future<RestResponse> dryRun(RestRequest request, @Nullable String bucket) {
    var change = readChange(request, bucket);
    var showsKeys =
        request.isFromAdministrator()
            ? Future.succeededFuture(true)
            : authorize(request, change).map(BucketSettingAccess::mayListEverything);
    return showsKeys
        .compose(_ -> completeTransitions(request, change))
        .compose(whole -> env.bus().request(RetentionContract.DRY_RUN, whole))
        .compose(report ->
            ClassMoveJsonMapper.estimate(env.bus(), report.moves(), request.isFromAdministrator())
                .map(moves ->
                    toResponse(report, showsKeys.result() ? report.examples() : List.of(), moves)));
  }

  /// Gives each rule that does not mention transitions the stored ones, so that a client which
  /// knows only expiry cannot drop them.
  private Future<ChangeRetentionPolicy> completeTransitions(
      RestRequest request, ChangeRetentionPolicy change) {
    var given = change.rules();
    if (given == null || given.isEmpty()) {
      return Future.succeededFuture(change);
    }
    var mentioned =
        request.body(
            body -> body.objects("rules").stream().map(rule -> rule.has("transitions")).toList());
    return load(change.bucket())
        .map(stored -> {
          var byId = new HashMap<String, List<StorageTransition>>();
          stored.rules().forEach(rule -> byId.put(rule.id(), rule.transitions()));
          var rules = new ArrayList<RetentionRule>();
          for (int i = 0; i < given.size(); i++) {
            var rule = given.get(i);
            rules.add(
                mentioned.get(i)
                    ? rule
                    : rule.withTransitions(byId.getOrDefault(rule.id(), List.of())));
          }
          var caller = requireNonNullElse(request.principal(), Principal.ANONYMOUS);
          return change.withRules(rules, RuleAuthor.of(rules, caller, request.acceptedRisks()));
        });
  }

  private Future<RestResponse> previewBucketClass(RestRequest request) {
    var preview =
        request.query(query ->
            new PreviewBucketClass(
                query.requiredText("bucket"), query.requiredText("storage_class")));
    return env.bus()
        .request(TransitionContract.PREVIEW_BUCKET_CLASS, preview)
        .compose(found ->
            ClassMoveJsonMapper.estimate(env.bus(), found.moves(), /* showsCost= */ true)
                .map(moves -> RestResponse.data(moves.put("sampled", found.sampled()))));
  }

  /// Applies the checks of PutBucketLifecycleConfiguration to someone who manages only the bucket.
  private Future<BucketSettingAccess> authorize(RestRequest request, ChangeRetentionPolicy change) {
    return BucketSettingAccess.load(documents, request)
        .compose(access ->
            documents.compute(
                access.rules().owner(),
                () -> {
                  access.requireLifecycleRules(requireNonNullElse(change.rules(), List.of()));
                  return access;
                }));
  }

  private Future<RestResponse> sweep(RpcMethod<SweepRequest, SweepReport> method) {
    return env.bus()
        .request(method, new SweepRequest())
        .map(report ->
            toResponse(report, report.examples(), ClassMoveJsonMapper.toJson(report.moves())));
  }

  private Future<RestResponse> getClock() {
    return env.bus()
        .request(CatalogClockContract.CHECK_CLOCK, new CheckClock())
        .map(RetentionResource::toResponse);
  }

  private Future<RestResponse> confirmDate(RestRequest request) {
    return env.bus()
        .request(RetentionContract.CONFIRM_DATE, new ConfirmDate(request.acceptedRisks()))
        .map(RetentionResource::toResponse);
  }

  private Future<RestResponse> abortUploads(boolean dryRun) {
    return env.bus()
        .request(RetentionContract.ABORT_UPLOADS, new RetentionContract.AbortUploads(dryRun))
        .map(report ->
            toResponse(report, report.examples(), ClassMoveJsonMapper.toJson(report.moves())));
  }

  private static ChangeRetentionPolicy readChange(RestRequest request, @Nullable String bucket) {
    var ifMatch = VersionEtags.ifMatch(request);
    return request.body(body ->
        new ChangeRetentionPolicy(
            bucket,
            PolicyResource.version(body, ifMatch),
            body.has("rules") ? readRules(body) : null,
            body.periodMillis("finished_tasks"),
            body.periodMillis("alerts"),
            body.periodMillis("audit"),
            body.periodMillis("metrics"),
            null));
  }

  private static List<RetentionRule> readRules(JsonFieldReader body) {
    return body.objects("rules").stream().map(RetentionResource::readRule).toList();
  }

  private static RetentionRule readRule(JsonFieldReader rule) {
    int keep = requireNonNullElse(rule.intValue("keep_noncurrent"), 0);
    var ageMillis = rule.periodMillis("noncurrent_after");
    return new RetentionRule(
        rule.requiredText("id"),
        requireNonNullElse(rule.flag("enabled"), true),
        rule.requiredText("prefix"),
        rule.periodMillis("expire_after"),
        ageMillis == null && keep > 0 ? Long.valueOf(RetentionRule.AT_ONCE_MILLIS) : ageMillis,
        keep,
        rule.isSet("remove_delete_markers"),
        rule.periodMillis("abort_uploads_after"),
        readFilter(rule.object("filter")),
        rule.time("expire_at"),
        false,
        rule.objects("transitions").stream().map(RetentionResource::readTransition).toList());
  }

  private static StorageTransition readTransition(JsonFieldReader transition) {
    return new StorageTransition(
        transition.requiredText("storage_class"),
        transition.isSet("noncurrent"),
        requireNonNullElse(transition.periodMillis("after"), 0L),
        transition.time("at"),
        requireNonNullElse(transition.intValue("keep_noncurrent"), 0));
  }

  private static @Nullable RetentionFilter readFilter(@Nullable JsonFieldReader filter) {
    return filter == null
        ? null
        : new RetentionFilter(
            requireNonNullElse(filter.textMap("tags"), Map.of()),
            filter.longValue("larger_than"),
            filter.longValue("smaller_than"));
  }

  /// A change that has been saved is not reported as failed for lack of its warnings.
  private Future<RestResponse> toResponse(RetentionPolicy policy, @Nullable String bucket) {
    if (!policy.hasTransitions()) {
      return Future.succeededFuture(toResponse(policy, bucket, List.of()));
    }
    return env.bus()
        .request(TransitionContract.CHECK_TRANSITIONS, ChangeRetentionPolicy.none(bucket))
        .map(TransitionWarnings::warnings)
        .otherwise(cause ->
            List.of(
                "The transitions could not be checked: " + KintsugiException.from(cause).text()))
        .map(warnings -> toResponse(policy, bucket, warnings));
  }

  private static RestResponse toResponse(
      RetentionPolicy policy, @Nullable String bucket, List<String> warnings) {
    var body =
        new JsonObject()
            .put("version", policy.version())
            .put("rules", policy.rules().stream().map(RetentionResource::toJson).toList());
    if (!warnings.isEmpty()) {
      body.put("warnings", warnings);
    }
    if (bucket == null) {
      putAge(body, "finished_tasks", policy.tasksMillis());
      putAge(body, "alerts", policy.alertsMillis());
      putAge(body, "audit", policy.auditMillis());
      putAge(body, "metrics", policy.metricsMillis());
    }
    return new RestResponse.Data(RestResponse.OK, body, VersionEtags.etag(policy.version()));
  }

  private static RestResponse toResponse(ClockVerdict clock) {
    return RestResponse.data(
        new JsonObject()
            .put("date", ResponseEnvelope.time(clock.date()))
            .put("trusted_time", ResponseEnvelope.time(clock.trusted()))
            .put("unconfirmed_seconds", clock.lag().toSeconds()));
  }

  private static RestResponse toResponse(
      SweepReport report, List<ExpiredItem> examples, JsonObject moves) {
    var totals = new JsonObject();
    report
        .totals()
        .forEach(total ->
            totals.put(
                label(total.kind()),
                JsonObject.of("count", total.count(), "bytes", total.sizeBytes())));
    return RestResponse.data(
        new JsonObject()
            .put("state", label(report.state()))
            .put("started_at", ResponseEnvelope.timeOrNull(report.started()))
            .put("ended_at", ResponseEnvelope.timeOrNull(report.ended()))
            .put("buckets_done", report.bucketsDone())
            .put("buckets_total", report.bucketsTotal())
            .put("examined", report.examined())
            .put("expired", totals)
            .put("examples", examples.stream().map(RetentionResource::toJson).toList())
            .put("moves", moves)
            .put("warnings", report.warnings())
            .put("error", report.error()));
  }

  private static JsonObject toJson(RetentionRule rule) {
    var json = JsonObject.of("id", rule.id(), "enabled", rule.enabled(), "prefix", rule.prefix());
    putAge(json, "expire_after", rule.expireAfterMillis());
    putAge(json, "noncurrent_after", rule.statedNoncurrentAge());
    putAge(json, "abort_uploads_after", rule.abortUploadsAfterMillis());
    if (rule.expireAt() != null) {
      json.put("expire_at", rule.expireAt().toString());
    }
    if (rule.filter() != null) {
      json.put("filter", toJson(rule.filter()));
    }
    if (!rule.transitions().isEmpty()) {
      json.put("transitions", rule.transitions().stream().map(RetentionResource::toJson).toList());
    }
    return json.put("keep_noncurrent", rule.keepNoncurrent())
        .put("remove_delete_markers", rule.removeDeleteMarkers());
  }

  private static JsonObject toJson(StorageTransition transition) {
    var json = JsonObject.of("storage_class", transition.storageClass());
    if (transition.at() == null) {
      putAge(json, "after", transition.afterMillis());
    } else {
      json.put("at", transition.at().toString());
    }
    return transition.noncurrent()
        ? json.put("noncurrent", true).put("keep_noncurrent", transition.keepNoncurrent())
        : json;
  }

  private static JsonObject toJson(RetentionFilter filter) {
    var json = JsonObject.of("tags", new JsonObject(new TreeMap<>(filter.tags())));
    if (filter.largerThanBytes() != null) {
      json.put("larger_than", filter.largerThanBytes());
    }
    if (filter.smallerThanBytes() != null) {
      json.put("smaller_than", filter.smallerThanBytes());
    }
    return json;
  }

  private static JsonObject toJson(ExpiredItem item) {
    return new JsonObject()
        .put("kind", label(item.kind()))
        .put("bucket", item.bucket())
        .put("key", item.key())
        .put("id", item.id())
        .put("bytes", item.sizeBytes())
        .put("rule", item.rule());
  }

  private static void putAge(JsonObject json, String name, @Nullable Long millis) {
    if (millis != null) {
      json.put(name, DurationFormat.formatPeriod(millis));
    }
  }

  private static String label(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }
}
