package io.kintsugi.storage.object;

import io.kintsugi.common.checksum.ChecksumCalculator;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CopyObject;
import io.kintsugi.contract.object.ObjectContract.CopyPart;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.object.encryption.DecryptingContentSource;
import io.kintsugi.storage.object.read.ObjectReaderFactory;
import io.kintsugi.storage.object.read.ReadPurpose;
import io.kintsugi.storage.object.read.ShardContentSource;
import io.kintsugi.storage.object.write.ObjectCommitter;
import io.kintsugi.storage.object.write.ObjectDataWriter;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Copies objects and parts by reading verified data from the source and writing new segments.
final class CopyObjectHandler {
  private static final int MAX_SELF_COPY_ATTEMPTS = 5;

  /// A copy keeps the list of all its segments only if that fits into its share of this.
  private static final long SEGMENT_LISTS_BYTES = 2 << 20;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final ObjectReaderFactory readers;
  private final WriteJobFactory jobFactory;
  private final WritePipeline writePipeline;
  private final ObjectCommitter committer;

  /// The copies whose callers still wait for a response.
  private final Set<String> activeRequestIds = new HashSet<>();

  CopyObjectHandler(
      RuntimeEnvironment env,
      KeyRing keys,
      ObjectReaderFactory readers,
      WriteJobFactory jobFactory,
      WritePipeline writePipeline,
      ObjectCommitter committer) {

    this.env = env;
    this.keys = keys;
    this.readers = readers;
    this.jobFactory = jobFactory;
    this.writePipeline = writePipeline;
    this.committer = committer;
    env.bus()
        .subscribe(
            ObjectContract.COPY_ABANDONED,
            abandoned -> activeRequestIds.remove(abandoned.requestId()));
  }

  Future<ObjectStored> copyObject(CopyObject request) {
    var stored =
        isSelfCopy(request)
            ? replaceMetadata(request, MAX_SELF_COPY_ATTEMPTS)
            : findSource(request).compose(entry -> copyObject(request, entry, request.condition()));
    return trackRequest(request.requestId(), stored);
  }

  private <A> Future<A> trackRequest(@Nullable String requestId, Future<A> response) {
    if (requestId != null) {
      activeRequestIds.add(requestId);
      response.onComplete(_ -> activeRequestIds.remove(requestId));
    }
    return response;
  }

  private static boolean isSelfCopy(CopyObject request) {
    return request.sourceVersionId() == null && isSameKey(request);
  }

  private static boolean isSameKey(CopyObject request) {
    return request.sourceBucket().equals(request.bucket())
        && request.sourceKey().equals(request.key());
  }

  /// Copies an object onto itself. The commit is conditional on the ETag that was read, so that a
  /// concurrent overwrite or delete is not undone.
  private Future<ObjectStored> replaceMetadata(CopyObject request, int attemptsLeft) {
    return findSource(request)
        .compose(entry -> checkPrecondition(entry, request.condition()))
        .compose(entry ->
            copyObject(request, entry, new WritePrecondition(entry.info().etag(), null))
                .recover(cause -> {
                  if (!KintsugiException.from(cause).is(FailureCode.PRECONDITION_FAILED)) {
                    return Future.failedFuture(cause);
                  }
                  return attemptsLeft > 1
                      ? replaceMetadata(request, attemptsLeft - 1)
                      : Future.failedFuture(
                          KintsugiException.conflict(
                              "Cannot copy the object onto itself because it is being modified"
                                  + " concurrently. Retry the request."));
                }));
  }

  private Future<ObjectEntry> findSource(CopyObject request) {
    return readers
        .find(request.sourceBucket(), request.sourceKey(), request.sourceVersionId(), null)
        .compose(entry -> checkPrecondition(entry, request.sourceCondition()));
  }

  private Future<ObjectStored> copyObject(
      CopyObject request, ObjectEntry entry, WritePrecondition condition) {
    var info = request.targetInfo(entry.info());
    var sourceKey = openKey(entry, request.sourceCustomerKey());
    return jobFactory
        .forObject(
            request.bucket(),
            request.key(),
            entry.info().sizeBytes(),
            info,
            targetEncryption(request, sourceKey))
        .compose(job -> committer.checkCondition(job, condition).map(job))
        .compose(job -> copyObject(job, entry, sourceKey, condition, request));
  }

