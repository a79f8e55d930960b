package io.kintsugi.common.shard;

import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.core.format.WriteId;
import java.util.HexFormat;
import java.util.TreeSet;

/// A lease from the catalog under which a writer allocates unique write ids. Its low watermark
/// shows the garbage collector which ids may still be committed.
public final class WriteSession {
  private final String sessionId;
  private final long sessionBits;
  private final long leaseMillis;
  private final TreeSet<Long> reservedCounters = new TreeSet<>();
  private long nextCounter = 1;
  private long leaseExpiryNanos;
  private boolean invalid;

  WriteSession(Session session, long requestedNanos) {
    sessionId = session.sessionId();
    sessionBits = HexFormat.fromHexDigitsToLong(sessionId);
    leaseMillis = session.leaseMillis();
    extendLease(requestedNanos);
  }

  /// Holds back the low watermark until the outcome of a write is known.
  public final class Reservation {
    private final WriteId writeId;

    private Reservation(WriteId writeId) {
      this.writeId = writeId;
    }

    public WriteSession session() {
      return WriteSession.this;
    }

    public WriteId writeId() {
      return writeId;
    }

    public void release() {
      reservedCounters.remove(writeId.counter());
    }
  }

  /// Allocates an id and keeps the low watermark from passing it until the reservation is released.
  public Reservation reserve() {
    var reservation = new Reservation(nextWriteId());
    reservedCounters.add(reservation.writeId().counter());
    return reservation;
  }

  public WriteId nextWriteId() {
    return new WriteId(sessionBits, nextCounter++);
  }

  /// Returns the lowest counter for which a commit may still be requested.
  long lowWaterMark() {
    return reservedCounters.isEmpty() ? nextCounter : reservedCounters.first();
  }

  boolean isIdle() {
    return reservedCounters.isEmpty();
  }

  public String sessionId() {
    return sessionId;
  }

  long leaseMillis() {
    return leaseMillis;
  }

  /// Measures the lease from the time of the request, because the response may have been delayed.
  void extendLease(long requestedNanos) {
    leaseExpiryNanos = requestedNanos + leaseMillis * 1_000_000;
  }

  void invalidate() {
    invalid = true;
  }

  public boolean isValid(long nowNanos) {
    return !invalid && nowNanos - leaseExpiryNanos < 0;
  }
}
