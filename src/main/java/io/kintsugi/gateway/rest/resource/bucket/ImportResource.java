package io.kintsugi.gateway.rest.resource.bucket;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.ChangeImport;
import io.kintsugi.contract.importer.ImportContract.ControlImport;
import io.kintsugi.contract.importer.ImportContract.DeletedCopies;
import io.kintsugi.contract.importer.ImportContract.GetImport;
import io.kintsugi.contract.importer.ImportContract.HiddenSearch;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportAction;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportStatus;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.ListImports;
import io.kintsugi.contract.importer.ImportContract.ListSourceBuckets;
import io.kintsugi.contract.importer.ImportContract.MovePlan;
import io.kintsugi.contract.importer.ImportContract.MoveReport;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ImportContract.SpaceEstimate;
import io.kintsugi.contract.importer.ImportContract.StartImport;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints for imports from other S3 servers. No response contains the source's credentials.
public record ImportResource(RuntimeEnvironment env) {
  private static final String IMPORTS = "/api/v1/imports";
  private static final String IMPORT = IMPORTS + "/{id}";

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(IMPORTS, _ -> list()),
        RestRoute.post(IMPORTS, this::start),
        RestRoute.post("/api/v1/import-sources/buckets", this::listSourceBuckets),
        RestRoute.get(
            IMPORT, request -> call(ImportContract.GET_IMPORT, new GetImport(id(request)))),
        RestRoute.patch(IMPORT, this::change),
        RestRoute.delete(IMPORT, this::remove),
        RestRoute.post(IMPORT + "/actions", this::act));
  }

  private static String id(RestRequest request) {
    return request.pathParam("id");
  }

  private Future<RestResponse> act(RestRequest request) {
    return call(
        ImportContract.CONTROL_IMPORT,
        request.body(body ->
            new ControlImport(
                id(request),
                LabeledEnum.parse(ImportAction.class, body.requiredText("action")),
                readDecision(body),
                request.acceptedRisks())));
  }

  static @Nullable HoldDecision readDecision(JsonFieldReader body) {
    var confirmed = body.text("confirm_deletions");
    var kept = body.text("keep_copies");
    if (confirmed == null) {
      return kept == null ? null : new HoldDecision(kept, false, 0);
    }
    if (kept != null) {
      throw KintsugiException.invalid("Either confirm the deletions or keep the copies, not both.");
    }
    var parts = confirmed.split(":", -1);
    if (parts.length != 2) {
      throw KintsugiException.invalid(
          "Add the number of held versions from the status, as in " + confirmed + ":140.");
    }
    return new HoldDecision(parts[0], true, Long.parseLong(parts[1]));
  }

  private Future<RestResponse> list() {
    return env.bus()
        .request(ImportContract.LIST_IMPORTS, new ListImports())
        .map(list -> RestResponse.list("imports", list.imports(), status -> toJson(status, false)));
  }

  private Future<RestResponse> start(RestRequest request) {
    return env.bus()
        .request(ImportContract.START_IMPORT, request.body(ImportResource::readStart))
        .map(status -> RestResponse.created(toJson(status, true)));
  }

  private Future<RestResponse> listSourceBuckets(RestRequest request) {
    var call = request.body(body -> new ListSourceBuckets(readSource(body), readCredentials(body)));
    return env.bus()
        .request(ImportContract.LIST_SOURCE_BUCKETS, call)
        .map(list -> RestResponse.data(JsonObject.of("buckets", list.buckets())));
  }

  private static ImportSource readSource(JsonFieldReader body) {
    return new ImportSource(
        body.requiredText("endpoint").replaceFirst("/$", ""),
        requireNonNullElse(body.text("region"), "us-east-1"),
        requireNonNullElse(body.flag("path_style"), true),
        body.text("ca_certificates"),
        body.textsOrEmpty("buckets"),
        body.isSet("merge"),
        body.isSet("users"),
        requireNonNullElse(body.text("prefix"), ""),
        body.isSet("move"));
  }

  private static StartImport readStart(JsonFieldReader body) {
    return new StartImport(
        readSource(body),
        readCredentials(body),
        new ImportPace(
            requireNonNullElse(body.bytesPerSecond("bytes_per_second"), 0L),
            requireNonNullElse(readInterval(body), 0L)),
        body.isSet("dry_run"));
  }

  private static SourceCredentials readCredentials(JsonFieldReader body) {
    return new SourceCredentials(
        body.requiredText("access_key"),
        body.requiredText("secret_key"),
        body.text("session_token"));
  }

  private static @Nullable Long readInterval(JsonFieldReader body) {
    return body.durationMillis("interval", "off", 0);
  }

  private Future<RestResponse> change(RestRequest request) {
    return call(
        ImportContract.CHANGE_IMPORT,
        request.body(body ->
            new ChangeImport(
                id(request),
                body.bytesPerSecond("bytes_per_second"),
                readInterval(body),
                Stream.of("access_key", "secret_key", "session_token").anyMatch(body::has)
                    ? readCredentials(body)
                    : null,
                readHiddenSearch(body))));
  }

  private static @Nullable HiddenSearch readHiddenSearch(JsonFieldReader body) {
    var names = body.texts("hidden_keys");
    var search = body.object("hidden_search");
    if (search == null) {
      return names == null ? null : new HiddenSearch(names, Map.of(), List.of(), 0, false);
    }
    if (names == null) {
      throw KintsugiException.invalid("hidden_search describes hidden_keys, which is missing.");
    }

    var versionIds = new HashMap<String, List<String>>();
    search
        .objects("versions")
        .forEach(each -> versionIds.put(each.requiredText("name"), each.textsOrEmpty("ids")));
    return new HiddenSearch(
        names,
        versionIds,
        search.textsOrEmpty("drives"),
        requireNonNullElse(search.longValue("age_millis"), 0L),
        search.isSet("partial"));
  }

  private Future<RestResponse> remove(RestRequest request) {
    return call(
        ImportContract.CONTROL_IMPORT,
        new ControlImport(id(request), ImportAction.REMOVE, null, request.acceptedRisks()));
  }

  private <Q extends Record> Future<RestResponse> call(
      RpcMethod<Q, ImportStatus> method, Q request) {
    return env.bus()
        .request(method, request)
        .map(status -> RestResponse.data(toJson(status, true)));
  }

  private JsonObject toJson(ImportStatus status, boolean withIssues) {
    var pass = status.pass();
    var progress = status.progress();
    var caughtUp = pass == null || status.state().isEnded() ? null : pass.caughtUp();
    long intervalMillis = status.pace().intervalMillis();
    return new JsonObject()
        .put("id", status.id())
        .put("endpoint", status.source().endpoint())
        .put("region", status.source().region())
        .put("path_style", status.source().pathStyle())
        .put("ca_certificates", status.source().caCertificates())
        .put("buckets", status.source().buckets())
        .put("merge", status.source().merge())
        .put("users", status.source().users())
        .put("prefix", status.source().prefix())
        .put("move", status.source().move())
        .put("bytes_per_second", status.pace().bytesPerSecond())
        .put("interval", intervalMillis == 0 ? "off" : DurationFormat.formatExact(intervalMillis))
        .put("searched_drives", status.searchedDrives())
        .put("state", status.state().label())
        .put("steps", status.steps().stream().map(ImportStep::label).toList())
        .put("reason", status.reason())
        .put("failed_attempts", status.failedAttempts())
        .put("created_at", ResponseEnvelope.timeOrNull(status.created()))
        .put(
            "lag_seconds",
            caughtUp == null
                ? null
                : Long.valueOf(
                    Math.max(0, Duration.between(caughtUp, env.clock().instant()).toSeconds())))
        .put(
            "progress",
            progress == null
                ? null
                : JsonObject.of(
                    "fraction",
                    progress.fraction(),
                    "bytes_per_second",
                    progress.bytesPerSecond(),
                    "eta_seconds",
                    progress.etaSeconds()))
        .put("pass", pass == null ? null : toJson(pass, withIssues));
  }

  private static JsonObject toJson(PassReport pass, boolean withIssues) {
    var counts = pass.counts();
    var totals = pass.totals();
    var leftOut = pass.leftOutUsers();
    var space = pass.space();
    var move = requireNonNullElse(pass.move(), MoveReport.EMPTY);
    var plan = move.plan();
    var json =
        new JsonObject()
            .put("number", pass.number())
            .put("kind", pass.kind().label())
            .put("started_at", ResponseEnvelope.timeOrNull(pass.started()))
            .put("ended_at", ResponseEnvelope.timeOrNull(pass.ended()))
            .put("buckets_done", pass.bucketsDone())
            .put("buckets_total", pass.bucketsTotal())
            .put("bucket", pass.bucket())
            .put("versions", counts.versions())
            .put("bytes", counts.bytes())
            .put("total_versions", totals == null ? null : Long.valueOf(totals.versions()))
            .put("total_bytes", totals == null ? null : Long.valueOf(totals.bytes()))
            .put("space", space == null ? null : toJson(space))
            .put("copied", counts.copied())
            .put("copied_bytes", counts.copiedBytes())
            .put("freed", move.freedVersions())
            .put("freed_bytes", move.freedBytes())
            .put("plan", plan == null ? null : toJson(plan, pass.issues()))
            .put("updated", counts.updated())
            .put("deleted", counts.deleted())
            .put("held_buckets", requireNonNullElse(pass.heldBuckets(), Map.of()))
            .put("deletions", toJson(requireNonNullElse(pass.deletions(), Map.of())))
            .put(
                "left_out_users",
                leftOut == null
                    ? null
                    : JsonObject.of("count", leftOut.count(), "names", leftOut.names()))
            .put("errors", counts.errors())
            .put("notes", counts.notes());
    return withIssues
        ? json.put("issues", pass.issues().stream().map(ImportResource::toJson).toList())
        : json;
  }

  /// The time keeps its fraction, so that it can be passed to a restore.
  private static List<JsonObject> toJson(Map<String, DeletedCopies> deletions) {
    return deletions.entrySet().stream()
        .map(entry ->
            JsonObject.of("bucket", entry.getKey(), "versions", entry.getValue().versions())
                .put("since", entry.getValue().since().truncatedTo(ChronoUnit.MICROS)))
        .toList();
  }

  private static JsonObject toJson(SpaceEstimate space) {
    var buckets =
        space.buckets().stream()
            .map(each ->
                JsonObject.of(
                    "bucket", each.bucket(), "bytes", each.bytes(), "disk_bytes", each.diskBytes()))
            .toList();
    return JsonObject.of(
        "layout", space.layout().toString(), "free_bytes", space.freeBytes(), "buckets", buckets);
  }

  private static JsonObject toJson(MovePlan plan, List<ImportIssue> issues) {
    var buckets =
        plan.buckets().stream()
            .map(each ->
                new JsonObject()
                    .put("bucket", each.bucket())
                    .put("old_bytes", each.oldBytes())
                    .put("current_bytes", each.currentBytes())
                    .put("locked_bytes", each.lockedBytes())
                    .put("unavailable_seconds", each.unavailableSeconds()))
            .toList();
    return new JsonObject()
        .put(
            "fits",
            plan.missingBytes() == 0
                && issues.stream().noneMatch(issue -> issue.code() == ImportIssueCode.NO_SPACE))
        .put("peak_bytes", plan.peakBytes())
        .put("room_bytes", plan.roomBytes())
        .put("reserve_bytes", plan.reserveBytes())
        .put("bytes_per_second", plan.bytesPerSecond())
        .put("seconds", plan.seconds())
        .put("buckets", buckets);
  }

  static JsonObject toJson(ImportIssue issue) {
    return new JsonObject()
        .put("code", issue.code().label())
        .put("error", issue.code().isError())
        .put("bucket", issue.bucket())
        .put("key", issue.key())
        .put("version_id", issue.versionId())
        .put("message", issue.message());
  }
}
