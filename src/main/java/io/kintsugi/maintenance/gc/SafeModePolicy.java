package io.kintsugi.maintenance.gc;

import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.core.Pure;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decides when an origin enters and leaves safe mode. Mass corruption may indicate a failing disk
/// or a bug in verification; in both cases nothing should be deleted.
@Pure
final class SafeModePolicy {
  /// The number of most recently verified shards that are considered.
  private static final int WINDOW = 1000;

  private static final int MAX_CORRUPT = 100;
  private static final int CORRUPT_RATIO_DIVISOR = 20;

  private SafeModePolicy() {}

  /// Returns a reason if more than 100 and more than 5% of the window are corrupt, otherwise null.
  ///
  /// @param samples verification counts, newest first
  static @Nullable String reasonToEnter(List<VerifySample> samples) {
    long verified = 0;
    long corrupt = 0;
    for (var sample : samples) {
      if (verified >= WINDOW) {
        break;
      }
      verified += sample.verified();
      corrupt += sample.damaged();
    }
    return corrupt > MAX_CORRUPT && corrupt * CORRUPT_RATIO_DIVISOR > verified
        ? corrupt + " of the last " + verified + " verified shards were corrupt or stale"
        : null;
  }

  /// Returns null once a full window (or every shard on the origin) has been verified in safe mode
  /// with at most 5% corruption.
  static @Nullable String reasonToStay(VerifyStats stats) {
    long verified = 0;
    long corrupt = 0;
    for (var sample : stats.samples().subList(0, stats.samplesSinceSafeMode())) {
      verified += sample.verified();
      corrupt += sample.damaged();
    }
    long required = Math.min(WINDOW, stats.referencedShards());
    if (verified < required) {
      return "a scan must verify %d shards first, but only %d were verified"
          .formatted(required, verified);
    }
    return corrupt * CORRUPT_RATIO_DIVISOR > verified
        ? "%d of %d shards verified in safe mode are corrupt or stale".formatted(corrupt, verified)
        : null;
  }
}
