package io.kintsugi.storage.object.write;

import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.placement.PlacementHash;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.common.transfer.UploadTarget;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.object.encryption.EncryptingStream;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Writes the data of one object or part, segment by segment. The data stays invisible until the
/// result of [#finish] is committed.
public final class ObjectDataWriter implements UploadTarget {
  private final SegmentWriterContext context;
  private final WriteJob job;
  private final WriteSession.Reservation reservation;
  private final WriteSession session;
  private final WriteId versionId;
  private final WriteDestination destination;
  private final WriteMemory memory;
  private final EtagHasher etagHasher;
  private final @Nullable String knownMd5;
  private final @Nullable EncryptingStream encryptor;
  private final List<Segment> segments = new ArrayList<>();
  private @Nullable SegmentSink segment;
  private @Nullable KintsugiException failure;
  private long offset;
  private long suspendOffset;
  private long receivedBytes;

  /// The written segments, the ETag, which is a hex MD5, and the checksum of the body.
  ///
  /// @param overflowClass the storage class to which the write has overflowed, or null
  public record WriteResult(
      String versionId,
      String etag,
      List<Segment> segments,
      @Nullable BodyChecksum checksum,
      @Nullable String overflowClass) {
    int degradedSegmentCount() {
      return (int)
          segments.stream()
              .filter(segment ->
                  segment.locations().stream()
                      .anyMatch(location -> !location.durable() && !location.deferred()))
              .count();
    }
  }

  /// @param reservation supplies the version id, under which the first segment is written
  ObjectDataWriter(
      SegmentWriterContext context,
      WriteJob job,
      WriteDestination destination,
      WriteSession.Reservation reservation,
      WriteMemory memory,
      @Nullable String knownMd5) {
    this.knownMd5 = knownMd5;
    this.memory = memory;
    this.context = context;
    this.job = job;
    this.destination = destination;
    this.reservation = reservation;
    session = reservation.session();
    versionId = reservation.writeId();
    var dataKey = job.dataKey();
    var upload = job.upload();
    encryptor =
        dataKey == null
            ? null
            : new EncryptingStream(
                context.env(),
                dataKey,
                upload == null ? 0 : upload.part(),
                job.sizeBytes(),
                ciphertext -> write(ciphertext, 0));
    etagHasher = new EtagHasher(context.env(), encryptor == null && knownMd5 == null);
  }

  /// Returns the S3 version id that the object will have, or null for a part or a null version.
  public @Nullable String publicId() {
    return job.isPart() || !"Enabled".equals(destination.bucket().versioning())
        ? null
        : versionId.toString();
  }

  @Override
  public Future<Void> open() {
    return openFor(job.storedBytes() - offset);
  }

  @Override
  public Future<Void> openFor(long storedBytes) {
    suspendOffset = offset + storedBytes;
    return openSegment(segments.isEmpty() ? versionId : session.nextWriteId());
  }

  @Override
  public long remainingBytes() {
    return job.sizeBytes() - receivedBytes;
  }

  /// A part is always a single segment.
  ///
  /// @param storedBytes a multiple of the block size, so that it ends a batch of the encryption
  @Override
  public long bodyBytesOf(long storedBytes) {
    if (job.isPart() || offset + storedBytes >= job.storedBytes()) {
      return remainingBytes();
    }
    return encryptor == null
        ? storedBytes
        : CipherLayout.plaintextBytes(offset + storedBytes) - receivedBytes;
  }

  @Override
  public Future<Void> suspend() {
    var drained = encryptor == null ? Future.<Void>succeededFuture() : encryptor.whenDrained();
    return drained.compose(_ -> segment == null ? Future.failedFuture(notOpen()) : seal(segment));
  }

  private Future<Void> openSegment(WriteId writeId) {
    try {
      requireSession();
      long maxBytes = Math.min(context.config().maxSegmentBytes(), suspendOffset - offset);
      long sizeBytes = job.segmentBytes(offset, maxBytes);
      var redundancy = RedundancyPolicy.of(destination.bucket());
      var draft = draftManifest(writeId, sizeBytes, redundancy.geometry(sizeBytes));
      if (sizeBytes <= context.config().maxPackedBytes()) {
        // Placed only when it is complete, so that concurrent writes can share origins.
        segment =
            new SmallSegmentWriter(
                context, draft, destination, placementHash(), reservation, etagHasher, 0);
        return Future.succeededFuture();
      }
      long seed = redundancy.isPlacedByKey() ? placementHash() : writeId.placementSeed();
      var striped =
          new FailoverSegmentWriter(context, draft, destination, seed, reservation, memory);
      segment = striped;
      return striped.open(etagHasher);
    } catch (KintsugiException e) {
      return Future.failedFuture(e);
    } catch (IllegalArgumentException e) {
      return Future.failedFuture(
          KintsugiException.invalid(String.valueOf(e.getMessage())).withCause(e));
    }
  }

