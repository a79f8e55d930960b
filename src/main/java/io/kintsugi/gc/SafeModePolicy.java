package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdicts;
import io.kintsugi.core.Pure;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decides when an origin enters and leaves safe mode. Mass corruption may indicate a failing disk
/// or a bug in verification; in both cases nothing should be deleted.
@Pure
final class SafeModePolicy {
  /// The number of most recently verified shards that are considered.
  private static final int WINDOW = 1000;

  private static final int BAD_MAX = 100;
  private static final int ONE_IN = 20;

  private SafeModePolicy() {}

  /// Returns a reason if more than 100 and more than 5% of the window are corrupt, otherwise null.
  ///
  /// @param samples verification counts, newest first
  static @Nullable String reason(List<Verdict> verdicts) {
    long verified = 0;
    long bad = 0;
    for (var verdict : verdicts) {
      if (verified >= WINDOW) {
        break;
      }
      verified += verdict.verified();
      bad += verdict.bad();
    }
    return bad > BAD_MAX && bad * ONE_IN > verified
        ? bad + " of the last " + verified + " verified shards were corrupt or stale"
        : null;
  }

  /// Returns null once a full window (or every shard on the origin) has been verified in safe mode
  /// with at most 5% corruption.
  static @Nullable String objection(Verdicts found) {
    long verified = 0;
    long bad = 0;
    for (var verdict : found.verdicts().subList(0, found.sinceBraked())) {
      verified += verdict.verified();
      bad += verdict.bad();
    }
    long wanted = Math.min(WINDOW, found.names());
    if (verified < wanted) {
      return "a scan must verify %d shards first, but only %d were verified".formatted(wanted, verified);
    }
    return bad * ONE_IN > verified
        ? "%d of %d shards verified in safe mode are corrupt or stale".formatted(bad, verified)
        : null;
  }
}
