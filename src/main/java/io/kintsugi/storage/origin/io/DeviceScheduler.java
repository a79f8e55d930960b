package io.kintsugi.storage.origin.io;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.DeviceKind;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Divides the time of one device between the [I/O classes][IoClass]. All origins on the device
/// share it. Thread-safe.
///
/// A scan is reading a disk when a GET arrives. The scan's next read waits until the GET has been
/// quiet for a few milliseconds, so the GET waits only for the reads that had already started. If
/// GETs never pause, the scan still gets its guaranteed share.
///
/// The _service time_ of an operation is its duration divided by the number of operations that ran
/// meanwhile (processor sharing). Charging the duration would make a share shrink as queues grow.
///
/// A device is _seek-bound_ if most reads are slow that follow a read of another stream. It then
/// serves one scan stream at a time, as Linux's BFQ does with processes.
public final class DeviceScheduler {
  /// A class keeps the device for up to this long after an operation, since its next one is likely
  /// to follow. A seek away and back would take longer.
  private static final long MAX_ANTICIPATION_NANOS = Duration.ofMillis(8).toNanos();

  /// Bounds the anticipation after a short operation, such as a read from the page cache.
  private static final int ANTICIPATION_PER_DURATION = 10;

  /// How long a scan stream keeps a seek-bound device while another one waits.
  private static final long TURN_NANOS = Duration.ofMillis(500).toNanos();

  /// The period over which shares are balanced. Unused time is not saved up for longer.
  private static final long SHARE_PERIOD_NANOS = Duration.ofMillis(250).toNanos();

  /// Shares of other devices refer to 200 MB/s, because their clients compete with background work
  /// for the CPU or the network before the device is busy.
  private static final int NOMINAL_NANOS_PER_BYTE = 5;

  private static final long MIN_NOMINAL_BYTES = 65_536;

  /// A read includes a seek if it takes this long on top of a transfer at 333 MB/s.
  private static final long MIN_SEEK_NANOS = Duration.ofMillis(2).toNanos();

  private static final int MIN_TRANSFER_NANOS_PER_BYTE = 3;

  /// The limit of the saturating counter that decides whether the device is seek-bound.
  private static final int MAX_SEEK_VOTES = 32;

  private static final int SEEK_BOUND_VOTES = 4;

  private static final int MIN_MEASURED_READS = 8;
  private static final int AVERAGED_READS = 256;

  /// An operation in progress.
  public record Operation(IoClass ioClass, long startNanos, double startServiceNanos) {}

  private static final class ClassState {
    int running;
    long activeUntilNanos;

    /// From this time on, the class has had less than its guaranteed share.
    long dueNanos;

    ClassState(long nowNanos) {
      activeUntilNanos = nowNanos;
      dueNanos = nowNanos;
    }
  }

  private final LongSupplier clock;
  private final Map<IoClass, ClassState> classes = new EnumMap<>(IoClass.class);
  private int running;

  /// Advances by the service time that each running operation receives.
  private double serviceClockNanos;

  private long updatedNanos;
  private int seekVotes;
  private int measuredReads;
  private double readNanos;
  private @Nullable Object lastReader;
  private @Nullable Object scanner;
  private @Nullable Object nextScanner;
  private long turnStartNanos;

  /// @param clock a monotonic clock in nanoseconds
  public DeviceScheduler(LongSupplier clock) {
    this.clock = clock;
  }

  /// Returns the part of the device's time that a class gets however busy the others are.
  private static double guaranteedShare(IoClass ioClass) {
    return switch (ioClass) {
      case CLIENT, URGENT -> 1;
      case REPAIR -> 0.25;
      case CLEANUP -> 0.2;
      case SCAN -> 0.1;
    };
  }

  public synchronized boolean isSeekBound() {
    return seekVotes >= SEEK_BOUND_VOTES;
  }

  public synchronized DeviceKind describe() {
    boolean measured = isSeekBound() || measuredReads >= MIN_MEASURED_READS;
    return new DeviceKind(isSeekBound(), measured ? readNanos / 1e6 : null);
  }

  /// Returns whether a class has had less than its guaranteed share.
  synchronized boolean isDue(IoClass ioClass) {
    return clock.getAsLong() - state(ioClass).dueNanos >= 0;
  }

