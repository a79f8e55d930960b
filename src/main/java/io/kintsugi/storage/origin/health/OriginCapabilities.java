package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.LoginGate;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.kintsugi.storage.origin.marker.OriginInitializer.Ownership;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tracks the conditions that restrict an origin: full, read-only, misconfigured, hung or in safe
/// mode.
public final class OriginCapabilities {
  private final RuntimeEnvironment env;
  private final OriginIoExecutor ioExecutor;
  private final OriginIoExecutor probeExecutor;
  private final CircuitBreakerGroup breakers;
  private final RefusalBackoff fullBackoff = new RefusalBackoff();
  private final RefusalBackoff readOnlyBackoff = new RefusalBackoff();

  /// The bytes deleted, less those written, since a write last ran out of space.
  private long freedBytes;

  private FreeSpace freeSpace = FreeSpace.UNKNOWN;
  private boolean readOnly;
  private boolean misconfigured;
  private @Nullable LoginGate loginGate;

  /// The server's answer to the last write that it refused, or null.
  private @Nullable DriverError writeRefusal;

  private @Nullable String safeModeReason;

  /// A problem outside the backend that has prevented access since the last probe, or null.
  private @Nullable String inconclusiveReason;

  private long lastSuccessNanos;

  public OriginCapabilities(
      RuntimeEnvironment env,
      OriginIoExecutor ioExecutor,
      OriginIoExecutor probeExecutor,
      CircuitBreakerGroup breakers) {
    this.env = env;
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
      updateFreeSpace(probe.space(), reserveBytes);
      if (!probe.writable()) {
        readOnlyBackoff.reset();
      }
      readOnly = !probe.writable() || readOnlyBackoff.isActive(env.monotonicNow());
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

  /// A backend that has refused a write although it reports room is credited only with what has
  /// been deleted since. One that reports itself as full is believed again.
  public void updateFreeSpace(StorageDriver.Space space, long reserveBytes) {
    freeSpace = FreeSpace.of(space, reserveBytes);
    if (freeSpace.full()) {
      fullBackoff.reset();
    } else if (fullBackoff.isActive(env.monotonicNow())) {
      freeSpace = freeSpace.limitedTo(freedBytes, reserveBytes);
    }
  }

  public FreeSpace freeSpace() {
    return freeSpace;
  }

  public void recordBytesWritten(long bytes) {
    freeSpace = freeSpace.minus(bytes);
    freedBytes = Math.max(0, freedBytes - bytes);
  }

  /// Takes effect when the free space is next measured.
  public void recordBytesDeleted(long bytes) {
    freedBytes += bytes;
  }

  void recordSuccess(long nowNanos) {
    lastSuccessNanos = nowNanos;
  }

  /// Returns whether this is news, so that the free space should be measured.
  public boolean markFull() {
    freedBytes = 0;
    freeSpace = freeSpace.limitedTo(0, 0);
    return fullBackoff.start(env.monotonicNow());
  }

  public void markReadOnly() {
    readOnly = true;
    readOnlyBackoff.start(env.monotonicNow());
  }

  /// Lets the next probe alone decide whether the origin is full or read-only.
  public void forgetRefusals() {
    fullBackoff.reset();
    readOnlyBackoff.reset();
  }

  /// Sets the explanation for a server that is marked as full or read-only.
  public void recordWriteRefusal(DriverError refusal) {
    writeRefusal = refusal;
  }

  public void setLoginGate(@Nullable LoginGate gate) {
    loginGate = gate;
  }

  private @Nullable DriverError loginRefusal() {
    return loginGate == null ? null : loginGate.refusal();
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
    if (loginRefusal() != null) {
      flags.add(OriginState.CREDENTIAL_REFUSED);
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
    var loginRefusal = loginRefusal();
    if (loginRefusal != null) {
      return loginRefusal.explain();
    }
    if (writeRefusal != null
        && (writeRefusal instanceof DriverError.NoSpace ? freeSpace.full() : readOnly)) {
      return "the server refuses writes, but reads continue: " + writeRefusal.explain();
    }
    if (readOnly) {
      return "the backend is read-only. Make it writable for the origin's user";
    }
    if (freeSpace.full()) {
      return FreeSpace.hasCapacity(0, freeSpace.freeInodes(), 0)
          ? "the backend is full. Free space on it, or add an origin"
          : "the backend has no free inodes";
    }
    return inconclusiveReason == null ? breakers.openReason() : inconclusiveReason;
  }
}
