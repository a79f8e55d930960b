package io.kintsugi.storage.object;

import io.kintsugi.common.checksum.ChecksumCalculator;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract.CopyRunning;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.object.encryption.DecryptingContentSource;
import io.kintsugi.storage.object.read.ObjectReaderFactory;
import io.kintsugi.storage.object.read.ReadHoldKeeper;
import io.kintsugi.storage.object.read.ReadPurpose;
import io.kintsugi.storage.object.read.ShardContentSource;
import io.kintsugi.storage.object.write.ObjectCommitter;
import io.kintsugi.storage.object.write.ObjectDataWriter;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.HexFormat;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The range of a version that a copy reads, either to write it again or only for its digests.
final class CopySource {
  /// A copy keeps the list of all its segments only if that fits into its share of this.
  private static final long SEGMENT_LISTS_BYTES = 2 << 20;

  /// What all copies of a verticle share.
  record Services(
      ObjectReaderFactory readers,
      ReadHoldKeeper holds,
      TransferMemoryLimiter memoryLimiter,
      CopyTracker tracker) {}

  private final Services services;
  private final ObjectEntry entry;
  private final ByteRange.Slice range;
  private final @Nullable DataKey dataKey;
  private final @Nullable String requestId;
  private final @Nullable String caller;

  /// Fails unless the customer key is that of the version.
  CopySource(
      Services services,
      ObjectEntry entry,
      ByteRange.Slice range,
      @Nullable CustomerKey customerKey,
      @Nullable String requestId,
      @Nullable String caller) {
    this.services = services;
    this.entry = entry;
    this.range = range;
    this.requestId = requestId;
    this.caller = caller;
    var keys = services.readers().keys();
    dataKey = DataKey.open(keys, customerKey, entry.bucket(), entry.key(), entry.info().headers());
  }

  static Future<ObjectEntry> requireMatch(
      ObjectEntry entry, @Nullable WritePrecondition condition) {
    boolean matches = condition == null || condition.matchesEtag(entry.info().etag());
    return matches ? Future.succeededFuture(entry) : mismatch();
  }

  static <T> Future<T> mismatch() {
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.PRECONDITION_FAILED,
            "The copy source does not match the precondition",
            FailureReason.SOURCE));
  }

  ObjectEntry entry() {
    return entry;
  }

  ByteRange.Slice range() {
    return range;
  }

  @Nullable DataKey dataKey() {
    return dataKey;
  }

  boolean isCallerWaiting() {
    return services.tracker().isActive(requestId);
  }

  /// Returns the MD5 of the range if the ETag is that. An imported ETag can be anything.
  @Nullable String knownMd5() {
    var info = entry.info();
    boolean known =
        range.lengthBytes() == info.sizeBytes()
            && !info.etag().contains("-")
            && EncryptionMetadata.mode(info.headers()) != EncryptionMode.SSE_C
            && !ImportAttributes.isImported(info.attributes());
    return known ? info.etag() : null;
  }

  /// Passes the range to a write, as the body of `job`.
  ///
  /// @param algorithm that of the checksum to compute, or null
  <A> Future<A> write(
      WriteJob job,
      @Nullable ChecksumAlgorithm algorithm,
      Function<WritePipeline.Body, Future<A>> write) {
    var body = new Body(algorithm);
    var encryption = EncryptionMetadata.mode(job.attributes().headers());
    return services
        .tracker()
        .announceUntil(
            services.holds().holdDuring(entry.ownerId(), write.apply(body)),
            requestId,
            id ->
                body.target == null
                    ? null
                    : new CopyRunning(id, body.target.publicId(), entry.publicId(), encryption));
  }

  /// The digests that were asked for.
  record RangeDigests(@Nullable String md5, @Nullable BodyChecksum checksum) {}

  /// Reads the range for a copy that will share it.
  ///
  /// @param publicId the S3 version id of that copy
  Future<RangeDigests> digest(
      boolean withMd5, @Nullable ChecksumAlgorithm algorithm, @Nullable String publicId) {
    var env = services.readers().env();
    var body = new Body(algorithm);
    var md5 = withMd5 ? Digests.newDigest("MD5") : null;
    Function<Buffer, Future<Void>> hash =
        bytes -> {
          Future<?> hashed =
              md5 == null
                  ? Future.succeededFuture()
                  : env.compute(() -> {
                    md5.update(ZeroCopyBuffers.view(bytes));
                    return md5;
                  });
          return hashed.andThen(_ -> BufferLease.release(bytes)).mapEmpty();
        };
    var memory = new WriteMemory(services.memoryLimiter(), body.memoryBytes(), caller);
    var read =
        memory
            .reserve()
            .compose(_ -> body.transferTo(hash))
            .andThen(_ -> memory.close())
            .map(_ ->
                new RangeDigests(
                    md5 == null ? null : HexFormat.of().formatHex(md5.digest()), body.checksum()));
    var encryption = EncryptionMetadata.mode(entry.info().headers());
    return services
        .tracker()
        .announceUntil(
            services.holds().holdDuring(entry.ownerId(), read),
            requestId,
            id -> new CopyRunning(id, publicId, entry.publicId(), encryption));
  }

  private final class Body implements WritePipeline.Body {
    private final ContentSource source;
    private final ChecksumCalculator calculator;
    private @Nullable ObjectDataWriter target;

    Body(@Nullable ChecksumAlgorithm algorithm) {
      var env = services.readers().env();
      var stored = new ShardContentSource(services.readers(), entry, ReadPurpose.CONTENT);
      if (stored.segmentListBytes() * services.tracker().activeCount() > SEGMENT_LISTS_BYTES) {
        stored.pageSegments();
      }
      source = DecryptingContentSource.plaintextOf(env, stored, entry.info(), dataKey);
      calculator = new ChecksumCalculator(env, algorithm);
    }

    @Override
    public @Nullable BodyChecksum checksum() {
      return calculator.finish();
    }

    @Override
    public @Nullable String knownMd5() {
      return CopySource.this.knownMd5();
    }

    @Override
    public @Nullable String caller() {
      return caller;
    }

    @Override
    public boolean isCallerWaiting() {
      return CopySource.this.isCallerWaiting();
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
          .compose(_ -> transferTo(writer::write))
          .onSuccess(_ -> CrashPoint.COPY_READ.hit());
    }

    private Future<Void> transferTo(Function<Buffer, Future<Void>> consumer) {
      return source
          .open(range.offset(), range.lengthBytes())
          .transferTo(bytes ->
              checkCallerWaiting()
                  .compose(_ -> calculator.update(bytes))
                  .compose(_ -> consumer.apply(bytes)))
          .compose(_ -> checkCallerWaiting());
    }

    private Future<Void> checkCallerWaiting() {
      return isCallerWaiting()
          ? Future.succeededFuture()
          : Future.failedFuture(ObjectCommitter.abandonedError());
    }
  }
}
