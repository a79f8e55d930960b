package io.kintsugi.scan;

import io.kintsugi.contract.PolicyContract.ScanPolicy;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.Pure;
import io.kintsugi.scan.task.ScanSpec;
import java.time.Instant;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// Decides when an automatic scan is due and which mode it uses.
@Pure
public final class AutoScanPolicy {
  public record Due(ScanSpec plan, Priority priority) {}

  private AutoScanPolicy() {}

  public record Open(ScanSpec plan, boolean fresh) {}

  /// Returns whether a replacement scan exists that has not started and will thus cover all data.
  public static boolean isReplaceComing(Collection<Open> open) {
    return open.stream()
        .anyMatch(scan -> scan.fresh() && scan.plan().cause().equals(ScanSpec.REPLACE));
  }

  /// All shards of a replaced origin are missing, so a quick scan finds them.
  public static Due afterReplace() {
    return new Due(ScanSpec.whole("Quick", true, ScanSpec.REPLACE), Priority.HIGH);
  }

  /// Returns the periodic scan to start, or null if none is due.
  ///
  /// @param lastEnded when the last full scan ended
  /// @param random a fresh uniform value in [0, 1)
  public static @Nullable Due byInterval(
      ScanPolicy policy, Instant lastEnded, Instant now, Collection<Open> open, double random) {
    var due = lastEnded.plusMillis(policy.defaultScanIntervalMillis());
    if (now.isBefore(due) || open.stream().anyMatch(scan -> scan.plan().isWhole())) {
      return null;
    }
    var mode = random < policy.deepScanProbability() ? "Deep" : policy.defaultScanMode();
    var plan = ScanSpec.whole(mode, !policy.skipSystemObjects(), ScanSpec.INTERVAL);
    return new Due(plan, Priority.LOW);
  }
}
