package io.kintsugi.storage.origin.pack;

import io.kintsugi.common.job.CounterBatcher;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.pack.ActivePack.Allocation;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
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
  private static final long MAX_FLUSH_BYTES = 8L << 20;

  private final ShardOrigin origin;
  private final WriteSessionManager sessions;
  private final CounterBatcher<Long> metrics;
  private final ArrayDeque<PendingPackRecord> queue = new ArrayDeque<>();
  private @Nullable ActivePack activePack;
  private final Promise<Void> closed = Promise.promise();
  private boolean flushing;

  /// Incremented when the backend changes. A pack belongs to one generation.
  private int generation;

  private boolean closing;

  PackWriter(ShardOrigin origin, WriteSessionManager sessions) {
    this.origin = origin;
    this.sessions = sessions;
    metrics = CounterBatcher.forUsage(origin.env(), "origin");
  }

  /// Queues a record for [#flush]. The future always succeeds; failures are part of its result.
  Future<RecordWritten> enqueue(String incarnation, InlineBytes bytes) {
    var record = new PendingPackRecord(incarnation, bytes);
    queue.add(record);
    return record.result();
  }

  /// Returns whether this process may still append to the pack.
  boolean isOpen(String name) {
    return activePack != null && activePack.name().equals(name);
  }

  /// Seals a pack whose session has expired, which an idle writer would not otherwise notice.
  void sealIfSessionExpired() {
    if (activePack != null
        && !flushing
        && !activePack.sessionHold().session().isValid(origin.env().nanos())) {
      seal();
    }
  }

  /// Starts writing the queued records unless a flush is running.
  void flush() {
    if (flushing) {
      return;
    }
    rejectUnwritable();
    if (!queue.isEmpty()) {
      flushing = true;
      ensureActivePack()
          .compose(this::writeBatch, this::onCreateFailed)
          .onComplete(_ -> onFlushEnded());
    }
  }

  private void onFlushEnded() {
    flushing = false;
    flush();
    if (origin.isReleased()) {
      sealIfIdle();
    }
    if (closing && !flushing) {
      seal();
      closed.tryComplete();
    }
  }

  /// Rechecks writability, which may have changed since the records were queued.
  private void rejectUnwritable() {
    queue.removeIf(record -> {
      var rejection = checkWritable(record);
      if (rejection != null) {
        record.fail(rejection);
      }
      return rejection != null;
    });
  }

  private @Nullable KintsugiException checkWritable(PendingPackRecord record) {
    if (closing) {
      return origin.unavailable("is shutting down");
    }
    try {
      origin.requireWritableInReserve(record.incarnation(), record.sizeBytes());
      return null;
    } catch (KintsugiException rejection) {
      return rejection;
    }
  }

  /// Returns a pack with capacity for the first queued record.
  private Future<ActivePack> ensureActivePack() {
    var pack = activePack;
    if (pack != null
        && pack.sessionHold().session().isValid(origin.env().nanos())
        && hasNewestKey(pack)
        && pack.hasCapacityFor(queue.getFirst().sizeBytes())) {
      return Future.succeededFuture(pack);
    }
    seal();
    return sessions
        .acquire()
        .recover(cause ->
            Future.failedFuture(
                origin
                    .unavailable("has no write session: " + KintsugiException.from(cause).text())
                    .withCause(cause)))
        .compose(this::createPack);
  }

  /// A pack's key generation must not be retired before that of a record in it.
  private boolean hasNewestKey(ActivePack pack) {
    return pack.sessionHold().writeId().generation() >= origin.keyState().generation();
  }

  private Future<ActivePack> createPack(WriteSession session) {
    var hold = session.reserve();
    int startGeneration = generation;
    return origin
        .runChecked(
            () -> ActivePack.create(origin.driver(), hold),
            lateResult -> origin.closeAsync(lateResult.file()))
        .onFailure(_ -> hold.release())
        .compose(created -> {
          if (startGeneration != generation) {
            hold.release();
            origin.closeAsync(created.file());
            return Future.failedFuture(
                origin.unavailable("changed its root or incarnation while a pack was created"));
          }
          activePack = created;
          LOG.debug("Pack opened origin={} pack={}", origin.id(), created.name());
          return Future.succeededFuture(created);
        });
  }

  /// A missing pack directory suggests an unmounted disk, so it triggers a probe.
  private Future<Void> onCreateFailed(Throwable cause) {
    var failure = origin.recordFailure(IoOperationType.WRITE, cause);
    if (failure.is(FailureCode.NOT_FOUND) || failure.is(FailureCode.CONFLICT)) {
      origin.check();
      failure =
          origin.unavailable("cannot create a pack; check that it is mounted").withCause(cause);
    }
    failAll(failure);
    return Future.succeededFuture();
  }

  private Future<Void> writeBatch(ActivePack pack) {
    var batch = allocateBatch(pack);
    if (batch.isEmpty()) {
      return Future.succeededFuture();
    }
    long startNanos = origin.env().nanos();
    return origin
        .runChecked(
            () -> {
              pack.append(batch);
              return true;
            },
            _ -> origin.closeAsync(pack.file()))
        .transform(result -> {
          if (result.failed()) {
            return abandonPack(pack, batch, result.cause());
          }
          acknowledge(pack, batch, origin.env().nanos() - startNanos);
          return Future.succeededFuture();
        });
  }

  /// Dequeues as many records as fit in the pack and in one flush.
  private List<Allocation> allocateBatch(ActivePack pack) {
    rejectUnwritable();
    var batch = new ArrayList<Allocation>();
    long bytes = 0;
    for (var next = queue.peek(); next != null; next = queue.peek()) {
      bytes += next.sizeBytes();
      boolean batchFull = !batch.isEmpty() && bytes > MAX_FLUSH_BYTES;
      if (batchFull || !hasNewestKey(pack) || !pack.hasCapacityFor(next.sizeBytes())) {
        break;
      }
      batch.add(pack.allocate(next));
      queue.remove();
    }
    return batch;
  }

  private void acknowledge(ActivePack pack, List<Allocation> batch, long nanos) {
    long bytes = 0;
    for (var allocation : batch) {
      bytes += allocation.location().sizeBytes();
      try {
        // Never acknowledge a write to a disk that has been replaced.
        origin.requireOwned(allocation.record().incarnation());
        allocation.record().succeed(allocation.location());
      } catch (KintsugiException e) {
        allocation.record().fail(e);
      }
    }
    count("pack_flushes_total", 1);
    count("pack_records_total", batch.size());
    count("pack_bytes_total", bytes);
    origin.recordSuccess(IoOperationType.WRITE, nanos);
    origin.recordBytesWritten(bytes);
    if (pack != activePack) {
      releasePack(pack);
    } else if (pack.isUploaded()) {
      seal();
    }
  }

  /// The state of the written data is unknown, so no record of the batch is acknowledged.
  private Future<Void> abandonPack(ActivePack pack, List<Allocation> batch, Throwable cause) {
    CrashPoint.PACK_FAILED.hit();
    if (pack == activePack) {
      activePack = null;
    }
    pack.sessionHold().release();
    count("pack_failures_total", 1);
    var error = DriverErrorMapper.driverError(cause);
    var failure = toWriteFailure(origin.recordFailure(IoOperationType.WRITE, cause));
    LOG.warn(
        "Pack abandoned origin={} pack={} unacknowledged={} reason=\"{}\"",
        origin.id(),
        pack.name(),
        batch.size(),
        failure.text());
    if (error == null) {
      if (!pack.isBusy()) {
        origin.closeAsync(pack.file());
      }
      // The origin is hung or overloaded, so a retry would only prolong the wait.
      batch.forEach(allocation -> allocation.record().fail(failure));
      failAll(failure);
      return Future.succeededFuture();
    }
    boolean retryable = error instanceof DriverError.Io || error instanceof DriverError.NotFound;
    for (var allocation : batch.reversed()) {
      if (retryable && allocation.record().claimRetry()) {
        queue.addFirst(allocation.record());
      } else {
        allocation.record().fail(failure);
      }
    }
    // A probe decides whether the origin is healthy enough for the retry.
    return retryable
        ? origin.check().transform(_ -> Future.succeededFuture())
        : Future.succeededFuture();
  }

  /// Maps NOT_FOUND to UNAVAILABLE, since it refers to the pack and not to a shard.
  private KintsugiException toWriteFailure(KintsugiException failure) {
    return failure.is(FailureCode.NOT_FOUND)
        ? origin.unavailable("lost the pack that was being written").withCause(failure)
        : failure;
  }

  private void failAll(KintsugiException failure) {
    for (var record = queue.poll(); record != null; record = queue.poll()) {
      record.fail(failure);
    }
  }

  /// Closes the active pack. It is never reopened for writing.
  private void seal() {
    var pack = activePack;
    activePack = null;
    if (pack != null) {
      releasePack(pack);
    }
  }

  private void releasePack(ActivePack pack) {
    CrashPoint.PACK_SEALED.hit();
    pack.sessionHold().release();
    origin.closeAsync(pack.file());
    LOG.debug("Pack sealed origin={} pack={}", origin.id(), pack.name());
  }

  /// Forces a new pack after the root or incarnation has changed.
  void onBackendChanged() {
    generation++;
    sealAfterFlush();
  }

  void sealIfIdle() {
    if (!flushing) {
      seal();
    }
  }

  /// Sends all further records to a new pack.
  void sealAfterFlush() {
    if (flushing) {
      // The running flush closes the pack when it ends.
      activePack = null;
    } else {
      seal();
    }
  }

  /// Rejects queued and new records. Completes when the running flush ends.
  Future<Void> close() {
    closing = true;
    if (!flushing) {
      onFlushEnded();
    }
    return closed.future();
  }

  private void count(String metric, long increment) {
    metrics.add(metric + "{origin=\"" + origin.id() + "\"}", increment);
  }
}
