package io.kintsugi.common.shard;

import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.format.WriteId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A lease from the catalog under which a writer allocates unique write ids. Its low watermark
/// shows the garbage collector which ids may still be committed.
public final class WriteSession {
  private final String sessionId;
  private final long sessionBits;
  private final long leaseMillis;
  private final LongSupplier firstCounter;
  private final TreeSet<Long> reservedCounters = new TreeSet<>();
  private long nextCounter = 1;
  private long leaseExpiryNanos;
  private boolean invalid;

  /// @param firstCounter the lowest counter of new ids, which names their key generation
  WriteSession(Session session, long requestedNanos, LongSupplier firstCounter) {
    this.firstCounter = firstCounter;
    sessionId = session.sessionId();
    sessionBits = HexFormat.fromHexDigitsToLong(sessionId);
    leaseMillis = session.leaseMillis();
    extendLease(requestedNanos);
  }

  /// Holds back the low watermark until the outcome of a write is known, and records its shards.
  public final class Reservation {
    private final WriteId writeId;
    private final List<Supplier<@Nullable WrittenShard>> shards = new ArrayList<>();

    private Reservation(WriteId writeId) {
      this.writeId = writeId;
    }

    public WriteSession session() {
      return WriteSession.this;
    }

    public WriteId writeId() {
      return writeId;
    }

    /// Records a shard that is about to be sent.
    ///
    /// @param shard returns null for as long as the position of a packed shard is unknown
    public void addShard(Supplier<@Nullable WrittenShard> shard) {
      shards.add(shard);
    }

    /// Returns the recorded shards that are not part of the segments, and forgets them all.
    public List<WrittenShard> takeShardsOutside(List<Segment> segments) {
      var kept = new HashSet<String>();
      segments.forEach(
          segment -> segment.locations().forEach(location -> kept.add(location.attemptId())));
      var others = new ArrayList<WrittenShard>();
      for (var supplier : shards) {
        var shard = supplier.get();
        if (shard != null && !kept.contains(shard.location().attemptId())) {
          others.add(shard);
        }
      }
      shards.clear();
      return others;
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
    skipToGeneration();
    return new WriteId(sessionBits, nextCounter++);
  }

  private void skipToGeneration() {
    nextCounter = Math.max(nextCounter, firstCounter.getAsLong());
  }

  /// Returns the lowest counter for which a commit may still be requested.
  long lowWaterMark() {
    skipToGeneration();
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
