package io.kintsugi.contract.origin;

import java.util.Map;
import java.util.TreeSet;

/// Credentials on their way to where they are wrapped. What becomes text of them is their names.
public record OriginCredentials(Map<String, String> values) {
  public static final OriginCredentials NONE = new OriginCredentials(Map.of());

  public OriginCredentials {
    values = Map.copyOf(values);
  }

  @Override
  public String toString() {
    return "Secrets" + new TreeSet<>(values.keySet());
  }
}
