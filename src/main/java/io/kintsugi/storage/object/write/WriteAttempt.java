package io.kintsugi.storage.object.write;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.common.transfer.QuotaReservations;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.object.encryption.EncryptingStream;
import io.kintsugi.storage.object.support.BucketConfigCache;
import io.vertx.core.AsyncResult;
import io.vertx.core.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// One write of an object or part: its steps, and what it holds until it ends.
///
/// [#run] lists the steps. Each notes in a field what it has acquired, and [#cleanUp] gives back
/// whatever is still held, whichever step was the last.
final class WriteAttempt {
  /// An allowance for what a shard holds besides its data.
  static final int OVERHEAD_BYTES = 16 * 1024;

  /// The stripes in memory per write: filling, encoding, sending and buffered at the origins.
  private static final int BUFFERED_STRIPES = 4;

  /// What all writes of a verticle share.
  record Services(
      SegmentWriterContext context,
      WriteSessionManager sessions,
      BucketConfigCache buckets,
      WriteDestinationFinder destinations,
      TransferMemoryLimiter memoryLimiter,
      WriteQuotaGuard quotas) {}

  /// Makes the written data visible. Releases the write id only if the outcome is known.
  interface Commit<A> {
    Future<A> run(ObjectDataWriter.WriteResult result, WriteSession.Reservation writeId);
  }

  private final Services services;
  private final WriteJob job;
  private final WritePipeline.Body body;
  private final WriteSession.Reservation writeId;

  private @Nullable Bucket bucket;
  private PackWriteBatcher.@Nullable Demand packDemand;
  private QuotaReservations.@Nullable Reservation quotaRoom;
  private @Nullable WriteMemory memory;
  private @Nullable ObjectDataWriter writer;

  /// The segments that were handed to the commit, or null before it.
  private @Nullable List<Segment> submitted;

  WriteAttempt(
      Services services, WriteJob job, WritePipeline.Body body, WriteSession.Reservation writeId) {
    this.services = services;
    this.job = job;
    this.body = body;
    this.writeId = writeId;
  }

  <A> Future<A> run(Commit<A> commit) {
    CrashPoint.WRITE_STARTED.hit();
    return services
        .destinations()
        .find(job)
        .map(this::announceSmallWrite)
        .compose(this::reserveQuota)
        .compose(this::transfer)
        .compose(written -> commit(written, commit))
        .onComplete(this::cleanUp);
  }

  private WriteDestination announceSmallWrite(WriteDestination destination) {
    var context = services.context();
    if (job.storedBytes() <= context.config().maxPackedBytes()) {
      packDemand = context.packBatcher().onWriteStarted(destination.bucket().storageClass());
    }
    return destination;
  }

  private Future<WriteDestination> reserveQuota(WriteDestination destination) {
    var found = destination.bucket();
    bucket = found;
    return services
        .quotas()
        .reserve(job, found)
        .map(room -> {
          quotaRoom = room;
          return destination;
        });
  }

  /// Reserves memory, selects the origins, and sends the body until a quorum of shards is durable.
  private Future<ObjectDataWriter.WriteResult> transfer(WriteDestination target) {
    long bytes = body.memoryBytes() + memoryBytes(job, target);
    memory = new WriteMemory(services.memoryLimiter(), bytes, body.caller());
    var opened =
        new ObjectDataWriter(services.context(), job, target, writeId, memory, body.knownMd5());
    writer = opened;
    return body.writeTo(opened, memory)
        .compose(_ -> opened.finish(body.checksum(), body.expectedMd5()));
  }

  /// Releases the quota's room first, or the write would count twice.
  private <A> Future<A> commit(ObjectDataWriter.WriteResult written, Commit<A> commit) {
    releaseMemoryAndQuota();
    submitted = written.segments();
    return commit.run(written, writeId);
  }

  /// Once the commit has begun, it alone releases the write id, which must stay reserved while the
  /// outcome is unknown.
  private void cleanUp(AsyncResult<?> outcome) {
    if (packDemand != null) {
      packDemand.onWriteFinished();
    }
    if (submitted == null) {
      try {
        if (writer != null) {
          writer.abort(KintsugiException.from(outcome.cause()));
        }
      } finally {
        releaseMemoryAndQuota();
        writeId.release();
      }
    }
    // Even a committed write leaves shards behind if it had to move to other origins.
    List<Segment> committed = outcome.succeeded() ? requireNonNull(submitted) : List.of();
    var garbage = writeId.takeShardsOutside(committed);
    services.sessions().discard(writeId, garbage);
    if (outcome.failed() && bucket != null) {
      services.quotas().chargeGarbage(job, bucket, garbage);
    }
  }

  private void releaseMemoryAndQuota() {
    if (memory != null) {
      memory.close();
      memory = null;
    }
    if (quotaRoom != null) {
      quotaRoom.release();
      quotaRoom = null;
    }
  }

  /// Suffices for every class to which the write may overflow.
  private static long memoryBytes(WriteJob job, WriteDestination destination) {

    long cipherBytes = job.dataKey() == null ? 0 : EncryptingStream.memoryBytes(job.sizeBytes());
    long stripeBytes = 0;
    for (var bucket : destination.choices()) {
      stripeBytes = Math.max(stripeBytes, stripeMemoryBytes(job.storedBytes(), bucket));
    }
    return cipherBytes + stripeBytes;
  }

  private static long stripeMemoryBytes(long storedBytes, Bucket bucket) {
    var geometry = RedundancyPolicy.of(bucket).geometry(storedBytes);
    long shardBytes = storedBytes / geometry.k() + OVERHEAD_BYTES;
    return geometry.n() * Math.min(shardBytes, (long) BUFFERED_STRIPES * StripeLayout.BLOCK_BYTES);
  }
}
