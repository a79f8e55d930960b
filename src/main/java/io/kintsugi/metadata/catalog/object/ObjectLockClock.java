package io.kintsugi.metadata.catalog.object;

import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.function.LongSupplier;

/// Gives the time against which a retention expires: the earliest of the database's clock, this
/// node's clock, and this node's start time plus the monotonic time since.
///
/// A clock that jumps forward therefore releases no lock while the process runs. A clock that is
/// behind only delays the release.
public final class ObjectLockClock {
  private final InstantSource wallClock;
  private final LongSupplier nanos;
  private final Instant started;
  private final long startNanos;

  public ObjectLockClock(InstantSource wallClock, LongSupplier nanos) {
    this.wallClock = wallClock;
    this.nanos = nanos;
    started = wallClock.instant();
    startNanos = nanos.getAsLong();
  }

  public Instant now(Instant databaseTime) {
    var monotonic = started.plusNanos(nanos.getAsLong() - startNanos);
    return Collections.min(List.of(databaseTime, wallClock.instant(), monotonic));
  }
}
