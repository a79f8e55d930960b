package io.kintsugi.common.authorization;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.LoadingCache;
import io.kintsugi.common.authorization.PolicyStatement.Match;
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
record CallerRules(List<BucketPolicy> attached, List<BucketPolicy> narrowing) {
  /// A compiled policy takes up to 16 bytes for each character.
  private static final long MAX_CACHED_CHARS = 1024 * 1024;

  private static final LoadingCache<String, BucketPolicy> COMPILED =
      Caffeine.newBuilder()
          .executor(Runnable::run)
          .maximumWeight(MAX_CACHED_CHARS)
          .<String, BucketPolicy>weigher((text, _) -> text.length())
          .build(BucketPolicyParser::parseAccessPolicy);

  /// Throws if a policy is not valid, so that its request fails.
  static CallerRules of(Principal principal) {
    var policies = principal.policiesOrNone();
    return new CallerRules(compile(policies.attached()), compile(policies.narrowing()));
  }

  private static List<BucketPolicy> compile(List<String> documents) {
    return documents.isEmpty() ? List.of() : documents.stream().map(COMPILED::get).toList();
  }

  Match denies(AccessRequest request, @Nullable Map<String, String> tags, boolean inTree) {
    Function<BucketPolicy, Match> test = policy -> policy.denies(request, tags, inTree);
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

  Match allows(AccessRequest request, @Nullable Map<String, String> tags) {
    return canBeAllowed(request) ? any(attached, policy -> policy.allows(request, tags)) : Match.NO;
  }

  boolean mayAllowUnder(AccessRequest request) {
    return canBeAllowed(request)
        && attached.stream().anyMatch(policy -> policy.mayAllowUnder(request));
  }

  /// Internal buckets, whose names start with a dot, need a grant.
  private static boolean canBeAllowed(AccessRequest request) {
    return !request.principal().unconfirmed() && !request.bucket().startsWith(".");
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
