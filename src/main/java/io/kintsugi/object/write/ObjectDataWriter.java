package io.kintsugi.object.write;

import io.kintsugi.common.PlacementHash;
import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.format.WriteId;
import io.kintsugi.object.support.DataPathContext;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Writes the data of one object or part, segment by segment. The data stays invisible until the
/// result of [#finish] is committed.
public final class ObjectDataWriter {
  private final DataPathContext shop;
  private final WriteJob job;
  private final WriteSession session;
  private final WriteId versionId;
  private final Bucket bucket;
  private final EtagHasher sum;
  private final List<Segment> segments = new ArrayList<>();
  private @Nullable SegmentSink segment;
  private @Nullable KintsugiException failed;
  private long offset;
  private long takenBytes;

  /// The written segments and the hex MD5 of all their data.
  public record Written(String versionId, String etag, List<Segment> segments) {
    int incomplete() {
      return (int)
          segments.stream()
              .filter(segment -> segment.locations().stream().anyMatch(at -> !at.landed()))
              .count();
    }
  }

  /// @param reservation supplies the version id, which is also the write id of the first segment
  ObjectDataWriter(DataPathContext shop, WriteJob job, Bucket bucket, WriteSession.Hold hold) {
    this.shop = shop;
    this.job = job;
    this.bucket = bucket;
    session = hold.session();
    versionId = hold.first();
    sum = new EtagHasher(shop.env());
  }

  /// Completes when the first segment is ready for data.
  Future<Void> open() {
    return openSegment(versionId);
  }

  private Future<Void> openSegment(WriteId writeId) {
    long sizeBytes = job.segmentBytes(offset, shop.settings().segmentBytesMax());
    var wanted = RedundancyPolicy.of(bucket).geometry(sizeBytes);
    if (sizeBytes <= shop.settings().packedBytesMax()) {
      return openSmall(writeId, sizeBytes, wanted);
    }
    var layout = new ErasureLayout(wanted.k(), wanted.m());
    var footerGuess = 1024;
    var request =
        new Place(
            layout.shards(),
            List.of(),
            bucket.strategy(),
            new StripeLayout(wanted, sizeBytes).shardFileBytes(footerGuess),
            RedundancyPolicy.of(bucket).isByKey() ? keySpread() : writeId.counter());
    return shop.env()
        .bus()
        .request(OriginContract.PLACE, request)
        .map(placement -> begin(writeId, sizeBytes, layout, placement));
  }

  private @Nullable Void begin(
      WriteId writeId, long sizeBytes, ErasureLayout wanted, Placement placement) {
    requireSession();
    var origins = placement.origins();
    switch (WriteLayoutDecision.decide(wanted, bucket.onShortage(), placement)) {
      case WriteLayoutDecision.Refuse(String reason) ->
          throw new KintsugiException(
              WriteLayoutDecision.code(wanted, bucket.onShortage(), placement),
              reason,
              Map.of("what", "origins"));
      case WriteLayoutDecision.Write write -> begin(writeId, sizeBytes, write, origins);
    }
    return null;
  }

  private void begin(
      WriteId writeId, long sizeBytes, WriteLayoutDecision.Write write, List<OriginRef> origins) {
    CrashPoint.WRITE_PLACED.pass();
    var layout = write.layout();
    try {
      var draft = draft(writeId, sizeBytes, new ErasureGeometry(layout.k(), layout.m()));
      segment = new StripedSegmentWriter(shop, draft, origins, write.needed(), session, sum);
    } catch (IllegalArgumentException e) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, String.valueOf(e.getMessage()));
    }
  }

  /// Small segments are placed only when they are complete, so that concurrent writes can share
  /// origins.
  private Future<Void> openSmall(WriteId writeId, long sizeBytes, ErasureGeometry geometry) {
    try {
      requireSession();
      var draft = draft(writeId, sizeBytes, geometry);
      segment = new SmallSegmentWriter(shop, draft, bucket, keySpread(), session, sum, 0);
      return Future.succeededFuture();
    } catch (KintsugiException e) {
      return Future.failedFuture(e);
    } catch (IllegalArgumentException e) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.INVALID_REQUEST, String.valueOf(e.getMessage())));
    }
  }

  private long keySpread() {
    var upload = job.upload();
    int number = segments.size() + (upload == null ? 0 : upload.part());
    return PlacementHash.of(job.bucket(), job.key(), number);
  }

  private PartialManifest draft(WriteId writeId, long sizeBytes, ErasureGeometry geometry) {
    boolean last = !job.isPart() && offset + sizeBytes == job.sizeBytes();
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

  /// Writes data. The caller must wait for the returned future before writing more.
  public Future<Void> write(Buffer bytes) {
    takenBytes += bytes.length();
    if (takenBytes > job.sizeBytes()) {
      return Future.failedFuture(wrongSize("The body is longer than its declared size"));
    }
    if (!session.isGood(shop.env().nanos())) {
      return Future.failedFuture(sessionLost());
    }
    return write(bytes, 0);
  }

  private Future<Void> write(Buffer bytes, int from) {
    var current = segment;
    if (failed != null || current == null) {
      return Future.failedFuture(failed != null ? failed : notOpen());
    }
    int end = from + current.take(bytes, from);
    if (end == bytes.length()) {
      return current.ready();
    }
    return nextSegment(current).compose(_ -> write(bytes, end));
  }

  private Future<Void> nextSegment(SegmentSink full) {
    return full.finish(null, null)
        .compose(done -> {
          requireSession();
          segments.add(done);
          offset += done.sizeBytes();
          return openSegment(session.draw());
        });
  }

  /// Checks the declared size and seals the last segment.
  Future<Written> finish() {
    var current = segment;
    if (failed != null || current == null) {
      return Future.failedFuture(failed != null ? failed : notOpen());
    }
    if (takenBytes != job.sizeBytes()) {
      return Future.failedFuture(wrongSize("The body is shorter than its declared size"));
    }
    return sum.finish().compose(md5 -> finish(current, md5));
  }

  private Future<Written> finish(SegmentSink current, String md5) {
    return current
        .finish(job.isPart() ? null : md5, job.isPart() ? md5 : null)
        .map(done -> {
          requireSession();
          segments.add(done);
          return new Written(versionId.toString(), md5, List.copyOf(segments));
        });
  }

  /// Aborts the write. Shards that were already written become orphans for the garbage collector.
  void abort(KintsugiException reason) {
    if (failed == null) {
      failed = reason;
    }
    if (segment != null) {
      segment.abort(reason);
    }
  }

  private void requireSession() {
    if (failed != null) {
      throw failed;
    }
    if (!session.isGood(shop.env().nanos())) {
      throw sessionLost();
    }
  }

  private static KintsugiException sessionLost() {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "The write session expired. Retry the request.", "what", "session");
  }

  private static KintsugiException wrongSize(String text) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, text, "what", "incomplete-body");
  }

  private static KintsugiException notOpen() {
    return KintsugiException.of(FailureCode.INTERNAL_ERROR, "No segment is open for writing");
  }
}
