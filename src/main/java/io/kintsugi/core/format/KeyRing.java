package io.kintsugi.core.format;

import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// The keys that a process holds: cluster keys, and the newest [SealedKeyRing] that they have
/// opened. Its content changes with a rotation, so ask it for a key at each use. Thread-safe.
///
/// Until it has opened a ring, the keys that it was created with stand for every generation.
public final class KeyRing {
  private record Content(@Nullable SealedKeyRing sealed, KeyGenerations generations) {}

  private final Map<Integer, ClusterKey> clusterKeys = new ConcurrentHashMap<>();
  private volatile Content content;
  private volatile Runnable listener = () -> {};

  private KeyRing(ClusterKey... keys) {
    content = new Content(null, KeyGenerations.of(keys));
    Arrays.stream(keys).forEach(key -> clusterKeys.put(key.keyId(), key));
  }

  public static KeyRing of(ClusterKey... keys) {
    return new KeyRing(keys);
  }

  public KeyGenerations generations() {
    return content.generations;
  }

  public @Nullable SealedKeyRing sealed() {
    return content.sealed;
  }

  /// Returns the key for new data.
  public ClusterKey current() {
    var generations = generations();
    return Objects.requireNonNull(generations.get(generations.active()));
  }

  /// Returns the generation with this key id, or null if it is retired or unknown.
  public @Nullable ClusterKey find(int keyId) {
    return generations().find(keyId);
  }

  /// Returns null if the generation is retired or unknown.
  public @Nullable ClusterKey findGeneration(int generation) {
    var now = content;
    return now.generations.get(now.sealed == null ? 0 : generation);
  }

  /// Returns the key of a segment's tags and footer. Throws [IllegalStateException] if this process
  /// does not have it.
  public ClusterKey forWrite(WriteId writeId) {
    var key = findGeneration(writeId.generation());
    if (key == null) {
      throw new IllegalStateException(
          "This node does not have key generation " + writeId.generation());
    }
    return key;
  }

  public void addClusterKey(ClusterKey key) {
    clusterKeys.put(key.keyId(), key);
  }

  public @Nullable ClusterKey findClusterKey(int keyId) {
    return clusterKeys.get(keyId);
  }

  /// Returns null unless one of the cluster keys opens the ring.
  public @Nullable KeyGenerations open(SealedKeyRing ring) {
    return clusterKeys.values().stream()
        .map(ring::open)
        .filter(Objects::nonNull)
        .findAny()
        .orElse(null);
  }

  /// Uses a ring from now on if it opens and is newer. The cluster keys that it has replaced are
  /// forgotten, so that nothing sealed with them is believed.
  ///
  /// @param authoritative also accepts an unrelated ring, or another one of the same version
  public synchronized void offer(SealedKeyRing ring, boolean authoritative) {
    var held = sealed();
    boolean wanted =
        held == null
            || ring.isNewerThan(held)
            || (authoritative && !held.isNewerThan(ring) && !held.equals(ring));
    var generations = wanted ? open(ring) : null;
    if (generations != null) {
      content = new Content(ring, generations);
      ring.formerKeyIds().forEach(clusterKeys::remove);
      listener.run();
    }
  }

  /// Sets what runs, on any thread, after another ring was accepted. It must not block.
  public void setListener(Runnable newListener) {
    listener = newListener;
  }
}
