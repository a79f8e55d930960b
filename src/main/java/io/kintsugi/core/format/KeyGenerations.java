package io.kintsugi.core.format;

import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The random keys that protect a store's data. Each rotation of the cluster key adds one.
///
/// @param first the number of the oldest generation; earlier ones are retired
/// @param active the generation for new data. The newest is not active until it has been
///   distributed
/// @param trustedFrom the generations before this one have leaked, and their data is being
///   rewritten
/// @param keys in the order of their numbers
public record KeyGenerations(int first, int active, int trustedFrom, List<ClusterKey> keys) {
  /// More would not fit in a marker.
  public static final int MAX_COUNT = 64;

  public KeyGenerations {
    keys = List.copyOf(keys);
    FormatStrings.require(
        first <= trustedFrom && trustedFrom <= active && active < first + keys.size(),
        "Inconsistent key generations");
  }

  public static KeyGenerations of(ClusterKey... keys) {
    return new KeyGenerations(0, 0, 0, List.of(keys));
  }

  public int newest() {
    return first + keys.size() - 1;
  }

  public boolean isRetiring() {
    return first < trustedFrom;
  }

  /// Returns null if the generation is retired or unknown.
  public @Nullable ClusterKey get(int generation) {
    return generation < first || generation > newest() ? null : keys.get(generation - first);
  }

  /// Returns the generation with this key id, or null.
  public @Nullable ClusterKey find(int keyId) {
    for (var key : keys) {
      if (key.keyId() == keyId) {
        return key;
      }
    }
    return null;
  }

  public KeyGenerations with(ClusterKey added) {
    return new KeyGenerations(
        first, active, trustedFrom, Stream.concat(keys.stream(), Stream.of(added)).toList());
  }

  public KeyGenerations withNewestActive() {
    return new KeyGenerations(first, newest(), trustedFrom, keys);
  }

  public KeyGenerations trustingOnlyActive() {
    return new KeyGenerations(first, active, active, keys);
  }

  public KeyGenerations withoutUntrusted() {
    return new KeyGenerations(
        trustedFrom, active, trustedFrom, keys.subList(trustedFrom - first, keys.size()));
  }
}
