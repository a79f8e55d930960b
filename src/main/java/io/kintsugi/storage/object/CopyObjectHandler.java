package io.kintsugi.storage.object;

import io.kintsugi.common.checksum.ChecksumCalculator;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CopyObject;
import io.kintsugi.contract.object.ObjectContract.CopyPart;
import io.kintsugi.contract.object.ObjectContract.CopyRunning;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.encryption.DecryptingContentSource;
import io.kintsugi.storage.object.read.ObjectReaderFactory;
import io.kintsugi.storage.object.read.ReadHoldKeeper;
import io.kintsugi.storage.object.read.ReadPurpose;
import io.kintsugi.storage.object.read.ShardContentSource;
import io.kintsugi.storage.object.write.ObjectCommitter;
import io.kintsugi.storage.object.write.ObjectDataWriter;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Copies objects and parts by reading verified data from the source and writing new segments. A
/// copy onto the same key shares the segments instead, unless its encryption or checksum must
/// change.
final class CopyObjectHandler {
  private static final int MAX_SELF_COPY_ATTEMPTS = 5;

  /// A copy keeps the list of all its segments only if that fits into its share of this.
  private static final long SEGMENT_LISTS_BYTES = 2 << 20;

  private static final Duration ANNOUNCE_INTERVAL = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final ObjectReaderFactory readers;
  private final ReadHoldKeeper holds;
  private final WriteJobFactory jobFactory;
  private final WritePipeline writePipeline;

  /// The copies whose callers still wait for a response.
  private final Set<String> activeRequestIds = new HashSet<>();

  /// The active copies whose callers may already have been told the new version's id.
  private final Set<String> announcedRequestIds = new HashSet<>();

  CopyObjectHandler(
      RuntimeEnvironment env,
      KeyRing keys,
      ObjectReaderFactory readers,
      ReadHoldKeeper holds,
      WriteJobFactory jobFactory,
      WritePipeline writePipeline) {

    this.env = env;
    this.keys = keys;
    this.readers = readers;
    this.holds = holds;
    this.jobFactory = jobFactory;
    this.writePipeline = writePipeline;
    env.bus()
        .subscribe(
            ObjectContract.COPY_ABANDONED,
            abandoned -> activeRequestIds.remove(abandoned.requestId()));
  }

  Future<ObjectStored> copyObject(CopyObject request) {
    return trackRequest(request.requestId(), attemptCopy(request, MAX_SELF_COPY_ATTEMPTS));
  }

  private <A> Future<A> trackRequest(@Nullable String requestId, Future<A> response) {
    if (requestId != null) {
      activeRequestIds.add(requestId);
      response.onComplete(_ -> {
        activeRequestIds.remove(requestId);
        announcedRequestIds.remove(requestId);
      });
    }
    return response;
  }

  private boolean isActive(@Nullable String requestId) {
    return requestId == null || activeRequestIds.contains(requestId);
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
            attemptsLeft > 1 && !announcedRequestIds.contains(request.requestId())
                ? attemptCopy(request, attemptsLeft - 1)
                : Future.failedFuture(
                    KintsugiException.conflict(
                        "Cannot copy the object onto itself because it is being modified"
                            + " concurrently. Retry the request."));
    return readers
        .find(request.sourceBucket(), request.sourceKey(), request.sourceVersionId(), null)
        .compose(entry -> checkPrecondition(entry, request.sourceCondition()))
        .compose(entry -> checkPrecondition(entry, selfCopy ? request.condition() : null))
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
    var info = request.targetInfo(entry.info());
    var sourceKey = openKey(entry, request.sourceCustomerKey());
    var encryption = targetEncryption(request, sourceKey);
    var algorithm = request.options().algorithmToCompute(entry.info());
    var inFooters = info.withHeaders(StoredHeaders.withPendingChecksum(info.headers(), algorithm));
    var job =
        jobFactory.forObject(
            request.bucket(), request.key(), entry.info().sizeBytes(), inFooters, encryption);
    var existing = sourceKey == null ? null : new EncryptionRequest(request.sourceCustomerKey());
    if (!isSameKey(request)
        || !Objects.equals(existing, encryption)
        || request.options().changesChecksum(entry.info())) {
      return job.compose(valid -> writeCopy(valid, entry, sourceKey, condition, request));
    }
    var id = new WriteId(env.random().nextLong(), env.random().nextLong());
    var changes = new ClientCopy(id.toString(), withDataHeaders(info, entry.info()), condition);
    var version = new SharedVersion(entry.key(), entry.versionId(), null, changes);
    var share = new ShareVersions(entry.bucket(), List.of(version), false);
    return job.compose(_ -> writePipeline.share(share, () -> isActive(request.requestId())))
        .compose(shared -> {
          var copy = shared.results().getFirst().committed();
          if (copy != null) {
            return Future.succeededFuture(
                new ObjectStored(copy.versionId(), copy.info(), copy.publicId(), entry.publicId()));
          }
          return sourceMismatch();
        });
  }

