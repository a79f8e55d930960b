package io.kintsugi.storage.origin.health;

import java.util.Locale;

/// The operation categories that health tracking and circuit breakers distinguish.
public enum IoOperationType {
  READ,
  WRITE,
  LIST,
  PROBE;

  String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
