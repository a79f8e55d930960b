package io.kintsugi.storage.object.write;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.common.capacity.DatabaseSpaceGuard;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.common.transfer.QuotaReservations;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ChargeGarbage;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.object.encryption.EncryptingStream;
import io.kintsugi.storage.object.support.BucketConfigCache;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Runs the steps common to all writes: acquire a session, check the quota, reserve memory, select
/// origins, transfer the data and commit.
public final class WritePipeline {
  /// The stripes in memory per write: filling, encoding, sending and buffered at the origins.
  private static final int BUFFERED_STRIPES = 4;

  private static final int OVERHEAD_BYTES = 16 * 1024;

  private static final Duration QUOTA_CHECK_PERIOD = Duration.ofSeconds(1);
  private static final int MAX_CHECKED_BUCKETS = 1_000;

  private final SegmentWriterContext context;
  private final WriteSessionManager sessions;
  private final BucketConfigCache buckets;
  private final TransferMemoryLimiter memoryLimiter;
  private final QuotaReservations quotaReservations;
  private final ObjectCommitter committer;
  private final DatabaseSpaceGuard databaseSpace;

  /// The buckets whose garbage was within their quotas a moment ago.
  private final Cache<String, Boolean> checkedBuckets;

  public WritePipeline(
      SegmentWriterContext context,
      WriteSessionManager sessions,
      BucketConfigCache buckets,
      TransferMemoryLimiter memoryLimiter,
      QuotaReservations quotaReservations) {
    this.context = context;
    this.sessions = sessions;
    this.buckets = buckets;
    this.memoryLimiter = memoryLimiter;
    this.quotaReservations = quotaReservations;
    committer = new ObjectCommitter(context.env(), context.config(), sessions);
    databaseSpace = new DatabaseSpaceGuard(context.env());
    checkedBuckets =
        Caffeine.newBuilder()
            .ticker(context.env()::nanos)
            .executor(Runnable::run)
            .expireAfterWrite(QUOTA_CHECK_PERIOD)
            .maximumSize(MAX_CHECKED_BUCKETS)
            .build();
  }

  /// Supplies the data of a write.
  public interface Body {
    /// Reserves the memory, opens the writer and completes when it has accepted all data.
    Future<Void> writeTo(ObjectDataWriter writer, WriteMemory memory);

    /// Returns the checksum of the data once it has ended, unless it was known before. It is called
    /// only once, because finishing a digest resets it.
    @Nullable BodyChecksum checksum();

    /// Returns the hex MD5 that the client declared, if the ETag must match it.
    default @Nullable String expectedMd5() {
      return null;
    }

    boolean isCallerWaiting();

    /// Returns whose turn the write takes when it has to wait for memory.
    @Nullable String caller();

    /// Returns the memory that the source needs in addition to the writer's.
    default long memoryBytes() {
      return 0;
    }
  }

  /// Writes an object, which causes the bucket event `event`, or that of a plain PUT.
  public Future<ObjectStored> writeObject(
      WriteJob job, Body body, WritePrecondition condition, @Nullable BucketEventType event) {
    Commit<ObjectStored> commit =
        (result, id) -> committer.commitObject(job, body, result, condition, event, id);
    return committer.checkCondition(job, condition).compose(_ -> write(job, body, commit));
  }

  public Future<PartStored> writePart(WriteJob job, Body body) {
    return write(job, body, (result, id) -> committer.commitPart(job, body, result, id));
  }

  /// Commits a version that shares the data of another, and writes nothing to the origins.
  public Future<ShareResults> share(ShareVersions request, BooleanSupplier waiting) {
    return databaseSpace.ifRoom(
        () -> committer.send(CatalogRetainedContract.SHARE_VERSIONS, request, waiting));
  }

  /// Releases the reservation only if the outcome is known.
  private interface Commit<A> {
    Future<A> run(ObjectDataWriter.WriteResult result, WriteSession.Reservation reservation);
  }

  private <A> Future<A> write(WriteJob job, Body body, Commit<A> commit) {
    var result =
        databaseSpace
            .ifRoom(sessions::acquire)
            .compose(session -> write(job, body, commit, session.reserve()));
    if (job.storedBytes() <= context.config().maxPackedBytes()) {
      context.packBatcher().onWriteStarted();
      result.onComplete(_ -> context.packBatcher().onWriteFinished());
    }
    return result;
  }

