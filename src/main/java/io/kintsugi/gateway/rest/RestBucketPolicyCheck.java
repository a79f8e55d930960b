package io.kintsugi.gateway.rest;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.RequestedAction.Step;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.RestAccessRule.GrantRequired;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.rest.resource.object.ContentRequests;
import io.kintsugi.gateway.rest.support.BucketAccessLoader;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.vertx.core.Future;
import io.vertx.ext.web.RoutingContext;
import java.util.Set;
import java.util.stream.Stream;

/// Authorizes the data routes as the S3 actions that they amount to.
///
/// The policy is loaded before the body is read, and evaluated after validation, so that it sees
/// the same key as the handler.
final class RestBucketPolicyCheck {
  private static final String TREE_ROUTES = "/api/v1/trees/";

  /// These depend on the bucket's owner and settings, whoever calls them.
  private static final Set<String> CREATING_OPERATIONS =
      Set.of("writeObject", "createUpload", "restoreObjectVersion");

  private final BucketAccessLoader loader;

  RestBucketPolicyCheck(BucketAccessLoader loader) {
    this.loader = loader;
  }

  /// Fails with FORBIDDEN if the caller lacks the grant, and no policy or ACL could make up for it.
  Future<Void> load(
      RoutingContext context, ApiOperation operation, Principal principal, GrantRequired grant) {
    AccessPolicy.requireConfirmed(principal);
    var bucket =
        grant.blockStore() ? Principal.BLOCK_STORE : requireNonNull(context.pathParam("name"));
    boolean isTree = operation.path().startsWith(TREE_ROUTES);
    boolean creates = CREATING_OPERATIONS.contains(operation.id());
    return loader
        .load(context.request(), principal, bucket, isTree, creates)
        .compose(loaded -> {
          context.put(RestRequest.ACCESS_KEY, loaded);
          var access = loaded.access();
          if (AccessPolicy.allows(principal, grant.level(), bucket)) {
            return Future.succeededFuture();
          }
          var version = context.queryParams().get("version_id");
          var read = access.action(S3Action.GET_OBJECT, context.queryParams().get("key"), version);
          if (!grant.blockStore() && access.rules().hasAllowFor(access.toRequest(read))) {
            return Future.succeededFuture();
          }
          var denial = Future.<Void>failedFuture(AccessPolicy.denied(grant.level(), bucket));
          // Only the ACL of the object is left.
          return grant.blockStore() || grant.level() != GrantLevel.READ || read.key() == null
              ? denial
              : access.authorize(read).recover(_ -> denial);
        });
  }

  /// Fails with FORBIDDEN unless the validated request is allowed.
  static Future<Void> authorize(ApiOperation operation, RestRequest request) {
    var action =
        switch (operation.id()) {
          case "listObjects", "listTreeFiles" -> listing(request, S3Action.LIST_BUCKET);
          case "listObjectVersions" -> listing(request, S3Action.LIST_BUCKET_VERSIONS);
          case "listUploads", "listTreeUploads" -> listing(request, S3Action.LIST_BUCKET_UPLOADS);
          case "readObject",
              "getObjectDetails",
              "getShardMap",
              "shareObject",
              "readTreeFile",
              "getTreeFile",
              "shareTreeFile" ->
              onKey(request, S3Action.GET_OBJECT);
          case "writeObject", "writeTreeFile" -> write(request);
          case "restoreObjectVersion" ->
              write(request).withCopySource(request.bucket(), keyOf(request));
          case "deleteObject", "deleteTreeFile" ->
              onKey(request, S3Action.DELETE_OBJECT)
                  .withPrecondition(ContentRequests.deleteCondition(request));
          case "createUpload", "createTreeUpload" ->
              write(request).withStep(Step.BEFORE_PRECONDITION);
          case "writeUploadPart", "writeTreeUploadPart" ->
              write(request).withStep(Step.UPLOAD_PART);
          case "completeUpload", "completeTreeUpload" ->
              write(request).withStep(Step.COMPLETE_UPLOAD);
          case "getUpload", "getTreeUpload" -> onKey(request, S3Action.LIST_MULTIPART_UPLOAD_PARTS);
          case "abortUpload", "abortTreeUpload" -> onKey(request, S3Action.ABORT_MULTIPART_UPLOAD);
          case "listBlocks", "countBlocks" ->
              request.access().action(S3Action.LIST_BUCKET, null, null);
          case "getBlock" -> onBlock(request, S3Action.GET_OBJECT);
          case "postBlock", "putBlock" -> onBlock(request, S3Action.PUT_OBJECT);
          case "deleteBlock" -> onBlock(request, S3Action.DELETE_OBJECT);
          // The handlers decide, because the actions or their conditions depend on the body.
          case "getBucketRights",
              "getBucketUsage",
              "readArchive",
              "readTreeArchive",
              "getTreeRights",
              "startMove",
              "getMove",
              "cancelMove",
              "deleteObjects",
              "deleteTreeFiles",
              "putObjectTags",
              "putObjectRetention",
              "deleteObjectRetention",
              "putObjectLegalHold" ->
              null;
          default ->
              throw new IllegalStateException("Operation " + operation.id() + " has no action");
        };
    return action == null ? Future.succeededFuture() : request.access().authorize(action);
  }

  /// Replaces "not found" with FORBIDDEN for a caller who may not list the key.
  static Throwable concealMissingKey(RestRequest request, Throwable cause) {
    var failure = KintsugiException.from(cause);
    boolean missing =
        failure.is(FailureCode.NOT_FOUND)
            && Stream.of(FailureReason.KEY, FailureReason.VERSION, FailureReason.DELETE_MARKER)
                .anyMatch(failure::is);
    var access = request.access();
    return missing && !access.mayListKey()
        ? access.denied(access.target(), AccessDecision.DENIED_BY_DEFAULT)
        : cause;
  }

  private static RequestedAction listing(RestRequest request, S3Action action) {
    return request.query(query ->
        request
            .access()
            .action(action, null, null)
            .withListing(
                query.textOrEmpty("prefix"), query.text("delimiter"), query.requiredInt("limit")));
  }

  private static RequestedAction write(RestRequest request) {
    return request
        .access()
        .action(S3Action.PUT_OBJECT, keyOf(request), null)
        .withPrecondition(ContentRequests.condition(request));
  }

  private static RequestedAction onKey(RestRequest request, S3Action action) {
    var key = keyOf(request);
    return request.query(query -> request.access().action(action, key, query.text("version_id")));
  }

  private static RequestedAction onBlock(RestRequest request, S3Action action) {
    return request.access().action(action, request.pathParam("cid"), null);
  }

  private static String keyOf(RestRequest request) {
    return request.query(query -> query.requiredText("key"));
  }
}
