package io.kintsugi.node;

import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SealedKeyRing;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the [copies][ClusterKeyCopy] on the volumes equal to the node's cluster keys. Its methods
/// block, but a volume that hangs or fails holds up neither the others nor a rotation.
///
/// The new key of a rotation is copied at its first step. So the volumes have it before the
/// confirmation lets any marker drop the old key.
final class KeyCopyKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(KeyCopyKeeper.class);
  private static final Duration WRITE_TIMEOUT = Duration.ofSeconds(5);

  private final List<ClusterKeyCopy> copies;
  private final KeyRing keys;

  /// At most one per volume, so that an old write cannot overtake a new one. Each yields its error.
  private final Map<ClusterKeyCopy, MountProbe<Optional<String>>> writes = new HashMap<>();

  private final Set<ClusterKeyCopy> outdated = new HashSet<>();
  private volatile boolean inDoubt;

  KeyCopyKeeper(List<ClusterKeyCopy> copies, KeyRing keys) {
    this.copies = List.copyOf(copies);
    this.keys = keys;
  }

  /// Takes the keys and the ring that the data directory lacks from the volumes. It lacks them if
  /// it was away during a rotation, or was recovered in the middle of one.
  void catchUp(Supplier<Collection<SealedKeyRing>> onDisks) {
    if (copies.isEmpty()) {
      return;
    }
    var stored = copies.stream().flatMap(copy -> copy.read().stream()).toList();
    for (var ring : onDisks.get()) {
      var held = keys.sealed();
      if (held != null && (ring.equals(held) || ring.isNewerThan(held))) {
        stored.stream().filter(key -> ring.open(key) != null).forEach(keys::addClusterKey);
        keys.offer(ring, false);
      }
    }
  }

  /// Writes the copies that differ from the node's keys.
  synchronized void renew() {
    var ring = keys.sealed();
    if (ring == null) {
      return;
    }
    var current =
        ring.keyIds().stream().map(keys::findClusterKey).filter(Objects::nonNull).toList();
    if (current.isEmpty()) {
      return; // A newer ring has just arrived, and its own renewal follows.
    }
    writes.values().removeIf(write -> write.await(Duration.ZERO).isPresent());
    var idle = copies.stream().filter(copy -> !writes.containsKey(copy)).toList();
    idle.forEach(copy -> writes.put(copy, new MountProbe<>(() -> write(copy, ring, current))));
    long deadlineNanos = System.nanoTime() + WRITE_TIMEOUT.toNanos();
    for (var copy : idle) {
      var error =
          Objects.requireNonNull(writes.get(copy))
              .await(Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime())))
              .orElse(Optional.of("the volume does not respond"));
      if (error.isEmpty()) {
        outdated.remove(copy);
      } else if (outdated.add(copy)) {
        LOG.warn(
            "Cannot renew the copy of the cluster key, will retry directory={} cause=\"{}\"",
            copy.directory(),
            error.get());
      }
    }
  }

  /// Makes the next [#renewIfInDoubt] compare the copies. Does not block.
  void doubt() {
    inDoubt = true;
  }

  synchronized void renewIfInDoubt() {
    if (inDoubt || !outdated.isEmpty()) {
      inDoubt = false;
      renew();
    }
  }

  private static Optional<String> write(
      ClusterKeyCopy copy, SealedKeyRing ring, List<ClusterKey> current) {
    try {
      copy.write(ring, current.getFirst(), current.size() > 1 ? current.getLast() : null);
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(e.toString());
    }
  }
}
