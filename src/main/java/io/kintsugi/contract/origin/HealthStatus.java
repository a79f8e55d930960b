package io.kintsugi.contract.origin;

import com.fasterxml.jackson.annotation.JsonCreator;
import io.kintsugi.contract.model.LabeledEnum;

/// The health of an origin, from best to worst.
public enum HealthStatus implements LabeledEnum {
  HEALTHY,
  /// Responding, but slow, full, read-only, in safe mode or recently failing.
  DEGRADED,
  /// Not yet probed successfully.
  UNKNOWN,
  UNHEALTHY;

  /// Returns whether the origin is known to respond.
  public boolean isUp() {
    return this == HEALTHY || this == DEGRADED;
  }

  /// Maps a label that only a newer node knows to [#UNKNOWN].
  @JsonCreator
  public static HealthStatus fromLabel(String label) {
    return LabeledEnum.find(HealthStatus.class, label).orElse(UNKNOWN);
  }

  @Override
  public String toString() {
    return label();
  }
}
