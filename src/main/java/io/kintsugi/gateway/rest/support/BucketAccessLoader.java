package io.kintsugi.gateway.rest.support;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.LoadingCache;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.BucketPolicy;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.ObjectOwnership;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.auth.HttpConditionValues;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServerRequest;
import java.util.Map;

/// Loads the policy of a bucket or tree for a [BucketAccess]. Administrators, who could remove it,
/// are not subject to it.
public final class BucketAccessLoader {
  /// A compiled policy takes up to 16 bytes for each character.
  private static final long MAX_CACHED_CHARS = 256 * 1024;

  private record PolicyText(String bucket, String text) {}

  private final RuntimeEnvironment env;
  private final TrustedProxies proxies;
  private final LoadingCache<PolicyText, BucketPolicy> compiled =
      Caffeine.newBuilder()
          .executor(Runnable::run)
          .maximumWeight(MAX_CACHED_CHARS)
          .<PolicyText, BucketPolicy>weigher((key, _) -> key.text().length())
          .build(key -> BucketPolicyParser.parse(key.bucket(), key.text()));

  public BucketAccessLoader(RuntimeEnvironment env, TrustedProxies proxies) {
    this.env = env;
    this.proxies = proxies;
  }

  /// A bucket that does not exist counts as one without a policy.
  public Future<BucketAccess> load(
      HttpServerRequest request, Principal principal, String bucket, boolean isTree) {
    return loadDocuments(principal, bucket)
        .map(documents -> {
          var rules = toRules(bucket, documents);
          var http =
              new HttpConditionValues(request, proxies.clientOf(request), env.clock().instant());
          return new BucketAccess(principal, bucket, isTree ? rules.forTree() : rules, http);
        });
  }

  private Future<Map<BucketDocumentKind, String>> loadDocuments(
      Principal principal, String bucket) {
    if (AccessPolicy.allows(principal, Permission.ADMIN) || bucket.startsWith(".")) {
      return Future.succeededFuture(Map.of());
    }
    return env.bus()
        .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket))
        .map(StoredBucketDocuments::documents)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(Map.of())
                : Future.failedFuture(cause));
  }

  private BucketAccessRules toRules(String bucket, Map<BucketDocumentKind, String> documents) {
    var policy = documents.get(BucketDocumentKind.POLICY);
    var block = documents.get(BucketDocumentKind.PUBLIC_ACCESS_BLOCK);
    return BucketAccessRules.of(
        null,
        policy == null ? null : compiled.get(new PolicyText(bucket, policy)),
        // This setting turns ACLs off.
        ObjectOwnership.BUCKET_OWNER_ENFORCED,
        block == null ? null : PublicAccessBlock.decode(block));
  }
}
