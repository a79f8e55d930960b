package io.kintsugi.authorization;

import static io.kintsugi.authorization.ConditionValues.optional;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// One statement of a [BucketPolicy].
///
/// @param principals user names or [#EVERYONE]
/// @param notPrincipal whether the statement applies to all callers except `principals`
/// @param actions with wildcards and `NotAction` already resolved
/// @param notResource whether the statement applies to everything except `resources`
@Pure
record PolicyStatement(
    boolean allow,
    Set<String> principals,
    boolean notPrincipal,
    Set<S3Action> actions,
    List<WildcardPattern> resources,
    boolean notResource,
    List<PolicyCondition> conditions) {
  static final String EVERYONE = "*";

  enum Match {
    YES,
    NO,
    /// The result depends on the object's tags, which were not supplied.
    UNKNOWN
  }

  /// Returns whether the statement applies to the request.
  ///
  /// @param tags the tags of the existing object, or null if they have not been looked up
  Match match(AccessRequest request, @Nullable Map<String, String> tags) {
    if (!covers(request.user(), request.action()) || !coversResource(request)) {
      return Match.NO;
    }
    var result = Match.YES;
    for (var condition : conditions) {
      if (tags == null && condition.usesExistingTag() && request.action().seesExistingTags()) {
        result = Match.UNKNOWN;
      } else if (!isMet(condition, request, tags)) {
        return Match.NO;
      }
    }
    return result;
  }

  boolean covers(@Nullable String user, S3Action action) {
    boolean named = principals.contains(EVERYONE) || (user != null && principals.contains(user));
    return named != notPrincipal && actions.contains(action);
  }

  private boolean coversResource(AccessRequest request) {
    var resource = request.resource();
    for (var pattern : resources) {
      if (pattern.matches(resource, request.user())) {
        return !notResource;
      }
    }
    return notResource;
  }

  private boolean isMet(
      PolicyCondition condition, AccessRequest request, @Nullable Map<String, String> tags) {
    var key = condition.key();
    var user = request.user();
    if (condition.usesExistingTag()) {
      var name = key.substring(ConditionKeys.EXISTING_TAG_PREFIX.length());
      return condition.isMet(
          optional(tags != null && request.action().seesExistingTags() ? tags.get(name) : null),
          user);
    }
    if (request.conditionValues().isCheckedElsewhere(key)) {
      return allow;
    }
    return condition.isMet(
        switch (key) {
          case ConditionKeys.USER_NAME -> optional(user);
          case ConditionKeys.USER_ID -> List.of(user == null ? "anonymous" : user);
          case ConditionKeys.PRINCIPAL_TYPE -> List.of(user == null ? "Anonymous" : "User");
          default -> request.conditionValues().get(key);
        },
        user);
  }

  boolean isPublic() {
    return allow
        && principals.contains(EVERYONE)
        && conditions.stream().noneMatch(PolicyCondition::limitsCallers);
  }
}
