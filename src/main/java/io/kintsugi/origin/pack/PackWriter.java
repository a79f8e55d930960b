package io.kintsugi.origin.pack;

import io.kintsugi.common.WriteSession;
import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.pack.ActivePack.Placed;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Appends queued records to an origin's active pack, one flush at a time. Records that arrive
/// during a flush share the next one.
///
/// Each pack is written by one process under a write session. After a failed write or flush the
/// pack is abandoned, and its unacknowledged records are retried at most once in a new pack. A
/// crash leaves only unreferenced bytes.
final class PackWriter {
  private static final Logger LOG = LoggerFactory.getLogger(PackWriter.class);

  /// Bounds the latency of the first record in a batch.
  private static final long FLUSH_BYTES = 8L << 20;

  private final ShardOrigin origin;
  private final WriteSessionManager sessions;
  private final PackMetrics figures;
  private final ArrayDeque<PendingPackRecord> waiting = new ArrayDeque<>();
  private @Nullable ActivePack pack;
  private final Promise<Void> closed = Promise.promise();
  private boolean flying;

  /// Incremented when the backend changes. A pack belongs to one generation.
  private int place;

  private boolean closing;

  PackWriter(ShardOrigin origin, WriteSessionManager sessions, PackMetrics figures) {
    this.origin = origin;
    this.sessions = sessions;
    this.figures = figures;
  }

  /// Queues a record for [#flush]. The future always succeeds; failures are part of its result.
  Future<RecordWritten> write(String incarnation, InlineBytes bytes) {
    var record = new PendingPackRecord(incarnation, bytes);
    waiting.add(record);
    return record.written();
  }

  /// Returns whether this process may still append to the pack.
  boolean isOpen(String name) {
    return pack != null && pack.name().equals(name);
  }

  /// Seals a pack whose session has expired, which an idle writer would not otherwise notice.
  void sealIfOver() {
    if (pack != null && !flying && !pack.hold().session().isGood(origin.env().nanos())) {
      seal();
    }
  }

  /// Starts writing the queued records unless a flush is running.
  void proceed() {
    if (flying) {
      return;
    }
    refuseUnwritable();
    if (!waiting.isEmpty()) {
      flying = true;
      ready().compose(this::fly, this::notReady).onComplete(_ -> land());
    }
  }

  private void land() {
    flying = false;
    proceed();
    if (closing && !flying) {
      seal();
      closed.tryComplete();
    }
  }

  /// Rechecks writability, which may have changed since the records were queued.
  private void refuseUnwritable() {
    waiting.removeIf(record -> {
      var refusal = refusal(record);
      if (refusal != null) {
        record.fail(refusal);
      }
      return refusal != null;
    });
  }

  private @Nullable KintsugiException refusal(PendingPackRecord record) {
    if (closing) {
      return origin.unavailable("is shutting down");
    }
    try {
      origin.requireWritable(record.incarnation());
      return null;
    } catch (KintsugiException refusal) {
      return refusal;
    }
  }

  /// Returns a pack with capacity for the first queued record.
  private Future<ActivePack> ready() {
    var open = pack;
    if (open != null
        && open.hold().session().isGood(origin.env().nanos())
        && open.hasRoomFor(waiting.getFirst().sizeBytes())) {
      return Future.succeededFuture(open);
    }
    seal();
    return sessions
        .take()
        .recover(cause ->
            Future.failedFuture(
                origin.unavailable(
                    "has no write session: " + KintsugiException.from(cause).text())))
        .compose(this::open);
  }

  private Future<ActivePack> open(WriteSession session) {
    var hold = session.hold();
    int here = place;
    return origin
        .open(() -> ActivePack.create(origin.driver(), hold), late -> origin.release(late.file()))
        .onFailure(_ -> hold.release())
        .compose(made -> {
          if (here != place) {
            hold.release();
            origin.release(made.file());
            return Future.failedFuture(origin.unavailable("changed its root or incarnation while a pack was created"));
          }
          pack = made;
          LOG.debug("Pack opened origin={} pack={}", origin.id(), made.name());
          return Future.succeededFuture(made);
        });
  }

  /// A missing pack directory suggests an unmounted disk, so it triggers a probe.
  private Future<Void> notReady(Throwable cause) {
    var failure = origin.fail(IoOperationType.WRITE, cause);
    if (failure.is(FailureCode.NOT_FOUND) || failure.is(FailureCode.CONFLICT)) {
      origin.check();
      failure = origin.unavailable("cannot create a pack; check that it is mounted");
    }
    failAll(failure);
    return Future.succeededFuture();
  }

