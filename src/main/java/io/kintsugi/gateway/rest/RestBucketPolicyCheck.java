package io.kintsugi.gateway.rest;

import static io.kintsugi.common.authorization.ConditionValues.optional;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.ConditionKeys;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.gateway.rest.RestAccessRule.GrantRequired;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.rest.resource.object.ContentRequests;
import io.kintsugi.gateway.rest.support.BucketAccessLoader;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.vertx.core.Future;
import io.vertx.ext.web.RoutingContext;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Authorizes the data routes as the S3 actions that they amount to.
///
/// The policy is loaded before the body is read, and evaluated after validation, so that it sees
/// the same key as the handler.
final class RestBucketPolicyCheck {
  private static final String TREE_ROUTES = "/api/v1/trees/";

  private final BucketAccessLoader loader;

  RestBucketPolicyCheck(BucketAccessLoader loader) {
    this.loader = loader;
  }

  /// Fails with FORBIDDEN if the caller lacks the grant, and no policy could make up for it.
  Future<Void> load(
      RoutingContext context, ApiOperation operation, Principal principal, GrantRequired grant) {
    AccessPolicy.requireConfirmed(principal);
    var bucket =
        grant.blockStore() ? Principal.BLOCK_STORE : requireNonNull(context.pathParam("name"));
    return loader
        .load(context.request(), principal, bucket, operation.path().startsWith(TREE_ROUTES))
        .map(access -> {
          if (grant.blockStore() || !access.mayBeAllowedByPolicy()) {
            AccessPolicy.require(principal, grant.level(), bucket);
          }
          context.put(RestRequest.ACCESS_KEY, access);
          return null;
        });
  }

  /// Throws FORBIDDEN unless a grant or a policy allows the request, and no policy denies it.
  void require(ApiOperation operation, RestRequest request, boolean blockStore) {
    var access = request.access();
    switch (operation.id()) {
      case "listObjects", "listTreeFiles" -> requireListing(request, S3Action.LIST_BUCKET);
      case "listObjectVersions" -> requireListing(request, S3Action.LIST_BUCKET_VERSIONS);
      case "shareObject", "shareTreeFile" -> requireOnObject(S3Action.GET_OBJECT, request, false);
      // The handlers decide, because the actions or their conditions depend on the body or object.
      case "getBucketRights",
          "getTreeRights",
          "deleteObjects",
          "deleteTreeFiles",
          "restoreObjectVersion",
          "putObjectTags",
          "putObjectRetention",
          "deleteObjectRetention",
          "putObjectLegalHold" -> {}
      case "listBlocks", "countBlocks" ->
          access.require(access.toRequest(S3Action.LIST_BUCKET, null, null));
      case "listUploads", "listTreeUploads" ->
          requireListing(request, S3Action.LIST_BUCKET_UPLOADS);
      case "getUpload", "getTreeUpload" ->
          requireOnObject(S3Action.LIST_MULTIPART_UPLOAD_PARTS, request, false);
      case "abortUpload", "abortTreeUpload" ->
          requireOnObject(S3Action.ABORT_MULTIPART_UPLOAD, request, false);
      // As in S3, an upload gets its settings when it starts, and its precondition when it ends.
      case "createUpload", "createTreeUpload" ->
          requireUploadStep(request, ConditionKeys::isPrecondition);
      case "writeUploadPart", "writeTreeUploadPart" ->
          requireUploadStep(
              request,
              key -> ConditionKeys.isPrecondition(key) || ConditionKeys.isFixedAtCreation(key));
      case "completeUpload", "completeTreeUpload" ->
          requireUploadStep(request, ConditionKeys::isFixedAtCreation);
      default -> requireOnObject(actionOf(operation), request, blockStore);
    }
  }

  private static S3Action actionOf(ApiOperation operation) {
    return switch (operation.method()) {
      case "GET" -> S3Action.GET_OBJECT;
      case "DELETE" -> S3Action.DELETE_OBJECT;
      default -> S3Action.PUT_OBJECT;
    };
  }

  private static void requireListing(RestRequest request, S3Action action) {
    var access = request.access();
    access.require(
        access.toListing(
            action,
            requireNonNullElse(queryText(request, "prefix"), ""),
            queryText(request, "delimiter"),
            request.query(query -> query.requiredInt("limit"))));
  }

  private static void requireUploadStep(RestRequest request, Predicate<String> checkedElsewhere) {
    requireOnObject(S3Action.PUT_OBJECT, request, false, checkedElsewhere);
  }

  private static void requireOnObject(S3Action action, RestRequest request, boolean blockStore) {
    requireOnObject(action, request, blockStore, _ -> false);
  }

  private static void requireOnObject(
      S3Action action,
      RestRequest request,
      boolean blockStore,
      Predicate<String> checkedElsewhere) {
    var access = request.access();
    var key =
        blockStore ? request.pathParam("cid") : request.query(query -> query.requiredText("key"));
    var versionId = queryText(request, "version_id");
    var values =
        Map.of(
            ConditionKeys.IF_MATCH, optional(request.header("If-Match")),
            ConditionKeys.IF_NONE_MATCH, optional(request.header("If-None-Match")));
    var target = access.toRequest(action, key, versionId, values, checkedElsewhere);
    access.require(target);
    if (!blockStore
        && action != S3Action.GET_OBJECT
        && ContentRequests.condition(request).revealsObject()) {
      access.require(access.toRequest(S3Action.GET_OBJECT, key, versionId, values));
    }
    request.setLinkTargetCheck((entry, cached) -> access.requireLinkTarget(target, entry, cached));
  }

  private static @Nullable String queryText(RestRequest request, String name) {
    return request.query(query -> Optional.ofNullable(query.text(name))).orElse(null);
  }
}
