package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.gateway.s3.http.RequestBodyPump;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ChecksumHeaders;
import io.kintsugi.gateway.s3.protocol.EncryptionHeaders;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Handles PutObject and UploadPart. The stream to storage ends only after the declared length,
/// signatures and checksums are verified, so an invalid body never becomes visible. The storage
/// compares Content-MD5 with the ETag, except with SSE-C, whose ETag is random.
public final class PutHandlers {
  public static final String VERSION_ID_HEADER = "x-amz-version-id";

  /// Starts the write that receives a request body.
  public interface WriteRequest {
    /// Returns the resulting ETag.
    ///
    /// @param contentMd5 the hex MD5 that the storage must verify, or null
    Future<String> send(ByteStreamSink sink, @Nullable String contentMd5);
  }

  private record SinkTarget(ByteStreamSink sink) implements RequestBodyPump.Target {
    @Override
    public void write(Buffer bytes) {
      // A failed write fails the stream, which in turn fails the request.
      sink.write(bytes);
    }

    @Override
    public boolean isFull() {
      return sink.writeQueueFull();
    }

    @Override
    public void onDrain(Runnable task) {
      sink.drainHandler(_ -> task.run());
    }

    @Override
    public boolean hasFailed() {
      return sink.done().failed();
    }
  }

  private final RuntimeEnvironment env;

  public PutHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> putObject(S3RequestContext context, S3Operation.PutObject put) {
    var head = context.head();
    long size = context.payloadBytes();
    var attributes = NewVersionAttributes.of(context);
    var encryption = RequestEncryption.forNewObject(context);
    var info = ObjectHeaders.parseInfo(head, size, env.clock().instant());
    var headers = StoredHeaders.withChecksum(info.headers(), checksumForFooters(head));
    return store(
            context,
            size,
            (sink, contentMd5) ->
                env.bus()
                    .requestWithBody(
                        sink,
                        ObjectContract.PUT_OBJECT.sameLoopFirst(),
                        new ObjectContract.PutObject(
                            put.bucket(),
                            put.key(),
                            size,
                            info.contentType(),
                            headers,
                            info.metadata(),
                            ReadPreconditions.parseWriteCondition(head),
                            sink.offer(),
                            attributes,
                            encryption,
                            context.caller(),
                            context.creationEvent(),
                            contentMd5))
                    .map(stored -> {
                      VersionStateHeaders.addExpiration(context, put.key(), stored.info());
                      addVersionHeader(context.exchange(), stored.publicId());
                      RequestEncryption.addResponseHeaders(context, stored.info());
                      return stored.info().etag();
                    }))
        .mapEmpty();
  }

  /// Returns the checksum from a header, which is verified before the commit, or a placeholder for
  /// one that is known only at the end of the body.
  private static @Nullable ObjectChecksum checksumForFooters(S3RequestHead head) {
    var inHeader = ChecksumHeaders.parseBodyChecksum(head);
    if (inHeader != null) {
      return inHeader;
    }
    var trailer = head.header("x-amz-trailer");
    var algorithm =
        trailer == null
            ? ChecksumHeaders.parseAlgorithm(head)
            : ChecksumAlgorithm.fromHeader(trailer.strip());
    return algorithm == null ? null : ObjectChecksum.pending(algorithm);
  }

  /// Reports the id of a new version. S3 omits it while versioning is suspended.
  public static void addVersionHeader(S3Exchange exchange, @Nullable String publicId) {
    exchange.addResponseHeader(VERSION_ID_HEADER, "null".equals(publicId) ? null : publicId);
  }

  public Future<Void> uploadPart(S3RequestContext context, S3Operation.UploadPart put) {
    long size = context.payloadBytes();
    return env.bus()
        .request(
            CatalogMultipartContract.FIND_UPLOAD,
            new CatalogMultipartContract.FindUpload(put.bucket(), put.key(), put.uploadId()))
        .compose(upload -> uploadPart(context, put, size, upload));
  }

