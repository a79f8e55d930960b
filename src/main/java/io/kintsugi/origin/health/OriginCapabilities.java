package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.registry.OriginInitializer.Standing;
import io.kintsugi.origin.runtime.OriginIoExecutor;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tracks the conditions that restrict an origin: full, read-only, misconfigured, hung or in safe
/// mode.
public final class OriginCapabilities {
  private final OriginIoExecutor threads;
  private final OriginIoExecutor probes;
  private final CircuitBreakerGroup breakers;
  private FreeSpace room = FreeSpace.UNSEEN;
  private boolean readOnly;
  private boolean misconfigured;
  private @Nullable String braked;

  /// A problem outside the backend that has prevented access since the last probe, or null.
  private @Nullable String starved;

  private long workedNanos;

  OriginCapabilities(
      OriginIoExecutor threads, OriginIoExecutor probes, CircuitBreakerGroup breakers) {
    this.threads = threads;
    this.probes = probes;
    this.breakers = breakers;
  }

  /// Applies the probe result of a shard origin.
  public void look(Standing before, Standing found, long reserveBytes) {
    braked = found.braked(before, braked);
    starved = null;
    misconfigured = found.isMisconfigured();
    var look = found.look();
    if (found.reason() == null && look != null && look.space() != null) {
      room = FreeSpace.of(look.space(), reserveBytes);
      readOnly = !look.writable();
    }
  }

  /// Applies the probe result of a file origin, which is never marked full.
  ///
  /// @param space null if unknown
  public void look(boolean foreign, StorageDriver.@Nullable Space space) {
    starved = null;
    misconfigured = foreign;
    if (space != null) {
      room = new FreeSpace(space.totalBytes(), space.freeBytes(), space.freeInodes(), false);
    }
  }

  /// Caps the reported health at degraded without counting a failure.
  void starve(String why) {
    starved = why;
  }

  public FreeSpace room() {
    return room;
  }

  void wrote(long bytes) {
    room = room.less(bytes);
  }

  void worked(long nowNanos) {
    workedNanos = nowNanos;
  }

  public void ranFull() {
    room = room.exhausted();
  }

  public void refusedWrites() {
    readOnly = true;
  }

  public boolean isReadOnly() {
    return readOnly;
  }

  public @Nullable String braked() {
    return braked;
  }

  public void brake(@Nullable String why) {
    braked = why;
  }

  /// Returns whether all I/O threads are past their deadline, or a probe is and no operation has
  /// succeeded since.
  public boolean isHung() {
    return threads.isStuck() || (probes.stuck() > 0 && workedNanos < probes.stuckSinceNanos());
  }

  public boolean takesShards() {
    return !room.full() && !readOnly && !misconfigured && braked == null && !isHung();
  }

  List<String> flags() {
    var flags = new ArrayList<String>();
    if (isHung()) {
      flags.add(OriginState.HUNG);
    }
    if (room.full()) {
      flags.add(OriginState.FULL);
    }
    if (readOnly) {
      flags.add(OriginState.READ_ONLY);
    }
    if (misconfigured) {
      flags.add(OriginState.MISCONFIGURED);
    }
    return flags;
  }

  /// Describes the most severe restriction, or returns null if there is none.
  @Nullable String hampered() {
    if (threads.stuck() > 0) {
      return threads.stuck() + " operations are hung";
    }
    if (isHung()) {
      return "the backend is not responding";
    }
    if (braked != null) {
      return "in safe mode: " + braked;
    }
    if (readOnly) {
      return "the backend is read-only";
    }
    if (room.full()) {
      return "the backend is full";
    }
    return starved == null ? breakers.reason() : starved;
  }
}
