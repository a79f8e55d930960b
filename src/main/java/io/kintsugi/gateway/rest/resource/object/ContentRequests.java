package io.kintsugi.gateway.rest.resource.object;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// Request handling that the content endpoints of buckets and trees share.
public final class ContentRequests {
  private static final List<String> DIGEST_HEADERS =
      List.of("Content-MD5", "Content-Digest", "Repr-Digest");

  private ContentRequests() {}

  static String requireKey(RestRequest httpRequest) {
    var key = httpRequest.query(query -> query.requiredText("key"));
    httpRequest.addLogContext("object", key);
    return key;
  }

  /// Streams the request body to a bus method. A client that disconnects, or has lost its
  /// authorization by the end of the body, aborts the write.
  ///
  /// @param toRequest builds the bus request from the size and the stream of the body
  static <Q extends Record, A extends Record> Future<A> upload(
      RuntimeEnvironment env,
      RestRequest httpRequest,
      RpcMethod<Q, A> method,
      BiFunction<Long, StreamOffer, Q> toRequest) {
    for (var digest : DIGEST_HEADERS) {
      if (httpRequest.header(digest) != null) {
        throw KintsugiException.of(
            FailureCode.INVALID_REQUEST,
            digest + " is not supported here; upload through S3 to verify checksums",
            FailureReason.DETAIL_NAME,
            digest);
      }
    }
    var body = httpRequest.bodyStream();
    long size = parseContentLength(httpRequest.header("Content-Length"));
    var sink = env.streams().offer();
    var stored = env.bus().requestWithBody(sink, method, toRequest.apply(size, sink.offer()));
    body.pipe()
        .endOnComplete(false)
        .to(sink)
        .onFailure(_ -> sink.abort(KintsugiException.cancelled("The client disconnected")))
        .onSuccess(_ ->
            httpRequest
                .requireStillAuthorized()
                .onSuccess(_ -> sink.end())
                .onFailure(cause -> sink.abort(KintsugiException.from(cause))));
    return stored;
  }

  private static long parseContentLength(@Nullable String header) {
    if (header == null || !header.matches("\\d{1,18}")) {
      throw KintsugiException.invalid(
          "A valid Content-Length header is required", FailureReason.CONTENT_LENGTH);
    }
    return Long.parseLong(header);
  }

  public static WritePrecondition condition(RestRequest httpRequest) {
    return WritePrecondition.parse(
        httpRequest.header("If-Match"), httpRequest.header("If-None-Match"));
  }

  /// Refuses `If-None-Match`, as S3 does.
  public static WritePrecondition deleteCondition(RestRequest httpRequest) {
    if (httpRequest.header("If-None-Match") != null) {
      throw KintsugiException.invalid("A deletion does not accept If-None-Match");
    }
    return condition(httpRequest);
  }
}