  private Future<Void> fly(ActivePack open) {
    var batch = take(open);
    if (batch.isEmpty()) {
      return Future.succeededFuture();
    }
    long begin = origin.env().nanos();
    return origin
        .open(
            () -> {
              open.append(batch);
              return true;
            },
            _ -> origin.release(open.file()))
        .transform(done -> {
          if (done.failed()) {
            return poisoned(open, batch, done.cause());
          }
          settle(open, batch, origin.env().nanos() - begin);
          return Future.succeededFuture();
        });
  }

  /// Dequeues as many records as fit in the pack and in one flush.
  private List<Placed> take(ActivePack open) {
    refuseUnwritable();
    var batch = new ArrayList<Placed>();
    long bytes = 0;
    for (var next = waiting.peek(); next != null; next = waiting.peek()) {
      bytes += next.sizeBytes();
      boolean enough = !batch.isEmpty() && bytes > FLUSH_BYTES;
      if (enough || !open.hasRoomFor(next.sizeBytes())) {
        break;
      }
      batch.add(open.place(next));
      waiting.remove();
    }
    return batch;
  }

  private void settle(ActivePack open, List<Placed> batch, long nanos) {
    long bytes = 0;
    for (var placed : batch) {
      bytes += placed.place().sizeBytes();
      try {
        // Never acknowledge a write to a disk that has been replaced.
        origin.requireOurs(placed.record().incarnation());
        placed.record().succeed(placed.place());
      } catch (KintsugiException lost) {
        placed.record().fail(lost);
      }
    }
    figures.flushed(batch.size(), bytes);
    origin.took(IoOperationType.WRITE, nanos);
    origin.wrote(bytes);
    if (open != pack) {
      finish(open);
    }
  }

  /// The state of the written data is unknown, so no record of the batch is acknowledged.
  private Future<Void> poisoned(ActivePack open, List<Placed> batch, Throwable cause) {
    CrashPoint.PACK_POISONED.pass();
    if (open == pack) {
      pack = null;
    }
    open.hold().release();
    figures.poisoned();
    var fault = DriverErrorMapper.fault(cause);
    var failure = told(origin.fail(IoOperationType.WRITE, cause));
    LOG.warn(
        "Pack abandoned origin={} pack={} unacknowledged={} reason=\"{}\"",
        origin.id(),
        open.name(),
        batch.size(),
        failure.text());
    if (fault == null) {
      if (!open.isBusy()) {
        origin.release(open.file());
      }
      // The origin is hung or overloaded, so a retry would only prolong the wait.
      batch.forEach(placed -> placed.record().fail(failure));
      failAll(failure);
      return Future.succeededFuture();
    }
    boolean worthwhile = fault instanceof DriverError.Io || fault instanceof DriverError.NotFound;
    for (var placed : batch.reversed()) {
      if (worthwhile && placed.record().tryAgain()) {
        waiting.addFirst(placed.record());
      } else {
        placed.record().fail(failure);
      }
    }
    // A probe decides whether the origin is healthy enough for the retry.
    return worthwhile
        ? origin.check().transform(_ -> Future.succeededFuture())
        : Future.succeededFuture();
  }

  /// Maps NOT_FOUND to UNAVAILABLE, since it refers to the pack and not to a shard.
  private KintsugiException told(KintsugiException failure) {
    return failure.is(FailureCode.NOT_FOUND)
        ? origin.unavailable("lost the pack that was being written")
        : failure;
  }

  private void failAll(KintsugiException failure) {
    for (var record = waiting.poll(); record != null; record = waiting.poll()) {
      record.fail(failure);
    }
  }

  /// Closes the active pack. It is never reopened for writing.
  private void seal() {
    var open = pack;
    pack = null;
    if (open != null) {
      finish(open);
    }
  }

  private void finish(ActivePack open) {
    CrashPoint.PACK_SEALED.pass();
    open.hold().release();
    origin.release(open.file());
    LOG.debug("Pack sealed origin={} pack={}", origin.id(), open.name());
  }

  /// Forces a new pack after the root or incarnation has changed.
  void moved() {
    place++;
    if (flying) {
      // The running flush closes the pack when it ends.
      pack = null;
    } else {
      seal();
    }
  }

  /// Rejects queued and new records. Completes when the running flush ends.
  Future<Void> close() {
    closing = true;
    if (!flying) {
      land();
    }
    return closed.future();
  }
}
