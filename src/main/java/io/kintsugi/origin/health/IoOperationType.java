package io.kintsugi.origin.health;

import java.util.Locale;

/// What is asked of an origin, as far as its health tells kinds apart.
public enum IoOperationType {
  READ,
  WRITE,
  LIST,
  PROBE;

  String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
