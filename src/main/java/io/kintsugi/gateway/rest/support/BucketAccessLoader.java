package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.auth.HttpConditionValues;
import io.kintsugi.gateway.web.document.BucketDocumentLoader;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServerRequest;
import java.util.function.Function;

/// Loads the policy of a bucket or tree for a [BucketAccess]. Administrators, who could remove it,
/// are not subject to it.
public final class BucketAccessLoader {
  private final RuntimeEnvironment env;
  private final TrustedProxies proxies;
  private final BucketDocumentLoader documents;

  public BucketAccessLoader(RuntimeEnvironment env, TrustedProxies proxies) {
    this.env = env;
    this.proxies = proxies;
    documents = new BucketDocumentLoader(env);
  }

  /// The rights of a caller, and what new objects get from the bucket.
  ///
  /// @param documents [BucketDocuments#NONE] if the bucket does not exist or its documents were not
  ///   needed
  public record LoadedBucket(BucketAccess access, BucketDocuments documents) {}

  /// A bucket that does not exist counts as one without a policy.
  public Future<LoadedBucket> load(
      HttpServerRequest request, Principal principal, String bucket, boolean isTree) {
    return load(request, principal, bucket, isTree, false);
  }

  /// Like the other method, for a request that may create an object.
  ///
  /// @param creates whether the bucket's owner and settings are needed, even by an administrator
  public Future<LoadedBucket> load(
      HttpServerRequest request,
      Principal principal,
      String bucket,
      boolean isTree,
      boolean creates) {
    var http = new HttpConditionValues(request, proxies.clientOf(request), env.clock().instant());
    return load(http, principal, bucket, isTree, creates);
  }

  /// Like the other methods, for work that outlasts the request that has started it.
  public Future<LoadedBucket> load(
      ConditionValues http, Principal principal, String bucket, boolean isTree, boolean creates) {
    boolean exempt = AccessPolicy.allows(principal, Permission.ADMIN);
    boolean internal = bucket.startsWith(".");
    var lookup =
        internal || (exempt && !creates)
            ? Future.succeededFuture(BucketDocuments.NONE)
            : loadDocuments(principal, bucket);
    return lookup.map(stored -> {
      var rules = stored.accessRules();
      var binding = exempt ? rules.withoutPolicy() : rules;
      boolean hasAttributes = !isTree && !internal && (exempt || stored.exists());
      var access =
          new BucketAccess(
              env, principal, bucket, isTree ? binding.forTree() : binding, http, hasAttributes);
      return new LoadedBucket(access, stored);
    });
  }

  /// Returns the access, by name, to buckets that are known to have neither a policy nor an ACL.
  public Function<String, BucketAccess> forUnshared(HttpServerRequest request, Principal caller) {
    var http = new HttpConditionValues(request, proxies.clientOf(request), env.clock().instant());
    return bucket -> new BucketAccess(env, caller, bucket, BucketAccessRules.DEFAULT, http, true);
  }

  private Future<BucketDocuments> loadDocuments(Principal principal, String bucket) {
    return documents
        .loadAccessRules(bucket, principal)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(BucketDocuments.NONE)
                : Future.failedFuture(cause));
  }
}
