package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.origin.marker.OriginInitializer.Ownership;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Turns a probe and a disk inspection into a [DeviceCheck].
@Pure
final class DeviceAssessment {
  private record Verdict(HealthStatus status, @Nullable String reason) {}

  private DeviceAssessment() {}

  /// @param report the origin's health after the probe
  /// @param inspection null if it did not finish in time
  static DeviceCheck assess(
      Ownership result, OriginHealth report, @Nullable DeviceHealth inspection, Instant now) {
    var probe = result.probe();
    // After a failed probe, the ownership still holds the values of an earlier one.
    if (probe == null
        || result.inconclusiveReason() != null
        || (result.markerState() == MarkerState.UNREADABLE && result.markerProblem() == null)
        || (result.isOwned() && result.reason() != null)) {
      var reason =
          result.inconclusiveReason() == null ? result.reason() : result.inconclusiveReason();
      return DeviceCheck.unknown(
          report.id(), Objects.requireNonNullElse(reason, "the probe failed"), now);
    }
    var verdict = decide(result, probe.writable(), report, inspection);
    // Without the marker, the space would be that of some other disk.
    var space = result.isOwned() ? probe.space() : null;
    return new DeviceCheck(
        report.id(),
        verdict.status(),
        verdict.reason(),
        now,
        result.markerState(),
        result.isOwned() ? probe.writable() : null,
        space == null || space.freeBytes() == Long.MAX_VALUE ? null : space.freeBytes(),
        space == null || space.freeInodes() < 0 ? null : space.freeInodes(),
        report.probes().lastMillis(),
        result.isOwned() ? probe.device() : null,
        inspection == null ? DeviceHealth.UNKNOWN : inspection);
  }

  private static Verdict decide(
      Ownership result, boolean writable, OriginHealth report, @Nullable DeviceHealth inspection) {
    if (!result.isOwned()) {
      return new Verdict(HealthStatus.UNHEALTHY, result.failureReason());
    }
    if (inspection == null) {
      return new Verdict(HealthStatus.UNKNOWN, "the disk could not be inspected in time");
    }
    if (!inspection.problems().isEmpty()) {
      return new Verdict(HealthStatus.UNHEALTHY, String.join("; ", inspection.problems()));
    }
    if (report.measured() != HealthStatus.HEALTHY) {
      return new Verdict(
          report.measured(),
          Objects.requireNonNullElse(report.reason(), "recent operations failed"));
    }
    if (!writable || report.flags().contains(OriginState.FULL)) {
      return new Verdict(
          HealthStatus.DEGRADED, writable ? "the backend is full" : "the backend is read-only");
    }
    return new Verdict(HealthStatus.HEALTHY, null);
  }
}
