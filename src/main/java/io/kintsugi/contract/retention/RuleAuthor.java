package io.kintsugi.contract.retention;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.risk.AcceptedRisks;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The caller who saves rules with transitions, and whose rights decide which classes they may
/// name.
///
/// @param accepted counts only for an administrator
public record RuleAuthor(Principal principal, AcceptedRisks accepted) {
  /// Returns null if the rules need no author, because they have no transitions.
  public static @Nullable RuleAuthor of(
      List<RetentionRule> rules, Principal principal, AcceptedRisks accepted) {
    return rules.stream().allMatch(rule -> rule.transitions().isEmpty())
        ? null
        : new RuleAuthor(principal, accepted);
  }
}
