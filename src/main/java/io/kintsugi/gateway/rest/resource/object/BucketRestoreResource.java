package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.config.CommandText;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.ActivityStep;
import io.kintsugi.contract.retention.BucketRestoreContract.Burst;
import io.kintsugi.contract.retention.BucketRestoreContract.FindPastVersion;
import io.kintsugi.contract.retention.BucketRestoreContract.GetActivity;
import io.kintsugi.contract.retention.BucketRestoreContract.ListBursts;
import io.kintsugi.contract.retention.BucketRestoreContract.ListHistory;
import io.kintsugi.contract.retention.BucketRestoreContract.ListRestores;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.PastObject;
import io.kintsugi.contract.retention.BucketRestoreContract.PastVersion;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreId;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.DownloadWindow;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// REST endpoints to read the history of a bucket and to restore from it. Times keep their
/// microseconds, so that they can be passed to a restore.
public record BucketRestoreResource(RuntimeEnvironment env) {
  private static final String RESTORES = "/api/v1/buckets/{name}/restores";
  private static final int ACCEPTED = 202;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/buckets/{name}/history", this::history),
        RestRoute.get("/api/v1/buckets/{name}/history/content", this::download),
        RestRoute.get("/api/v1/buckets/{name}/activity", this::activity),
        RestRoute.get("/api/v1/buckets/{name}/bursts", this::bursts),
        RestRoute.get(RESTORES, this::list),
        RestRoute.post(RESTORES, this::start),
        RestRoute.get(RESTORES + "/{id}", http -> call(BucketRestoreContract.GET_RESTORE, http)),
        RestRoute.delete(
            RESTORES + "/{id}", http -> call(BucketRestoreContract.CANCEL_RESTORE, http)));
  }

  private Future<RestResponse> history(RestRequest request) {
    var listing =
        request.query(query ->
            new ListHistory(
                request.bucket(),
                query.pastTime("at", env.clock().instant()),
                query.text("key"),
                query.textOrEmpty("prefix"),
                query.has("delimiter"),
                query.isSet("retained"),
                query.text("after"),
                query.requiredInt("limit")));
    return env.bus()
        .request(BucketRestoreContract.LIST_HISTORY, listing)
        .map(page ->
            new JsonObject()
                .put("objects", page.objects().stream().map(BucketRestoreResource::toJson).toList())
                .put("common_prefixes", page.folders())
                .put("next", page.next())
                .put("history_complete", page.complete()))
        .map(RestResponse::data);
  }

  private Future<RestResponse> download(RestRequest request) {
    var bucket = ObjectResource.requireUserBucket(request);
    var key = ObjectResource.requireKey(request);
    var id = request.query(query -> query.requiredText("version_id"));
    return env.bus()
        .request(BucketRestoreContract.FIND_PAST_VERSION, new FindPastVersion(bucket, key, id))
        .compose(found ->
            ContentDownloads.open(
                request,
                () -> Future.succeededFuture(headers(request, key, found)),
                range -> openRange(request, key, found, range)));
  }

  private Future<RestResponse.Stream> openRange(
      RestRequest request, String key, PastVersion version, ByteRange range) {
    var window = new DownloadWindow(env, request.http().connection(), request.caller());
    var bytes = window.source();
    var read =
        new GetObject(
            version.writtenTo(),
            key,
            null,
            range,
            bytes.ticket(),
            null,
            request.caller(),
            version.dataId());
    return env.bus()
        .request(ObjectContract.GET_OBJECT, read)
        .map(opened ->
            ContentDownloads.toResponse(
                window,
                headers(request, key, version),
                range,
                new ByteRange.Slice(opened.offset(), opened.lengthBytes())))
        .onFailure(cause -> bytes.cancel(KintsugiException.from(cause)));
  }

  private static Map<String, String> headers(RestRequest request, String key, PastVersion version) {
    return ContentDownloads.headers(request, key, version.etag(), version.sizeBytes());
  }

  private Future<RestResponse> bursts(RestRequest request) {
    var listing =
        request.query(query ->
            new ListBursts(request.bucket(), query.pastTime("before", env.clock().instant())));
    return env.bus()
        .request(BucketRestoreContract.LIST_BURSTS, listing)
        .map(page ->
            new JsonObject()
                .put("bursts", page.bursts().stream().map(BucketRestoreResource::toJson).toList())
                .put("next", page.next())
                .put("before_emptying", page.beforeEmptying()))
        .map(RestResponse::data);
  }

  private Future<RestResponse> activity(RestRequest request) {
    var now = env.clock().instant();
    var range =
        request.query(query ->
            new GetActivity(
                request.bucket(),
                query.pastTime("at", now),
                query.pastTime("from", now),
                query.pastTime("to", now)));
    return env.bus()
        .request(BucketRestoreContract.GET_ACTIVITY, range)
        .map(chart ->
            JsonObject.of("earliest", chart.earliest(), "from", chart.from(), "to", chart.to())
                .put("step_seconds", chart.stepSeconds())
                .put("truncated", chart.steps().stream().anyMatch(ActivityStep::estimated))
                .put("points", chart.steps().stream().map(BucketRestoreResource::toJson).toList()))
        .map(RestResponse::data);
  }

  private Future<RestResponse> list(RestRequest request) {
    return env.bus()
        .request(BucketRestoreContract.LIST_RESTORES, new ListRestores(request.bucket()))
        .map(all -> RestResponse.list("restores", all.restores(), BucketRestoreResource::toJson));
  }

  private Future<RestResponse> start(RestRequest request) {
    var accepted = request.acceptedRisks();
    var restore =
        request.body(
            body -> new NewRestore(request.bucket(), body.text("as"), readScope(body), accepted));
    return env.bus()
        .request(BucketRestoreContract.START_RESTORE, restore)
        .map(started -> new RestResponse.Data(ACCEPTED, toJson(started), Map.of()));
  }

  private RestoreScope readScope(JsonFieldReader body) {
    var prefixes = body.textsOrEmpty("prefixes");
    var keys = body.textsOrEmpty("keys");
    if (body.has("version_id") && (body.has("to") || keys.size() != 1 || !prefixes.isEmpty())) {
      body.reject("version_id", "needs exactly one key, and neither 'to' nor prefixes");
    }
    return new RestoreScope(
        body.pastTime("to", env.clock().instant()),
        prefixes,
        keys,
        body.text("version_id"),
        body.isSet("remove_newer"),
        body.isSet("dry_run"));
  }

  private Future<RestResponse> call(RpcMethod<RestoreId, Restore> method, RestRequest request) {
    var id = new RestoreId(request.bucket(), request.taskId());
    return env.bus().request(method, id).map(restore -> RestResponse.data(toJson(restore)));
  }

  private static JsonObject toJson(PastObject object) {
    var change = object.effect() == RestoreEffect.RETURNED ? "returns" : "changes";
    return ObjectResource.toJson(object.key(), object.sizeBytes(), object.etag(), object.modified())
        .put("version_id", object.versionId())
        .put("deleted", object.deleted())
        .put("effect", object.effect().writes() ? change : "unchanged");
  }

  private static JsonObject toJson(ActivityStep step) {
    return JsonObject.of(
        "time", step.start(), "deletes", step.deletes(), "overwrites", step.overwrites());
  }

  private static JsonObject toJson(Burst burst) {
    return JsonObject.of("restore_to", burst.restoreTo(), "start", burst.start())
        .put("end", burst.end())
        .put("deletes", burst.deletes())
        .put("overwrites", burst.overwrites())
        .put("estimated", burst.estimated());
  }

  private static JsonObject toJson(Restore restore) {
    var scope = restore.scope();
    var counts = new TreeMap<>(restore.counts());
    long leftObjects = requireNonNullElse(counts.remove(BucketRestoreContract.LEFT_OBJECTS), 0L);
    long leftVersions = requireNonNullElse(counts.remove(BucketRestoreContract.LEFT_VERSIONS), 0L);
    var warnings = new ArrayList<String>();
    long unreadable = counts.getOrDefault(RestoreEffect.UNREADABLE.label(), 0L);
    boolean incomplete = restore.state() == RestoreState.DONE && unreadable > 0;
    if (unreadable > 0) {
      warnings.add(
          "%s too few intact shards, and no object is replaced by such a version. Bring the disks back and restore again, or choose another time."
              .formatted(unreadable == 1 ? "1 version has" : unreadable + " versions have"));
    }
    if (leftObjects > 0) {
      warnings.add(
          "This leaves %s deleted %s behind, which did not exist at the chosen time. If you need more, choose another time."
              .formatted(leftObjects, leftObjects == 1 ? "object" : "objects"));
    }
    long hidden = counts.getOrDefault(BucketRestoreContract.HIDDEN, 0L);
    if (hidden > counts.getOrDefault("returned", 0L)) {
      warnings.add(
          "Most objects stay hidden by delete markers, because they were already deleted at the chosen time. If you need them, choose an earlier time.");
    }
    if (!restore.complete() && scope.to() != null) {
      warnings.add(
          "The history is not known to be complete: soft delete does not cover this time, so versions that clients or expiry rules deleted for good are missing.");
    }
    if (restore.hasExpiry()) {
      warnings.add(
          "Expiry rules apply to this bucket. They spare the restored objects for seven days, so check them before then.");
    }
    if (restore.exposes()) {
      warnings.add(
          "Access to the bucket is wider than it was for this data, which may become readable to more users, or to everyone. Check the bucket's policy, ACL and public access block.");
    }
    if (restore.closes()) {
      warnings.add(
          "The bucket returns closed to all but administrators, because its name has belonged to other data, its policy was not kept, or access to it was widened before its deletion. Check the grants for its name and its policy, then open it.");
    }
    return JsonObject.of("id", restore.id().id(), "bucket", restore.id().bucket())
        .put("to", scope.to())
        .put("prefixes", scope.prefixes())
        .put("keys", scope.keys())
        .put("dry_run", scope.dryRun())
        .put("remove_newer", scope.removeNewer())
        .put("state", incomplete ? "incomplete" : restore.state().label())
        .put("error", restore.error())
        .put("started", restore.started())
        .put("finished", restore.finished())
        .put("history_complete", restore.complete())
        .put("counts", counts)
        .put("unreadable_keys", restore.unreadableKeys())
        .put("left_behind", JsonObject.of("objects", leftObjects, "versions", leftVersions))
        .put("closes", restore.closes())
        .put("warnings", warnings)
        .put("undo_command", scope.dryRun() ? null : undoCommand(restore));
  }

  private static String undoCommand(Restore restore) {
    var text = new StringBuilder("kintsugi buckets restore ").append(restore.id().bucket());
    var scope = restore.scope();
    scope.prefixes().forEach(prefix -> text.append(" --prefix=").append(CommandText.quote(prefix)));
    scope.keys().forEach(key -> text.append(" --key=").append(CommandText.quote(key)));
    return text + " --to " + restore.started() + " --remove-newer";
  }
}