  private long placementHash() {
    var upload = job.upload();
    int number = segments.size() + (upload == null ? 0 : upload.part());
    return PlacementHash.of(job.bucket(), job.key(), number);
  }

  private PartialManifest draftManifest(WriteId writeId, long sizeBytes, ErasureGeometry geometry) {
    boolean last = !job.isPart() && offset + sizeBytes == job.storedBytes();
    return new PartialManifest(
        writeId,
        job.bucket(),
        job.key(),
        job.isPart() ? null : versionId.toString(),
        job.upload(),
        new PartialManifest.Segment(segments.size(), offset, sizeBytes, last),
        job.created(),
        job.attributes(),
        geometry);
  }

  @Override
  public Future<Void> write(Buffer bytes) {
    receivedBytes += bytes.length();
    if (receivedBytes > job.sizeBytes()) {
      return Future.failedFuture(UploadReceiver.bodyTooLong());
    }
    if (!session.isValid(context.env().nanos())) {
      return Future.failedFuture(sessionLost());
    }
    if (encryptor == null) {
      return write(bytes, 0);
    }
    var writable = encryptor.write(bytes);
    BufferLease.release(bytes);
    return writable;
  }

  /// Releases the buffer once all of it has been copied.
  private Future<Void> write(Buffer bytes, int from) {
    var current = segment;
    if (failure != null || current == null) {
      return Future.failedFuture(failure != null ? failure : notOpen());
    }
    int end = from + current.append(bytes, from);
    if (end == bytes.length()) {
      BufferLease.release(bytes);
      return current.whenWritable();
    }
    return nextSegment(current).compose(_ -> write(bytes, end));
  }

  private Future<Void> nextSegment(SegmentSink full) {
    return seal(full).compose(_ -> openSegment(session.nextWriteId()));
  }

  private Future<Void> seal(SegmentSink full) {
    return full.finish(null, null)
        .map(finished -> {
          requireSession();
          segments.add(finished);
          offset += finished.sizeBytes();
          segment = null;
          return null;
        });
  }

  /// Puts the checksum of the ended body in the place of a pending one, so that a rebuild finds it
  /// in the footer of the last segment.
  private void recordChecksum(SegmentSink last, ObjectChecksum checksum) {
    var attributes = job.attributes();
    var header = checksum.algorithm().header();
    var reserved = attributes.headers().getOrDefault(header, "");
    if (ObjectChecksum.isPending(header, reserved)
        && reserved.length() == checksum.value().length()) {
      var headers = new HashMap<>(attributes.headers());
      headers.putAll(checksum.toHeaders());
      last.replaceAttributes(
          PartialManifest.Attributes.of(attributes.contentType(), headers, attributes.metadata()));
    }
  }

  /// Checks the declared size and MD5, and only then seals the last segment.
  Future<WriteResult> finish(@Nullable BodyChecksum checksum, @Nullable String expectedMd5) {
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    if (receivedBytes != job.sizeBytes()) {
      return Future.failedFuture(wrongSize("The body is shorter than its declared size"));
    }
    return finishBody()
        .compose(md5 ->
            expectedMd5 == null || expectedMd5.equals(md5)
                ? sealLast(md5, checksum)
                : Future.failedFuture(UploadReceiver.wrongMd5()));
  }

  /// Writes any buffered ciphertext and returns the ETag.
  private Future<String> finishBody() {
    var stream = encryptor;
    if (stream != null) {
      return stream.finish().map(_ -> stream.etag());
    }
    return knownMd5 == null ? etagHasher.finish() : Future.succeededFuture(knownMd5);
  }

  private Future<WriteResult> sealLast(String md5, @Nullable BodyChecksum checksum) {
    var current = segment;
    if (failure != null || current == null) {
      return Future.failedFuture(failure != null ? failure : notOpen());
    }
    if (checksum != null) {
      recordChecksum(current, checksum.checksum());
    }
    return current
        .finish(job.isPart() ? null : md5, job.isPart() ? md5 : null)
        .map(finished -> {
          requireSession();
          segments.add(finished);
          return new WriteResult(
              versionId.toString(),
              md5,
              List.copyOf(segments),
              checksum,
              destination.overflowClass());
        });
  }

  /// Aborts the write. The reservation lists the shards that were already written.
  void abort(KintsugiException reason) {
    if (failure == null) {
      failure = reason;
    }
    if (segment != null) {
      segment.abort(reason);
    }
  }

  private void requireSession() {
    if (failure != null) {
      throw failure;
    }
    if (!session.isValid(context.env().nanos())) {
      throw sessionLost();
    }
  }

  private static KintsugiException sessionLost() {
    return KintsugiException.unavailable(
        "The write session expired. Retry the request.", FailureReason.SESSION);
  }

  private static KintsugiException wrongSize(String text) {
    return KintsugiException.invalid(text, FailureReason.INCOMPLETE_BODY);
  }

  private static KintsugiException notOpen() {
    return KintsugiException.of(FailureCode.INTERNAL_ERROR, "No segment is open for writing");
  }
}
