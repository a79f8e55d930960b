package io.kintsugi.object.read;

import io.kintsugi.core.Pure;

/// Decides whether to hedge a late shard read by also reading another shard.
@Pure
public enum HedgeDecision {
  READ_ANOTHER,
  /// Most reads of the stripe are late, so the bottleneck is probably this node.
  ALL_DAWDLE,
  /// Most origins are impaired, so extra reads would only add load.
  POOL_IS_ILL,
  /// The hedging budget is exhausted.
  NO_BUDGET;

  /// Limits hedged reads to 5% of all reads.
  static final double SHARE = 0.05;

  /// The largest burst of hedged reads.
  public static final double SAVED_MAX = 8;

  /// @param impairedOrigins the number of origins that are slow or not healthy
  /// @param tokens the remaining budget, in reads
  static HedgeDecision decide(int k, int waiting, int asked, int ill, int origins, double tokens) {
    if (k > 1 && asked > 1 && 2 * waiting > asked) {
      return ALL_DAWDLE;
    }
    if (2 * ill > origins) {
      return POOL_IS_ILL;
    }
    return tokens < 1 ? NO_BUDGET : READ_ANOTHER;
  }
}
