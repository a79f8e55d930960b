package io.kintsugi.storage.object.write;

import io.kintsugi.common.capacity.DatabaseSpaceGuard;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.common.transfer.QuotaReservations;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ReferencePart;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.storage.object.support.BucketConfigCache;
import io.kintsugi.storage.object.write.WriteAttempt.Commit;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// Admits the writes of objects and parts, and runs each as a [WriteAttempt], which has the steps.
public final class WritePipeline {
  private final WriteAttempt.Services services;
  private final ObjectCommitter committer;
  private final DatabaseSpaceGuard databaseSpace;

  public WritePipeline(
      SegmentWriterContext context,
      WriteSessionManager sessions,
      BucketConfigCache buckets,
      TransferMemoryLimiter memoryLimiter,
      QuotaReservations quotaReservations) {
    var quotas = new WriteQuotaGuard(context, quotaReservations);
    services =
        new WriteAttempt.Services(
            context,
            sessions,
            buckets,
            new WriteDestinationFinder(context.env(), buckets),
            memoryLimiter,
            quotas);
    committer = new ObjectCommitter(context.env(), context.config(), sessions);
    databaseSpace = new DatabaseSpaceGuard(context.env());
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

    /// Returns the hex MD5 of the data if it need not be computed, because the data is verified.
    default @Nullable String knownMd5() {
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
    return writePart(job, body, null);
  }

  /// Writes a part that must replace the part `replacedId`, unless that is null.
  public Future<PartStored> writePart(WriteJob job, Body body, @Nullable String replacedId) {
    return write(
        job, body, (result, id) -> committer.commitPart(job, body, result, id, replacedId));
  }

  /// Commits a part that refers to the data of a version, and writes nothing to the origins.
  public Future<Part> reference(ReferencePart request, BooleanSupplier waiting) {
    return databaseSpace.ifRoom(
        () -> committer.send(CatalogMultipartContract.REFERENCE_PART, request, waiting));
  }

  /// Returns whether an object of this size is stored in packs.
  public boolean isPacked(long storedBytes) {
    return storedBytes <= services.context().config().maxPackedBytes();
  }

  /// Returns the storage class that a write asks for, without regard to overflows.
  public Future<String> targetClassOf(WriteJob job) {
    return services
        .buckets()
        .getInClass(job.bucket(), job.assignedClass())
        .map(Bucket::storageClass);
  }

  /// Returns the S3 version id that a new version will have, or null for a null version.
  public Future<@Nullable String> publicIdOf(String bucket, String versionId) {
    return services
        .buckets()
        .get(bucket)
        .map(found -> "Enabled".equals(found.versioning()) ? versionId : null);
  }

  /// Commits a version that shares the data of another, and writes nothing to the origins.
  public Future<ShareResults> share(ShareVersions request, BooleanSupplier waiting) {
    return databaseSpace.ifRoom(
        () -> committer.send(CatalogRetainedContract.SHARE_VERSIONS, request, waiting));
  }

  private <A> Future<A> write(WriteJob job, Body body, Commit<A> commit) {
    return databaseSpace
        .ifRoom(services.sessions()::acquire)
        .compose(session -> new WriteAttempt(services, job, body, session.reserve()).run(commit));
  }
}
