package io.kintsugi.contract.model.bucket;

import io.kintsugi.contract.model.object.ObjectRetention;
import java.time.Instant;
import java.time.Period;
import java.time.ZoneOffset;
import org.jspecify.annotations.Nullable;

/// The Object Lock document of a bucket. Its presence enables Object Lock.
///
/// @param defaultRetention applies to each new version that has no retention of its own
public record ObjectLockConfiguration(@Nullable DefaultRetention defaultRetention) {
  /// A retention period, of which either `days` or `years` is zero.
  public record DefaultRetention(ObjectRetention.Mode mode, int days, int years) {
    public ObjectRetention startingAt(Instant start) {
      return new ObjectRetention(
          mode, start.atOffset(ZoneOffset.UTC).plus(Period.of(years, 0, days)).toInstant());
    }
  }
}