  /// Returns whether a stream may start an operation now. If not, it must ask again.
  synchronized boolean admits(IoClass ioClass, Object stream) {
    long now = clock.getAsLong();
    return (isDue(ioClass) || !isOutranked(ioClass, now))
        && (ioClass != IoClass.SCAN || !isSeekBound() || takeTurn(stream, now));
  }

  private boolean isOutranked(IoClass ioClass, long now) {
    return classes.keySet().stream()
        .anyMatch(other -> other.compareTo(ioClass) < 0 && isActive(other, now));
  }

  private boolean isActive(IoClass ioClass, long now) {
    var state = state(ioClass);
    return state.running > 0 || state.activeUntilNanos - now > 0;
  }

  private boolean takeTurn(Object stream, long now) {
    boolean expired = nextScanner != null && now - turnStartNanos >= TURN_NANOS;
    if (!isActive(IoClass.SCAN, now) || (expired && stream.equals(nextScanner))) {
      scanner = stream;
      nextScanner = null;
      turnStartNanos = now;
      // Covers the time until the operation has reached its thread.
      state(IoClass.SCAN).activeUntilNanos = now + MAX_ANTICIPATION_NANOS;
      return true;
    }
    if (stream.equals(scanner)) {
      return !expired;
    }
    if (nextScanner == null) {
      nextScanner = stream;
    }
    return false;
  }

  /// Records the start of an operation, which must be [ended][#end] even if it fails.
  public synchronized Operation begin(IoClass ioClass) {
    long now = advance();
    running++;
    state(ioClass).running++;
    return new Operation(ioClass, now, serviceClockNanos);
  }

  /// Records the end of an operation, and returns its service time in nanoseconds.
  public synchronized long end(Operation operation, long bytes) {
    long now = advance();
    var ioClass = operation.ioClass();
    var state = state(ioClass);
    running--;
    state.running--;
    long anticipation =
        Math.min(
            MAX_ANTICIPATION_NANOS, ANTICIPATION_PER_DURATION * (now - operation.startNanos()));
    state.activeUntilNanos = now + Math.max(anticipation, state.activeUntilNanos - now);
    long serviceNanos = (long) (serviceClockNanos - operation.startServiceNanos());
    if (guaranteedShare(ioClass) < 1) {
      long nominalNanos = Math.max(bytes, MIN_NOMINAL_BYTES) * NOMINAL_NANOS_PER_BYTE;
      long costNanos =
          isSeekBound() || bytes == 0 ? Math.min(serviceNanos, TURN_NANOS) : nominalNanos;
      // Time that the other classes left unused need not be paid back.
      long aheadNanos = Math.clamp(state.dueNanos - now, -SHARE_PERIOD_NANOS, SHARE_PERIOD_NANOS);
      state.dueNanos = now + aheadNanos + (long) (costNanos / guaranteedShare(ioClass));
    }
    return serviceNanos;
  }

  /// Learns from a read that bypassed the page cache.
  synchronized void recordRead(Object stream, long bytes, long serviceNanos) {
    measuredReads = Math.min(measuredReads + 1, AVERAGED_READS);
    long beyondTransferNanos = Math.max(0, serviceNanos - bytes * MIN_TRANSFER_NANOS_PER_BYTE);
    readNanos += (beyondTransferNanos - readNanos) / measuredReads;
    if (!stream.equals(lastReader)) {
      lastReader = stream;
      boolean slow = serviceNanos >= MIN_SEEK_NANOS + bytes * MIN_TRANSFER_NANOS_PER_BYTE;
      seekVotes = Math.clamp(seekVotes + (slow ? 1L : -1L), 0, MAX_SEEK_VOTES);
    }
  }

  private long advance() {
    long now = clock.getAsLong();
    serviceClockNanos =
        running == 0 ? 0 : serviceClockNanos + (double) (now - updatedNanos) / running;
    updatedNanos = now;
    return now;
  }

  private ClassState state(IoClass ioClass) {
    var state = classes.get(ioClass);
    if (state == null) {
      state = new ClassState(clock.getAsLong() - SHARE_PERIOD_NANOS);
      classes.put(ioClass, state);
    }
    return state;
  }
}
