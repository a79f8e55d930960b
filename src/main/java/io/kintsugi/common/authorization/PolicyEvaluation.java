package io.kintsugi.common.authorization;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// The work that policies cause for one request, over all of its decisions.
///
/// Work is counted in steps of about one character comparison. A request that uses up its steps is
/// refused, because the statements that were not evaluated might deny it. Each condition is
/// evaluated once for the same values, however many keys the request has. Not thread-safe.
@Pure
public final class PolicyEvaluation {
  /// A few milliseconds.
  private static final long STEPS_PER_REQUEST = 1_000_000;

  /// More than the length of a policy, which bounds the cost of patterns with at most one `*`.
  private static final long STEPS_PER_ENTRY = 32 * 1024;

  /// Until the body has been read, which can take long, a request keeps only this many results.
  private static final int RESULTS_PER_REQUEST = 64;

  private record Comparison(Object conditionId, List<String> values) {}

  private final Map<Comparison, Boolean> results = new HashMap<>();
  private long remainingSteps = STEPS_PER_REQUEST;
  private int maxResults = RESULTS_PER_REQUEST;
  private @Nullable String denial;
  private String denyingPolicy = "";

  /// Notes the Deny statement that has decided, by default one of the bucket policy.
  void setDenial(@Nullable String statement) {
    denial = statement;
    denyingPolicy = "the bucket policy";
  }

  void setDenyingPolicy(String name) {
    denyingPolicy = name;
  }

  /// Adds the statement behind the latest decision as the cause, which only administrators see.
  public KintsugiException explain(KintsugiException refusal) {
    var text = denial + " of " + denyingPolicy + " decided.";
    return denial == null ? refusal : refusal.withCause(KintsugiException.forbidden(text));
  }

  /// Adds the steps for the entries of a request body that each need a decision.
  public void allowEntries(int count) {
    remainingSteps += count * STEPS_PER_ENTRY;
    maxResults = Integer.MAX_VALUE;
  }

  /// Throws FORBIDDEN if the request has no steps left.
  void spend(long steps) {
    remainingSteps -= steps;
    if (remainingSteps < 0) {
      throw KintsugiException.forbidden(
          "A policy is too costly to evaluate for this request. Use fewer patterns with"
              + " several wildcards in the policy, or a smaller request.");
    }
  }

  boolean evaluateOnce(Object conditionId, List<String> values, BooleanSupplier test) {
    var comparison = new Comparison(conditionId, values);
    return (results.size() >= maxResults && !results.containsKey(comparison))
        ? test.getAsBoolean()
        : results.computeIfAbsent(comparison, _ -> test.getAsBoolean());
  }
}
