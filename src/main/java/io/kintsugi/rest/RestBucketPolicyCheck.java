package io.kintsugi.rest;

import static io.kintsugi.authorization.ConditionValues.optional;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.LoadingCache;
import io.kintsugi.authorization.AccessDecision;
import io.kintsugi.authorization.AccessPolicy;
import io.kintsugi.authorization.AccessRequest;
import io.kintsugi.authorization.BucketAccessRules;
import io.kintsugi.authorization.BucketPolicy;
import io.kintsugi.authorization.BucketPolicyParser;
import io.kintsugi.authorization.ConditionKeys;
import io.kintsugi.authorization.ConditionValues;
import io.kintsugi.authorization.S3Action;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.openapi.ApiOperation;
import io.kintsugi.rest.resource.ContentRequests;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.web.TrustedProxies;
import io.kintsugi.web.auth.HttpConditionValues;
import io.vertx.core.Future;
import io.vertx.ext.web.RoutingContext;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Applies the caller's access policies to the data routes, and the Deny statements of a bucket
/// policy for callers other than administrators. Objects are not looked up, so a Deny that depends
/// on tags always applies.
///
/// The policy is loaded before the body is read, and evaluated after validation, so that it sees
/// the same key as the handler.
final class RestBucketPolicyCheck {
  private static final String POLICY_KEY = "kintsugi.bucket-policy";
  private static final String TREE_ROUTES = "/api/v1/trees/";
  private static final Set<String> LISTINGS =
      Set.of("listObjects", "listTreeFiles", "listBlocks", "countBlocks");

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

  RestBucketPolicyCheck(RuntimeEnvironment env, TrustedProxies proxies) {
    this.proxies = proxies;
    this.env = env;
  }

  Future<Void> load(RoutingContext context, Principal principal, String bucket) {
    if (AccessPolicy.allows(principal, Permission.ADMIN)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket))
        .<Void>map(stored -> {
          var text = stored.documents().get(BucketDocumentKind.POLICY);
          if (text != null) {
            context.put(POLICY_KEY, compiled.get(new PolicyText(bucket, text)));
          }
          return null;
        })
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  /// Throws FORBIDDEN unless a grant or an access policy allows the request, and no policy denies
  /// it.
  void require(
      RoutingContext context, ApiOperation operation, RestRequest request, boolean blockStore) {
    BucketPolicy policy = context.get(POLICY_KEY);
    // The context has the latest rights of a request that was authorized again.
    var principal = requireNonNull(context.<Principal>get(RestRequest.PRINCIPAL_KEY));
    if (policy == null && !principal.hasPolicies()) {
      return;
    }
    boolean lists = LISTINGS.contains(operation.id());
    var action =
        switch (operation.method()) {
          case "GET" -> lists ? S3Action.LIST_BUCKET : S3Action.GET_OBJECT;
          case "DELETE" -> S3Action.DELETE_OBJECT;
          default -> S3Action.PUT_OBJECT;
        };
    boolean probes =
        !blockStore
            && !operation.method().equals("GET")
            && ContentRequests.condition(request).revealsObject();
    var actions = probes ? List.of(action, S3Action.GET_OBJECT) : List.of(action);
    var bucket = blockStore ? Principal.BLOCK_STORE : request.bucket();
    String key =
        lists
            ? null
            : blockStore
                ? request.pathParam("cid")
                : request.query(query -> query.requiredText("key"));
    var values = conditionValues(request, lists && !blockStore);
    var accesses =
        actions.stream()
            .map(each -> new AccessRequest(principal, each, bucket, key, values))
            .toList();
    var bucketRules = BucketAccessRules.of(null, policy, null, null);
    var rules = operation.path().startsWith(TREE_ROUTES) ? bucketRules.forTree() : bucketRules;
    for (var access : accesses) {
      // An Allow of the bucket policy has no effect here.
      var decision = BucketAccessRules.DEFAULT.decide(access, null);
      if (decision == AccessDecision.DENIED_BY_DEFAULT) {
        throw AccessPolicy.denied(access.action().level(), bucket);
      }
      if (!decision.isAllowed() || !rules.decide(access, null).isAllowed()) {
        throw denied(access);
      }
    }
    request.setLinkTargetCheck((entry, cached) -> {
      if (rules.deniesLinkTarget(accesses.getFirst(), entry, cached)) {
        throw denied(accesses.getFirst());
      }
    });
  }

  private static KintsugiException denied(AccessRequest access) {
    return KintsugiException.of(
        FailureCode.FORBIDDEN,
        (access.principal().hasPolicies() ? "A policy" : "The bucket policy")
            + " denies "
            + access.action().policyName()
            + " in "
            + access.bucket());
  }

  private ConditionValues conditionValues(RestRequest request, boolean lists) {
    var http =
        new HttpConditionValues(
            request.http(), proxies.clientOf(request.http()), env.clock().instant());
    var prefix = lists ? queryText(request, "prefix") : null;
    var delimiter = lists ? queryText(request, "delimiter") : null;
    var listing =
        lists
            ? new ConditionValues.Listing(
                requireNonNullElse(prefix, ""),
                requireNonNullElse(delimiter, ""),
                request.query(query -> query.requiredInt("limit")))
            : null;
    return new ConditionValues() {
      @Override
      public List<String> get(String key) {
        return switch (key) {
          case ConditionKeys.PREFIX -> optional(prefix);
          case ConditionKeys.DELIMITER -> optional(delimiter);
          case ConditionKeys.MAX_KEYS ->
              optional(listing == null ? null : Integer.toString(listing.maxKeys()));
          case ConditionKeys.IF_MATCH -> optional(request.header("If-Match"));
          case ConditionKeys.IF_NONE_MATCH -> optional(request.header("If-None-Match"));
          default -> http.get(key);
        };
      }

      @Override
      public @Nullable Listing listing() {
        return listing;
      }
    };
  }

  private static @Nullable String queryText(RestRequest request, String name) {
    return request.query(query -> Optional.ofNullable(query.text(name))).orElse(null);
  }
}
