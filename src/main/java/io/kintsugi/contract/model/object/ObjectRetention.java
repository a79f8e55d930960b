package io.kintsugi.contract.model.object;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The period during which Object Lock protects a version from deletion.
public record ObjectRetention(Mode mode, Instant until) {
  /// The names are stored and are those of the S3 API.
  public enum Mode {
    /// A caller with the permission to bypass it can shorten or remove the retention.
    GOVERNANCE,
    /// Nobody can shorten or remove the retention.
    COMPLIANCE
  }

  /// Truncates to the precision of the S3 API, so that a client can write back what it has read.
  public ObjectRetention {
    until = until.truncatedTo(ChronoUnit.MILLIS);
  }

  public static @Nullable ObjectRetention fromAttributes(Map<String, String> attributes) {
    var mode = attributes.get(VersionAttributes.RETENTION_MODE);
    return mode == null
        ? null
        : new ObjectRetention(
            Mode.valueOf(mode),
            Instant.parse(Objects.requireNonNull(attributes.get(VersionAttributes.RETAIN_UNTIL))));
  }

  /// Returns the value of the condition key for the remaining days, which rounds up.
  public static long daysBetween(Instant now, Instant until) {
    return Math.ceilDiv(Duration.between(now, until).toSeconds(), Duration.ofDays(1).toSeconds());
  }

  public Map<String, String> toAttributes() {
    return Map.of(
        VersionAttributes.RETENTION_MODE,
        mode.name(),
        VersionAttributes.RETAIN_UNTIL,
        until.toString());
  }
}
