package io.kintsugi.contract.model.heal;

import java.util.Locale;
import java.util.Optional;

/// The urgency of a scan or heal, in ascending order. The ordinal is the numeric priority in the
/// API.
public enum Priority {
  LOW("Low"),
  NORMAL("Normal"),
  HIGH("High"),
  CRITICAL("Critical"),
  EMERGENCY("Emergency");

  private final String label;

  Priority(String label) {
    this.label = label;
  }

  /// Returns the value used in REST bodies.
  public String label() {
    return label;
  }

  /// Parses a label, ignoring case.
  public static Optional<Priority> parse(String text) {
    for (var p : values()) {
      if (p.label.toLowerCase(Locale.ROOT).equals(text.toLowerCase(Locale.ROOT))) {
        return Optional.of(p);
      }
    }
    return Optional.empty();
  }
}
