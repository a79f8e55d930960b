package io.kintsugi.common.authorization;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A compiled bucket policy or access policy. [BucketPolicyParser] creates it.
@Pure
public final class BucketPolicy {
  static final BucketPolicy EMPTY = new BucketPolicy(List.of());

  private final List<PolicyStatement> allowStatements;
  private final List<PolicyStatement> denyStatements;
  private final boolean isPublic;

  BucketPolicy(List<PolicyStatement> statements) {
    allowStatements = statements.stream().filter(PolicyStatement::allow).toList();
    denyStatements = statements.stream().filter(statement -> !statement.allow()).toList();
    isPublic = statements.stream().anyMatch(PolicyStatement::isPublic);
  }

  /// Returns whether the policy allows anything to callers other than fixed users or networks.
  public boolean isPublic() {
    return isPublic;
  }

  PolicyStatement.Match allows(AccessRequest request, @Nullable Map<String, String> tags) {
    return matchAny(allowStatements, request, tags, null);
  }

  PolicyStatement.Match denies(
      AccessRequest request, @Nullable Map<String, String> tags, boolean inTree) {
    var aliases =
        inTree && !denyStatements.isEmpty()
            ? TreeKeyAliases.of(requireNonNullElse(request.key(), ""), request.evaluation())
            : null;
    return matchAny(denyStatements, request, tags, aliases);
  }

  List<PolicyStatement> allowStatements() {
    return allowStatements;
  }

  boolean mayDenyUnder(AccessRequest request) {
    return denyStatements.stream().anyMatch(statement -> statement.mayMatchUnder(request));
  }

  boolean mayAllowUnder(AccessRequest request) {
    return allowStatements.stream().anyMatch(statement -> statement.mayMatchUnder(request));
  }

  /// Returns whether a statement allows the action to the user on some resource.
  boolean mayAllow(@Nullable String user, S3Action action) {
    return allowStatements.stream().anyMatch(statement -> statement.covers(user, action));
  }

  private static PolicyStatement.Match matchAny(
      List<PolicyStatement> statements,
      AccessRequest request,
      @Nullable Map<String, String> tags,
      @Nullable TreeKeyAliases aliases) {
    var result = PolicyStatement.Match.NO;
    for (var statement : statements) {
      var match = statement.match(request, tags, aliases);
      if (match == PolicyStatement.Match.YES) {
        return match;
      }
      if (match == PolicyStatement.Match.UNKNOWN) {
        result = match;
      }
    }
    return result;
  }
}
