package io.kintsugi.common.authorization;

import io.kintsugi.common.authorization.PolicyStatement.Match;
import io.kintsugi.common.document.CompiledDocumentCache;
import io.kintsugi.contract.access.Principal;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The compiled access policies of a caller.
///
/// Principals carry the text of their policies, so a change reaches a gateway together with the
/// credential. The compiled form is cached by text and therefore never stale.
public record CallerRules(List<BucketPolicy> attached, List<BucketPolicy> narrowing) {
  /// Administrators write the attached policies, and users share them.
  private static final String ATTACHED_TENANT = "";

  /// Throws if a policy is not valid, so that its request fails.
  public static CallerRules of(Principal principal) {
    var policies = principal.policiesOrNone();
    return new CallerRules(
        compile(ATTACHED_TENANT, policies.attached()),
        compile(principal.user(), policies.narrowing()));
  }

  /// Returns whether [#of] has nothing to compile.
  public static boolean isCached(Principal principal) {
    var policies = principal.policies();
    return policies == null
        || (isCached(ATTACHED_TENANT, policies.attached())
            && isCached(principal.user(), policies.narrowing()));
  }

  private static boolean isCached(String tenant, List<String> documents) {
    return documents.stream()
        .allMatch(text -> CompiledDocumentCache.SHARED.find(keyOf(tenant, text)) != null);
  }

  private static List<BucketPolicy> compile(String tenant, List<String> documents) {
    return documents.stream()
        .map(text ->
            CompiledDocumentCache.SHARED.findOrCompile(
                keyOf(tenant, text),
                () -> BucketPolicy.estimateBytes(text),
                () -> BucketPolicyParser.parseAccessPolicy(text)))
        .map(BucketPolicy.class::cast)
        .toList();
  }

  private static CompiledDocumentCache.Key keyOf(String tenant, String text) {
    return new CompiledDocumentCache.Key(tenant, "access-policy", text);
  }

  Match denies(AccessRequest request, @Nullable Map<String, String> tags, boolean inTree) {
    Function<BucketPolicy, Match> test =
        policy -> {
          var match = policy.denies(request, tags, inTree);
          if (match == Match.YES) {
            var policies = request.principal().policiesOrNone();
            request.evaluation().setDenyingPolicy(policies.describe(attached.indexOf(policy)));
          }
          return match;
        };
    return any(attached, test).or(any(narrowing, test));
  }

  /// Returns whether one of the narrowing policies does not allow the request.
  Match excludes(AccessRequest request, @Nullable Map<String, String> tags) {
    return any(
        narrowing,
        policy ->
            switch (policy.allows(request, tags)) {
              case YES -> Match.NO;
              case NO -> Match.YES;
              case UNKNOWN -> Match.UNKNOWN;
            });
  }

  Match allows(AccessRequest request, @Nullable Map<String, String> tags, boolean inTree) {
    return any(allowing(request, inTree), policy -> policy.allows(request, tags));
  }

  /// Returns whether an attached policy may allow the user to create a bucket under some name.
  public boolean mayCreateBucket(String user) {
    return attached.stream()
        .flatMap(policy -> policy.allowStatements().stream())
        .anyMatch(allow -> allow.covers(user, S3Action.CREATE_BUCKET) && allow.mayMatchBucket());
  }

  boolean mayAllowUnder(AccessRequest request, boolean inTree) {
    return allowing(request, inTree).stream().anyMatch(policy -> policy.mayAllowUnder(request));
  }

  /// Returns the policies whose Allow statements count in the request's bucket. Internal buckets,
  /// whose names start with a dot, need a grant.
  private List<BucketPolicy> allowing(AccessRequest request, boolean inTree) {
    if (request.principal().unconfirmed() || request.bucket().startsWith(".")) {
      return List.of();
    }
    var reach = request.principal().reach();
    return reach == null || reach.includes(request.bucket(), inTree)
        ? attached
        : compile(ATTACHED_TENANT, reach.ownPolicies());
  }

  boolean mayDenyUnder(AccessRequest request) {
    return Stream.concat(attached.stream(), narrowing.stream())
        .anyMatch(policy -> policy.mayDenyUnder(request));
  }

  private static Match any(List<BucketPolicy> policies, Function<BucketPolicy, Match> test) {
    var result = Match.NO;
    for (int i = 0; i < policies.size() && result != Match.YES; i++) {
      result = result.or(test.apply(policies.get(i)));
    }
    return result;
  }
}
