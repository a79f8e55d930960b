package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.tree.TreeWriteContract.DeletedEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.ErrorResponse;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints that delete several objects or tree files. As in S3, each key is authorized by
/// itself, and one that is refused does not stop the others.
public record ObjectDeletionResource(MessageBus bus) {
  private record Target(String key, @Nullable String versionId) {
    JsonObject toRefusal(FailureCode code, String message) {
      var error = ErrorResponse.of(KintsugiException.of(code, message));
      return new JsonObject()
          .put("key", key)
          .put("version_id", versionId)
          .put("code", error.code().name())
          .put("message", error.message());
    }
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/api/v1/buckets/{name}/delete", this::deleteObjects),
        RestRoute.post("/api/v1/trees/{name}/delete", this::deleteTreeFiles));
  }

  static boolean asksForBypass(RestRequest request) {
    return request.query(query -> query.isSet("bypass_governance"));
  }

  /// Says why the catalog has refused to delete a key.
  static String explain(FailureCode code) {
    return switch (code) {
      case FORBIDDEN -> "it is protected by a retention period or a legal hold";
      case QUOTA_EXCEEDED ->
          "it has no current version, and another delete marker would exceed the quota";
      default -> "it does not match the condition of the request";
    };
  }

  private Future<RestResponse> deleteObjects(RestRequest request) {
    var bucket = ObjectResource.requireUserBucket(request);
    var access = request.access();
    boolean bypass = asksForBypass(request);
    Function<Target, DeleteKey> toKey =
        target ->
            new DeleteKey(
                target.key(),
                target.versionId(),
                WritePrecondition.NONE,
                bypass
                    && access.allows(
                        toAction(access, S3Action.BYPASS_GOVERNANCE_RETENTION, target)));
    return delete(
        request,
        targets ->
            bus.request(
                    CatalogContract.DELETE_OBJECTS,
                    new DeleteObjects(bucket, targets.stream().map(toKey).toList()))
                .map(result ->
                    result.keys().stream().flatMap(ObjectDeletionResource::refusalOf).toList()));
  }

  private static Stream<JsonObject> refusalOf(DeletedKey outcome) {
    if (outcome.failedCode() == null) {
      return Stream.empty();
    }
    var code = FailureCode.valueOf(outcome.failedCode());
    return Stream.of(
        new Target(outcome.key(), outcome.versionId())
            .toRefusal(code, "Not deleted: " + explain(code)));
  }

  private Future<RestResponse> deleteTreeFiles(RestRequest request) {
    var tree = request.bucket();
    return delete(
        request,
        targets -> {
          var entries =
              targets.stream()
                  .map(target -> new DeleteEntry(target.key(), WritePrecondition.NONE))
                  .toList();
          return bus.request(TreeWriteContract.DELETE_ENTRIES, new DeleteEntries(tree, entries))
              .map(result ->
                  result.entries().stream().flatMap(ObjectDeletionResource::refusalOf).toList());
        });
  }

  private static Stream<JsonObject> refusalOf(DeletedEntry outcome) {
    var message = requireNonNullElse(outcome.errorMessage(), "Not deleted");
    return outcome.errorCode() == null
        ? Stream.empty()
        : Stream.of(
            new Target(outcome.key(), null)
                .toRefusal(FailureCode.valueOf(outcome.errorCode()), message));
  }

  /// @param deleter deletes the permitted targets, and returns the refusals
  private static Future<RestResponse> delete(
      RestRequest request, Function<List<Target>, Future<List<JsonObject>>> deleter) {
    var targets =
        request.body(body ->
            body.objects("objects").stream()
                .map(each -> new Target(each.requiredText("key"), each.text("version_id")))
                .distinct()
                .toList());
    var access = request.access();
    access.expectDecisions(targets.size());
    var permitted = new ArrayList<Target>();
    var refused = new ArrayList<JsonObject>();
    for (var target : targets) {
      var action = toAction(access, S3Action.DELETE_OBJECT, target);
      if (access.allows(action)) {
        permitted.add(target);
      } else {
        if (refused.isEmpty()) {
          request.explain(access.denied(action, AccessDecision.DENIED_BY_DEFAULT));
        }
        refused.add(target.toRefusal(FailureCode.FORBIDDEN, "Not deleted: you are not allowed to"));
      }
    }
    // A caller who may delete nothing does not learn whether the bucket exists.
    Future<List<JsonObject>> failed =
        permitted.isEmpty() ? Future.succeededFuture(List.of()) : deleter.apply(permitted);
    return failed.map(more -> {
      refused.addAll(more);
      return RestResponse.data(
          JsonObject.of("deleted", targets.size() - refused.size(), "refused", refused));
    });
  }

  private static RequestedAction toAction(BucketAccess access, S3Action action, Target target) {
    return access.action(action, target.key(), target.versionId());
  }
}
