package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that limit the effects of a wrong clock. They are idempotent.
public final class CatalogClockContract {
  public static final RpcMethod<CorrectTimes, EmptyResponse> CORRECT_TIMES =
      new RpcMethod<>(
              "catalog.call.correct-times.v1", CorrectTimes.class, EmptyResponse.class, 600_000)
          .local();

  /// Works while the catalog is fenced. Without the database, it fails with UNAVAILABLE
  /// (`what=catalog`).
  public static final RpcMethod<CheckClock, ClockVerdict> CHECK_CLOCK =
      new RpcMethod<>("catalog.call.check-clock.v1", CheckClock.class, ClockVerdict.class).local();

  /// Counts the retentions that have ended by the date, but not by the trusted time.
  public static final RpcMethod<CheckClock, EndingLocks> COUNT_ENDING_LOCKS =
      new RpcMethod<>(
          "catalog.call.count-ending-locks.v1", CheckClock.class, EndingLocks.class, 20_000);

  /// Sets the trusted time to the date. Operators reach it only through the gate.
  public static final RpcMethod<TrustDate, ClockVerdict> TRUST_DATE =
      new RpcMethod<>("catalog.call.trust-date.v1", TrustDate.class, ClockVerdict.class);

  /// Takes over the doubts that another site has about the date. It can only delay the end of locks
  /// and the expiry of data.
  public static final RpcMethod<AdoptClock, EmptyResponse> ADOPT_CLOCK =
      new RpcMethod<>("catalog.call.adopt-clock.v1", AdoptClock.class, EmptyResponse.class);

  /// Advances the trusted time and, if the clock went back, corrects stored times in the future.
  ///
  /// @param idle whether the node is idle, so that its disks should not be woken
  public record CorrectTimes(boolean idle) {}

  public record CheckClock() {}

  public record TrustDate() {}

  public record EndingLocks(long count) {}

  /// The dates that a clock showed while it was behind.
  ///
  /// @param mark the date from which it went back
  /// @param corrected null if it has not reached the mark again
  public record ClockLag(Instant mark, Instant first, Instant last, @Nullable Instant corrected) {}

  /// What decides on a site when its data expires and its locks end.
  ///
  /// @param lags the latest [#MAX_LAGS]
  public record SiteClock(Instant trusted, List<ClockLag> lags) {
    public static final int MAX_LAGS = 100;

    public SiteClock {
      lags = List.copyOf(lags);
    }
  }

  /// The other site's [SiteClock], in a form that stays true while time passes.
  ///
  /// @param behindMillis how far its trusted time is behind this site's date
  public record AdoptClock(long behindMillis, List<ClockLag> lags) {
    public AdoptClock {
      lags = List.copyOf(lags);
    }
  }

  /// The database's date, and how far it is believed.
  ///
  /// @param trusted the time by which data expires and locks end; never after the date
  /// @param unconfirmed whether the two differ by so much that an operator should look
  /// @param suspect whether the date has gone back, or differs from the node's
  public record ClockVerdict(Instant date, Instant trusted, boolean unconfirmed, boolean suspect) {
    public Duration lag() {
      return Duration.between(trusted, date);
    }
  }

  private CatalogClockContract() {}
}
