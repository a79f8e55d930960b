package io.kintsugi.storage.object;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.CopyOptions;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract.CopyObject;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Copies objects. Within a bucket, storage class and encryption, the copy shares the segments of
/// its source. Otherwise verified data is read from the source and written to new segments.
final class CopyObjectHandler {
  private static final int MAX_ATTEMPTS = 5;

  private final CopySource.Services services;
  private final CopyTracker tracker;
  private final WriteJobFactory jobFactory;
  private final WritePipeline writePipeline;

  CopyObjectHandler(
      CopySource.Services services, WriteJobFactory jobFactory, WritePipeline writePipeline) {
    this.services = services;
    tracker = services.tracker();
    this.jobFactory = jobFactory;
    this.writePipeline = writePipeline;
  }

  Future<ObjectStored> copyObject(CopyObject request) {
    return tracker.track(request.requestId(), attemptCopy(request, MAX_ATTEMPTS));
  }

  private static boolean isSameKey(CopyObject request) {
    return request.sourceBucket().equals(request.bucket())
        && request.sourceKey().equals(request.key());
  }

  /// The copy of a current version onto itself is conditional on the ETag that was read, so that a
  /// concurrent overwrite or delete is not undone. Another attempt would get another version id.
  private Future<ObjectStored> attemptCopy(CopyObject request, int attemptsLeft) {
    boolean selfCopy = request.sourceVersionId() == null && isSameKey(request);
    Supplier<Future<ObjectStored>> retry =
        () ->
            attemptsLeft > 1 && !tracker.isAnnounced(request.requestId())
                ? attemptCopy(request, attemptsLeft - 1)
                : Future.failedFuture(
                    KintsugiException.conflict(
                        "Cannot copy the object%s because it is being modified concurrently."
                                .formatted(selfCopy ? " onto itself" : "")
                            + " Retry the request."));
    return services
        .readers()
        .find(request.sourceBucket(), request.sourceKey(), request.sourceVersionId(), null)
        .compose(entry -> CopySource.requireMatch(entry, request.sourceCondition()))
        .compose(entry -> CopySource.requireMatch(entry, selfCopy ? request.condition() : null))
        .compose(entry -> {
          var unchanged = new WritePrecondition(entry.info().etag(), null);
          return copyEntry(request, entry, selfCopy ? unchanged : request.condition())
              .recover(cause -> {
                var failure = KintsugiException.from(cause);
                boolean raced = selfCopy || failure.is(FailureReason.SOURCE);
                return raced && failure.is(FailureCode.PRECONDITION_FAILED)
                    ? retry.get()
                    : Future.failedFuture(cause);
              });
        });
  }

  private Future<ObjectStored> copyEntry(
      CopyObject request, ObjectEntry entry, WritePrecondition condition) {
    long sizeBytes = entry.info().sizeBytes();
    var source =
        new CopySource(
            services,
            entry,
            new ByteRange.Slice(0, sizeBytes),
            request.sourceCustomerKey(),
            request.requestId(),
            request.caller());
    var info = request.targetInfo(entry.info());
    var encryption = targetEncryption(request, source.dataKey());
    var algorithm = request.options().algorithmToCompute(entry.info());
    var inFooters = info.withHeaders(StoredHeaders.withPendingChecksum(info.headers(), algorithm));
    // The job also validates the metadata of a copy that writes nothing.
    return jobFactory
        .forObject(request.bucket(), request.key(), sizeBytes, inFooters, encryption)
        .compose(job ->
            SharedClassCheck.allows(writePipeline, entry, job)
                .compose(sameClass ->
                    sameClass && canShare(request, source, encryption)
                        ? share(request, source, info, condition)
                            .compose(shared -> toResponse(shared, request, source, job, condition))
                        : write(request, source, job, condition)));
  }

  /// Clients copy an object onto itself to change its metadata or to restore a version, which must
  /// not decrypt it.
  private static @Nullable EncryptionRequest targetEncryption(
      CopyObject request, @Nullable DataKey sourceKey) {
    boolean keepsSseS3 =
        isSameKey(request) && sourceKey != null && sourceKey.mode() == EncryptionMode.SSE_S3;
    return request.encryption() == null && keepsSseS3
        ? EncryptionRequest.SSE_S3
        : request.encryption();
  }