  private Future<Void> uploadPart(
      S3RequestContext context,
      S3Operation.UploadPart put,
      long size,
      CatalogMultipartContract.Upload upload) {
    var scheme = ChecksumScheme.fromHeaders(upload.info().headers());
    return store(
            context,
            size,
            scheme == null ? null : scheme.algorithm(),
            ObjectChecksum::toHeaders,
            (sink, contentMd5) ->
                env.bus()
                    .requestWithBody(
                        sink,
                        ObjectContract.PUT_PART.sameLoopFirst(),
                        new ObjectContract.PutPart(
                            put.bucket(),
                            put.key(),
                            put.uploadId(),
                            put.number(),
                            size,
                            sink.offer(),
                            EncryptionHeaders.customerKey(context.head()),
                            context.caller(),
                            contentMd5))
                    .map(stored -> {
                      RequestEncryption.addResponseHeaders(context, stored.encryption());
                      return stored.etag();
                    }))
        .mapEmpty();
  }

  /// Streams the request body to storage and sends the response.
  public Future<Void> store(S3RequestContext context, long sizeBytes, WriteRequest sendRequest) {
    return store(
        context,
        sizeBytes,
        ChecksumHeaders.parseAlgorithm(context.head()),
        ChecksumHeaders::forObject,
        sendRequest);
  }

  /// @param algorithm the checksum that the body must get, or null for whichever the client sends
  private Future<Void> store(
      S3RequestContext context,
      long sizeBytes,
      @Nullable ChecksumAlgorithm algorithm,
      Function<ObjectChecksum, Map<String, String>> toResponseHeaders,
      WriteRequest sendRequest) {
    var exchange = context.exchange();
    var verifier = context.newVerifier(sizeBytes, true);
    if (algorithm != null) {
      verifier.requireChecksum(algorithm);
    }
    var contentMd5 =
        EncryptionHeaders.customerKey(context.head()) == null ? verifier.delegateMd5() : null;
    var sink = env.streams().offer();
    var pump = new RequestBodyPump(exchange, verifier, new SinkTarget(sink));
    exchange.onDisconnect(() -> {
      pump.stop(KintsugiException.cancelled("The client disconnected"));
      abandon(sink);
    });
    var stored = sendRequest.send(sink, contentMd5);
    stored.onFailure(cause -> {
      pump.stop(cause);
      if (KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
        abandon(sink);
      }
    });
    var body = pump.run();
    body.onSuccess(verified -> sink.endWithTrailer(toTrailer(verified, sizeBytes)))
        .onFailure(cause -> sink.abort(toAbortReason(cause)));
    // Report a body failure first, because the storage failure is only its consequence.
    return body.compose(verified -> {
      var checksum = ObjectChecksum.fromHeaders(verified);
      var headers = checksum == null ? verified : toResponseHeaders.apply(checksum);
      return stored.onSuccess(etag -> respond(exchange, etag, headers)).mapEmpty();
    });
  }

  private static @Nullable String toTrailer(Map<String, String> checksumHeaders, long sizeBytes) {
    var checksum = ObjectChecksum.fromHeaders(checksumHeaders);
    return checksum == null ? null : BodyChecksum.encode(new BodyChecksum(checksum, sizeBytes));
  }

  /// Cancels the write even after the body has ended, when aborting the stream has no effect.
  private void abandon(ByteStreamSink sink) {
    env.bus().publish(ObjectContract.PUT_ABANDONED, new ObjectContract.PutAbandoned(sink.offer()));
  }

  private static KintsugiException toAbortReason(Throwable cause) {
    return cause instanceof S3GatewayException error
        ? KintsugiException.cancelled("The request body was rejected: " + error.code().wireName())
        : KintsugiException.from(cause);
  }

  private static void respond(
      S3Exchange exchange, String etag, Map<String, String> checksumHeaders) {
    var headers = new HashMap<>(checksumHeaders);
    headers.put("ETag", ObjectHeaders.quote(etag));
    exchange.respond(200, headers);
  }
}
