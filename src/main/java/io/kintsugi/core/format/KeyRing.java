package io.kintsugi.core.format;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// The cluster keys known to a node. The first is used for writing; older keys follow and are used
/// only for reading.
public record KeyRing(List<ClusterKey> keys) {
  public KeyRing {
    keys = List.copyOf(keys);
    FormatStrings.require(!keys.isEmpty(), "Key ring must contain at least one key");
  }

  public static KeyRing of(ClusterKey... keys) {
    return new KeyRing(List.of(keys));
  }

  public ClusterKey current() {
    return keys.getFirst();
  }

  /// Returns the key with this id, or null if it is unknown.
  public @Nullable ClusterKey find(int keyId) {
    for (var key : keys) {
      if (key.keyId() == keyId) {
        return key;
      }
    }
    return null;
  }
}