  private boolean canShare(
      CopyObject request, CopySource source, @Nullable EncryptionRequest encryption) {
    var existing =
        source.dataKey() == null ? null : new EncryptionRequest(request.sourceCustomerKey());
    return request.sourceBucket().equals(request.bucket())
        && Objects.equals(existing, encryption)
        && (isSameKey(request) || !writePipeline.isPacked(source.range().lengthBytes()))
        && !needsSinglePart(request.options(), source.entry().info());
  }

  /// A shared copy keeps the parts of its source, and S3 defines no SHA or MD5 checksum of a whole
  /// object that has parts.
  private static boolean needsSinglePart(CopyOptions options, ObjectInfo source) {
    var algorithm = options.checksumAlgorithm();
    return algorithm != null
        && options.changesChecksum(source)
        && !algorithm.supports(ChecksumType.FULL_OBJECT)
        && source.etag().contains("-");
  }

  private Future<ShareResult> share(
      CopyObject request, CopySource source, ObjectInfo info, WritePrecondition condition) {
    var entry = source.entry();
    var random = services.readers().env().random();
    var id = new WriteId(random.nextLong(), random.nextLong()).toString();
    return checksumOfShared(request, source, id)
        .compose(checksum -> {
          var described = withDataHeaders(request, source, info, checksum);
          var copy = new ClientCopy(id, described, condition, entry.key());
          var version = new SharedVersion(request.key(), entry.versionId(), null, copy);
          return writePipeline.share(
              new ShareVersions(entry.bucket(), List.of(version), false), source::isCallerWaiting);
        })
        .map(shared -> shared.results().getFirst());
  }

  private Future<@Nullable ObjectChecksum> checksumOfShared(
      CopyObject request, CopySource source, String versionId) {
    var info = source.entry().info();
    if (!request.options().changesChecksum(info)) {
      return Future.succeededFuture(ObjectChecksum.fromHeaders(info.headers()));
    }
    var algorithm = request.options().checksumAlgorithm();
    return writePipeline
        .publicIdOf(request.bucket(), versionId)
        .compose(publicId -> source.digest(/* withMd5= */ false, algorithm, publicId))
        .map(digests -> BodyChecksum.checksumOf(digests.checksum()));
  }

  /// Adds the headers that describe the stored bytes: their checksum and their encryption. The
  /// catalog wraps an SSE-S3 key for the new name, but lacks the customer's key.
  private ObjectInfo withDataHeaders(
      CopyObject request, CopySource source, ObjectInfo info, @Nullable ObjectChecksum checksum) {
    var headers = new HashMap<>(source.entry().info().headers());
    headers.keySet().removeIf(name -> !EncryptionMetadata.isInternal(name));
    headers.putAll(EncryptionMetadata.strip(info.headers()));
    var dataKey = source.dataKey();
    if (dataKey != null && dataKey.mode() == EncryptionMode.SSE_C) {
      var keys = services.readers().keys();
      headers.put(
          EncryptionMetadata.KEY_HEADER,
          dataKey.wrapFor(keys, request.sourceCustomerKey(), request.bucket(), request.key()));
    }
    return info.withHeaders(StoredHeaders.withChecksum(headers, checksum));
  }

  /// A source of another key that has just been deleted or overwritten is still readable. Looking
  /// it up again could fail for as long as it keeps changing.
  private Future<ObjectStored> toResponse(
      ShareResult shared,
      CopyObject request,
      CopySource source,
      WriteJob job,
      WritePrecondition condition) {
    var copy = shared.committed();
    if (copy != null) {
      var sourceId = source.entry().publicId();
      return Future.succeededFuture(
          new ObjectStored(copy.versionId(), copy.info(), copy.publicId(), sourceId));
    }
    // Reading the source then fails with the cause, unless its disks have returned.
    boolean unreadable = shared.outcome() == ShareOutcome.SOURCE_UNREADABLE;
    return (isSameKey(request) && !unreadable) || tracker.isAnnounced(request.requestId())
        ? CopySource.mismatch()
        : write(request, source, job, condition);
  }

  private Future<ObjectStored> write(
      CopyObject request, CopySource source, WriteJob job, WritePrecondition condition) {
    var entry = source.entry();
    return source
        .write(
            job,
            request.options().algorithmToCompute(entry.info()),
            body -> writePipeline.writeObject(job, body, condition, BucketEventType.COPY))
        .map(copy ->
            new ObjectStored(copy.versionId(), copy.info(), copy.publicId(), entry.publicId()));
  }
}
