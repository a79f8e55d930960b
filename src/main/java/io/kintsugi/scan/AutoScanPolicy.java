package io.kintsugi.scan;

import io.kintsugi.contract.PolicyContract.ScanPolicy;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.Pure;
import io.kintsugi.scan.task.ScanSpec;
import java.time.Instant;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// Decides when a scan begins that nobody asked for.
@Pure
public final class AutoScanPolicy {
  /// A scan to begin.
  public record Due(ScanSpec plan, Priority priority) {}

  private AutoScanPolicy() {}

  /// A scan that is open.
  ///
  /// @param fresh it has not begun to walk
  public record Open(ScanSpec plan, boolean fresh) {}

  /// Whether a scan that will see everything anew is on its way already.
  public static boolean isReplaceComing(Collection<Open> open) {
    return open.stream()
        .anyMatch(scan -> scan.fresh() && scan.plan().cause().equals(ScanSpec.REPLACE));
  }

  /// What an origin under a new incarnation calls for: all that lay on it counts as missing, and
  /// one quick scan finds all of it.
  public static Due afterReplace() {
    return new Due(ScanSpec.whole("Quick", true, ScanSpec.REPLACE), Priority.HIGH);
  }

  /// The scan whose time has come, or null.
  ///
  /// @param lastEnded when everything was last looked at
  /// @param random 0 to 1, drawn anew for every decision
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
