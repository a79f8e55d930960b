package io.kintsugi.gateway.s3.authorization;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.AclHeaders;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.ConditionKeys;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.placement.StorageClassCache;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.auth.Presigning;
import io.kintsugi.gateway.s3.auth.S3Authorizer;
import io.kintsugi.gateway.s3.auth.S3Authorizer.RequiredAccess;
import io.kintsugi.gateway.s3.bucket.BucketDocumentCache;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.web.auth.HttpConditionValues;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Authorizes an S3 request before its body is read.
///
/// Most decisions need only the cached documents of the bucket. The object is looked up only if its
/// ACL or its tags can change the result.
public final class S3AccessControl {
  private final RuntimeEnvironment env;
  private final BucketDocumentCache documents;
  private final Predicate<String> isTree;
  private final StorageClassCache storageClasses;

  public S3AccessControl(
      RuntimeEnvironment env, BucketDocumentCache documents, Predicate<String> isTree) {
    this.env = env;
    this.documents = documents;
    this.isTree = isTree;
    storageClasses = new StorageClassCache(env);
  }

  /// Attaches a [RequestAccess] to the exchange. Throws or fails with AccessDenied unless the
  /// caller may perform the operation.
  public Future<Void> authorize(S3RequestContext context, S3Operation operation) {
    var header = context.head().header(StoredHeaders.STORAGE_CLASS);
    if (header == null
        || !createsObject(operation)
        || isTree.test(requireNonNull(operation.bucket()))) {
      return authorize(context, operation, null);
    }
    var principal = context.authenticated().principal();
    return storageClasses
        .get()
        .compose(classes -> {
          if (classes.isEmpty()) {
            return authorize(context, operation, null);
          }
          var choice = StorageClassChoice.of(header, classes, principal);
          return authorize(context, operation, choice)
              .compose(_ ->
                  findAssignedClass(choice, classes, principal, requireNonNull(operation.bucket())))
              .onSuccess(assigned ->
                  context.exchange().access().setStorageClass(assigned, choice.stored()))
              .mapEmpty();
        });
  }

  private static boolean createsObject(S3Operation operation) {
    return operation instanceof S3Operation.PutObject
        || operation instanceof S3Operation.CopyObject
        || operation instanceof S3Operation.CreateUpload;
  }

