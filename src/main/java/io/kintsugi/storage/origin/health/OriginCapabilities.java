package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.kintsugi.storage.origin.marker.OriginInitializer.Ownership;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tracks the conditions that restrict an origin: full, read-only, misconfigured, hung or in safe
/// mode.
public final class OriginCapabilities {
  private final OriginIoExecutor ioExecutor;
  private final OriginIoExecutor probeExecutor;
  private final CircuitBreakerGroup breakers;
  private FreeSpace freeSpace = FreeSpace.UNKNOWN;
  private boolean readOnly;
  private boolean misconfigured;
  private @Nullable String safeModeReason;

  /// A problem outside the backend that has prevented access since the last probe, or null.
  private @Nullable String inconclusiveReason;

  private long lastSuccessNanos;

  public OriginCapabilities(
      OriginIoExecutor ioExecutor, OriginIoExecutor probeExecutor, CircuitBreakerGroup breakers) {
    this.ioExecutor = ioExecutor;
    this.probeExecutor = probeExecutor;
    this.breakers = breakers;
  }

  /// Applies the probe result of a shard origin.
  public void update(Ownership previous, Ownership current, long reserveBytes) {
    safeModeReason = current.safeModeReason(previous, safeModeReason);
    inconclusiveReason = null;
    misconfigured = current.isMisconfigured();
    var probe = current.probe();
    if (current.reason() == null && probe != null && probe.space() != null) {
      freeSpace = FreeSpace.of(probe.space(), reserveBytes);
      readOnly = !probe.writable();
    }
  }

  /// Applies the probe result of a file origin, which is never marked full.
  ///
  /// @param space null if unknown
  public void update(boolean foreign, StorageDriver.@Nullable Space space) {
    inconclusiveReason = null;
    misconfigured = foreign;
    if (space != null) {
      freeSpace = new FreeSpace(space.totalBytes(), space.freeBytes(), space.freeInodes(), false);
    }
  }

  /// Caps the reported health at degraded without counting a failure.
  void markInconclusive(String reason) {
    inconclusiveReason = reason;
  }

  public void updateFreeSpace(StorageDriver.Space space, long reserveBytes) {
    freeSpace = FreeSpace.of(space, reserveBytes);
  }

  public FreeSpace freeSpace() {
    return freeSpace;
  }

  void recordBytesWritten(long bytes) {
    freeSpace = freeSpace.minus(bytes);
  }

  void recordSuccess(long nowNanos) {
    lastSuccessNanos = nowNanos;
  }

  public void markFull() {
    freeSpace = freeSpace.exhausted();
  }

  public void markReadOnly() {
    readOnly = true;
  }

  public boolean isReadOnly() {
    return readOnly;
  }

  public @Nullable String safeModeReason() {
    return safeModeReason;
  }

  public void setSafeMode(@Nullable String reason) {
    safeModeReason = reason;
  }

  /// Returns whether all I/O threads are past their deadline, or a probe is and no operation has
  /// succeeded since.
  public boolean isHung() {
    return ioExecutor.isStuck()
        || (probeExecutor.stuckThreads() > 0 && lastSuccessNanos < probeExecutor.stuckSinceNanos());
  }

  /// Returns whether shards may be written, given enough space.
  public boolean acceptsShards() {
    return !readOnly && !misconfigured && safeModeReason == null && !isHung();
  }

  List<String> flags() {
    var flags = new ArrayList<String>();
    if (isHung()) {
      flags.add(OriginState.HUNG);
    }
    if (freeSpace.full()) {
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
  @Nullable String degradedReason() {
    if (ioExecutor.stuckThreads() > 0) {
      return ioExecutor.stuckThreads() + " operations are hung";
    }
    if (isHung()) {
      return "the backend is not responding";
    }
    if (safeModeReason != null) {
      return "in safe mode: " + safeModeReason;
    }
    if (readOnly) {
      return "the backend is read-only";
    }
    if (freeSpace.full()) {
      return FreeSpace.hasCapacity(0, freeSpace.freeInodes(), 0)
          ? "the backend is full"
          : "the backend has no free inodes";
    }
    return inconclusiveReason == null ? breakers.openReason() : inconclusiveReason;
  }
}
