package io.kintsugi.gateway.rest.resource.tree;

import io.kintsugi.common.health.TreeDurability;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ListTrees;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CancelVerification;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.GetMaintenanceStatus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenanceStatus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MarkCorrupt;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.tree.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.JsonNumbers;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// REST endpoints to start and cancel the verification of a tree, and to report the state of its
/// replicas and its maintenance.
public record TreeMaintenanceResource(MessageBus bus) {
  private static final String OFF = "off";

  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/trees/{name}/verify", this::get),
        RestRoute.post("/api/v1/trees/{name}/verify", this::verify),
        RestRoute.delete("/api/v1/trees/{name}/verify", this::cancel),
        RestRoute.post("/api/v1/trees/{name}/mark-corrupt", this::markCorrupt),
        RestRoute.get("/api/v1/durability/trees", _ -> durability()));
  }

  private Future<RestResponse> cancel(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    return bus.request(TreeMaintenanceContract.CANCEL_VERIFICATION, new CancelVerification(name))
        .map(maintenance -> RestResponse.data(toJson(name, maintenance)));
  }

  private Future<RestResponse> markCorrupt(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    var key = httpRequest.query(query -> query.requiredText("key"));
    httpRequest.addLogContext("object", key);
    return bus.request(TreeMaintenanceContract.MARK_CORRUPT, new MarkCorrupt(name, key))
        .map(maintenance -> RestResponse.data(toJson(name, maintenance)));
  }

  private Future<RestResponse> durability() {
    return listDurability()
        .map(trees -> RestResponse.list("trees", trees, TreeMaintenanceResource::describe));
  }

  private static JsonObject describe(TreeDurability tree) {
    var verifiedAt = ResponseEnvelope.timeOrNull(tree.verifiedAt());
    return JsonObject.mapFrom(tree).put("verified_at", verifiedAt);
  }

  public Future<List<TreeDurability>> listDurability() {
    var trees = bus.request(TreeContract.LIST_TREES, new ListTrees());
    var origins = bus.request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins());
    return Future.all(trees, origins)
        .compose(_ ->
            Future.all(
                trees.result().trees().stream()
                    .map(tree -> durabilityOf(tree, origins.result().origins()))
                    .toList()))
        .map(reports -> reports.list());
  }

  private Future<TreeDurability> durabilityOf(Tree tree, List<OriginState> origins) {
    return bus.request(
            TreeMaintenanceContract.GET_MAINTENANCE_STATUS, new GetMaintenanceStatus(tree.name()))
        .map(maintenance -> TreeDurability.of(tree, maintenance, origins));
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    return bus.request(
            TreeMaintenanceContract.GET_MAINTENANCE_STATUS, new GetMaintenanceStatus(name))
        .map(maintenance -> RestResponse.data(toJson(name, maintenance)));
  }

  private Future<RestResponse> verify(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    return bus.request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree(name))
        .map(maintenance -> RestResponse.data(toJson(name, maintenance)));
  }

  /// Reads the maintenance fields of a tree definition. Returns null if none is present.
  static @Nullable MaintenancePolicy readPolicy(JsonFieldReader body, boolean writes) {
    var mirror = body.choice("mirror", MirrorMode.class);
    var intervalMillis = body.durationMillis("verify", OFF, MaintenancePolicy.NEVER);
    var megabytes = body.intValue("bandwidth_limit_mbps");
    if (mirror == null && intervalMillis == null && megabytes == null) {
      return null;
    }
    var defaults = MaintenancePolicy.defaults(writes);
    return new MaintenancePolicy(
        Objects.requireNonNullElse(mirror, defaults.mirror()),
        Objects.requireNonNullElse(intervalMillis, defaults.verifyEveryMillis()),
        megabytes == null ? defaults.bytesPerSecond() : megabytes * BYTES_PER_MEGABYTE);
  }

  static JsonObject toJson(MaintenancePolicy maintenance) {
    boolean never = maintenance.verifyEveryMillis() == MaintenancePolicy.NEVER;
    return new JsonObject()
        .put("mirror", maintenance.mirror().toString())
        .put("verify", never ? OFF : DurationFormat.formatExact(maintenance.verifyEveryMillis()))
        .put("verify_seconds", JsonNumbers.seconds(maintenance.verifyEveryMillis()))
        .put("bandwidth_limit_mbps", maintenance.bytesPerSecond() / BYTES_PER_MEGABYTE);
  }

  private static JsonObject toJson(String name, MaintenanceStatus maintenance) {
    var corrupt =
        maintenance.corruptReplicas().stream().map(TreeMaintenanceResource::toJson).toList();
    var verification = maintenance.verification();
    var mirroring = maintenance.mirroring();
    return new JsonObject()
        .put("name", name)
        .put("verification", verification == null ? null : toJson(verification))
        .put("next", ResponseEnvelope.timeOrNull(maintenance.nextVerification()))
        .put("corrupt", corrupt)
        .put("missing_mounts", maintenance.missingMounts())
        .put("mirroring", mirroring == null ? null : toJson(mirroring));
  }

  private static JsonObject toJson(Verification verification) {
    var sources = new JsonArray();
    for (var source : verification.sources()) {
      sources.add(
          new JsonObject()
              .put("origin", source.originId())
              .put("path", source.path())
              .put("at", source.after())
              .put("done", source.ended())
              .put("error", source.error())
              .put("unreadable_paths", unreadablePaths(source))
              .mergeIn(counts(List.of(source))));
    }
    var outcome = verification.hasCompleted() ? "completed" : "cancelled";
    return new JsonObject()
        .put("status", verification.ended() == null ? "running" : outcome)
        .put("started_at", ResponseEnvelope.time(verification.started()))
        .put("completed_at", ResponseEnvelope.timeOrNull(verification.ended()))
        .mergeIn(counts(verification.sources()))
        .put("sources", sources);
  }

  private static List<JsonObject> unreadablePaths(SourceProgress source) {
    return source.unreadablePaths().stream()
        .map(skipped -> JsonObject.of("path", skipped.path(), "reason", skipped.reason()))
        .toList();
  }

  private static JsonObject counts(List<SourceProgress> sources) {
    return new JsonObject()
        .put("files", sum(sources, SourceProgress::files))
        .put("bytes", sum(sources, SourceProgress::bytes))
        .put("bytes_read", sum(sources, SourceProgress::readBytes))
        .put("unreadable", sum(sources, SourceProgress::unreadable))
        .put("corrupt", sum(sources, SourceProgress::corrupt));
  }

  private static long sum(List<SourceProgress> sources, ToLongFunction<SourceProgress> count) {
    return sources.stream().mapToLong(count).sum();
  }

  private static JsonObject toJson(CorruptReplica replica) {
    return new JsonObject()
        .put("origin", replica.originId())
        .put("path", replica.path())
        .put("size", replica.fingerprint().sizeBytes())
        .put("sha256", replica.sha256())
        .put("found_sha256", replica.corruptSha256())
        .put("status", replica.state().toString())
        .put("reason", replica.reason());
  }

  private static JsonObject toJson(MirrorProgress pass) {
    return new JsonObject()
        .put("status", pass.ended() == null ? "running" : "completed")
        .put("started_at", ResponseEnvelope.time(pass.started()))
        .put("completed_at", ResponseEnvelope.timeOrNull(pass.ended()))
        .put("keys", pass.keys())
        .put("copies_made", pass.synced())
        .put("bytes", pass.sizeBytes())
        .put("bytes_sent", pass.sentBytes())
        .put("bytes_moved", pass.movedBytes())
        .put("failed", pass.failed())
        .put("reason", pass.reason());
  }
}
