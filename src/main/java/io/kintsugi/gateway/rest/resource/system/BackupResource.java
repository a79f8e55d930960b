package io.kintsugi.gateway.rest.resource.system;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.BackupContract.BackupSummary;
import io.kintsugi.contract.metadata.BackupContract.ClusterKeyState;
import io.kintsugi.contract.metadata.BackupContract.ConfirmKeyCopy;
import io.kintsugi.contract.metadata.BackupContract.CreateBackup;
import io.kintsugi.contract.metadata.BackupContract.GetClusterKeyState;
import io.kintsugi.contract.metadata.BackupContract.RestoreBackup;
import io.kintsugi.contract.metadata.BackupContract.RestoreReport;
import io.kintsugi.contract.metadata.BackupContract.RetireKeys;
import io.kintsugi.contract.metadata.BackupContract.RotateClusterKey;
import io.kintsugi.contract.metadata.BackupDifference;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// REST endpoints to create and restore a backup, and to copy and rotate the cluster key.
public record BackupResource(MessageBus bus) {
  private static final Pattern CURSOR = Pattern.compile("([0-3])-([0-2])-(\\d{1,18})-(\\d{1,15})");

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/admin/backup", this::create),
        RestRoute.post("/admin/backup/metrics", this::backUpMetrics),
        new RestRoute("POST", "/admin/restore", RestRoute.BodyType.BACKUP, this::restore),
        RestRoute.get(
            "/admin/cluster-key",
            _ -> requestKey(BackupContract.GET_CLUSTER_KEY_STATE, new GetClusterKeyState())),
        RestRoute.post("/admin/cluster-key/confirm", this::confirmKeyCopy),
        RestRoute.post(
            "/admin/cluster-key/rotate",
            _ -> requestKey(BackupContract.ROTATE_CLUSTER_KEY, new RotateClusterKey())),
        RestRoute.post(
            "/admin/cluster-key/retire",
            _ -> requestKey(BackupContract.RETIRE_KEYS, new RetireKeys())));
  }

  private Future<RestResponse> backUpMetrics(RestRequest request) {
    var cursor = request.query(query -> Optional.ofNullable(query.text("cursor")));
    return bus.request(
            BackupContract.BACK_UP_METRICS,
            cursor.map(BackupResource::parse).orElse(MetricCursor.START))
        .map(part ->
            RestResponse.data(
                new JsonObject()
                    .put("samples", part.samples())
                    .put("content", part.content())
                    .put("next_cursor", format(part.next()))));
  }

  private static MetricCursor parse(String cursor) {
    var fields = CURSOR.matcher(cursor);
    if (!fields.matches()) {
      throw KintsugiException.invalid("cursor must be the next_cursor of an earlier response");
    }
    return new MetricCursor(
        Integer.parseInt(fields.group(1)),
        Integer.parseInt(fields.group(2)),
        Long.parseLong(fields.group(3)),
        Long.parseLong(fields.group(4)));
  }

  private static @Nullable String format(@Nullable MetricCursor cursor) {
    return cursor == null
        ? null
        : "%s-%s-%s-%s"
            .formatted(
                cursor.partition(), cursor.resolution(), cursor.receivedMillis(), cursor.offset());
  }

  private <Q extends Record> Future<RestResponse> requestKey(
      RpcMethod<Q, ClusterKeyState> method, Q request) {
    return bus.request(method, request).map(BackupResource::describeKey);
  }

  private Future<RestResponse> confirmKeyCopy(RestRequest request) {
    return requestKey(
        BackupContract.CONFIRM_KEY_COPY,
        request.body(body -> new ConfirmKeyCopy(body.text("key_id"))));
  }

  private static RestResponse describeKey(ClusterKeyState key) {
    var pending = key.pending();
    var retirement = key.retirement();
    return RestResponse.data(
        new JsonObject()
            .put("key_id", key.keyId())
            .put("node", key.node())
            .put("file", key.file())
            .put("copy_confirmed", key.copyConfirmed())
            .put(
                "pending",
                pending == null
                    ? null
                    : JsonObject.of("key_id", pending.keyId(), "file", pending.file()))
            .put("old_generations", key.oldGenerations())
            .put("outdated_origins", new JsonArray(key.outdatedOrigins()))
            .put(
                "retirement",
                retirement == null
                    ? null
                    : JsonObject.of(
                        "remaining_segments", retirement.remainingSegments(),
                        "total_segments", retirement.totalSegments(),
                        "waiting_for", retirement.waitingFor())));
  }

  private Future<RestResponse> create(RestRequest request) {
    var cursor = request.query(query -> Optional.ofNullable(query.text("cursor")));
    return bus.request(BackupContract.CREATE_BACKUP, new CreateBackup(cursor.orElse("")))
        .map(part ->
            toJson(part.summary()).put("content", part.content()).put("next_cursor", part.next()))
        .map(RestResponse::data);
  }

  private Future<RestResponse> restore(RestRequest request) {
    boolean dryRun = request.query(query -> query.isSet("dry_run"));
    boolean disableExpiry = request.query(query -> query.isSet("disable_expiry"));
    boolean keepRestrictions = request.query(query -> query.isSet("keep_restrictions"));
    var review = request.query(query -> Optional.ofNullable(query.text("review")));
    return bus.request(
            BackupContract.RESTORE_BACKUP,
            new RestoreBackup(
                request.bytes().toString(ISO_8859_1),
                dryRun,
                disableExpiry,
                keepRestrictions,
                review.orElse(null),
                request.caller(),
                request.acceptedRisks()))
        .map(report -> RestResponse.data(toJson(report).put("dry_run", dryRun)));
  }

  private static JsonObject toJson(RestoreReport report) {
    var differences = report.differences().stream().map(BackupResource::toJson).toList();
    var refusals =
        report.refusals().stream()
            .map(each ->
                JsonObject.of("risk", each.risk().label(), "consequence", each.consequence()))
            .toList();
    var page = report.page();
    return toJson(report.summary())
        .put("differences", new JsonArray(differences))
        .put("refusals", new JsonArray(refusals))
        .put("review", report.review())
        .put(
            "page", page == null ? null : JsonObject.of("first", page.first(), "next", page.next()))
        .put("warnings", new JsonArray(report.warnings()))
        .put("changed_policies", new JsonArray(report.changedPolicies()));
  }

  private static JsonObject toJson(BackupDifference difference) {
    return new JsonObject()
        .put("kind", difference.kind())
        .put("name", difference.name())
        .put("state", difference.state().label())
        .put("detail", difference.detail())
        .put("action", difference.action().label())
        .put("widens_access", difference.widensAccess())
        .put("reason", difference.reason());
  }

  private static JsonObject toJson(BackupSummary summary) {
    var tables = new JsonArray();
    for (var table : summary.tables()) {
      tables.add(new JsonObject().put("table", table.table()).put("rows", table.rows()));
    }
    return new JsonObject()
        .put("created_at", ResponseEnvelope.time(summary.createdAt()))
        .put("tables", tables)
        .put("skipped_schemas", new JsonArray(summary.skippedSchemas()));
  }
}