  /// Whoever may write to a bucket may name its class. The object then follows the bucket.
  private Future<String> findAssignedClass(
      StorageClassChoice choice, StorageClasses classes, Principal principal, String bucket) {
    var wanted = choice.storageClass();
    if (wanted == null || choice.permitted()) {
      return Future.succeededFuture(requireNonNullElse(wanted, VersionAttributes.CLASS_OF_BUCKET));
    }
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(bucket))
        .map(found ->
            classes.target(null, found).equals(wanted)
                ? VersionAttributes.CLASS_OF_BUCKET
                : classes.requireUsable(principal, wanted));
  }

  private Future<Void> authorize(
      S3RequestContext context, S3Operation operation, @Nullable StorageClassChoice choice) {
    var principal = context.authenticated().principal();
    var rules = rulesOf(context.documents(), operation.bucket(), principal);
    var target =
        accessTo(
            context,
            requireNonNullElse(operation.bucket(), Principal.ALL_BUCKETS),
            context.documents(),
            rules);
    var access = new RequestAccess(principal, target);
    context.exchange().setAccess(access);
    var required = S3Authorizer.requiredAccess(operation);
    if (required.isEmpty()) {
      return principal.isAnonymous() ? Future.failedFuture(denied()) : Future.succeededFuture();
    }
    var first = required.getFirst();
    var action =
        RequestedActionParser.describe(
            target.action(first.action(), first.key(), first.versionId()),
            context.head(),
            operation,
            context.exchange().now());
    if (choice != null) {
      action.withValues(ConditionKeys.STORAGE_CLASS, choice.names());
    }
    return authorizeTarget(context, operation, access, action)
        .compose(_ -> {
          requireExpectedOwner(context, "x-amz-expected-bucket-owner", context.documents(), rules);
          rejectAnonymousOverrides(context, operation);
          rejectPresignedForEarlierBucket(context, context.documents(), rules);
          return required.size() > 1
              ? authorizeSource(context, access, required.getLast())
              : Future.succeededFuture();
        })
        .compose(_ ->
            createsObject(operation)
                ? authorizeNewObject(context, access, first.bucket())
                : Future.succeededFuture());
  }

  private BucketAccess accessTo(
      S3RequestContext context, String bucket, BucketDocuments stored, BucketAccessRules rules) {
    var http =
        new HttpConditionValues(
            context.exchange().request(),
            context.exchange().client(),
            env.clock().instant(),
            context.authenticated().payload().headerValue());
    return new BucketAccess(
        env,
        context.authenticated().principal(),
        bucket,
        rules,
        http,
        !isTree.test(bucket) && stored.exists());
  }

  /// The configured key could remove any policy. It can therefore read trees while the catalog, and
  /// with it the policy, is unavailable.
  private BucketAccessRules rulesOf(
      BucketDocuments stored, @Nullable String bucket, Principal principal) {
    if (bucket == null
        || (!stored.isAvailable()
            && isTree.test(bucket)
            && AccessPolicy.allows(principal, Permission.ADMIN))) {
      return BucketAccessRules.DEFAULT;
    }
    var rules = stored.accessRules();
    return isTree.test(bucket) ? rules.forTree() : rules;
  }

  private static Future<Void> authorizeTarget(
      S3RequestContext context,
      S3Operation operation,
      RequestAccess access,
      RequestedAction action) {
    var target = access.bucket();
    switch (operation) {
      case S3Operation.CreateBucket create -> {
        access.authorizeCreation(action);
        rejectBucketOfAnotherUser(context, access.rules(), create.bucket());
      }
      case S3Operation.DeleteObjects _ -> {
        // The preconditions of the keys are not known yet.
        var any = action.withStep(RequestedAction.Step.BEFORE_PRECONDITION);
        if (Stream.of(any, any.copyFor(S3Action.DELETE_OBJECT_VERSION))
            .noneMatch(each -> access.rules().mayAllowForSomeKey(target.toRequest(each)))) {
          throw target.denied(action, AccessDecision.DENIED_BY_DEFAULT);
        }
      }
      default -> {
        return target.authorize(action);
      }
    }
    return Future.succeededFuture();
  }

  /// A key that was given this bucket is told that it owns it, whoever created it, because clients
  /// such as rclone try to create the bucket before every upload. So is the root key.
  private static void rejectBucketOfAnotherUser(
      S3RequestContext context, BucketAccessRules rules, String bucket) {
    var principal = context.authenticated().principal();
    if (context.documents().has(BucketDocumentKind.ACL)
        && !rules.owner().equals(principal.user())
        && !principal.user().equals(Principal.ADMIN_USER)
        && !principal.grants().containsKey(bucket)
        && AccessPolicy.allows(principal, GrantLevel.OWNER, bucket)) {
      throw S3GatewayException.of(S3ErrorCode.BUCKET_ALREADY_EXISTS);
    }
  }

  private Future<Void> authorizeSource(
      S3RequestContext context, RequestAccess access, RequiredAccess read) {
    return documents
        .get(read.bucket())
        .compose(stored -> {
          var rules = rulesOf(stored, read.bucket(), context.authenticated().principal());
          var source = accessTo(context, read.bucket(), stored, rules);
          access.setSource(source);
          var key = requireNonNull(read.key());
          return source
              .authorize(
                  source
                      .action(read.action(), key, read.versionId())
                      .withCopySource(read.bucket(), key))
              .compose(_ -> {
                requireExpectedOwner(context, "x-amz-source-expected-bucket-owner", stored, rules);
                rejectPresignedForEarlierBucket(context, stored, rules);
                return Future.succeededFuture();
              });
        });
  }

  /// Determines the owner and the ACL of a new object.
  private Future<Void> authorizeNewObject(
      S3RequestContext context, RequestAccess access, String bucket) {
    var rules = access.rules();
    var head = context.head();
    boolean handsOver =
        AclHeaders.BUCKET_OWNER_FULL_CONTROL.equals(head.header(AclHeaders.CANNED_HEADER));
    var owner = access.bucket().newObjectOwner(handsOver);
    var requested = AclCodec.fromHeaders(head, owner, rules.owner());
    if (requested != null && !rules.aclsEnabled() && !handsOver) {
      throw S3GatewayException.of(S3ErrorCode.ACL_NOT_SUPPORTED);
    }
    var acl = requested == null ? AccessControlList.ownerOnly(owner) : requested;
    if (requested != null && acl.sharesBeyond(owner, rules.owner())) {
      context.exchange().describeChange(acl.describe(owner, rules.owner()));
    }
    access.requireWithAcl(acl, owner);
    if (isTree.test(bucket)) {
      AclValidator.requireDefaultForTree(rules, acl, owner);
      return Future.succeededFuture();
    }
    access.setNewObjectAttributes(rules.toAttributes(owner, acl));
    return new AclValidator(env, context.authenticated().principal()).validate(rules, acl, owner);
  }

  private static void requireExpectedOwner(
      S3RequestContext context, String header, BucketDocuments stored, BucketAccessRules rules) {
    var expected = context.head().header(header);
    if (expected != null && stored.exists() && !expected.equals(rules.owner())) {
      throw S3GatewayException.accessDenied(
          "The bucket is not owned by the user in " + header + ".");
    }
  }

  /// A URL or form that is older than a user's bucket was meant for an earlier one of its name, and
  /// one of unknown age may have been. That user's own are spared, because a slow clock would
  /// refuse them right after the creation. So are the buckets of `admin`, which may have been
  /// imported along with their URLs.
  private void rejectPresignedForEarlierBucket(
      S3RequestContext context, BucketDocuments stored, BucketAccessRules rules) {
    var form = context.exchange().formPresigning();
    var presigning = form == null ? Presigning.ofUrl(context.head()) : form;
    if (presigning == null
        || rules.owner().equals(Principal.ADMIN_USER)
        || rules.owner().equals(context.authenticated().principal().user())) {
      return;
    }
    var signedAt = presigning.signedAt();
    if (signedAt == null && stored.hadAnotherOwner()) {
      throw S3GatewayException.accessDenied(
          "The URL or form does not say when it was signed, and may be for an earlier bucket of this"
              + " name. Use Signature Version 4; in boto3, set signature_version to s3v4.");
    }
    if (signedAt != null && stored.wasNamedAfter(signedAt.plusSeconds(1), env.clock().instant())) {
      throw S3GatewayException.accessDenied(
          "The URL or form was signed before the bucket was created.");
    }
  }

  /// Otherwise anyone could have a public object served as HTML.
  private static void rejectAnonymousOverrides(S3RequestContext context, S3Operation operation) {
    if (context.authenticated().principal().isAnonymous()
        && operation instanceof S3Operation.GetObject
        && context.head().params().stream().anyMatch(p -> p.name().startsWith("response-"))) {
      throw S3GatewayException.invalidRequest(
          "Request specific response headers cannot be used for anonymous GET requests.");
    }
  }

  private static S3GatewayException denied() {
    return S3GatewayException.of(S3ErrorCode.ACCESS_DENIED);
  }
}
