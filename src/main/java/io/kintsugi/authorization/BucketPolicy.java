package io.kintsugi.authorization;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A compiled bucket policy. [BucketPolicyParser] creates it.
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
    return matchAny(allowStatements, request, tags);
  }

  PolicyStatement.Match denies(AccessRequest request, @Nullable Map<String, String> tags) {
    return matchAny(denyStatements, request, tags);
  }

  /// Returns whether a statement allows the action to the user on some resource.
  boolean mayAllow(@Nullable String user, S3Action action) {
    return allowStatements.stream().anyMatch(statement -> statement.covers(user, action));
  }

  private static PolicyStatement.Match matchAny(
      List<PolicyStatement> statements, AccessRequest request, @Nullable Map<String, String> tags) {
    var result = PolicyStatement.Match.NO;
    for (var statement : statements) {
      var match = statement.match(request, tags);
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
