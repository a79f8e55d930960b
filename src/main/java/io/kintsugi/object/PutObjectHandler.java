package io.kintsugi.object;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.PartStored;
import io.kintsugi.contract.ObjectContract.PutObject;
import io.kintsugi.contract.ObjectContract.PutPart;
import io.kintsugi.contract.ObjectContract.Stored;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.write.ObjectCommitter;
import io.kintsugi.object.write.ObjectDataWriter;
import io.kintsugi.object.write.WriteJobFactory;
import io.kintsugi.object.write.WritePipeline;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;

/// Stores objects and parts from streamed request bodies. A body gets no credit until its first
/// segment is ready for writing.
final class PutObjectHandler {
  private final DataPathContext shop;
  private final WriteJobFactory jobs;
  private final WritePipeline writes;
  private final ObjectCommitter commits;

  /// The bodies whose callers still wait for a response.
  private final Set<StreamOffer> awaited = new HashSet<>();

  PutObjectHandler(
      DataPathContext shop, WriteJobFactory jobs, WritePipeline writes, ObjectCommitter commits) {
    this.shop = shop;
    this.jobs = jobs;
    this.writes = writes;
    this.commits = commits;
    shop.env()
        .bus()
        .subscribe(ObjectContract.PUT_FORSAKEN, forsaken -> awaited.remove(forsaken.body()));
  }

  Future<Stored> putObject(PutObject put) {
    var info =
        new ObjectInfo(
            put.sizeBytes(), "", put.contentType(), put.headers(), put.metadata(), Instant.EPOCH);
    awaited.add(put.body());
    return jobs.object(put.bucket(), put.key(), put.sizeBytes(), info)
        .compose(job ->
            writes.write(
                job,
                new Sent<Stored>(put.body()) {
                  @Override
                  public Future<Stored> commit(
                      ObjectDataWriter.Written written, WriteSession.Hold hold) {
                    return commits.commitObject(
                        job, written, put.condition(), hold, () -> awaited.contains(put.body()));
                  }
                }))
        .onComplete(_ -> awaited.remove(put.body()));
  }

  Future<PartStored> putPart(PutPart put) {
    awaited.add(put.body());
    return jobs.part(put.bucket(), put.key(), put.uploadId(), put.number(), put.sizeBytes())
        .compose(job ->
            writes.write(
                job,
                new Sent<PartStored>(put.body()) {
                  @Override
                  public Future<PartStored> commit(
                      ObjectDataWriter.Written written, WriteSession.Hold hold) {
                    return commits.commitPart(
                        job, written, hold, () -> awaited.contains(put.body()));
                  }
                }))
        .onComplete(_ -> awaited.remove(put.body()));
  }

  private abstract class Sent<A> implements WritePipeline.Body<A> {
    private final StreamOffer offer;

    Sent(StreamOffer offer) {
      this.offer = offer;
    }

    @Override
    public Future<Void> feed(ObjectDataWriter writer) {
      var body = shop.env().streams().accept(offer, StreamTransport.OBJECT_WINDOW_BYTES);
      Promise<Void> ended = Promise.promise();
      body.exceptionHandler(ended::tryFail);
      body.endHandler(_ -> ended.tryComplete());
      body.handler(bytes -> hand(bytes, body, writer, ended));
      return ended.future().onFailure(cause -> body.cancel(KintsugiException.from(cause)));
    }

    /// Pauses the body while the writer is busy, which also defers the end of the stream.
    private void hand(
        Buffer bytes, ByteStreamSource body, ObjectDataWriter writer, Promise<Void> ended) {
      var ready = writer.write(bytes);
      if (ready.succeeded()) {
        return;
      }
      body.pause();
      ready.onSuccess(_ -> body.resume()).onFailure(ended::tryFail);
    }
  }
}
