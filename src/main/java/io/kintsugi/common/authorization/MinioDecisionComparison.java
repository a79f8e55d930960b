package io.kintsugi.common.authorization;

import io.kintsugi.contract.access.Principal;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Lists the requests of a key that are decided differently here than in MinIO.
///
/// MinIO decides a signed request by the policies of its key alone, whereas the bucket's policy
/// counts here too. Both are evaluated for each action and resource that a statement names, with
/// other conditions than the caller's name counted in the caller's favor. Not thread-safe.
public final class MinioDecisionComparison {
  private static final int MAX_ACTIONS_NAMED = 5;
  private static final Set<String> CALLER_KEYS =
      Set.of(ConditionKeys.USER_NAME, ConditionKeys.USER_ID, ConditionKeys.PRINCIPAL_TYPE);

  private record FavorableValues() implements ConditionValues {
    @Override
    public List<String> get(String key) {
      return List.of();
    }

    @Override
    public boolean isCheckedElsewhere(String key) {
      return !CALLER_KEYS.contains(key);
    }
  }

  private record BucketRules(
      String bucket, BucketAccessRules rules, Map<String, Set<S3Action>> named) {}

  private final List<BucketRules> buckets = new ArrayList<>();

  /// @param bucketPolicies valid policies by the name of their bucket
  public MinioDecisionComparison(Map<String, String> bucketPolicies) {
    new TreeMap<>(bucketPolicies)
        .forEach((bucket, text) ->
            buckets.add(
                new BucketRules(
                    bucket,
                    BucketAccessRules.of(null, BucketPolicyParser.parse(bucket, text), null, null),
                    BucketPolicyParser.listActionsByResource(text))));
  }

  /// Returns one sentence for each difference.
  public List<String> describe(Principal caller) {
    var differences = new LinkedHashSet<String>();
    for (var bucket : buckets) {
      bucket
          .named()
          .forEach((pattern, actions) -> {
            var resource = bucket.bucket() + pattern.replaceFirst("^[^/]*", "");
            var differing =
                actions.stream()
                    .filter(action ->
                        (action.scope() == S3Action.Scope.OBJECT) == resource.contains("/"))
                    .filter(action ->
                        allows(bucket.rules(), caller, action, resource)
                            != allows(BucketAccessRules.DEFAULT, caller, action, resource))
                    .collect(
                        Collectors.partitioningBy(
                            action -> allows(bucket.rules(), caller, action, resource)));
            differing.forEach((gains, changed) -> {
              if (!changed.isEmpty()) {
                differences.add(
                    "It %s %s on %s, because the bucket's policy also applies to signed requests."
                        .formatted(gains ? "gains" : "loses", name(changed), resource));
              }
            });
          });
    }
    for (var document : caller.policiesOrNone().attached()) {
      for (var pattern : BucketPolicyParser.listActionsByResource(document).keySet()) {
        var resource = pattern.contains("/") ? pattern : pattern + "/*";
        Predicate<S3Action> may =
            action -> allows(BucketAccessRules.DEFAULT, caller, action, resource);
        if (may.test(S3Action.PUT_OBJECT) && !may.test(S3Action.PUT_OBJECT_TAGGING)) {
          differences.add(
              "It loses uploads with tags to " + resource + ", which need s3:PutObjectTagging.");
        }
        if (may.test(S3Action.DELETE_OBJECT_VERSION) && !may.test(S3Action.DELETE_OBJECT)) {
          differences.add(
              "It gains the deletion of versions in "
                  + resource
                  + ", which needs no s3:DeleteObject.");
        }
      }
    }
    return List.copyOf(differences);
  }

  private static String name(List<S3Action> actions) {
    return actions.stream()
            .limit(MAX_ACTIONS_NAMED)
            .map(S3Action::policyName)
            .collect(Collectors.joining(", "))
        + (actions.size() > MAX_ACTIONS_NAMED
            ? " and " + (actions.size() - MAX_ACTIONS_NAMED) + " more actions"
            : "");
  }

  private static boolean allows(
      BucketAccessRules rules, Principal caller, S3Action action, String pattern) {
    var path =
        pattern
            .replace("${aws:username}", caller.nameInPolicies())
            .replaceAll("[*?]", "x")
            .split("/", 2);
    return rules
        .decide(
            new AccessRequest(
                caller, action, path[0], path.length == 1 ? null : path[1], new FavorableValues()),
            Map.of())
        .isAllowed();
  }
}
