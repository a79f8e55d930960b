package io.kintsugi.common.config;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/// One result of `kintsugi config check`. The text contains no secret.
public record CheckFinding(Severity severity, String text) {
  public static final CheckFinding UPGRADE =
      warning(
          "A start upgrades the store for good: the release that wrote it cannot use it afterwards."
              + " Read the changelog, take a backup and stop all nodes first.");

  private static final Duration EXPIRY_NOTICE = Duration.ofDays(30);
  private static final Duration CLOCK_TOLERANCE = Duration.ofSeconds(2);

  /// S3 signatures are refused beyond this difference.
  private static final Duration MAX_CLOCK_OFFSET = Duration.ofMinutes(15);

  public enum Severity {
    INFO,
    /// The node can start, or the cause may be that something else has not been started yet.
    WARNING,
    /// The node cannot work until this is corrected.
    ERROR
  }

  public static CheckFinding info(String text) {
    return new CheckFinding(Severity.INFO, text);
  }

  public static CheckFinding warning(String text) {
    return new CheckFinding(Severity.WARNING, text);
  }

  public static CheckFinding error(String text) {
    return new CheckFinding(Severity.ERROR, text);
  }

  /// Judges another machine's clock, which showed `remote` at some moment between the two readings
  /// of this machine's clock.
  public static CheckFinding ofClock(String subject, Instant remote, Instant from, Instant to) {
    var ahead = Duration.between(to, remote);
    var behind = Duration.between(remote, from);
    var offset = ahead.compareTo(behind) > 0 ? ahead : behind;
    if (offset.compareTo(CLOCK_TOLERANCE) <= 0) {
      return info("clock of " + subject + ": in step");
    }
    return new CheckFinding(
        offset.compareTo(MAX_CLOCK_OFFSET) > 0 ? Severity.ERROR : Severity.WARNING,
        "The clock of %s is %d s %s this machine's. Synchronize both with NTP."
            .formatted(subject, offset.toSeconds(), ahead.isPositive() ? "ahead of" : "behind"));
  }

  /// Returns a warning if a certificate expires soon.
  public static Optional<CheckFinding> ofExpiry(String subject, Instant expiresAt) {
    return expiresAt.isBefore(Instant.now().plus(EXPIRY_NOTICE))
        ? Optional.of(warning(subject + " expires at " + expiresAt + ". Renew it."))
        : Optional.empty();
  }

  public boolean isError() {
    return severity == Severity.ERROR;
  }

  @Override
  public String toString() {
    return switch (severity) {
      case INFO -> text;
      case WARNING -> "warning: " + text;
      case ERROR -> "error: " + text;
    };
  }
}
