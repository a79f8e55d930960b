package io.kintsugi.common;

import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.format.WriteId;
import java.util.HexFormat;
import java.util.TreeSet;

/// A lease from the catalog under which a writer allocates unique write ids. Its low-water mark
/// shows the garbage collector which ids may still be committed.
public final class WriteSession {
  private final String sessionId;
  private final long sessionBits;
  private final long leaseMillis;
  private final TreeSet<Long> held = new TreeSet<>();
  private long nextCounter = 1;
  private long goodUntilNanos;
  private boolean lost;

  WriteSession(Session session, long askedNanos) {
    sessionId = session.sessionId();
    sessionBits = HexFormat.fromHexDigitsToLong(sessionId);
    leaseMillis = session.leaseMillis();
    renewed(askedNanos);
  }

  /// Holds back the low-water mark until the outcome of a write is known.
  public final class Hold {
    private final WriteId first;

    private Hold(WriteId first) {
      this.first = first;
    }

    public WriteSession session() {
      return WriteSession.this;
    }

    public WriteId first() {
      return first;
    }

    public void release() {
      held.remove(first.counter());
    }
  }

  /// Allocates an id and keeps the low-water mark from passing it until the reservation is
  /// released.
  public Hold hold() {
    var hold = new Hold(draw());
    held.add(hold.first().counter());
    return hold;
  }

  public WriteId draw() {
    return new WriteId(sessionBits, nextCounter++);
  }

  /// Returns the lowest counter for which a commit may still be requested.
  long lowWater() {
    return held.isEmpty() ? nextCounter : held.first();
  }

  boolean isIdle() {
    return held.isEmpty();
  }

  public String sessionId() {
    return sessionId;
  }

  long leaseMillis() {
    return leaseMillis;
  }

  /// Measures the lease from the time of the request, because the response may have been delayed.
  void renewed(long askedNanos) {
    goodUntilNanos = askedNanos + leaseMillis * 1_000_000;
  }

  void lose() {
    lost = true;
  }

  public boolean isGood(long nowNanos) {
    return !lost && nowNanos - goodUntilNanos < 0;
  }
}
