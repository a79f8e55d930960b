package io.kintsugi.contract.origin;

import java.util.Map;
import java.util.TreeSet;

/// The plaintext credentials of an origin, by name. [#toString] omits the values.
public record OriginCredentials(Map<String, String> values) {
  public static final OriginCredentials NONE = new OriginCredentials(Map.of());

  /// The limit for one value. Every membership file holds the credentials of all shard origins.
  public static final int MAX_VALUE_CHARS = 16 * 1024;

  public OriginCredentials {
    values = Map.copyOf(values);
  }

  @Override
  public String toString() {
    return "Secrets" + new TreeSet<>(values.keySet());
  }
}
