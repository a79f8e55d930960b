package io.kintsugi.storage.object.read;

import io.kintsugi.core.Pure;

/// Decides whether to hedge a late shard read by also reading another shard.
@Pure
public enum HedgeDecision {
  READ_ANOTHER,
  /// Most reads of the stripe are late, so the bottleneck is probably this node.
  MOST_READS_LATE,
  /// Most origins are impaired, so extra reads would only add load.
  MOST_ORIGINS_IMPAIRED,
  /// The hedging budget is exhausted.
  NO_BUDGET;

  /// Limits hedged reads to 5% of all reads.
  static final double TOKENS_PER_READ = 0.05;

  /// The largest burst of hedged reads.
  public static final double MAX_TOKENS = 8;

  /// @param impairedOrigins the number of origins that are slow or not healthy
  /// @param tokens the remaining budget, in reads
  static HedgeDecision decide(
      int k,
      int pendingReads,
      int requestedReads,
      int impairedOrigins,
      int totalOrigins,
      double tokens) {
    if (k > 1 && requestedReads > 1 && 2 * pendingReads > requestedReads) {
      return MOST_READS_LATE;
    }
    if (2 * impairedOrigins > totalOrigins) {
      return MOST_ORIGINS_IMPAIRED;
    }
    return tokens < 1 ? NO_BUDGET : READ_ANOTHER;
  }
}
