package io.kintsugi.contract.origin;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The result of checking a shard origin as a device. Values that the check could not determine are
/// null. Stored as JSON with a scan's checkpoint.
///
/// @param status `UNKNOWN` if the device could not be checked; ignores an operator's override
/// @param reason why the status is not `HEALTHY`
/// @param writable whether the backend accepts writes, regardless of drains and safe mode
/// @param device the name of the disk that stores the origin
public record DeviceCheck(
    String originId,
    HealthStatus status,
    @Nullable String reason,
    Instant checkedAt,
    @Nullable MarkerState marker,
    @Nullable Boolean writable,
    @Nullable Long freeBytes,
    @Nullable Long freeInodes,
    @Nullable Double probeMillis,
    @Nullable String device,
    DeviceHealth health) {
  public static DeviceCheck unknown(String originId, String reason, Instant checkedAt) {
    return new DeviceCheck(
        originId,
        HealthStatus.UNKNOWN,
        reason,
        checkedAt,
        null,
        null,
        null,
        null,
        null,
        null,
        DeviceHealth.UNKNOWN);
  }
}
