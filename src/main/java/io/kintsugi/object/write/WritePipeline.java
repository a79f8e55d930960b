package io.kintsugi.object.write;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.object.support.DataPathContext;
import io.vertx.core.Future;
import java.util.function.Function;

/// Runs the steps common to all writes: acquire a session, reserve memory, select origins, transfer
/// the data and commit.
public final class WritePipeline {
  /// The stripes in memory per write: filling, encoding, sending and buffered at the origins.
  private static final int STRIPES_HELD = 4;

  private static final int OVERHEAD_BYTES = 16 * 1024;

  private final DataPathContext shop;

  public WritePipeline(DataPathContext shop) {
    this.shop = shop;
  }

  /// Supplies the data of a write and commits it.
  public interface Body<A> {
    /// Completes when the writer has accepted all data.
    Future<Void> feed(ObjectDataWriter writer);

    /// Commits the write, and releases the reservation only if the outcome is known.
    Future<A> commit(ObjectDataWriter.Written written, WriteSession.Hold hold);

    /// Returns the memory that the source needs in addition to the writer's.
    default long memoryBytes() {
      return 0;
    }
  }

  public <A> Future<A> write(WriteJob job, Body<A> body) {
    var written = shop.sessions().take().compose(session -> write(job, body, session.hold()));
    if (job.sizeBytes() <= shop.settings().packedBytesMax()) {
      shop.packer().begun();
      written.onComplete(_ -> shop.packer().ended());
    }
    return written;
  }

  private <A> Future<A> write(WriteJob job, Body<A> body, WriteSession.Hold hold) {
    CrashPoint.WRITE_BEGUN.pass();
    return shop.buckets()
        .get(job.bucket())
        .compose(bucket -> admit(job, body, bucket, writer -> send(body, writer), hold))
        .onFailure(_ -> hold.release())
        .compose(written -> body.commit(written, hold));
  }

  private <A> Future<ObjectDataWriter.Written> admit(
      WriteJob job,
      Body<A> body,
      Bucket bucket,
      Function<ObjectDataWriter, Future<ObjectDataWriter.Written>> send,
      WriteSession.Hold hold) {
    long costBytes = body.memoryBytes() + memoryBytes(job, bucket);
    return shop.admission()
        .enter(costBytes)
        .compose(permit ->
            // Starting from a future ensures that a thrown exception also releases the permit.
            Future.succeededFuture(new ObjectDataWriter(shop, job, bucket, hold))
                .compose(send)
                .onComplete(_ -> permit.release()));
  }

  private static <A> Future<ObjectDataWriter.Written> send(Body<A> body, ObjectDataWriter writer) {
    return writer
        .open()
        .compose(_ -> body.feed(writer))
        .compose(_ -> writer.finish())
        .onFailure(cause -> writer.abort(KintsugiException.from(cause)));
  }

  private static long memoryBytes(WriteJob job, Bucket bucket) {
    var geometry = RedundancyPolicy.of(bucket).geometry(job.sizeBytes());
    long shardBytes = job.sizeBytes() / geometry.k() + OVERHEAD_BYTES;
    return geometry.n() * Math.min(shardBytes, (long) STRIPES_HELD * StripeLayout.BLOCK_BYTES);
  }
}