  private @Nullable DataKey openKey(ObjectEntry entry, @Nullable CustomerKey customerKey) {
    return DataKey.open(keys, customerKey, entry.bucket(), entry.key(), entry.info().headers());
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

  private Future<ObjectStored> copyObject(
      WriteJob job,
      ObjectEntry entry,
      @Nullable DataKey sourceKey,
      WritePrecondition condition,
      CopyObject request) {
    var algorithm = request.options().algorithmToCompute(entry.info());
    var sourceId = entry.publicId();
    var fullRange = new ByteRange.Slice(0, entry.info().sizeBytes());
    return writePipeline.write(
        job,
        new CopySourceBody<ObjectStored>(
            entry, sourceKey, fullRange, algorithm, request.requestId(), request.caller()) {
          @Override
          public Future<ObjectStored> commit(
              ObjectDataWriter.WriteResult result, WriteSession.Reservation reservation) {
            return committer
                .commitObject(
                    job,
                    result,
                    checksum(),
                    condition,
                    BucketEventType.COPY,
                    reservation,
                    this::isCallerWaiting)
                .map(stored ->
                    new ObjectStored(
                        stored.versionId(), stored.info(), stored.publicId(), sourceId));
          }
        });
  }

  Future<PartStored> copyPart(CopyPart request) {
    var stored =
        readers
            .find(
                request.sourceBucket(),
                request.sourceKey(),
                request.sourceVersionId(),
                request.range())
            .compose(entry -> checkPrecondition(entry, request.sourceCondition()))
            .compose(entry -> {
              long sizeBytes = entry.info().sizeBytes();
              request.range().requireWithin(sizeBytes);
              return copyPart(request, entry, request.range().resolve(sizeBytes));
            });
    return trackRequest(request.requestId(), stored);
  }

  private Future<PartStored> copyPart(CopyPart request, ObjectEntry entry, ByteRange.Slice range) {
    var sourceKey = openKey(entry, request.sourceCustomerKey());
    var sourceId = entry.publicId();
    return jobFactory
        .forPart(
            request.bucket(),
            request.key(),
            request.uploadId(),
            request.number(),
            range.lengthBytes(),
            request.customerKey())
        .compose(job ->
            writePipeline.write(
                job,
                new CopySourceBody<PartStored>(
                    entry,
                    sourceKey,
                    range,
                    checksumAlgorithm(job),
                    request.requestId(),
                    request.caller()) {
                  @Override
                  public Future<PartStored> commit(
                      ObjectDataWriter.WriteResult result, WriteSession.Reservation reservation) {
                    return committer
                        .commitPart(job, result, checksum(), reservation, this::isCallerWaiting)
                        .map(part ->
                            new PartStored(
                                part.etag(),
                                part.sizeBytes(),
                                part.checksum(),
                                sourceId,
                                part.encryption()));
                  }
                }));
  }

  /// A part has the checksum algorithm of its upload.
  private static @Nullable ChecksumAlgorithm checksumAlgorithm(WriteJob part) {
    var scheme = ChecksumScheme.fromHeaders(part.attributes().headers());
    return scheme == null ? null : scheme.algorithm();
  }

  private static Future<ObjectEntry> checkPrecondition(
      ObjectEntry entry, @Nullable WritePrecondition condition) {
    if (condition == null || condition.matchesEtag(entry.info().etag())) {
      return Future.succeededFuture(entry);
    }
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.PRECONDITION_FAILED,
            "The copy source does not match the precondition",
            FailureReason.SOURCE));
  }

  private abstract class CopySourceBody<A> implements WritePipeline.Body<A> {
    private final ContentSource source;
    private final ByteRange.Slice range;
    private final ChecksumCalculator calculator;
    private final @Nullable String requestId;
    private final @Nullable String caller;

    CopySourceBody(
        ObjectEntry entry,
        @Nullable DataKey dataKey,
        ByteRange.Slice range,
        @Nullable ChecksumAlgorithm algorithm,
        @Nullable String requestId,
        @Nullable String caller) {
      this.caller = caller;
      var stored = new ShardContentSource(readers, entry, ReadPurpose.CONTENT);
      if (stored.segmentListBytes() * activeRequestIds.size() > SEGMENT_LISTS_BYTES) {
        stored.pageSegments();
      }
      source = DecryptingContentSource.plaintextOf(env, stored, entry.info(), dataKey);
      this.range = range;
      this.requestId = requestId;
      calculator = new ChecksumCalculator(env, algorithm);
    }

    @Nullable BodyChecksum checksum() {
      return calculator.finish();
    }

    @Override
    public @Nullable String caller() {
      return caller;
    }

    boolean isCallerWaiting() {
      return requestId == null || activeRequestIds.contains(requestId);
    }

    @Override
    public long memoryBytes() {
      return source.memoryBytes(range.lengthBytes());
    }

    @Override
    public Future<Void> writeTo(ObjectDataWriter writer, WriteMemory memory) {
      return memory
          .reserve()
          .compose(_ -> checkCallerWaiting())
          .compose(_ -> writer.open())
          .compose(_ -> copyTo(writer));
    }

    private Future<Void> copyTo(ObjectDataWriter writer) {
      return source
          .open(range.offset(), range.lengthBytes())
          .transferTo(bytes ->
              checkCallerWaiting()
                  .compose(_ -> calculator.update(bytes))
                  .compose(_ -> writer.write(bytes)))
          .compose(_ -> checkCallerWaiting())
          .onSuccess(_ -> CrashPoint.COPY_READ.hit());
    }

    private Future<Void> checkCallerWaiting() {
      return isCallerWaiting()
          ? Future.succeededFuture()
          : Future.failedFuture(ObjectCommitter.abandonedError());
    }
  }
}
