package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that limit the effects of a wrong clock. They are idempotent and work while the
/// catalog is fenced.
public final class CatalogClockContract {
  public static final RpcMethod<CorrectTimes, EmptyResponse> CORRECT_TIMES =
      new RpcMethod<>(
              "catalog.call.correct-times.v1", CorrectTimes.class, EmptyResponse.class, 600_000)
          .local();
  public static final RpcMethod<CheckClock, ClockVerdict> CHECK_CLOCK =
      new RpcMethod<>("catalog.call.check-clock.v1", CheckClock.class, ClockVerdict.class).local();

  /// Records the current time and, if the clock went back, corrects stored times in the future.
  public record CorrectTimes() {}

  public record CheckClock() {}

  /// Whether data may be deleted because of its age.
  ///
  /// @param doubt why the clock may be ahead, or null if it is trusted
  /// @param suspect whether the clock has jumped in either direction, or differs from the node's
  public record ClockVerdict(@Nullable String doubt, @Nullable Boolean suspect) {
    public ClockVerdict(@Nullable String doubt) {
      this(doubt, doubt != null);
    }
  }

  private CatalogClockContract() {}
}