  /// Adds the headers that describe the stored bytes: their checksum and their encryption.
  private static ObjectInfo withDataHeaders(ObjectInfo info, ObjectInfo source) {
    var headers = new HashMap<>(source.headers());
    headers.keySet().removeIf(name -> !EncryptionMetadata.isInternal(name));
    headers.putAll(EncryptionMetadata.strip(info.headers()));
    var checksum = ObjectChecksum.fromHeaders(source.headers());
    return info.withHeaders(StoredHeaders.withChecksum(headers, checksum));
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

  private Future<ObjectStored> writeCopy(
      WriteJob job,
      ObjectEntry entry,
      @Nullable DataKey sourceKey,
      WritePrecondition condition,
      CopyObject request) {
    var algorithm = request.options().algorithmToCompute(entry.info());
    var sourceId = entry.publicId();
    var fullRange = new ByteRange.Slice(0, entry.info().sizeBytes());
    var body =
        new CopySourceBody(
            entry, sourceKey, fullRange, algorithm, request.requestId(), request.caller());
    var stored = writePipeline.writeObject(job, body, condition, BucketEventType.COPY);
    return announceUntil(holds.holdDuring(entry.ownerId(), stored), body, job, sourceId)
        .map(copy -> new ObjectStored(copy.versionId(), copy.info(), copy.publicId(), sourceId));
  }

  private <A> Future<A> announceUntil(
      Future<A> stored, CopySourceBody body, WriteJob job, @Nullable String sourceId) {
    var requestId = body.requestId;
    if (requestId == null) {
      return stored;
    }
    var encryption = EncryptionMetadata.mode(job.attributes().headers());
    var timer =
        env.every(
            ANNOUNCE_INTERVAL,
            () -> {
              var target = body.target;
              if (target != null) {
                announcedRequestIds.add(requestId);
                var running = new CopyRunning(requestId, target.publicId(), sourceId, encryption);
                env.bus().publish(ObjectContract.COPY_RUNNING, running);
              }
            });
    return stored.andThen(_ -> timer.cancel());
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
        .compose(job -> {
          // A part has the checksum algorithm of its upload.
          var scheme = ChecksumScheme.fromHeaders(job.attributes().headers());
          var algorithm = scheme == null ? null : scheme.algorithm();
          var body =
              new CopySourceBody(
                  entry, sourceKey, range, algorithm, request.requestId(), request.caller());
          var written = writePipeline.writePart(job, body);
          return announceUntil(holds.holdDuring(entry.ownerId(), written), body, job, sourceId);
        })
        .map(part ->
            new PartStored(
                part.etag(), part.sizeBytes(), part.checksum(), sourceId, part.encryption()));
  }

  private static Future<ObjectEntry> checkPrecondition(
      ObjectEntry entry, @Nullable WritePrecondition condition) {
    boolean matches = condition == null || condition.matchesEtag(entry.info().etag());
    return matches ? Future.succeededFuture(entry) : sourceMismatch();
  }

  private static <T> Future<T> sourceMismatch() {
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.PRECONDITION_FAILED,
            "The copy source does not match the precondition",
            FailureReason.SOURCE));
  }

  private final class CopySourceBody implements WritePipeline.Body {
    private final ContentSource source;
    private final ByteRange.Slice range;
    private final ChecksumCalculator calculator;
    private final @Nullable String requestId;
    private final @Nullable String caller;
    private @Nullable ObjectDataWriter target;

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

    @Override
    public @Nullable BodyChecksum checksum() {
      return calculator.finish();
    }

    @Override
    public @Nullable String caller() {
      return caller;
    }

    @Override
    public boolean isCallerWaiting() {
      return isActive(requestId);
    }

    @Override
    public long memoryBytes() {
      return source.memoryBytes(range.lengthBytes());
    }

    @Override
    public Future<Void> writeTo(ObjectDataWriter writer, WriteMemory memory) {
      target = writer;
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