  private <A> Future<A> write(
      WriteJob job, Body body, Commit<A> commit, WriteSession.Reservation reservation) {
    CrashPoint.WRITE_STARTED.hit();
    var found = buckets.get(job.bucket());
    return found
        .compose(bucket -> withinQuota(job, bucket, () -> send(job, body, bucket, reservation)))
        .onFailure(_ -> {
          reservation.release();
          discardFailedWrite(job, found.result(), reservation);
        })
        .compose(result ->
            commit
                .run(result, reservation)
                .onSuccess(_ -> discardShards(reservation, result.segments()))
                .onFailure(_ -> discardFailedWrite(job, found.result(), reservation)));
  }

  /// Even a committed write leaves shards behind if it had to move to other origins.
  private void discardShards(WriteSession.Reservation reservation, List<Segment> committed) {
    sessions.discard(reservation, reservation.takeShardsOutside(committed));
  }

  private void discardFailedWrite(
      WriteJob job, @Nullable Bucket bucket, WriteSession.Reservation reservation) {
    var shards = reservation.takeShardsOutside(List.of());
    sessions.discard(reservation, shards);
    if (!shards.isEmpty() && bucket != null && hasQuota(bucket)) {
      long writtenBytes = shards.stream().mapToLong(WrittenShard::sizeBytes).sum();
      var charge =
          new ChargeGarbage(job.bucket(), Math.min(writtenBytes, job.sizeBytes() + OVERHEAD_BYTES));
      checkedBuckets.invalidate(job.bucket());
      var _ = context.env().bus().request(CatalogContract.CHARGE_GARBAGE, charge);
    }
  }

  private static boolean hasQuota(Bucket bucket) {
    return bucket.quota().hasLimit() || bucket.ownerQuota() != null;
  }

  /// Refuses a write that cannot fit before its body is read, and reserves its size during the
  /// transfer; the commit has the last word. Small objects with little metadata that fit into the
  /// cached usage share one query per second, and reach the origins only when they are complete.
  private <T> Future<T> withinQuota(WriteJob job, Bucket bucket, Supplier<Future<T>> transfer) {
    if (!hasQuota(bucket)) {
      return transfer.get();
    }
    var upload = job.upload();
    var request =
        new CheckQuota(
            job.bucket(),
            job.key(),
            job.sizeBytes(),
            upload == null ? null : upload.id(),
            upload == null ? 0 : upload.part(),
            job.extraEntries());
    var cached = bucket.quota().appliedTo(job.bucket(), bucket.usage(), bucket.ownerQuota());
    boolean smallAndFits =
        job.storedBytes() <= context.config().maxPackedBytes()
            && cached.stream().allMatch(quota -> quota.check(request.usage()) == null);
    if (smallAndFits
        && upload == null
        && job.extraEntries() == 0
        && checkedBuckets.getIfPresent(job.bucket()) != null) {
      return transfer.get();
    }
    return context
        .env()
        .bus()
        .request(CatalogContract.CHECK_QUOTA, request)
        .map(quotaReservations::open)
        .compose(room -> {
          checkedBuckets.put(job.bucket(), true);
          room.resize(smallAndFits ? 0 : job.sizeBytes());
          return Future.succeededFuture().compose(_ -> transfer.get()).andThen(_ -> room.release());
        });
  }

  private Future<ObjectDataWriter.WriteResult> send(
      WriteJob job, Body body, Bucket bucket, WriteSession.Reservation reservation) {
    var memory =
        new WriteMemory(
            memoryLimiter, body.memoryBytes() + memoryBytes(job, bucket), body.caller());
    var writer = new ObjectDataWriter(context, job, bucket, reservation, memory);
    // Starting from a future ensures that a thrown exception also releases the memory.
    return Future.succeededFuture()
        .compose(_ -> body.writeTo(writer, memory))
        .compose(_ -> writer.finish(body.checksum(), body.expectedMd5()))
        .onFailure(cause -> writer.abort(KintsugiException.from(cause)))
        .onComplete(_ -> memory.close());
  }

  private static long memoryBytes(WriteJob job, Bucket bucket) {
    var geometry = RedundancyPolicy.of(bucket).geometry(job.storedBytes());
    long shardBytes = job.storedBytes() / geometry.k() + OVERHEAD_BYTES;
    long cipherBytes = job.dataKey() == null ? 0 : EncryptingStream.memoryBytes(job.sizeBytes());
    return cipherBytes
        + geometry.n() * Math.min(shardBytes, (long) BUFFERED_STRIPES * StripeLayout.BLOCK_BYTES);
  }
}
