package io.kintsugi.s3.federation;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.s3.handler.ObjectSource;
import io.kintsugi.s3.handler.PutHandlers;
import io.kintsugi.s3.handler.ShardedObjectSource;
import io.kintsugi.s3.http.KeepAliveResponse;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ByteRange;
import io.kintsugi.s3.protocol.CopySource;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// Handles copies from or to a federated bucket by streaming the data through the gateway.
public final class TreeCopyHandlers {
  private static final String SOURCE_CONDITIONS = "x-amz-copy-source-";

  private record Copied(String etag, Instant modified) {}

  private final RuntimeEnvironment env;
  private final FederatedBucketCache mounts;
  private final TreeWriteHandlers stores;
  private final KeepAliveResponse timeout;

  public TreeCopyHandlers(
      RuntimeEnvironment env,
      FederatedBucketCache mounts,
      TreeWriteHandlers stores,
      KeepAliveResponse timeout) {
    this.env = env;
    this.mounts = mounts;
    this.stores = stores;
    this.timeout = timeout;
  }

  public Future<Void> object(S3RequestContext requested, S3Operation.CopyObject copy) {
    var head = requested.head();
    ObjectHeaders.refuseUnkept(head);
    boolean replaces = ObjectHeaders.replacesMetadata(head);
    var source = copy.source();
    boolean ofItself = source.bucket().equals(copy.bucket()) && source.key().equals(copy.key());
    if (ofItself && !replaces) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST,
          "This copy request is illegal because it is trying to copy an object to itself.");
    }
    var info = replaces ? ObjectHeaders.info(head, 0, env.clock().instant()) : null;
    var copied =
        ofItself
            ? itself(requested, copy)
            : moved(
                requested,
                source,
                null,
                (reading, sink) -> put(requested, copy, info, reading, sink));
    return timeout.answer(
        requested.exchange(),
        copied.map(done ->
            XmlWriter.document("CopyObjectResult")
                .put("LastModified", done.modified())
                .put("ETag", ObjectHeaders.quoted(done.etag()))));
  }

  /// A self-copy would only change metadata, which files do not have, so nothing is written.
  private Future<Copied> itself(S3RequestContext requested, S3Operation.CopyObject copy) {
    TreeWriteHandlers.tellUnkept(requested);
    return new TreeObjectSource(env)
        .head(
            requested.exchange(),
            new S3Operation.GetObject(copy.bucket(), copy.key(), null, null, true))
        .map(found -> new Copied(found.info().etag(), found.info().created()));
  }

  private Future<Copied> put(
      S3RequestContext requested,
      S3Operation.CopyObject copy,
      @Nullable ObjectInfo info,
      ObjectContract.Reading reading,
      ByteStreamSink sink) {
    var condition = ReadPreconditions.ofTarget(requested.head());
    if (mounts.has(copy.bucket())) {
      return stores
          .send(sink, copy.bucket(), copy.key(), reading.lengthBytes(), condition)
          .map(stored -> new Copied(stored.entry().etag(), stored.entry().stamp().modified()));
    }
    var described = info == null ? reading.info() : info;
    return env.bus()
        .requestWithBody(
            sink,
            ObjectContract.PUT_OBJECT,
            new ObjectContract.PutObject(
                copy.bucket(),
                copy.key(),
                reading.lengthBytes(),
                described.contentType(),
                described.headers(),
                described.metadata(),
                condition,
                sink.offer()))
        .map(stored -> {
          requested.exchange().announce(PutHandlers.VERSION_ID, stored.publicId());
          return new Copied(stored.info().etag(), stored.info().created());
        });
  }

  /// Copies from an object or file to a part of the upload stored under `bucket` and `key`.
  public Future<Void> part(
      S3RequestContext requested, S3Operation.UploadPartCopy copy, String bucket, String key) {
    var head = requested.head();
    ObjectHeaders.refuseUnkept(head);
    var text = head.header("x-amz-copy-source-range");
    var range = text == null ? null : ByteRange.parseOfCopy(text);
    Future<Copied> copied =
        moved(
            requested,
            copy.source(),
            range,
            (reading, sink) ->
                env.bus()
                    .requestWithBody(
                        sink,
                        ObjectContract.PUT_PART,
                        new ObjectContract.PutPart(
                            bucket,
                            key,
                            copy.uploadId(),
                            copy.number(),
                            reading.lengthBytes(),
                            sink.offer()))
                    .map(stored -> new Copied(stored.etag(), env.clock().instant())));
    return timeout.answer(
        requested.exchange(),
        copied.map(done ->
            XmlWriter.document("CopyPartResult")
                .put("LastModified", done.modified())
                .put("ETag", ObjectHeaders.quoted(done.etag()))));
  }

  private Future<Copied> moved(
      S3RequestContext requested,
      CopySource source,
      @Nullable ByteRange range,
      BiFunction<ObjectContract.Reading, ByteStreamSink, Future<Copied>> store) {
    var bytes = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    bytes.pause();
    ObjectSource supply =
        mounts.has(source.bucket()) ? new TreeObjectSource(env) : new ShardedObjectSource(env);
    return supply
        .open(
            requested.exchange(),
            new ObjectContract.GetObject(
                source.bucket(),
                source.key(),
                source.versionId(),
                range == null ? null : range.first(),
                range == null ? null : range.last(),
                null,
                bytes.ticket()))
        .compose(reading -> {
          var verdict =
              ReadPreconditions.of(requested.head(), SOURCE_CONDITIONS).judge(reading.info());
          if (verdict != ReadPreconditions.Verdict.GO_ON) {
            return Future.failedFuture(S3GatewayException.of(S3ErrorCode.PRECONDITION_FAILED));
          }
          if (range != null) {
            range.requireWithin(reading.info().sizeBytes());
          }
          return piped(
              bytes,
              sink -> {
                var copied = store.apply(reading, sink);
                var forsaken = new ObjectContract.PutForsaken(sink.offer());
                requested
                    .exchange()
                    .onGivenUp(
                        copied,
                        () -> {
                          sink.abort(
                              KintsugiException.of(FailureCode.CANCELLED, "The client disconnected"));
                          env.bus().publish(ObjectContract.PUT_FORSAKEN, forsaken);
                        });
                return copied;
              });
        })
        .onFailure(cause -> bytes.cancel(KintsugiException.from(cause)));
  }

  /// Pipes a stream into a write. A source failure aborts the write, so that nothing is stored.
  <T> Future<T> piped(
      ByteStreamSource from, java.util.function.Function<ByteStreamSink, Future<T>> store) {
    var sink = env.streams().offer();
    var stored = store.apply(sink);
    from.pipe()
        .endOnFailure(false)
        .to(sink)
        .onFailure(cause -> sink.abort(KintsugiException.from(cause)));
    return stored;
  }
}
