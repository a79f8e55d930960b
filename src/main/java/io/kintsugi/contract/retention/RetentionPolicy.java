package io.kintsugi.contract.retention;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The global retention policy, or that of one bucket. The global rules apply to every bucket that
/// has no rules of its own. The history periods are meaningful only in the global policy.
///
/// @param version zero until the policy is first changed
/// @param document the form of the rules that were set through S3, or null
public record RetentionPolicy(
    long version,
    List<RetentionRule> rules,
    long tasksMillis,
    long alertsMillis,
    long auditMillis,
    long metricsMillis,
    @Nullable LifecycleDocument document) {
  public static final RetentionPolicy DEFAULT =
      new RetentionPolicy(
          0,
          List.of(),
          Duration.ofDays(30).toMillis(),
          Duration.ofDays(90).toMillis(),
          Duration.ofDays(400).toMillis(),
          Duration.ofDays(400).toMillis(),
          null);

  public RetentionPolicy {
    rules = List.copyOf(rules);
  }

  public boolean hasTransitions() {
    return rules.stream().anyMatch(rule -> !rule.transitions().isEmpty());
  }
}
