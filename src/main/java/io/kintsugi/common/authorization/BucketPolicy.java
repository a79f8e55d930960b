package io.kintsugi.common.authorization;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A compiled bucket policy or access policy. [BucketPolicyParser] creates it.
@Pure
public final class BucketPolicy {
  /// The estimated heap of a compiled policy for each character of its plain text.
  public static final int BYTES_PER_CHAR = 16;

  static final BucketPolicy EMPTY = new BucketPolicy(List.of());

  private record Statements(
      List<PolicyStatement> allow, List<PolicyStatement> deny, boolean isPublic) {}

  private final Supplier<Statements> source;

  BucketPolicy(List<PolicyStatement> statements) {
    var sorted =
        new Statements(
            statements.stream().filter(PolicyStatement::allow).toList(),
            statements.stream().filter(statement -> !statement.allow()).toList(),
            statements.stream().anyMatch(PolicyStatement::isPublic));
    source = () -> sorted;
  }

  private BucketPolicy(Supplier<Statements> source) {
    this.source = source;
  }

  /// Estimates the heap of the compiled form. Each value becomes up to three patterns, which add
  /// 200 bytes, and 72 per wildcard. No policy needs more than 64 bytes per character.
  public static int estimateBytes(String text) {
    int extra = text.chars().map(c -> c == ',' ? 200 : c == '*' ? 72 : 0).sum();
    return Math.min(BYTES_PER_CHAR * text.getBytes(UTF_8).length + extra, 64 * text.length());
  }

  /// Returns a policy that looks up another one for each use, and so does not keep it in memory.
  public static BucketPolicy referringTo(Supplier<BucketPolicy> lookup) {
    return new BucketPolicy(() -> lookup.get().source.get());
  }

  /// Returns whether the policy allows anything to callers other than fixed users or networks.
  public boolean isPublic() {
    return source.get().isPublic();
  }

  /// Returns those of the users whom an Allow statement selects by their name.
  public List<String> findAdmitted(Set<String> users) {
    return allowStatements().stream()
        .flatMap(statement ->
            Stream.concat(
                statement.principals().stream(),
                statement.conditions().stream()
                    .flatMap(condition -> condition.namedUsers().stream())))
        .filter(users::contains)
        .toList();
  }

  /// Returns whether an Allow statement names the bucket without a wildcard.
  public boolean allowsByName(String bucket) {
    return allowStatements().stream().anyMatch(allow -> allow.bucketNames("").contains(bucket));
  }

  PolicyStatement.Match allows(AccessRequest request, @Nullable Map<String, String> tags) {
    return matchAny(allowStatements(), request, tags, null);
  }

  PolicyStatement.Match denies(
      AccessRequest request, @Nullable Map<String, String> tags, boolean inTree) {
    var denyStatements = source.get().deny();
    var aliases =
        inTree && !denyStatements.isEmpty()
            ? TreeKeyAliases.of(requireNonNullElse(request.key(), ""), request.evaluation())
            : null;
    return matchAny(denyStatements, request, tags, aliases);
  }

  List<PolicyStatement> allowStatements() {
    return source.get().allow();
  }

  List<PolicyStatement> denyStatements() {
    return source.get().deny();
  }

  boolean mayDenyUnder(AccessRequest request) {
    return source.get().deny().stream().anyMatch(statement -> statement.mayMatchUnder(request));
  }

  boolean mayAllowUnder(AccessRequest request) {
    return allowStatements().stream().anyMatch(statement -> statement.mayMatchUnder(request));
  }

  /// Returns whether a statement allows the action to the user on some resource.
  boolean mayAllow(@Nullable String user, S3Action action) {
    return allowStatements().stream().anyMatch(statement -> statement.covers(user, action));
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
        if (!statement.allow()) {
          request.evaluation().setDenial("Statement " + statement.label());
        }
        return match;
      }
      if (match == PolicyStatement.Match.UNKNOWN) {
        result = match;
      }
    }
    return result;
  }
}
