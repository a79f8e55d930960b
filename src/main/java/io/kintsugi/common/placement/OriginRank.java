package io.kintsugi.common.placement;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The sort key for choosing an origin to read from. Lower ranks are preferred.
///
/// @param failures consecutive failures; compared only between unhealthy origins
/// @param remote whether the origin is slow or metered, which outweighs its priority
/// @param priority lower is preferred, regardless of latency
/// @param latencyMillis the median latency of recent operations
@Pure
public record OriginRank(
    Tier tier, int failures, boolean remote, int priority, double latencyMillis)
    implements Comparable<OriginRank> {
  public OriginRank(Tier tier, int failures, int priority, double latencyMillis) {
    this(tier, failures, false, priority, latencyMillis);
  }

  /// Health tiers, best first.
  public enum Tier {
    HEALTHY,
    /// Includes origins of unknown health.
    DEGRADED,
    UNHEALTHY
  }

  /// Flags that prevent writes but do not affect reads.
  private static final Set<String> WRITE_ONLY_FLAGS =
      Set.of(OriginState.FULL, OriginState.READ_ONLY, OriginState.DRAINING);

  /// Ranks an origin by its last known state, which is null for an unknown origin.
  public static OriginRank of(@Nullable OriginState state) {
    return state == null
        ? new OriginRank(Tier.DEGRADED, 0, Integer.MAX_VALUE, Double.MAX_VALUE)
        : new OriginRank(
            tierOf(state),
            state.consecutiveFailures(),
            state.remote(),
            state.priority(),
            state.latencyP50Millis());
  }

  /// Returns whether new shards can currently be written to the origin.
  public static boolean acceptsShards(OriginState origin) {
    return isWritable(origin) && !origin.stalled();
  }

  /// Like [#acceptsShards], but also true for a stalled origin, for which a write can wait.
  static boolean isWritable(OriginState origin) {
    return origin.owned()
        && origin.incarnation() != null
        && origin.writable()
        && origin.health() != HealthStatus.UNHEALTHY;
  }

  private static Tier tierOf(OriginState state) {
    return switch (state.health()) {
      case HEALTHY -> Tier.HEALTHY;
      case UNHEALTHY -> Tier.UNHEALTHY;
      default -> isDegradedOnlyForWrites(state) ? Tier.HEALTHY : Tier.DEGRADED;
    };
  }

  private static boolean isDegradedOnlyForWrites(OriginState state) {
    boolean onlyWriteFlags =
        !state.flags().isEmpty() && WRITE_ONLY_FLAGS.containsAll(state.flags());
    return state.health() == HealthStatus.DEGRADED
        && state.consecutiveFailures() == 0
        && onlyWriteFlags;
  }

  /// Returns this rank capped at `DEGRADED`, for an origin that is slower than its peers.
  public OriginRank demoted() {
    return tier == Tier.HEALTHY
        ? new OriginRank(Tier.DEGRADED, failures, remote, priority, latencyMillis)
        : this;
  }

  public int compareIgnoringLatency(OriginRank other) {
    if (tier != other.tier) {
      return tier.compareTo(other.tier);
    }
    if (tier == Tier.UNHEALTHY && failures != other.failures) {
      return Integer.compare(failures, other.failures);
    }
    return remote == other.remote
        ? Integer.compare(priority, other.priority)
        : Boolean.compare(remote, other.remote);
  }

  @Override
  public int compareTo(OriginRank other) {
    int order = compareIgnoringLatency(other);
    return order != 0 ? order : Double.compare(latencyMillis, other.latencyMillis);
  }
}
